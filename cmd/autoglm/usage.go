package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

func newUsage(app *cli.App) *cobra.Command {
	var q client.UsageQuery
	var month string
	cmd := &cobra.Command{
		Use: "usage", Short: "Show tasks, tokens and cost by day, tenant and model", Args: cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		Long: "Shows the usage of the current month, or of a range of days. Days are in UTC. The figures include deleted tasks.\n" +
			"The operator sees all tenants, and others see their own. -o csv writes exact figures as CSV. More: docs/quotas.md.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if month != "" && q.From+q.To != "" {
				return cli.Usage("--month does not work with --from and --to: use one of them")
			}
			if month != "" {
				q.From, q.To = month, month
			}
			format := app.Output
			switch format {
			case "table", "json":
			case "csv":
				app.Output = "table" // Errors are printed as text.
			default:
				return cli.Usage("-o is %q: use table, json or csv", format)
			}
			c, err := app.Client()
			if err != nil {
				return err
			}
			report, err := c.Usage(cmd.Context(), q)
			switch {
			case err != nil:
				return err
			case format == "csv":
				return report.WriteCSV(app.Out)
			case format == "json":
				return app.PrintJSON(report)
			}
			return writeUsage(app.Out, report)
		},
	}
	app.ClientFlags(cmd)
	flags := cmd.Flags()
	flags.Lookup("output").Usage = "output `format`: table, json or csv"
	flags.StringVar(&q.From, "from", "", "first `day` or month, like 2026-01-31 or 2026-01 (default: the first day of the month)")
	flags.StringVar(&q.To, "to", "", "last `day` or month, which is included (default: today)")
	flags.StringVar(&month, "month", "", "show one `month`, like 2026-01")
	flags.StringVar(&q.Tenant, "tenant", "", "show only this `tenant` (operator only)")
	flags.StringVar(&q.Model, "model", "", "show only the model with this `name`")
	flags.StringSliceVar(&q.GroupBy, "by", nil, "`groups` of rows: some of day, month, tenant, model; or none (default day,tenant,model)")
	cli.Complete(cmd, "by", wire.UsageByDay, wire.UsageByMonth, wire.UsageByTenant, wire.UsageByModel, "none")
	return cmd
}

func writeUsage(w io.Writer, r *wire.UsageReport) error {
	if len(r.Rows) == 0 {
		_, err := fmt.Fprintf(w, "no usage from %s to %s (%s)\n", r.From, r.To, r.TimeZone)
		return err
	}
	fmt.Fprintf(w, "usage from %s to %s (%s)\n", r.From, r.To, r.TimeZone)
	header := r.Columns()
	for i, name := range header {
		if header[i] = strings.ToUpper(strings.ReplaceAll(name, "_", " ")); i >= len(r.GroupBy) && i < len(header)-1 {
			header[i] += ">"
		}
	}
	tab := cli.NewTable(header...)
	add := func(row wire.UsageRow, label string) {
		var cells []any
		for _, group := range r.Cells(row)[:len(r.GroupBy)] {
			cells = append(cells, group)
		}
		for _, n := range []int64{row.Tasks, row.Completed, row.Failed, row.Cancelled,
			row.PromptTokens, row.CompletionTokens, row.TotalTokens} {
			cells = append(cells, cli.Count(n))
		}
		cells = append(cells, cli.Cost(row.Cost, ""), row.Currency)
		if label != "" {
			cells[0] = label
		}
		tab.Row(cells...)
	}
	for _, row := range r.Rows {
		add(row, "")
	}
	if len(r.Rows) > len(r.Totals) {
		tab.Rule()
		for _, row := range r.Totals {
			add(row, "total")
		}
	}
	tab.Optional("CURRENCY", "-")
	return tab.Write(w)
}
