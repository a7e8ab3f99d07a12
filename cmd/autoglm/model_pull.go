package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/open-autoglm/autoglm/actors/engine/process"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node"
	"github.com/open-autoglm/autoglm/node/hub"
)

// modelFileCommands are the subcommands of "model" that work on this machine's files, without a
// node.
func modelFileCommands(app *cli.App) []*cobra.Command {
	return []*cobra.Command{newModelPull(app), newModelPulled(app), newModelRemove(app)}
}

func newModelPull(app *cli.App) *cobra.Command {
	var worker string
	cmd := &cobra.Command{
		Use:   "pull [OWNER/REPO[:QUANT] | URL | FOLDER]",
		Short: "Download a model to this machine, or recommend models", Args: cobra.MaximumNArgs(1),
		Long: "Downloads a model from Hugging Face or ModelScope, and converts it if the repository has no GGUF file. An interrupted\n" +
			"download resumes. Without a name, recommends models that fit this machine. The variables HF_ENDPOINT, HF_TOKEN and\n" +
			"HTTPS_PROXY apply, and " + hub.CacheEnv + " names the folder for models. More: docs/models.md.",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return recommendModels(app, process.AvailableMemory())
			}
			m, err := resolveModel(cmd.Context(), app, args[0], worker)
			if err != nil {
				return err
			}
			if app.JSON() {
				return app.PrintJSON(m)
			}
			_, err = fmt.Fprintf(app.Out, "%s is ready: %s (%s)\nStart it with: autoglm serve --model %s\n", m.Name, m.Path,
				cli.Bytes(uint64(m.Bytes)), args[0])
			return err
		},
	}
	cmd.Flags().StringVar(&worker, "worker", "", "path of the glm-worker `binary` that converts safetensors (default: next to autoglm)")
	app.OutputFlag(cmd)
	return cmd
}

func recommendModels(app *cli.App, memory int64) error {
	fitting, tooLarge := hub.Recommend(memory)
	if app.JSON() {
		none := []hub.Recommendation{}
		return app.PrintJSON(map[string]any{"memory": memory, "models": append(none, fitting...), "too_large": append(none, tooLarge...)})
	}
	if memory > 0 {
		fmt.Fprintf(app.Out, "This machine has %s of memory available.\n\n", cli.Bytes(uint64(memory)))
	}
	gibibytes := func(n int64) string { return fmt.Sprintf("%.2f GiB", float64(n)/(1<<30)) }
	table := cli.NewTable("MODEL", "FOR", "FILE>", "MEMORY>", "TESTED", "")
	for _, r := range fitting {
		table.Row(r.Reference, map[bool]string{false: "chat", true: "embeddings"}[r.Embeds], gibibytes(r.Bytes), gibibytes(r.Memory),
			map[bool]string{false: "no", true: "yes"}[r.Tested], r.Note)
	}
	if len(fitting) == 0 {
		fmt.Fprintln(app.Out, "No recommended model fits.")
	} else if err := table.Write(app.Out); err != nil {
		return err
	}
	fmt.Fprintln(app.Out)
	for _, r := range tooLarge {
		fmt.Fprintf(app.Out, "Too large: %s needs about %s.\n", r.Reference, gibibytes(r.Memory))
	}
	_, err := fmt.Fprintln(app.Out, "Sizes are estimates. Tested means that this project has run the model and checked its answers.\n"+
		"Download one with: autoglm model pull MODEL")
	return err
}

func newModelPulled(app *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "pulled", Short: "Show the models that were downloaded to this machine", Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			models, err := hub.List(hub.Options{})
			if err != nil {
				return err
			}
			if app.JSON() {
				return app.PrintJSON(map[string]any{"models": models})
			}
			if len(models) == 0 {
				_, err = fmt.Fprintln(app.Out, "No model is pulled. autoglm model pull recommends some.")
				return err
			}
			table := cli.NewTable("MODEL", "QUANT", "SIZE>", "PULLED>", "FILE")
			for _, m := range models {
				pulled := cli.Ago(m.Pulled) + " ago"
				if m.Incomplete {
					pulled = "incomplete"
				}
				table.Row(m.Reference, m.Quant, cli.Bytes(uint64(m.Bytes)), pulled, m.Path)
			}
			return table.Write(app.Out)
		},
	}
	app.OutputFlag(cmd)
	return cmd
}

func newModelRemove(app *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "remove MODEL", Aliases: []string{"rm"},
		Short: "Delete a downloaded model from this machine", Args: cobra.ExactArgs(1),
		Long: "Deletes a model that autoglm model pulled lists. Unload the model first: " +
			"a node cannot restart a worker without its file.\n" +
			"Your own folders and the Hugging Face cache are never changed.",
		ValidArgsFunction: func(*cobra.Command, []string, string) (names []string, _ cobra.ShellCompDirective) {
			models, _ := hub.List(hub.Options{}) // without a cache there is nothing to complete
			for _, m := range models {
				names = append(names, m.Reference)
			}
			return names, cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			removed, err := hub.Remove(cmd.Context(), args[0], hub.Options{})
			if err == nil && app.JSON() {
				return app.PrintJSON(map[string]any{"removed": removed})
			}
			for _, m := range removed {
				fmt.Fprintf(app.Out, "removed %s (%s)\n", m.Reference, cli.Bytes(uint64(m.Bytes)))
			}
			return err
		},
	}
	app.OutputFlag(cmd)
	return cmd
}

// resolveModel returns the model that a reference names, and pulls it first if necessary. It shows
// the progress on standard error. worker is the path of glm-worker, and may be empty.
func resolveModel(ctx context.Context, app *cli.App, reference, worker string) (hub.Model, error) {
	shown := &pullProgress{app: app, reference: reference}
	defer shown.finish()
	find := func(ctx context.Context) (string, error) {
		cfg := node.Config{Engines: []node.EngineConfig{{URL: node.EngineEmbedded}}}
		if err := findWorker(ctx, &cfg, app.Err); err != nil || cfg.Model.Worker != "" {
			return cfg.Model.Worker, err
		}
		return process.FindWorker()
	}
	return hub.Resolve(ctx, reference, hub.Options{Worker: worker, FindWorker: find, Progress: shown.update})
}

// pullProgress shows each stage of a pull in MiB.
type pullProgress struct {
	app       *cli.App
	reference string
	last      hub.Progress
	bar       *cli.Progress // nil if the stage is not shown
}

func (p *pullProgress) update(now hub.Progress) {
	const shownBytesMin = 8 << 20 // smaller steps, such as the download of settings, are over at once
	if now.Stage != p.last.Stage || now.Total != p.last.Total || now.Done < p.last.Done {
		p.finish()
		p.last.Done = 0
		switch {
		case now.Stage == hub.Waiting && !p.app.JSON():
			fmt.Fprintf(p.app.Err, "waiting for another process that pulls %s\n", p.reference)
		case now.Stage == hub.Quantizing && !p.app.JSON():
			fmt.Fprintf(p.app.Err, "%s %s\n", now.Stage, p.reference)
		case now.Total >= shownBytesMin:
			p.bar = p.app.NewProgressIn("MiB", fmt.Sprintf("%s %s", now.Stage, p.reference), now.Total>>20)
		}
	}
	if p.bar != nil {
		p.bar.Add(int(now.Done>>20 - p.last.Done>>20))
	}
	if p.last = now; now.Done == now.Total {
		p.finish()
	}
}

func (p *pullProgress) finish() {
	if p.bar != nil {
		p.bar.Done()
		p.bar = nil
	}
}
