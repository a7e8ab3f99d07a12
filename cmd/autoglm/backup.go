package main

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node"
	"github.com/open-autoglm/autoglm/persistence"
)

func newBackup(app *cli.App) *cobra.Command {
	var dataDir, keyFile string
	cmd := &cobra.Command{
		Use: "backup DIR", Short: "Back up the data of a running node or cluster", Args: cobra.ExactArgs(1),
		Long: "The node writes a backup of all shards to DIR, a new folder on its own machine. Run the command on that machine.\n" +
			"For backups on a schedule, also to S3, set backup.url and see autoglm backups.\n\n" +
			"With --data-dir, the command itself copies the data of a stopped node. This works without the other nodes, so use it\n" +
			"when most nodes are lost permanently.",
		RunE: func(cmd *cobra.Command, args []string) error {
			if strings.Contains(args[0], "://") {
				return cli.Usage("DIR must be a folder: for backups to S3, set backup.url on all nodes")
			}
			dir, err := filepath.Abs(args[0])
			if err != nil {
				return cli.Usage("%q is not a valid folder: %w", args[0], err)
			}
			warning := ""
			if dataDir != "" {
				key, err := node.StoreConfig{KeyFile: keyFile}.BadgerKey()
				if err != nil {
					return err
				}
				if err := persistence.BackupStopped(cmd.Context(), persistence.Options{Dir: dataDir, EncryptionKey: key}, dir); err != nil {
					return err
				}
			} else if keyFile != "" {
				return cli.Usage("--store-key-file works only with --data-dir: a running node already has its key")
			} else {
				c, err := app.Client()
				if err != nil {
					return err
				}
				if warning, err = c.Backup(cmd.Context(), dir); err != nil {
					return err
				}
			}
			if app.JSON() {
				return app.PrintJSON(map[string]string{"dir": dir, "warning": warning})
			}
			if warning != "" {
				fmt.Fprintln(app.Err, "autoglm: warning:", warning)
			}
			_, err = fmt.Fprintf(app.Out, "backup written to %s\n", dir)
			return err
		},
	}
	app.ClientFlags(cmd)
	cmd.Flags().StringVar(&dataDir, "data-dir", "", "back up this data `folder` of a stopped node, without contacting a node")
	cmd.Flags().StringVar(&keyFile, "store-key-file", "", "with --data-dir: `file` with the encryption key of the node's store (its setting store.encryption_key_file)")
	return cmd
}
