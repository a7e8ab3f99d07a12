package bench

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
)

// Option changes what NewCommand makes.
type Option func(*runner)

// WithPrompts gives the prompts that --engine embedded asks unless --prompts names a file: JSON lines of tasks, of which
// prompt and max_tokens are used.
func WithPrompts(lines []byte) Option { return func(r *runner) { r.shipped = lines } }

// WithBinary names the program that is started as a node, with serve as its first argument; this program when it is
// not given.
func WithBinary(path string) Option { return func(r *runner) { r.binary = path } }

// NewCommand returns autoglm bench.
func NewCommand(opts ...Option) *cobra.Command {
	r := &runner{}
	for _, opt := range opts {
		opt(r)
	}
	cmd := &cobra.Command{
		Use:   "bench",
		Short: "Measure a node on this machine",
		Long: "Starts nodes as child processes with empty data directories, measures them and stops them. The default is one node;\n--nodes 3 measures a cluster of three nodes on this machine.\n\nBenchmarks:\n" + about() +
			"\nA submit is one HTTP request on an open connection; the response arrives when the task is on disk. The client shares\n" +
			"the processor with the nodes; the table shows how many cores each used.\n\n" + rampRule,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cmd.SilenceUsage = true
			return r.main(cmd)
		},
	}
	f := cmd.Flags()
	f.StringSliceVar(&r.o.only, "only", nil, "benchmarks to run, separated by commas (default: all)")
	f.StringVar(&r.o.dir, "dir", ".", "`folder` on the disk to measure; the data is in a temporary folder below it")
	f.StringVarP(&r.o.output, "output", "o", "table", "output format: table or json")
	f.DurationVar(&r.o.duration, "duration", 10*time.Second, "measuring time of submit-1, submit-32, utilisation and the submits of waiting, after a warm-up")
	f.IntVar(&r.o.tasks, "tasks", 100_000, "`number` of tasks for bulk and drain")
	f.IntVar(&r.o.streams, "streams", 1, "`number` of parallel NDJSON streams for bulk, drain and waiting")
	f.Float64Var(&r.o.rate, "rate", 100, "submits per second for start-latency")
	f.DurationVar(&r.o.rateTime, "rate-time", 20*time.Second, "duration of start-latency")
	f.StringVar(&r.o.engine, "engine", engineFixed, "engine for utilisation and ramp: fixed (a local server of known speed; for ramp, one that answers at once), embedded (the shipped\nmodel) or the `URL` of an engine with an OpenAI-compatible API")
	f.DurationVar(&r.o.latency, "engine-latency", 50*time.Millisecond, "time that the fixed engine needs for an answer")
	f.StringVar(&r.o.prompts, "prompts", "", "JSONL `file` with the prompts for an engine other than fixed (default: the shipped tasks)")
	f.IntVar(&r.o.answer, "answer-tokens", 0, "`tokens` in each answer of such an engine (it must support ignore_eos); 0: no fixed number")
	f.StringVar(&r.o.model, "model", "", "`model` for batching, as for serve (default: the shipped model)")
	f.StringVar(&r.o.peer, "peer", "", "`URL` of another engine with the same model, such as llama-server, for batching")
	f.IntVar(&r.o.waiting, "waiting", 100_000, "`number` of waiting tasks for waiting")
	f.IntVar(&r.o.large, "large-tasks", 2000, "`number` of tasks for large")
	f.IntVar(&r.o.promptBytes, "prompt-bytes", 100_000, "`size` of each prompt for large")
	f.IntVar(&r.o.nodes, "nodes", 1, "`number` of nodes: 1, or a cluster with one process per node; requests go to all nodes in turn")
	f.IntVar(&r.o.kills, "kills", 50, "`number` of nodes that failover kills, one after another")
	f.DurationVar(&r.o.idleTime, "idle-time", 20*time.Second, "how long idle measures, before and after load")
	f.DurationVar(&r.o.stepTime, "step-time", 3*time.Second, "duration of each step of ramp")
	f.IntVar(&r.o.repeat, "repeat", 1, "`number` of runs of each benchmark; the table shows the median and the range")
	f.DurationVar(&r.o.timeout, "timeout", 10*time.Minute, "time limit of one run of a benchmark")
	complete(cmd)
	return cmd
}

// complete tells the shell what the flags take.
func complete(cmd *cobra.Command) {
	for flag, values := range map[string][]string{"only": names(), "output": {"table", "json"}, "engine": {engineFixed, engineEmbedded}} {
		if err := cmd.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp)); err != nil {
			panic(err) // there is no such flag: a slip in this file
		}
	}
}

func about() string {
	var b strings.Builder
	for _, x := range catalog {
		fmt.Fprintf(&b, "  %-14s %s\n", x.name, x.about+x.needs.remark())
	}
	return b.String()
}

// main runs the command. A second Ctrl-C ends the program at once; its nodes end with it.
func (r *runner) main(cmd *cobra.Command) (err error) {
	if err := r.o.validate(); err != nil {
		return err
	}
	if _, err := pick(r.o.only, r.o.nodes); err != nil {
		return err
	}
	if r.binary == "" {
		if r.binary, err = os.Executable(); err != nil {
			return fmt.Errorf("bench: %w", err)
		}
	}
	parent := cmd.Context()
	if parent == nil {
		parent = context.Background()
	}
	ctx, stop := signal.NotifyContext(parent, os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop)
	if r.dir, err = os.MkdirTemp(r.o.dir, "autoglm-bench-"); err != nil {
		return fmt.Errorf("bench: %w", err)
	}
	defer os.RemoveAll(r.dir)
	r.say = cmd.ErrOrStderr()
	rep, err := r.run(ctx)
	if rep == nil {
		return err
	}
	write := rep.writeTable
	if r.o.output == "json" {
		write = rep.writeJSON
	}
	if werr := write(cmd.OutOrStdout()); werr != nil {
		return werr
	}
	if err != nil {
		return fmt.Errorf("bench: ended early: %w", err)
	}
	if n := rep.failures(); n > 0 {
		return fmt.Errorf("bench: %d of the benchmarks could not be measured", n)
	}
	return nil
}
