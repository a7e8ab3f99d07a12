package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/node/config"
	"github.com/open-autoglm/autoglm/node/hub"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	modelLook = 200 * time.Millisecond // between two looks at a change that is under way
	modelWait = 15 * time.Minute       // for one, unless --timeout says otherwise
	modelOld  = 10 * time.Minute       // why a change failed is in the list for so long
)

func newModel(app *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "model", Short: "Download models; load, replace and unload them on running nodes",
		Long: "pull, pulled and remove manage the models on this machine, and need no node. More: docs/models.md.\n\n" +
			"The other commands are for the operator. They change the engines of running nodes without a restart and without " +
			"failed requests. Models\n" +
			"that you load are loaded again after a restart; for engines in the configuration file, that file applies. More: " +
			"docs/engines.md.",
	}
	cli.Group(cmd)
	cmd.AddCommand(newModelList(app), newModelLoad(app), newModelSwap(app), newModelPromote(app), newModelRollback(app), newModelUnload(app))
	cmd.AddCommand(modelFileCommands(app)...)
	return cmd
}

func newModelList(app *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "list", Short: "Show the engines of all nodes", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := app.Client()
			if err != nil {
				return err
			}
			all, err := c.Engines(cmd.Context())
			switch {
			case err != nil:
				return err
			case app.JSON():
				err = app.PrintJSON(all)
			default:
				err = writeEngines(app.Out, all)
			}
			if err == nil && len(all.Silent) > 0 {
				err = silent(all, "list")
			}
			return err
		},
	}
	app.ClientFlags(cmd)
	return cmd
}

func writeEngines(w io.Writer, all *wire.Engines) error {
	tab := cli.NewTable("NODE", "ENGINE", "STATE", "VERSION>", "BUSY>", "TOKENS/S>", "DEFAULT", "MODELS", "FROM", "")
	for _, e := range all.Engines {
		note := engineNote(e)
		if cli.IsTTY(w) { // elsewhere nothing wraps, and an error is wanted whole
			note = cli.Cut(note, 160)
		}
		tab.Row(e.Node, e.Name, e.State, e.Version, e.Busy, fmt.Sprintf("%.0f", e.Pace), engineDefault(e), cli.Cut(strings.Join(e.Models, ", "), 40), cli.Cut(engineFrom(e.Spec), 40), note)
	}
	return tab.Write(w)
}

// engineDefault tells whether tasks that name no model come to an engine.
func engineDefault(e wire.EngineEntry) string {
	if e.Default == nil || *e.Default { // a node of an older version gives them to all
		return "yes"
	}
	return ""
}

// engineFrom is what an engine is made of, in a word or two.
func engineFrom(s wire.EngineSpec) string {
	program := s.Preset
	if len(s.Command) > 0 {
		program = filepath.Base(s.Command[0])
	}
	if s.Path == "" {
		return cmp.Or(program, s.URL)
	}
	return strings.TrimSpace(program + " " + filepath.Base(s.Path))
}

// engineNote is what else is to be said of an engine.
func engineNote(e wire.EngineEntry) string {
	var all []string
	if c := e.Change; c != nil && c.State == "running" {
		all = append(all, c.What+" since "+cli.Ago(c.At))
		if p := c.Pull; p != nil {
			all = append(all, fmt.Sprintf("%s %s: %s of %s", p.Stage, p.Model, cli.Bytes(uint64(p.Done)), cli.Bytes(uint64(p.Total))))
		}
	} else if c != nil && c.State == "failed" && (e.State == "failed" || time.Since(c.Ended) < modelOld) {
		all = append(all, c.What+" failed "+cli.Ago(c.Ended)+" ago: "+c.Error)
	}
	if len(e.Engines) > 0 && e.Engines[0].OnDemand != nil {
		all = append(all, cmp.Or(strings.TrimSuffix(waitNote(e.Engines[0].OnDemand), "."), "on demand"))
	}
	if e.Canary != nil {
		all = append(all, canaryNote(e))
	}
	if e.Former != nil {
		all = append(all, "rollback to "+engineFrom(e.Former.Spec))
	}
	if e.Reason != "" {
		all = append(all, e.Reason)
	}
	if len(e.Engines) > 0 && e.Engines[0].Plan != "" {
		all = append(all, e.Engines[0].Plan)
	}
	if len(e.Engines) > 0 && e.Engines[0].Limits != "" {
		all = append(all, "limits: "+e.Engines[0].Limits)
	}
	return strings.Join(all, "; ")
}

// canaryNote sets a canary beside the engine's own model.
func canaryNote(e wire.EngineEntry) string {
	told := func(es []wire.Engine) string {
		var answered, failed uint64
		var seconds float64
		for _, x := range es {
			answered, failed, seconds = answered+x.Answered, failed+x.Failed, seconds+x.Mean*float64(x.Answered)
		}
		return figures(answered, failed, seconds/float64(max(answered, 1)))
	}
	own := told(e.Engines)
	if b := e.Canary.Beside; b != nil { // else the node is older, and has only what they did since it started
		own = figures(b.Answered, b.Failed, b.Mean) + " since then"
	}
	return fmt.Sprintf("canary version %d (%s), %d %%: %s; version %d: %s", e.Canary.Version, engineFrom(e.Canary.Spec), e.Canary.Percent,
		told(e.Canary.Engines), e.Version, own)
}

func figures(answered, failed uint64, mean float64) string {
	return fmt.Sprintf("%d answered, %d failed, %s each", answered, failed, time.Duration(mean*float64(time.Second)).Round(time.Millisecond))
}

// modelFlags are of every command that changes an engine.
type modelFlags struct {
	node     string
	noWait   bool
	limit    time.Duration
	spec     wire.EngineSpec
	limits   wire.EngineLimits
	cost     []float64 // of a million tokens: of prompts, of answers
	currency string    // of cost
}

func (m *modelFlags) add(app *cli.App, cmd *cobra.Command, node, nodes string) {
	app.ClientFlags(cmd)
	f := cmd.Flags()
	f.StringVar(&m.node, "node", node, "`name` of the node, or all; default: "+nodes)
	f.BoolVar(&m.noWait, "no-wait", false, "return at once, without waiting for the change to complete")
	f.DurationVar(&m.limit, "timeout", modelWait,
		"maximum time to wait, by default without the time for a download; the change continues after it")
}

func (m *modelFlags) addSpec(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&m.spec.Path, "path", "",
		"`model`: OWNER/REPO[:QUANT] or a URL on a hub, which the node downloads; or a GGUF file or folder on the node's machine")
	f.StringVar(&m.spec.URL, "url", "", "`URL` of an engine with an OpenAI-compatible API, instead of a file")
	f.StringVar(&m.spec.Preset, "preset", "", "`server` that the node starts for --path: llama-server, vllm or sglang; model.allowed_commands must permit it")
	f.StringSliceVar(&m.spec.Command, "command", nil, "`program,argument,…` to start another server, as templates; model.allowed_commands must permit it; repeatable")
	f.StringArrayVar(&m.spec.Args, "arg", nil, "further `argument` of the preset or command, like --arg=--dtype=half; repeatable")
	f.StringToStringVar(&m.spec.Env, "env", nil, "environment variable for the command, as `NAME=VALUE`; repeatable")
	cli.Complete(cmd, "preset", "llama-server", "vllm", "sglang")
	f.StringSliceVar(&m.spec.Models, "model", nil,
		"model `name` that tasks use (default: its name on the hub; NAME for a file; for a URL, the names that the engine reports)")
	f.StringSliceVar(&m.spec.Aliases, "alias", nil, "additional `name` for its first model; repeatable")
	addEngineFlags(cmd)
	f.BoolVar(&m.spec.OnDemand, "on-demand", false, "load the model only while it has tasks, in turn with other such engines")
	f.StringVar(&m.spec.Memory, "memory", "", "`bytes` of model.on_demand_memory that an on-demand command needs, like 8GiB (default: all)")
	f.IntVar(&m.spec.Workers, "workers", 0, "number of processes (default: model.workers, or as the node plans)")
	f.IntVar(&m.spec.Slots, "slots", 0, "parallel requests for each process (default: model.slots, or as the node plans)")
	f.IntVar(&m.spec.Ctx, "ctx", 0, "context size in `tokens`, for prompt and answer (default: model.ctx, or as the node plans)")
	f.Float64Var(&m.limits.CPU, "cpu-limit", 0, "maximum number of `processors` for each process (default: all); if you set one of the four limits, the others are unlimited")
	f.StringVar(&m.limits.Memory, "memory-limit", "", "maximum memory of each process in `bytes`, like 8GiB")
	f.IntVar(&m.limits.IOWeight, "io-weight", 0, "disk priority as a `share` from 1 to 10000; other programs have 100")
	f.IntVar(&m.limits.Nice, "nice", 0, "niceness of each process, `1` to 19")
	f.Float64SliceVar(&m.cost, "cost", nil, "price of a million tokens, as `INPUT,OUTPUT`")
	f.StringVar(&m.currency, "currency", "", "currency of --cost, as a `code` like USD")
	f.IntVar(&m.spec.Concurrency, "concurrency", 0, "maximum number of parallel `requests` (default: its slots; 16 for a URL)")
	f.StringVar(&m.spec.APIKeyEnv, "api-key-env", "", "environment `variable` of the node with the API key for the URL; its name must start with ENGINE_")
	f.StringToStringVar(&m.spec.Headers, "header", nil, "HTTP header for requests to the URL, as `NAME=VALUE`; repeatable")
	f.StringToStringVar(&m.spec.HeadersEnv, "header-env", nil, "HTTP header whose value is in an environment variable of the node that starts with ENGINE_, as `NAME=VARIABLE`; repeatable")
	f.StringVar(&m.spec.MaxTokensField, "max-tokens-field", "", "`name` of the engine's parameter for max_tokens: max_tokens or max_completion_tokens")
	cli.Complete(cmd, "max-tokens-field", "max_tokens", "max_completion_tokens")
}

// run begins a change and follows it to its end.
func (m *modelFlags) run(cmd *cobra.Command, app *cli.App, what string, begin func(*client.Client) (*wire.Engines, error)) error {
	c, err := app.Client()
	if err != nil {
		return err
	}
	if err := readEngineFlags(cmd.Flags(), &m.spec); err != nil {
		return err
	}
	// as this machine has it: right where the node is on it, and else refused by name
	if m.spec.Path != "" && !config.IsHubName(m.spec.Path) {
		if m.spec.Path, err = filepath.Abs(m.spec.Path); err != nil {
			return cli.Usage("--path: %v", err)
		}
	}
	if m.limits != (wire.EngineLimits{}) {
		m.spec.Limits = &m.limits
	}
	switch {
	case len(m.cost) == 0 && m.currency == "":
	case len(m.cost) == 2:
		m.spec.Cost = &wire.EngineCost{Input: m.cost[0], Output: m.cost[1], Currency: strings.ToUpper(m.currency)}
	default:
		return cli.Usage("--cost needs two prices of a million tokens, for prompts and for answers, like --cost 0.5,1.5")
	}
	begun, err := begin(c)
	if err != nil {
		return err
	}
	if !m.noWait {
		if begun.Engines, err = m.follow(cmd, app, c, what, begun.Engines); err != nil {
			return err
		}
	}
	if app.JSON() {
		err = app.PrintJSON(begun)
	} else {
		for _, e := range begun.Engines {
			fmt.Fprintf(app.Out, "%s: %s %s\n", e.Node, e.Name, outcome(e, what))
		}
	}
	for _, e := range begun.Engines {
		if err == nil && e.Change != nil && e.Change.State == "failed" {
			err = fault.New(fault.Unavailable, "model."+what, e.Node+": "+e.Name, "%s", e.Change.Error)
		}
	}
	if err == nil && len(begun.Silent) > 0 && what == "load" {
		err = silent(begun, what)
	}
	return err
}

func outcome(e wire.EngineEntry, what string) string {
	switch {
	case e.Change != nil && e.Change.State == "running":
		return what + " started: autoglm model list shows the progress" + lostNote(e, "load one with autoglm model load")
	case e.Change != nil && e.Change.State == "failed" && what == "load":
		return "load failed; nothing was changed"
	case e.Change != nil && e.Change.State == "failed":
		return what + " failed; nothing was changed"
	case what == "unload" && e.Source == "configuration":
		return "unloaded; the node's configuration file loads it again at the next start" + lostNote(e, "load one with autoglm model load")
	case what == "unload":
		return "unloaded" + lostNote(e, "load one with autoglm model load")
	}
	if e.Canary != nil {
		return fmt.Sprintf("version %d is a canary with up to %d %% of the work: check it with autoglm model list, then use autoglm model promote %s, or rollback", e.Canary.Version, e.Canary.Percent, e.Name)
	}
	text := fmt.Sprintf("%s, version %d, serves %s", e.State, e.Version, strings.Join(e.Models, ", "))
	if e.Spec.OnDemand {
		text += "; is loaded when it has tasks"
	}
	if what == "load" && e.Default != nil {
		if *e.Default {
			text += "; also takes tasks without a model"
		} else {
			text += "; takes only tasks for its model"
		}
	}
	if len(e.Engines) > 0 && e.Engines[0].Plan != "" {
		text += "; " + e.Engines[0].Plan
	}
	text += lostNote(e, "name it with --model or --alias, or run autoglm model rollback "+e.Name)
	if e.Source == "configuration" {
		text += "; this applies until the node restarts: the configuration file says otherwise"
	}
	return text
}

// lostNote says what no engine of the node takes any more after a change. In Lost, "default" stands for tasks that name no model.
func lostNote(e wire.EngineEntry, remedy string) (text string) {
	if e.Change == nil {
		return ""
	}
	models := slices.DeleteFunc(slices.Clone(e.Change.Lost), func(m string) bool { return m == task.AnyModel })
	if len(models) > 0 {
		text = "; no engine of this node serves " + strings.Join(models, ", ") + " any more (" + remedy + ")"
	}
	if len(models) < len(e.Change.Lost) {
		text += "; no engine takes tasks without a model any more (use autoglm model load --default)"
	}
	return text
}

// follow waits for the changes, and shows the download of the first node that has one. A download
// that makes progress does not count towards the default --timeout.
func (m *modelFlags) follow(cmd *cobra.Command, app *cli.App, c *client.Client, what string,
	begun []wire.EngineEntry) ([]wire.EngineEntry, error) {
	ctx, cancel := context.WithCancelCause(cmd.Context())
	defer cancel(nil)
	limit := time.AfterFunc(m.limit, func() { cancel(context.DeadlineExceeded) })
	defer limit.Stop()
	shown := &pullProgress{app: app}
	defer shown.finish()
	return followEngines(ctx, c, what, begun, func(now []wire.EngineEntry) {
		i := slices.IndexFunc(now, func(e wire.EngineEntry) bool { return e.Change != nil && e.Change.Pull != nil })
		if i < 0 {
			shown.finish()
			return
		}
		pull := now[i].Change.Pull
		progress := hub.Progress{Stage: hub.Stage(pull.Stage), Done: pull.Done, Total: pull.Total}
		if progress != shown.last && !cmd.Flags().Changed("timeout") {
			limit.Reset(m.limit)
		}
		shown.reference = pull.Model
		shown.update(progress)
	})
}

// followEngines waits until the changes have ended, and returns the engines as they are then. It
// calls seen with each state before that.
func followEngines(ctx context.Context, c *client.Client, what string, begun []wire.EngineEntry,
	seen func([]wire.EngineEntry)) ([]wire.EngineEntry, error) {
	t := time.NewTicker(modelLook)
	defer t.Stop()
	for {
		all, err := c.Engines(ctx)
		if err == nil {
			under := false
			for i, b := range begun {
				if _, away := all.Silent[b.Node]; away {
					under = true
					continue
				}
				j := slices.IndexFunc(all.Engines, func(e wire.EngineEntry) bool { return e.Node == b.Node && e.Name == b.Name })
				if j < 0 { // unloaded
					if c := b.Change; c != nil {
						begun[i].Change = &wire.EngineChange{ID: c.ID, What: c.What, State: "done", At: c.At, Lost: c.Lost}
						if what != "unload" {
							begun[i].Change.State, begun[i].Change.Error = "failed", "the engine was unloaded, or its node restarted"
						}
					}
					continue
				}
				begun[i] = all.Engines[j]
				now := begun[i].Change
				under = under || now != nil && now.State == "running" || now == nil
			}
			if !under {
				return begun, nil
			}
			seen(begun)
		}
		select {
		case <-t.C:
		case <-ctx.Done():
			return nil, fault.New(fault.Timeout, "model."+what, "", "the change has not completed: %w", context.Cause(ctx)).WithRemedy("the change continues: check it with autoglm model list")
		}
	}
}

// silent tells of the nodes that did not do what was asked.
func silent(all *wire.Engines, what string) error {
	var texts []string
	for node, why := range all.Silent {
		texts = append(texts, node+": "+why)
	}
	slices.Sort(texts)
	return fault.New(fault.Unavailable, "model."+what, "", "%s", strings.Join(texts, "; "))
}

func newModelLoad(app *cli.App) *cobra.Command {
	var m modelFlags
	var byDefault bool
	cmd := &cobra.Command{
		Use: "load OWNER/REPO[:QUANT] | NAME", Short: "Load a model, or use an engine at a URL",
		Args: cobra.ExactArgs(1), ValidArgsFunction: cobra.NoFileCompletions,
		Long: "Adds an engine to a running node. The argument is a model in any form of --path, or the name of an engine " +
			"that the flags describe.\n" +
			"The node downloads a model that it does not have. autoglm model unload cancels the download.",
		RunE: func(cmd *cobra.Command, args []string) error {
			name := args[0]
			if m.spec.Path == "" && m.spec.URL == "" && (strings.Contains(name, "/") || strings.HasSuffix(name, ".gguf")) {
				m.spec.Path, name = name, engineNameFor(name)
			}
			if cmd.Flags().Changed("default") {
				m.spec.Default = &byDefault
			}
			return m.run(cmd, app, "load", func(c *client.Client) (*wire.Engines, error) {
				return c.LoadEngine(cmd.Context(), wire.EngineLoad{Name: name, Node: m.node, Spec: m.spec})
			})
		},
	}
	m.add(app, cmd, "", "the node that you contact")
	m.addSpec(cmd)
	cmd.Flags().BoolVar(&byDefault, "default", false, "also use it for tasks without a model (default: only if no other engine of the node does)")
	return cmd
}

// notInEngineName matches characters that the name of an engine cannot have.
var notInEngineName = regexp.MustCompile(`[^a-z0-9_]+`)

// engineNameFor derives the name of an engine from the last part of a model's name, URL or path.
func engineNameFor(model string) string {
	const nameMax = 63
	model, _, _ = strings.Cut(model, "?")
	model, _, _ = strings.Cut(model, "/tree/")
	name := strings.TrimSuffix(strings.ToLower(filepath.Base(model)), ".gguf")
	name = strings.Trim(notInEngineName.ReplaceAllString(name, "-"), "-_")
	return cmp.Or(name[:min(len(name), nameMax)], "model")
}

func newModelSwap(app *cli.App) *cobra.Command {
	var m modelFlags
	var canary int
	cmd := &cobra.Command{
		Use: "swap NAME", Short: "Replace the model or URL of an engine", Args: cobra.ExactArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
		Long: "Starts the new model next to the old one. When the new model has answered a test request, it takes over; running requests complete on the\n" +
			"old one, which is kept for ten minutes for a rollback. If the new model does not start, nothing changes. Settings without a flag stay the same.",
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("canary") && (canary < 1 || canary > 99) {
				return cli.Usage("--canary is %d: use 1 to 99, or omit it", canary)
			}
			return m.run(cmd, app, "swap", func(c *client.Client) (*wire.Engines, error) {
				return c.SwapEngine(cmd.Context(), args[0], wire.EngineSwap{Node: m.node, Spec: m.spec, Canary: canary})
			})
		},
	}
	m.add(app, cmd, "all", "all nodes that have the engine")
	m.addSpec(cmd)
	cmd.Flags().IntVar(&canary, "canary", 0, "run the new model as a canary with at most this `percent` of the work")
	return cmd
}

func newModelPromote(app *cli.App) *cobra.Command {
	var m modelFlags
	var percent int
	cmd := &cobra.Command{
		Use: "promote NAME", Short: "Promote a canary to all work, or change its percentage", Args: cobra.ExactArgs(1), ValidArgsFunction: cobra.NoFileCompletions,
		Long: "Completes a swap that was started with --canary: the new model replaces the old one, which is kept for ten minutes for a rollback.\n" +
			"With --percent, the canary continues with another percentage of the work.",
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("percent") && (percent < 1 || percent > 99) {
				return cli.Usage("--percent is %d: use 1 to 99, or omit it to promote the canary to all work", percent)
			}
			return m.run(cmd, app, "promote", func(c *client.Client) (*wire.Engines, error) {
				return c.PromoteEngine(cmd.Context(), args[0], wire.EnginePromote{Node: m.node, Percent: percent})
			})
		},
	}
	m.add(app, cmd, "all", "all nodes that have the engine")
	cmd.Flags().IntVar(&percent, "percent", 0, "maximum percentage of the work for the canary (default: replace the old model)")
	return cmd
}

func newModelRollback(app *cli.App) *cobra.Command {
	var m modelFlags
	cmd := &cobra.Command{
		Use: "rollback NAME", Short: "Return to the previous model", Args: cobra.ExactArgs(1), ValidArgsFunction: cobra.NoFileCompletions,
		Long: "Removes a canary if one is running. Otherwise it restores the model that the last swap replaced: immediately for ten minutes after the swap, later by loading it again. A second rollback undoes the first.",
		RunE: func(cmd *cobra.Command, args []string) error {
			return m.run(cmd, app, "rollback", func(c *client.Client) (*wire.Engines, error) {
				return c.RollbackEngine(cmd.Context(), args[0], wire.EngineBack{Node: m.node})
			})
		},
	}
	m.add(app, cmd, "all", "all nodes that have the engine")
	return cmd
}

func newModelUnload(app *cli.App) *cobra.Command {
	var m modelFlags
	cmd := &cobra.Command{
		Use: "unload NAME", Short: "Unload an engine", Args: cobra.ExactArgs(1), ValidArgsFunction: cobra.NoFileCompletions,
		Long: "Running requests complete, and waiting tasks go to other engines. Tasks for a model that no engine serves wait until one does.",
		RunE: func(cmd *cobra.Command, args []string) error {
			return m.run(cmd, app, "unload", func(c *client.Client) (*wire.Engines, error) {
				return c.UnloadEngine(cmd.Context(), args[0], m.node)
			})
		},
	}
	m.add(app, cmd, "all", "all nodes that have the engine")
	return cmd
}
