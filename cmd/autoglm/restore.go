package main

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/open-autoglm/autoglm/actors/admin/backup"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node"
	"github.com/open-autoglm/autoglm/persistence"
)

const passwordEnvUsage = "environment `variable` (SINK_…) with the secret of the access key id in the S3 URL"

func newRestore(app *cli.App) *cobra.Command {
	var dataDir, keyFile, passwordEnv string
	cmd := &cobra.Command{
		Use: "restore DIR", Short: "Create a data directory from a backup", Args: cobra.ExactArgs(1),
		Long: "Creates a new data directory from the backup in DIR, which is a folder or an S3 URL from autoglm backups. All checksums\n" +
			"are verified before anything is written. The command then prints how to start the node, and what to check.",
		RunE: func(cmd *cobra.Command, args []string) error {
			key, err := node.StoreConfig{KeyFile: keyFile}.BadgerKey()
			if err != nil {
				return err
			}
			store, err := openBackups(cmd.Context(), args[0], passwordEnv)
			if err != nil {
				return err
			}
			defer store.Close()
			info, err := persistence.RestoreFrom(cmd.Context(), dataDir, store.Files(""), key)
			if err != nil {
				return err
			}
			if app.JSON() {
				writeRestoreAdvice(app.Err, info, dataDir, keyFile)
				return app.PrintJSON(map[string]string{"data_dir": dataDir})
			}
			writeRestoreAdvice(app.Out, info, dataDir, keyFile)
			return nil
		},
	}
	app.OutputFlag(cmd)
	cmd.Flags().StringVar(&dataDir, "data-dir", node.Default().DataDir, "data `folder` to create: it must be empty or not exist")
	cmd.Flags().StringVar(&keyFile, "store-key-file", "", "`file` with the encryption key for the new directory's store (default: the store is not encrypted)")
	cmd.Flags().StringVar(&passwordEnv, "password-env", "", passwordEnvUsage)
	return cmd
}

// openBackups opens a folder or an S3 URL from the command line.
func openBackups(ctx context.Context, location, passwordEnv string) (backup.Store, error) {
	if !strings.Contains(location, "://") {
		dir, err := filepath.Abs(location)
		if err != nil {
			return nil, cli.Usage("%q is not a valid folder: %w", location, err)
		}
		location = dir
	}
	destination, err := backup.ParseDestination(location, passwordEnv)
	if err != nil {
		return nil, err
	}
	return destination.Open(ctx)
}

const restoreChecks = `
Changes after %s are not in this backup. Check these before clients use the node:
  keys       Keys that were revoked or rotated since then work again, and newer keys are missing.
             autoglm key list; autoglm key revoke ID; autoglm key rotate ID
  sinks      They continue from their old position, so they can deliver results again.
             autoglm sink list; autoglm sink pause NAME
  sources    Messages that were acknowledged since then have no task, and the broker does not repeat them.
             autoglm source list; autoglm source pause NAME
  schedules  Deleted and paused ones run again, and times since then can fire again.
             autoglm schedule list; autoglm schedule pause NAME
Sinks, sources and schedules run as soon as the node starts. Tasks that were open run again.
`

// writeRestoreAdvice prints the command that starts the restored node, and what to check then.
func writeRestoreAdvice(w io.Writer, info persistence.BackupInfo, dataDir, keyFile string) {
	serve := "autoglm serve --data-dir " + shellWord(dataDir)
	if keyFile != "" {
		serve += " --set " + shellWord("store.encryption_key_file="+keyFile)
	}
	member, single := serve+" --identity IDENTITY_FOLDER", serve+" --keys required --set access.admin_key_file=KEY_FILE"
	const start, alone = "backup restored; start the node with: %s\n", "Start it without --join and --bootstrap-expect. "
	switch {
	case info.Cluster != "":
		fmt.Fprintf(w, start+alone+"Then let the other nodes join with empty data directories.\n", member)
	case info.Access == persistence.AccessKeys:
		fmt.Fprintf(w, start, single)
	case info.Access == persistence.AccessOpen:
		fmt.Fprintf(w, start, serve)
	default:
		fmt.Fprintf(w, "backup restored; it does not record how its node ran, so choose the start command:\n"+
			"  first node of a cluster:   %s\n  single node with API keys: %s\n  single node without keys:  %s\n", member, single, serve)
	}
	if !info.Consistent {
		fmt.Fprintln(w, "\nThe shards of this backup may be of slightly different moments. Check the newest files and batches.")
	}
	fmt.Fprintf(w, restoreChecks, info.Created.UTC().Format(time.RFC3339))
}

var plainWord = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// shellWord quotes s if a shell would change it.
func shellWord(s string) string {
	if plainWord.MatchString(s) {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}
