package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/open-autoglm/autoglm/actors/quota"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

func newQuota(app *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "quota", Short: "Manage the quotas of tenants",
		Long: "A quota limits a tenant in the whole cluster: tasks that run at once, tokens per minute, submitted tasks per minute, waiting tasks and stored\n" +
			"bytes, and tokens or money per day and month. It also sets the tenant's weight for fair sharing.\n" +
			"Tasks over the limit wait, or are refused with status 429. More: docs/quotas.md.",
	}
	cli.Group(cmd)
	cmd.AddCommand(newQuotaApply(app), newQuotaList(app), newQuotaDelete(app))
	return cmd
}

func newQuotaApply(app *cli.App) *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use: "apply -f FILE", Short: "Set quotas from a YAML file", ValidArgsFunction: cobra.NoFileCompletions,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return cli.Usage("unexpected argument %q: name the file with -f: autoglm quota apply -f %[1]s", args[0])
			}
			return nil
		},
		Long: "The file has one YAML document for each tenant. Quotas of other tenants do not change. If one document is wrong, none is applied. Example:\n\n" +
			"  tenant: acme\n  weight: 2\n  hard: {running: 64, tokens_per_minute: 200000, requests_per_minute: 600, queued: 100000, bytes: 50000000000}\n  classes:\n  - {priorities: 0-2, running: 16}\n  over: queue\n",
		RunE: func(cmd *cobra.Command, _ []string) error {
			specs, err := readQuotas(app, file)
			if err != nil {
				return err
			}
			c, err := app.Client()
			if err != nil {
				return err
			}
			if err := c.ApplyQuotas(cmd.Context(), specs); err != nil {
				return err
			}
			if app.JSON() {
				return app.PrintJSON(specs)
			}
			for _, s := range specs {
				fmt.Fprintf(app.Out, "%s: %s\n", s.Tenant, s.String())
			}
			return nil
		},
	}
	app.ClientFlags(cmd)
	cmd.Flags().StringVarP(&file, "file", "f", "", "YAML `file` with quotas; -: standard input")
	return cmd
}

func newQuotaList(app *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "list", Short: "Show quotas and their usage", Args: cobra.NoArgs, ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := app.Client()
			if err != nil {
				return err
			}
			all, err := c.Quotas(cmd.Context())
			if err != nil {
				return err
			}
			if app.JSON() {
				return app.PrintJSON(wire.Quotas{Quotas: all})
			}
			tab := cli.NewTable("TENANT", "WEIGHT", "RUNNING", "WAITING", "TOKENS/MIN", "REQUESTS/MIN", "BYTES", "CLASSES", "OVER", "TOKENS IN LAST MIN", "REQUESTS IN LAST MIN", "USED BY CLASSES")
			for _, q := range all {
				tokens, requests, used := lately(q)
				var classes []string
				for _, k := range q.Classes {
					classes = append(classes, k.String())
				}
				over := q.Over
				if over == "" {
					over = quota.Queue
				}
				weight := "-"
				if q.Weight > 0 {
					weight = fmt.Sprint(q.Weight)
				}
				tab.Row(q.Tenant, weight, of(q.Used.Running, q.Hard.Running), of(q.Used.Waiting, q.Hard.Queued), rate(q.Used.Tokens, q.Hard.TokensPerMinute), rate(q.Used.Requests, q.Hard.RequestsPerMinute), of(q.Used.Bytes, int(q.Hard.Bytes)), strings.Join(classes, "; "), over, tokens, requests, used)
			}
			if err := tab.Write(app.Out); err != nil {
				return err
			}
			return writeCaps(app.Out, all)
		},
	}
	app.ClientFlags(cmd)
	return cmd
}

// writeCaps shows the daily and monthly caps, if there are any.
func writeCaps(w io.Writer, all []wire.Quota) error {
	if !slices.ContainsFunc(all, func(q wire.Quota) bool { return len(q.Used.Caps) > 0 }) {
		return nil
	}
	var capped []string
	tab := cli.NewTable("TENANT", "CAP", "USED>", "LIMIT>", "PERIOD ENDS")
	for _, q := range all {
		for _, u := range q.Used.Caps {
			limit := quota.Budget{Amount: u.Limit, Currency: u.Currency}
			tab.Row(q.Tenant, u.Name, limit.Format(u.Used), limit, u.Until.UTC().Format("2006-01-02 15:04 MST"))
		}
		if q.Used.Capped != "" {
			capped = append(capped, q.Used.Capped)
		}
	}
	fmt.Fprintln(w)
	err := tab.Write(w)
	writeCapped(w, capped)
	return err
}

// writeCapped shows why caps make tasks wait.
func writeCapped(w io.Writer, reasons []string) {
	if len(reasons) > 0 {
		fmt.Fprintf(w, "\nwaiting: %s\n", strings.Join(reasons, "\nwaiting: "))
	}
}

// lately shows what was used in the last minute, and by classes; "-" where nobody counts it.
func lately(q wire.Quota) (tokens, requests, classes string) {
	tokens, requests = "-", "-"
	if m := q.Used.LastMinute; m != nil {
		tokens, requests = rate(m.Tokens, q.Hard.TokensPerMinute), rate(m.Requests, q.Hard.RequestsPerMinute)
	}
	var all []string
	for _, u := range q.Used.Classes {
		i := slices.IndexFunc(q.Classes, func(c quota.Class) bool { return c.Priorities == u.Priorities })
		if i < 0 {
			continue
		}
		text := "priority " + u.Priorities + ":"
		if n := q.Classes[i].Running; n > 0 {
			text += " running " + of(u.Running, n)
		}
		if n := q.Classes[i].TokensPerMinute; n > 0 {
			text += " tokens in last min " + of(u.LastMinute, n)
		}
		all = append(all, text)
	}
	if len(all) == 0 {
		return tokens, requests, "-"
	}
	return tokens, requests, strings.Join(all, "; ")
}

// of shows a number with its limit, where there is one.
func of(n, limit int) string {
	if limit == 0 {
		return fmt.Sprint(n)
	}
	return fmt.Sprintf("%d of %d", n, limit)
}

// rate shows what is used up of a minute's; without a limit nobody counts it.
func rate(n, limit int) string {
	if limit == 0 {
		return "-"
	}
	return of(n, limit)
}

func newQuotaDelete(app *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete TENANT", Short: "Delete the quota of a tenant", Args: cobra.ExactArgs(1), ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := app.Client()
			if err != nil {
				return err
			}
			if err := c.DeleteQuota(cmd.Context(), args[0]); err != nil || app.JSON() {
				return err
			}
			_, err = fmt.Fprintf(app.Out, "quota of tenant %s deleted\n", args[0])
			return err
		},
	}
	app.ClientFlags(cmd)
	return cmd
}
