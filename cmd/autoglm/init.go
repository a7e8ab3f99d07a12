package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/open-autoglm/autoglm/actors/admin/apikey"
	"github.com/open-autoglm/autoglm/cluster/pki"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
)

// initReport is what init says with -o json.
type initReport struct {
	Cluster string   `json:"cluster"`
	Dir     string   `json:"dir"`
	Nodes   []string `json:"nodes,omitempty"` // folders to copy, one a node
	Rotated pki.Step `json:"rotated,omitempty"`
	Admin   string   `json:"admin_key_file,omitempty"` // made now
	Next    string   `json:"next"`
}

func newInit(app *cli.App) *cobra.Command {
	var (
		dir, cluster string
		nodes, add   []string
		validFor     time.Duration
		rotate       bool
		newAdmin     bool
		apiNames     []string
		deployed     bool
	)
	cmd := &cobra.Command{
		Use: "init", Short: "Create the certificates and keys of a cluster", Args: cobra.NoArgs,
		Long: "Creates a folder with a certificate authority for the cluster, and in it one folder for each node. Copy only a node's own folder to its\n" +
			"machine. Keep the main folder private: its ca.key can add nodes to the cluster.\n" +
			"Certificates contain the names of the nodes, not their addresses.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			for _, flag := range []string{"cluster", "valid-for"} {
				if cmd.Flags().Changed(flag) && len(nodes) == 0 {
					fmt.Fprintf(app.Err, "--%s has no effect on an existing cluster\n", flag)
				}
			}
			r := initReport{Dir: dir}
			names := nodes
			switch {
			case rotate:
				step, err := pki.RotateGossipKey(dir, deployed)
				if err != nil {
					return err
				}
				if names, err = pki.Nodes(dir); err != nil {
					return err
				}
				r.Rotated, r.Next = step, step.Next()
			case newAdmin:
				admin, err := newAdminKey()
				if err != nil {
					return err
				}
				if err := pki.SetAdminKey(dir, admin); err != nil {
					return err
				}
				if names, err = pki.Nodes(dir); err != nil {
					return err
				}
				r.Admin = pki.AdminKeyFile(dir)
				r.Next = "copy admin.hash from each node's folder to its machine and restart the nodes. Keep " + r.Admin + " private. The previous key no longer works"
			case len(add) > 0 || len(nodes) == 0 && len(apiNames) > 0:
				for _, name := range add {
					if err := pki.AddNode(dir, name); err != nil {
						return err
					}
				}
				if names = add; len(apiNames) > 0 {
					if err := pki.AddAPINames(dir, apiNames); err != nil {
						return err
					}
					var err error
					if names, err = pki.Nodes(dir); err != nil {
						return err
					}
					r.Next = "copy api.crt and api.key from each node's folder to its machine. Running nodes load them within seconds, without a restart"
					if len(add) > 0 {
						r.Next += ". For a new node, copy its whole folder"
					}
				}
			case len(nodes) > 0:
				admin, err := newAdminKey()
				if err != nil {
					return err
				}
				if err := pki.Init(dir, pki.InitOptions{Cluster: cluster, Nodes: nodes, ValidFor: validFor, APINames: apiNames, Admin: admin}); err != nil {
					return err
				}
				r.Admin = pki.AdminKeyFile(dir)
			default:
				return cli.Usage("name the nodes: --nodes a,b,c")
			}
			var err error
			if r.Cluster, err = pki.Cluster(dir); err != nil {
				return err
			}
			for _, name := range names {
				r.Nodes = append(r.Nodes, filepath.Join(dir, "nodes", name))
			}
			if r.Next == "" {
				r.Next = "copy each node's folder to its machine, readable only by the user that runs autoglm. Do not copy " + filepath.Join(dir, "ca.key") + " and admin.key to the nodes"
			}
			return showInit(app, r, names)
		},
	}
	app.OutputFlag(cmd)
	f := cmd.Flags()
	f.StringVar(&dir, "dir", "autoglm-pki", "`folder` for the certificates and keys of the cluster")
	f.StringSliceVar(&nodes, "nodes", nil, "`names` of the nodes of a new cluster")
	f.StringVar(&cluster, "cluster", "", "`id` of the new cluster (default: random)")
	f.DurationVar(&validFor, "valid-for", 2*365*24*time.Hour, "validity of the node certificates of a new cluster")
	f.StringSliceVar(&add, "add-node", nil, "`name` of a node to add to the cluster in --dir; repeatable")
	f.BoolVar(&rotate, "rotate-gossip-key", false, "do the next of three steps that replace the gossip key in --dir")
	f.BoolVar(&deployed, "deployed", false, "with --rotate-gossip-key: confirm that all nodes have the files of the last step and were restarted")
	f.StringSliceVar(&apiNames, "api-names", nil, "host `names` and addresses that clients use for the nodes, for the API certificates.\nThe node's name and localhost are always included. In an existing cluster, the names are added")
	f.BoolVar(&newAdmin, "new-admin-key", false, "replace the operator's first API key in --dir")
	cmd.MarkFlagsMutuallyExclusive("api-names", "rotate-gossip-key")
	cmd.MarkFlagsMutuallyExclusive("api-names", "new-admin-key")
	cmd.MarkFlagsMutuallyExclusive("nodes", "add-node", "rotate-gossip-key", "new-admin-key")
	return cmd
}

// newAdminKey makes the operator's first API key.
func newAdminKey() (pki.AdminKey, error) {
	text, root, err := apikey.NewRoot()
	return pki.AdminKey{Key: text, Hash: root.String()}, err
}

func showInit(app *cli.App, r initReport, names []string) error {
	if app.JSON() {
		return app.PrintJSON(r)
	}
	if r.Rotated != "" {
		_, err := fmt.Fprintf(app.Out, "gossip key %s in %s and its %d nodes\nnext: %s\n", r.Rotated, r.Dir, len(names), r.Next)
		return err
	}
	if _, err := fmt.Fprintf(app.Out, "cluster %s created in %s\n\n", r.Cluster, r.Dir); err != nil {
		return err
	}
	t := cli.NewTable("NODE", "COPY", "GOOD UNTIL")
	for i, name := range names {
		id, err := pki.Load(r.Nodes[i])
		if err != nil {
			return err
		}
		t.Row(name, r.Nodes[i]+string(filepath.Separator), id.Expires.Format(time.DateOnly))
	}
	if err := t.Write(app.Out); err != nil {
		return err
	}
	admin := ""
	if r.Admin != "" {
		admin = "\nthe operator's API key is in " + r.Admin + ": export AUTOGLM_API_KEY_FILE=" + r.Admin + " AUTOGLM_CA_FILE=" + filepath.Join(r.Dir, "ca.crt") + "\n"
	}
	_, err := fmt.Fprintf(app.Out, "%s\nnext: %s\n", admin, strings.TrimSpace(r.Next))
	return err
}
