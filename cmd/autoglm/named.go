package main

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node/api/client"
)

// newNamed is a command about one sink, source or schedule. what is passed to tenantFlag; if it is
// empty, the command has no --tenant.
func newNamed(app *cli.App, what, verb, short, long string, do func(context.Context, *client.Client, string) error) *cobra.Command {
	var whose string
	cmd := &cobra.Command{
		Use: verb + " NAME", Short: short, Long: strings.TrimSpace(short + ". " + long), Args: cobra.ExactArgs(1), ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := app.Client(client.WithTenant(whose))
			if err != nil {
				return err
			}
			return do(cmd.Context(), c, args[0])
		},
	}
	app.ClientFlags(cmd)
	if what != "" {
		tenantFlag(cmd, &whose, what)
	}
	return cmd
}

// newResourceList is the command that lists sinks, sources or schedules, as JSON or as a table.
// With allTenants it lists the resources of all tenants, and has --tenant to select one.
func newResourceList[V any](app *cli.App, noun string, allTenants bool, fetch func(*client.Client, context.Context) ([]V, error),
	header []string, row func(*V) []any) *cobra.Command {
	var whose string
	cmd := &cobra.Command{
		Use: "list", Short: "List " + noun + "s", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := app.Client(client.WithTenant(whose))
			if err != nil {
				return err
			}
			all, err := fetch(c, cmd.Context())
			if err != nil {
				return err
			}
			tab := cli.NewTable(header...)
			for i := range all {
				if !app.JSON() {
					tab.Row(row(&all[i])...)
				} else if err := app.PrintJSON(&all[i]); err != nil {
					return err
				}
			}
			if app.JSON() {
				return nil
			}
			return tab.Write(app.Out)
		},
	}
	app.ClientFlags(cmd)
	if allTenants {
		cmd.Long = "Lists the " + noun + "s of all tenants. The other " + noun + " commands use the tenant default unless you set --tenant."
		cmd.Flags().StringVar(&whose, "tenant", "", "only "+noun+"s of this `tenant`")
	}
	return cmd
}

// tenantFlag lets the operator look after another tenant's sinks and sources. what is of the tenant.
func tenantFlag(cmd *cobra.Command, whose *string, what string) {
	cmd.Flags().StringVar(whose, "tenant", "", "`name` of the tenant whose "+what+" (default: your own)")
}
