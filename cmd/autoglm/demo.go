package main

import (
	"os"

	"github.com/spf13/cobra"

	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/trial"
	"github.com/open-autoglm/autoglm/node"
)

func newDemo(app *cli.App) *cobra.Command {
	cfg := node.Default()
	cfg.DataDir, cfg.HTTP.Listen, cfg.Log.Level = "", "127.0.0.1:0", "warn"
	o := trial.Options{Node: nodeOptions(app.Version)}
	cmd := &cobra.Command{
		Use: "demo", Short: "Run a demonstration with the shipped model and tasks", Args: cobra.NoArgs,
		Long: "Starts a temporary node, submits the shipped data-cleaning tasks to the embedded engine and compares the answers with the correct\n" +
			"ones. Then it sends the same tasks to one engine, one request at a time, and compares those answers too.\n" +
			"With --nodes 3, it starts a local cluster instead, kills one node with SIGKILL while tasks run, restarts it, and checks that each task\n" +
			"was answered once.\n" +
			"The exit code is 0 if all tasks completed.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if cfg.DataDir == "" {
				dir, err := os.MkdirTemp("", "autoglm-demo-")
				if err != nil {
					return err
				}
				defer func() { _ = os.RemoveAll(dir) }() // it is in the temporary folder: the system removes the rest
				cfg.DataDir = dir
			}
			if err := findWorker(cmd.Context(), &cfg, app.Err); err != nil {
				return err
			}
			o.Kill = o.Kill && o.Nodes > 2
			o.Config, o.Log = cfg, node.NewLogger(app.Err, cfg.Log)
			return trial.Run(cmd.Context(), app, o)
		},
	}
	app.OutputFlag(cmd)
	f := cmd.Flags()
	f.StringVar(&cfg.DataDir, "data-dir", "", "data `folder` to keep (default: a temporary folder, removed at the end)")
	f.StringVar(&o.Out, "out", "results.jsonl", "`file` for the tasks with their answers; empty: none")
	f.StringVar(&cfg.Model.Worker, "worker", "", "path of the glm-worker `binary` (default: next to autoglm)")
	f.IntVar(&o.Nodes, "nodes", 1, "`number` of nodes; 3 starts a cluster of three processes")
	f.BoolVar(&o.Kill, "kill", true, "with --nodes 3 or more, kill one node while tasks run")
	f.IntVar(&cfg.Model.Workers, "workers", cfg.Model.Workers, "number of worker processes (default: the number of processors)")
	f.Lookup("workers").DefValue = "0" // told in the text: the manual pages are for all machines
	f.IntVar(&cfg.Model.Slots, "slots", cfg.Model.Slots, "parallel requests for each worker (default 16)")
	f.IntVar(&o.Alone, "alone", 0, "`number` of tasks to send one at a time for comparison (default: all; with --nodes: none)")
	f.StringVar(&cfg.Log.Level, "log-level", cfg.Log.Level, "log level: debug, info, warn or error")
	return cmd
}
