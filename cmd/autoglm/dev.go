package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/open-autoglm/autoglm/actors/engine/process"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/dev"
	"github.com/open-autoglm/autoglm/node"
)

const (
	devDir       = "autoglm-dev"           // default folder of a local cluster
	devWait      = 2 * time.Minute         // for nodes to get ready: the embedded engine loads its model
	devKillAfter = node.StopMargin * 7 / 6 // beyond the drain: a node leaves by itself a little earlier
)

// devPassed are the flags of dev that every node gets as they are.
var devPassed = append([]string{"config", "set", "engine", "model", "model-name", "worker", "workers", "shards", "drain",
	"log-level", "log-format"},
	engineFlags...)

func newDev(app *cli.App) *cobra.Command {
	o := dev.Options{Log: app.Err, HTTPPort: dev.KeepPorts, ClusterPort: dev.KeepPorts}
	var wait time.Duration
	def := node.Default()
	cmd := &cobra.Command{
		Use: "dev", Short: "Run a local cluster on this machine", Args: cobra.NoArgs,
		Long: "Runs a cluster of several node processes until Ctrl-C. A second Ctrl-C kills the nodes at once; acknowledged tasks are not\n" +
			"lost. If a node dies, start it again with `autoglm dev start NAME`.\n\n" +
			"All files are in --data-dir: node-1/ (data), node-1.log, pki/ (certificates), dev.json (names, process ids, addresses).\n" +
			"The terminal shows warnings and errors of the nodes; --log-level info shows all log lines.\n" +
			"To restart the cluster, use the same command and folder. A higher --nodes adds nodes.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Changed("nodes") && o.Nodes < 1 {
				return cli.Usage("--nodes is %d: use 1 to %d", o.Nodes, dev.NodesMax)
			}
			cfg, err := devSettings(cmd.Flags(), &o)
			if err == nil {
				err = pullModels(cmd.Context(), app, &cfg) // once, and outside --wait
			}
			if err != nil {
				return err
			}
			return runDev(cmd.Context(), app, o, wait)
		},
	}
	cmd.PersistentFlags().StringVar(&o.Dir, "data-dir", devDir, "`folder` for the data of the cluster")
	cmd.PersistentFlags().DurationVar(&wait, "wait", devWait, "maximum time to wait until the nodes are ready")
	app.OutputFlag(cmd)
	f := cmd.Flags()
	f.IntVar(&o.Nodes, "nodes", 0, "`number` of nodes (default: the existing ones, or "+strconv.Itoa(dev.NodesDefault)+")")
	f.IntVar(&o.HTTPPort, "http-port", dev.KeepPorts, fmt.Sprintf("API `port` of node-1; the next nodes use the next ports; 0: free ports (default: unchanged, or %d)", dev.HTTPDefault))
	f.IntVar(&o.ClusterPort, "cluster-port", dev.KeepPorts, fmt.Sprintf("first of the three `ports` of node-1 for traffic between nodes; 0: free ports (default: unchanged, or %d)", dev.ClusterDefault))
	f.Lookup("http-port").DefValue, f.Lookup("cluster-port").DefValue = "0", "0" // told in the text
	f.String("config", "", "YAML `file` with settings for all nodes")
	f.StringArray("set", nil, "set any setting on all nodes, as `KEY=VALUE`; repeatable")
	f.StringArray("engine", nil, "engine: embedded, echo or a `URL`; repeatable (default embedded)")
	f.String("model", "", modelUsage)
	addEngineFlags(cmd)
	f.String("model-name", "", "default `model`, for tasks without one")
	f.String("worker", "", "path of the glm-worker `binary` (default: next to autoglm)")
	f.Int("workers", 0, "worker processes of each node's embedded engine (default: the nodes share the processors)")
	f.Int("shards", 0, "number of shards of a new cluster (default 16)")
	f.Duration("drain", def.Drain, "maximum time that a stopping node waits for running tasks")
	f.String("log-level", def.Log.Level, "log level: debug, info, warn or error")
	f.String("log-format", def.Log.Format, "log format: text or json")
	cli.Complete(cmd, "engine", node.EngineEmbedded, node.EngineEcho, "http://")
	cmd.AddCommand(newDevStatus(app, &o.Dir), newDevRemove(app, &o.Dir, &wait))
	verb := func(use, short string, args cobra.PositionalArgs, do func(context.Context, *dev.Client, []string) (dev.Node, error)) *cobra.Command {
		c := &cobra.Command{Use: use, Short: short, Args: args, RunE: func(cmd *cobra.Command, args []string) error {
			c, err := dev.Dial(o.Dir)
			if err != nil {
				return err
			}
			n, err := do(cmd.Context(), c, args)
			if err != nil {
				return err
			}
			return writeDevNodes(app, []dev.Node{n})
		}}
		app.OutputFlag(c)
		cmd.AddCommand(c)
		return c
	}
	verb("start NAME", "Start a stopped node", cobra.ExactArgs(1), func(ctx context.Context, c *dev.Client, args []string) (dev.Node, error) {
		return c.Start(ctx, args[0], wait)
	})
	var force bool
	stop := verb("stop NAME", "Stop a node", cobra.ExactArgs(1), func(ctx context.Context, c *dev.Client, args []string) (dev.Node, error) {
		return c.Stop(ctx, args[0], wait, force)
	})
	stop.Flags().BoolVar(&force, "force", false, "stop the node even if fewer than a majority of the nodes remain; the shards are then unavailable")
	verb("restart NAME", "Restart a node", cobra.ExactArgs(1), func(ctx context.Context, c *dev.Client, args []string) (dev.Node, error) {
		return c.Restart(ctx, args[0], wait)
	})
	verb("add", "Add a node to the running cluster", cobra.NoArgs, func(ctx context.Context, c *dev.Client, _ []string) (dev.Node, error) {
		return c.Add(ctx, wait)
	})
	return cmd
}

func newDevStatus(app *cli.App, dir *string) *cobra.Command {
	cmd := &cobra.Command{Use: "status", Short: "Show the nodes of the running local cluster", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := dev.Dial(*dir)
			if err != nil {
				return err
			}
			nodes, err := c.Status(cmd.Context())
			if err != nil {
				return err
			}
			return writeDevNodes(app, nodes)
		}}
	app.OutputFlag(cmd)
	return cmd
}

// devSettings checks the nodes' settings before any is started, and collects the arguments that all of them get.
func devSettings(f *pflag.FlagSet, o *dev.Options) (cfg node.Config, err error) {
	config, _ := f.GetString("config") // the flags exist: newDev made them
	set, _ := f.GetStringArray("set")
	flags, err := serveFlags(f, set)
	if err != nil {
		return cfg, err
	}
	flags["cluster.identity"] = "created later" // so that what a node of a cluster may is allowed
	if cfg, _, err = loadSettings(config, f, flags); err != nil {
		return cfg, err
	}
	o.StopMax = cfg.Drain + devKillAfter
	o.Quiet = !f.Changed("log-level") && cfg.Log.Level == node.Default().Log.Level // else the user asked for just that
	for _, name := range devPassed {
		flag := f.Lookup(name)
		if !flag.Changed {
			continue
		}
		if list, ok := flag.Value.(pflag.SliceValue); ok {
			for _, v := range list.GetSlice() {
				o.Args = append(o.Args, "--"+name, v)
			}
			continue
		}
		o.Args = append(o.Args, "--"+name, flag.Value.String())
	}
	if config != "" || cfg.Model.Workers > 0 || cfg.Model.Path != "" { // the threads of a real model's worker yield to other nodes
		return cfg, nil
	}
	nodes := cmp.Or(o.Nodes, dev.NodesDefault)
	o.Args = append(o.Args, "--workers", strconv.Itoa(min(max(1, runtime.NumCPU()/nodes), process.WorkersMax)))
	return cfg, nil
}

// runDev runs a cluster until ctx ends. A second signal kills all nodes.
func runDev(ctx context.Context, app *cli.App, o dev.Options, wait time.Duration) error {
	// Who read the output may go before the cluster does, as in `autoglm dev | head`. Caught, a write just fails; ignored,
	// the nodes would inherit it. It stays caught to the process's end: main may have a last word.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	signals := make(chan os.Signal, 2) // main's own handler takes the first one too, and makes ctx end
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	defer signal.Stop(signals)
	hurry, kill := context.WithCancel(context.WithoutCancel(ctx))
	defer kill()
	go func() {
		for range 2 {
			select {
			case <-signals:
			case <-hurry.Done():
				return
			}
		}
		kill()
	}()
	o.Colour = cli.IsTTY(app.Err) && os.Getenv("NO_COLOR") == ""
	c, err := dev.Open(o)
	if err != nil {
		return err
	}
	defer c.Close(hurry)
	ready, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	if err := c.Start(ready); err != nil {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		return err
	}
	if err := writeDevNodes(app, c.Nodes()); err != nil && !errors.Is(err, syscall.EPIPE) {
		return err
	}
	if text := devWarning(len(c.Nodes())); text != "" {
		fmt.Fprintln(app.Err, text)
	}
	if !app.JSON() {
		fmt.Fprintln(app.Out, devHints(c.Nodes(), c.Dir()))
	}
	<-ctx.Done()
	return nil
}

func writeDevNodes(app *cli.App, nodes []dev.Node) error {
	if app.JSON() {
		return app.PrintJSON(nodes)
	}
	tab := cli.NewTable("NODE", "STATE", "HTTP", "PID>", "DATA")
	for _, n := range nodes {
		state, pid := string(n.State), "-"
		if n.Reason != "" {
			state += ": " + cli.Cut(n.Reason, 60)
		}
		if n.PID != 0 {
			pid = strconv.Itoa(n.PID)
		}
		tab.Row(n.Name, state, n.URL, pid, n.DataDir)
	}
	return tab.Write(app.Out)
}

// survivable is the smallest cluster that goes on when it loses a node: most of its nodes are still there.
const survivable = 3

// devWarning says what a cluster of so many nodes is no good for.
func devWarning(nodes int) string {
	if nodes != 2 {
		return ""
	}
	return "warning: a cluster of 2 nodes becomes unavailable if either node fails; use --nodes 3 to tolerate the failure of one"
}

// devHints says what to try with a cluster that is up.
func devHints(nodes []dev.Node, dir string) string {
	last := nodes[len(nodes)-1]
	lines := []string{"",
		"Try:  autoglm submit --server " + nodes[0].URL + " --prompt 'Normalise the date to ISO 8601: March 5, 2024' --wait",
		"      autoglm status --server " + last.URL}
	if len(nodes) >= survivable {
		var urls []string
		for _, n := range nodes {
			urls = append(urls, n.URL)
		}
		lines = append(lines, "      export "+cli.ServerEnv+"="+strings.Join(urls, ",")+"   # any running node",
			fmt.Sprintf("      kill -9 %d, then: autoglm dev start %s --data-dir %s", last.PID, last.Name, dir))
	}
	return strings.Join(append(lines, "Ctrl-C stops all nodes."), "\n")
}
