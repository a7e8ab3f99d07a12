package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/open-autoglm/autoglm/actors/quota"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node/api/client"
)

// budgetFlag adds --budget, and refuses a wrong value before the command uploads anything.
func budgetFlag(cmd *cobra.Command, budget *string, more string) {
	cmd.Flags().StringVar(budget, "budget", "", "`amount` at which the batch waits, like '2M tokens' or '12.50 USD' "+more)
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if _, err := quota.ParseBudget("--budget", *budget); err != nil {
			return err
		}
		return run(cmd, args)
	}
}

func newBatchBudget(app *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "budget ID AMOUNT", Short: "Change the budget of a batch", Args: cobra.RangeArgs(2, 3),
		ValidArgsFunction: cobra.NoFileCompletions,
		Long: "Replaces the budget of a batch that has not ended. AMOUNT is like 2M tokens or 12.50 USD, or none for no limit.\n" +
			"It includes what the batch has already used. A batch that waits at its budget continues.",
		RunE: func(cmd *cobra.Command, args []string) error {
			budget, err := quota.ParseBudget("AMOUNT", strings.Join(args[1:], " "))
			if err != nil {
				return err
			}
			c, err := app.Client()
			if err != nil {
				return err
			}
			b, err := c.SetBatchBudget(cmd.Context(), args[0], budget.String())
			if err != nil {
				return err
			}
			return showBatch(app, b)
		},
	}
	app.ClientFlags(cmd)
	return cmd
}

// waitNotice prints why a batch waits, once for each reason.
type waitNotice struct {
	app   *cli.App
	shown string
}

func (n *waitNotice) show(b *client.Batch) {
	reason, text, tty := b.Waiting, b.Waiting, cli.IsTTY(n.app.Err)
	if reason == "" && b.Why != nil && !b.Paused && tty { // Only a progress bar needs to say why it stands still.
		reason, text = b.Why.Code, b.Why.Text
	}
	if reason != "" && reason != n.shown {
		start := ""
		if tty {
			start = "\n" // The progress bar is on the current line.
		}
		fmt.Fprintf(n.app.Err, "%sautoglm: waiting: %s\n", start, text)
	}
	n.shown = reason
}
