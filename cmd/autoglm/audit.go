package main

import (
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

func newAudit(app *cli.App) *cobra.Command {
	var tenant string
	var limit int
	cmd := &cobra.Command{
		Use: "audit", Short: "Show the audit log of administrators, newest first", Args: cobra.NoArgs,
		Long: "Shows who changed keys, settings and quotas, drained nodes and made backups, and refused sign-ins.\n" +
			"Each action is recorded before it is carried out. An action without an outcome was interrupted.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := cli.NotNegative("limit", limit); err != nil {
				return err
			}
			if limit < 1 {
				return cli.Usage("--limit is %d: use 1 or more", limit)
			}
			c, err := app.Client()
			if err != nil {
				return err
			}
			t := cli.NewTable("WHEN", "TENANT", "BY", "FROM", "ACT", "OBJECT", "DETAIL", "OUTCOME")
			for after := ""; limit > 0; {
				page, err := c.Audit(cmd.Context(), tenant, after, min(limit, 1000))
				if err != nil {
					return err
				}
				for _, e := range page.Entries {
					after = e.ID
					limit--
					if app.JSON() {
						if err := app.PrintJSON(e); err != nil {
							return err
						}
						continue
					}
					t.Row(e.At.Local().Format(time.DateTime), e.Tenant, authorOf(e), e.Remote, e.Act, e.Object, detailOf(e), outcomeOf(e))
				}
				if !page.HasMore {
					break
				}
			}
			if app.JSON() {
				return nil
			}
			return t.Write(app.Out)
		},
	}
	app.ClientFlags(cmd)
	cmd.Flags().StringVar(&tenant, "tenant", "", "show only entries about this `tenant` (operator only)")
	cmd.Flags().IntVar(&limit, "limit", 100, "maximum number of entries")
	return cmd
}

// authorOf returns the name and the id of the key that was used. Names are not unique.
func authorOf(e wire.AuditEntry) string {
	if e.ByName == "" {
		return e.By
	}
	return e.ByName + " (" + e.By + ")"
}

// detailOf says more of an act, and for which other tenant it was.
func detailOf(e wire.AuditEntry) string {
	if e.About == "" {
		return e.Detail
	}
	return strings.TrimPrefix(e.Detail+", for tenant "+e.About, ", ")
}

func outcomeOf(e wire.AuditEntry) string {
	switch {
	case e.EndedAt == nil:
		return "interrupted"
	case e.Error != "":
		return "refused: " + e.Error
	case strings.HasPrefix(e.Act, "engine."): // its end is in the table of engines
		return "begun"
	}
	return "done"
}
