package main

import (
	"os"
	"path/filepath"
	"reflect"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/doctor"
	"github.com/open-autoglm/autoglm/node"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/node/registry"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func newDoctor(app *cli.App) *cobra.Command {
	var from settingsFrom
	var asJSON bool
	cmd := &cobra.Command{
		Use: "doctor", Short: "Find out why a node does not start or answer, and how to fix it", Args: cobra.NoArgs,
		Long: "Checks settings, disks, ports, certificates, clocks, versions, engines and the cluster, and suggests a fix for each problem. It changes\n" +
			"nothing. To measure the disk, it writes a small file to the data folder and removes it.\n\n" +
			"It also reads config.source, and finds an identity of another cluster than that of the data folder or of cluster.join.\n\n" +
			"On the machine of a node, use the same flags, environment and user as for `autoglm serve`, before or while the node runs. With --server\n" +
			"or AUTOGLM_SERVER, it checks these nodes and their cluster instead; add a flag of `autoglm serve` to check both.\n\n" +
			"Exits with code 1 if there is a problem. Warnings do not change the exit code.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if asJSON {
				app.Output = "json"
			}
			if _, err := app.Client(); err != nil { // flags that no server needs to see
				return err
			}
			o := doctor.Options{Version: app.Version, Worker: func(c *node.Config) error {
				version, missing := workerVersion(cmd.Context(), c)
				if version != "" { // serve builds it
					return nil
				}
				return missing
			}}
			if cmd.Flags().Changed("server") || os.Getenv(cli.ServerEnv) != "" {
				o.Servers = registry.Split(app.Server)
			}
			if o.Here = len(o.Servers) == 0 || settingsGiven(cmd.Flags()); o.Here {
				c, unknown, err := from.load(cmd.Flags())
				if o.Unknown, o.Invalid = unknown, err; !reflect.ValueOf(c).IsZero() {
					o.Config = &c
				}
			}
			o.Connect = func(server string) (*client.Client, error) { return connect(*app, server, o.Config) }
			r := doctor.Examine(cmd.Context(), o)
			if err := cmd.Context().Err(); err != nil {
				return err
			}
			var err error
			if app.JSON() {
				err = app.PrintJSON(r)
			} else {
				err = r.Write(app.Out)
			}
			if err == nil && r.Problems > 0 {
				err = fault.New(fault.Unknown, "doctor", "", "%s", r.Summary())
			}
			return err
		},
	}
	from.flags(cmd)
	app.ClientFlags(cmd)
	cmd.Flags().BoolVar(&asJSON, "json", false, "the same as -o json")
	return cmd
}

// settingsGiven tells whether the command line has a setting of a node.
func settingsGiven(f *pflag.FlagSet) (given bool) {
	f.Visit(func(flag *pflag.Flag) {
		_, setting := serveKeys[flag.Name]
		given = given || setting || flag.Name == "config" || flag.Name == "set" || slices.Contains(engineFlags, flag.Name)
	})
	return given
}

// connect makes a client of one server that tries once. A node of this machine is trusted by the authority of its own cluster.
func connect(app cli.App, server string, c *node.Config) (*client.Client, error) {
	app.Server = server
	if app.CAFile == "" && c != nil && c.Cluster.Identity != "" {
		app.CAFile = filepath.Join(c.Cluster.Identity, "ca.crt")
	}
	return app.Client(client.WithRetry(0))
}
