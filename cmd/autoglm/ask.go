package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

const askHelp = `Answers a question from the documents of a collection. The server searches, lets the model read
the passages, and searches again as needed. The answer is followed by the passages that support
it. Without such passages, the answer says that none was found.

Without --collection, the model answers from its own knowledge. Ctrl-C cancels the question.`

func newAsk(app *cli.App) *cobra.Command {
	var spec task.Spec
	var parameters parameterFlags
	cmd := &cobra.Command{
		Use: "ask QUESTION", Short: "Answer a question from a collection, with citations", Long: askHelp,
		Args: cobra.ExactArgs(1), ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			if spec.Prompt = args[0]; strings.TrimSpace(spec.Prompt) == "" {
				return cli.Usage("the question is empty")
			}
			if cmd.Flags().Changed("collection") && spec.Collection == "" {
				return cli.Usage("--collection is empty: see the names with autoglm collection list")
			}
			values, err := parameters.read()
			if err != nil {
				return err
			}
			return askQuestion(cmd.Context(), app, values.Apply(&spec))
		},
	}
	app.ClientFlags(cmd)
	cmd.Flags().StringVar(&spec.Collection, "collection", "", "`name` of the collection with the documents")
	cmd.Flags().StringVar(&spec.Model, "model", "", "`name` of the model (default: the default model of the cluster)")
	cmd.Flags().StringVar(&spec.System, "system", "", "system `message`")
	parameters.add(cmd)
	return cmd
}

func askQuestion(ctx context.Context, app *cli.App, spec *task.Spec) error {
	c, err := app.Client()
	if err != nil {
		return err
	}
	submitted, err := c.Submit(ctx, spec)
	if err != nil {
		return err
	}
	if submitted.Warning != "" {
		fmt.Fprintln(app.Err, "autoglm: warning:", cli.OneLine(submitted.Warning))
	}
	if err := showStages(ctx, app, c, spec.ID); err != nil {
		if ctx.Err() != nil {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
			defer cancel()
			_, _ = c.Cancel(ctx, spec.ID, "interrupted") // Otherwise the task runs to its end.
		}
		return err
	}
	t, err := c.Get(ctx, spec.ID)
	if err != nil {
		return err
	}
	if err := showTask(app, t, true, ""); err != nil || app.JSON() {
		return err
	}
	for i, citation := range t.Citations {
		text := cli.Cut(strings.Join(strings.Fields(cli.OneLine(citation.Text)), " "), 400)
		if _, err := fmt.Fprintf(app.Out, "\n[%d] %s\n    %s\n", i+1, cli.OneLine(citation.String()), text); err != nil {
			return err
		}
	}
	return nil
}

// showStages prints the title of each stage as it begins, until the task has ended.
func showStages(ctx context.Context, app *cli.App, c *client.Client, id string) error {
	next := 0 // The stages before this subtask were shown.
	return c.Follow(ctx, id, 0, func(e wire.Event) error {
		if s := e.Stage; s != nil && s.First >= next && !app.JSON() {
			next = s.First + s.Count
			fmt.Fprintln(app.Err, cli.OneLine(s.Title))
		}
		return nil
	})
}
