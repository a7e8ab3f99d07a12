package main

import (
	"context"
	"log/slog"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/cmd/glm-worker/model"
	"github.com/open-autoglm/autoglm/node"
	"github.com/open-autoglm/autoglm/node/hub"
)

// serveKeys maps the flags of serve to settings.
var serveKeys = map[string]string{
	"data-dir": "data_dir", "http": "http.listen", "tls-cert": "http.tls_cert", "tls-key": "http.tls_key", "keys": "access.keys", "admin-key-file": "access.admin_key_file", "engine": "engines", "model": "model.path",
	"model-name": "model.name", "worker": "model.worker", "workers": "model.workers", "shards": "shards", "drain": "drain",
	"log-level": "log.level", "log-format": "log.format", "identity": "cluster.identity", "cluster-listen": "cluster.listen",
	"advertise": "cluster.advertise", "join": "cluster.join", "bootstrap-expect": "cluster.expect", "zone": "cluster.zone",
}

// notSettings are environment variables of other commands and of tests.
var notSettings = []string{cli.ServerEnv, cli.KeyEnv, cli.KeyFileEnv, cli.TrustEnv, hub.CacheEnv}

func newServe(app *cli.App) *cobra.Command {
	var from settingsFrom
	var print bool
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Run a node",
		Long: "Runs a node until SIGTERM or Ctrl-C. It then accepts no new requests, waits for running tasks (--drain) and stops.\n" +
			"A second signal stops it immediately. Accepted tasks are not lost in either case.\n\n" +
			"Settings are read from flags, then from the environment (AUTOGLM_HTTP_LISTEN for http.listen), then from --config. --print-config\n" +
			"shows all settings with their descriptions. --max-tokens, --temperature, --reasoning-effort, --param and --gpu " +
			"apply to all engines.\n\n" +
			"--model downloads a model that is not on this machine. If llama-server is installed and can use a GPU, it runs the model.",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg, unknown, err := from.load(cmd.Flags())
			if err != nil {
				return err
			}
			if print {
				return cfg.Print(app.Out)
			}
			log := node.NewLogger(app.Err, cfg.Log)
			for _, name := range unknown {
				log.Warn("environment variable does not match any setting", "name", name)
			}
			if err := findWorker(cmd.Context(), &cfg, app.Err); err != nil {
				return err
			}
			if err := pullModels(cmd.Context(), app, &cfg); err != nil {
				return err
			}
			return serve(cmd.Context(), cfg, log, app.Version)
		},
	}
	cmd.Flags().BoolVar(&print, "print-config", false, "print the effective settings and exit")
	from.flags(cmd)
	return cmd
}

// settingsFrom is where the settings of a node come from, besides the environment.
type settingsFrom struct {
	config string   // file
	set    []string // KEY=VALUE
}

// load reads the settings. unknown are environment variables that are no setting.
func (s *settingsFrom) load(f *pflag.FlagSet) (c node.Config, unknown []string, err error) {
	flags, err := serveFlags(f, s.set)
	if err != nil {
		return c, nil, err
	}
	c, unknown, err = loadSettings(s.config, f, flags)
	return c, slices.DeleteFunc(unknown, func(name string) bool { return slices.Contains(notSettings, name) }), err
}

// loadSettings is node.Load, followed by the flags for engines in f.
func loadSettings(file string, f *pflag.FlagSet, flags map[string]any) (c node.Config, unknown []string, err error) {
	if c, unknown, err = node.Load(file, os.Environ(), flags); err != nil {
		return c, unknown, err
	}
	changed, err := applyEngineFlags(f, &c)
	if changed {
		err = c.Validate()
	}
	return c, unknown, err
}

// pullModels downloads the models that the settings name, with a progress line. The node then finds
// them on this machine.
func pullModels(ctx context.Context, app *cli.App, c *node.Config) error {
	for i := range c.Engines {
		if e := &c.Engines[i]; c.Pulls(e) {
			if _, err := resolveModel(ctx, app, c.ModelPath(e), c.Model.Worker); err != nil {
				return err
			}
		}
	}
	return nil
}

// modelUsage describes the flag --model.
const modelUsage = "`model` of the embedded engine: OWNER/REPO[:QUANT] or a URL on a hub, a GGUF file, or a folder " +
	"(default: the shipped model)"

// flags adds the flags that are settings.
func (s *settingsFrom) flags(cmd *cobra.Command) {
	def := node.Default()
	f := cmd.Flags()
	f.StringVar(&s.config, "config", "", "YAML `file` with settings")
	f.StringArrayVar(&s.set, "set", nil, "set any setting, as `KEY=VALUE`; separate list items with commas, like callback.allowed_nets=10.0.0.0/8,127.0.0.1; repeatable")
	f.String("data-dir", def.DataDir, "`folder` for all data of the node")
	f.String("http", def.HTTP.Listen, "`address` of the API; port 0: a free port")
	f.String("tls-cert", "", "PEM `file` with the certificate of the API")
	f.String("tls-key", "", "PEM `file` with the private key of the API")
	f.String("keys", def.Access.Keys, "whether requests need an API key: auto, required, or off (only on loopback)")
	f.String("admin-key-file", "", "`file` with the operator's first API key or its hash (see autoglm key root)")
	f.StringArray("engine", nil, "engine: embedded, echo or a `URL`; repeatable (default embedded)")
	f.String("model", "", modelUsage)
	addEngineFlags(cmd)
	f.String("model-name", "", "default `model`, for tasks without one")
	f.String("worker", "", "path of the glm-worker `binary` (default: next to autoglm)")
	f.Int("workers", 0, "number of worker processes of the embedded engine (default: planned from the model and the machine)")
	f.Int("shards", 0, "number of shards of a new data directory (default 16)")
	f.Duration("drain", def.Drain, "maximum time to wait for running tasks when the node stops")
	f.String("identity", "", "`folder` with this node's certificate, for a node of a cluster (see autoglm init)")
	f.StringSlice("join", nil, "`address` of another node (host:port for gossip) or of a registry (etcd://, consul://, nacos://, dns+srv://); repeatable")
	f.Int("bootstrap-expect", 0, "number of `nodes` that must be connected before they create a new cluster")
	f.String("cluster-listen", def.Cluster.Listen, "`address` for traffic between nodes; the next two ports are used too")
	f.String("advertise", "", "`host` that other nodes use to reach this node (default: detected)")
	f.String("zone", "", "`name` of the node's rack or availability zone")
	f.String("log-level", def.Log.Level, "log level: debug, info, warn or error")
	f.String("log-format", def.Log.Format, "log format: text or json")
	cli.Complete(cmd, "engine", node.EngineEmbedded, node.EngineEcho, "http://")
	cli.Complete(cmd, "keys", node.KeysAuto, node.KeysRequired, node.KeysOff)
	cli.Complete(cmd, "log-level", "debug", "info", "warn", "error")
	cli.Complete(cmd, "log-format", "text", "json")
}

// serveFlags returns the settings that the command line gives.
func serveFlags(f *pflag.FlagSet, set []string) (map[string]any, error) {
	flags := map[string]any{}
	for _, kv := range set {
		key, value, ok := strings.Cut(kv, "=")
		if !ok {
			return nil, cli.Usage("--set is %q: use KEY=VALUE, like batch.size_max=64", kv)
		}
		flags[key] = value
	}
	f.Visit(func(flag *pflag.Flag) {
		key, ok := serveKeys[flag.Name]
		if !ok {
			return
		}
		if list, ok := flag.Value.(pflag.SliceValue); ok {
			flags[key] = list.GetSlice()
			return
		}
		flags[key] = flag.Value.String()
	})
	return flags, nil
}

// extra is what a build tag adds to a node that serves.
var extra []node.Option

// serve runs a node until ctx ends or the node cannot go on.
func serve(ctx context.Context, cfg node.Config, log *slog.Logger, version string) error {
	return node.Run(ctx, cfg, log, append(nodeOptions(version), extra...)...)
}

// nodeOptions gives a node what is built into this program.
func nodeOptions(version string) []node.Option {
	return []node.Option{node.WithModel(model.Name, model.GGUF), node.WithModelScope(model.Warning), node.WithVersion(version)}
}
