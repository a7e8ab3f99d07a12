package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func newBackups(app *cli.App) *cobra.Command {
	var passwordEnv string
	cmd := &cobra.Command{
		Use: "backups [URL]", Short: "Show the scheduled backups and their last error", Args: cobra.MaximumNArgs(1),
		Long: "Shows the backups that the cluster makes by itself if backup.url is set, newest first.\n\n" +
			"With a folder or an S3 URL, the command itself lists the complete backups there. This works without a running node.",
		RunE: func(cmd *cobra.Command, args []string) error {
			st, err := findBackups(cmd.Context(), app, args, passwordEnv)
			switch {
			case err != nil:
				return err
			case app.JSON():
				return app.PrintJSON(st)
			case len(args) == 0 && st.Destination == "":
				_, err = fmt.Fprintln(app.Out, "backups are not scheduled: set backup.url on all nodes")
				return err
			}
			return writeBackups(app.Out, st)
		},
	}
	app.ClientFlags(cmd)
	cmd.Flags().StringVar(&passwordEnv, "password-env", "", passwordEnvUsage)
	return cmd
}

// findBackups asks the cluster, or reads the location in args.
func findBackups(ctx context.Context, app *cli.App, args []string, passwordEnv string) (*wire.ScheduledBackups, error) {
	if len(args) == 0 {
		c, err := app.Client()
		if err != nil {
			return nil, err
		}
		return c.ScheduledBackups(ctx)
	}
	store, err := openBackups(ctx, args[0], passwordEnv)
	if err != nil {
		return nil, err
	}
	defer store.Close()
	names, err := store.Names(ctx)
	if err != nil {
		return nil, err
	}
	st := &wire.ScheduledBackups{Backups: []wire.ScheduledBackup{}}
	for _, name := range names {
		files := store.Files(name)
		switch info, err := persistence.InspectBackup(ctx, files); {
		case err == nil:
			st.Backups = append(st.Backups, wire.ScheduledBackup{Location: files.String(), StartedAt: info.Created, Bytes: info.Bytes})
		case fault.KindOf(err) != fault.NotFound:
			fmt.Fprintln(app.Err, "autoglm: warning:", fault.Plain(err))
		}
	}
	slices.SortStableFunc(st.Backups, func(a, b wire.ScheduledBackup) int { return b.StartedAt.Compare(a.StartedAt) })
	return st, nil
}

func writeBackups(w io.Writer, st *wire.ScheduledBackups) error {
	local := func(t time.Time) string { return t.Local().Format(time.DateTime) }
	if st.Destination != "" {
		fmt.Fprintf(w, "destination  %s\nschedule     %s (UTC), keeps %d\n", st.Destination, st.Schedule, st.Keep)
		if st.Running != nil {
			fmt.Fprintf(w, "running      since %s on %s\n", local(st.Running.StartedAt), st.Running.Node)
		} else if st.NextAt != nil {
			fmt.Fprintf(w, "next         %s\n", local(*st.NextAt))
		}
		if st.OverdueSeconds > 0 {
			fmt.Fprintf(w, "overdue      %v\n", time.Duration(st.OverdueSeconds)*time.Second)
		}
		if f := st.Failure; f != nil {
			fmt.Fprintf(w, "last error   %s on %s: %s\n", local(f.At), f.Node, cli.OneLine(f.Error))
		}
		fmt.Fprintln(w)
	}
	if len(st.Backups) == 0 {
		_, err := fmt.Fprintln(w, "there is no complete backup")
		return err
	}
	t := cli.NewTable("STARTED", "SIZE", "NODE", "LOCATION")
	for _, b := range st.Backups {
		t.Row(local(b.StartedAt), cli.Bytes(uint64(b.Bytes)), b.Node, b.Location)
	}
	t.Optional("NODE", "")
	return t.Write(w)
}
