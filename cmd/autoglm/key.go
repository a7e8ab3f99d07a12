package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/open-autoglm/autoglm/actors/admin/apikey"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func newAPIKeys(app *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "key", Short: "Manage API keys",
		Long: "A key belongs to a tenant and has a role: read can see the tenant's data, submit can also submit and cancel tasks, admin can also manage the tenant's keys.\n" +
			"An admin of the tenant default is the operator, who manages all keys and the cluster. `autoglm init` creates the first operator key\n" +
			"(admin.key in its folder). For a single node, use `autoglm key root`.",
	}
	cli.Group(cmd)
	cmd.AddCommand(newAPIKeyCreate(app), newAPIKeyList(app), newAPIKeyRotate(app), newAPIKeyRevoke(app), newAPIKeyRoot(app), newAPIKeyWho(app))
	return cmd
}

func newAPIKeyCreate(app *cli.App) *cobra.Command {
	var w wire.KeyWish
	var expires time.Duration
	var out string
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create a key and show it once", Args: cobra.ExactArgs(1), ValidArgsFunction: cobra.NoFileCompletions,
		Long: "Creates a key and prints it. The key cannot be shown again, because the cluster stores only its hash. The first key of a tenant creates the tenant.",
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := app.Client()
			if err != nil {
				return err
			}
			w.Name = args[0]
			if cmd.Flags().Changed("expires-in") && expires != 0 { // what is negative is not for ever: the node refuses it, too
				if expires < 0 {
					return cli.Usage("--expires-in is %v: use a positive duration like 720h, or 0 for no expiry", expires)
				}
				w.ExpiresIn = expires.String()
			}
			f, err := secretFile(out) // before there is a key that could not be shown
			if err != nil {
				return err
			}
			k, err := c.CreateKey(cmd.Context(), w)
			if err != nil {
				return errorsWith(err, f)
			}
			return showNewKey(app, k, f)
		},
	}
	app.ClientFlags(cmd)
	f := cmd.Flags()
	f.StringVar(&w.Role, "role", "submit", "role: read, submit or admin")
	f.StringVar(&w.Tenant, "tenant", "", "`name` of the tenant (default: your own; operator only)")
	f.Float64Var(&w.Rate, "rate", 0, "maximum `requests` per second on each node; 0: no limit for this key")
	f.DurationVar(&expires, "expires-in", 0, "validity of the key; 0: no expiry")
	f.StringVar(&out, "out", "", "write the key to this new `file` instead of printing it")
	cli.Complete(cmd, "role", "read", "submit", "admin")
	return cmd
}

// secretFile makes a new file that only its owner reads; nil without a name.
func secretFile(path string) (*os.File, error) {
	if path == "" {
		return nil, nil
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, fault.New(fault.Invalid, "", "--out", "%w", err).WithRemedy("name a file that does not exist yet, in a writable folder")
	}
	return f, nil
}

// errorsWith takes away a file that nothing was written to.
func errorsWith(err error, f *os.File) error {
	if f != nil {
		_ = f.Close()
		_ = os.Remove(f.Name())
	}
	return err
}

func writeSecret(f *os.File, text string) error {
	_, err := io.WriteString(f, text+"\n")
	if err == nil {
		err = f.Sync()
	}
	if cerr := f.Close(); err == nil {
		err = cerr
	}
	return err
}

func showNewKey(app *cli.App, k *wire.NewKey, f *os.File) error {
	where := "\n" + k.Secret + "\n\nsave it now: it cannot be shown again\n"
	if f != nil {
		if err := writeSecret(f, k.Secret); err != nil {
			return err
		}
		where = "written to " + f.Name() + "\n"
	}
	if app.JSON() {
		if f != nil {
			return app.PrintJSON(k.Key)
		}
		return app.PrintJSON(k)
	}
	_, err := fmt.Fprintf(app.Out, "key %s (%s), role %s, tenant %s\n%s", k.ID, k.Name, k.Role, k.Tenant, where)
	return err
}

func newAPIKeyList(app *cli.App) *cobra.Command {
	var tenant string
	cmd := &cobra.Command{
		Use: "list", Short: "List keys, newest first", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := app.Client()
			if err != nil {
				return err
			}
			t := cli.NewTable("ID", "NAME", "TENANT", "ROLE", "STATE", "CREATED", "EXPIRES", "OLD SECRET UNTIL")
			for after := ""; ; {
				page, err := c.Keys(cmd.Context(), tenant, after, 1000)
				if err != nil {
					return err
				}
				for _, k := range page.Keys {
					after = k.ID
					if app.JSON() {
						if err := app.PrintJSON(k); err != nil {
							return err
						}
						continue
					}
					expires := "never"
					if k.ExpiresAt != nil {
						expires = k.ExpiresAt.Local().Format(time.DateTime)
					}
					old := ""
					if k.OldUntil != nil {
						old = k.OldUntil.Local().Format(time.DateTime)
					}
					t.Row(k.ID, k.Name, k.Tenant, k.Role, k.State, k.CreatedAt.Local().Format(time.DateTime), expires, old)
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
	cmd.Flags().StringVar(&tenant, "tenant", "", "list only keys of this `tenant` (operator only)")
	return cmd
}

func newAPIKeyRotate(app *cli.App) *cobra.Command {
	var keep time.Duration
	var out string
	cmd := &cobra.Command{
		Use: "rotate ID", Short: "Replace the secret of a key and show it once", Args: cobra.ExactArgs(1), ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := app.Client()
			if err != nil {
				return err
			}
			f, err := secretFile(out)
			if err != nil {
				return err
			}
			k, err := c.RotateKey(cmd.Context(), args[0], keep.String())
			if err != nil {
				return errorsWith(err, f)
			}
			return showNewKey(app, k, f)
		},
	}
	app.ClientFlags(cmd)
	cmd.Flags().DurationVar(&keep, "keep-old-for", 0, "time during which the old secret still works")
	cmd.Flags().StringVar(&out, "out", "", "write the key to this new `file` instead of printing it")
	return cmd
}

func newAPIKeyRevoke(app *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "revoke ID", Short: "Revoke a key permanently", Args: cobra.ExactArgs(1), ValidArgsFunction: cobra.NoFileCompletions,
		Long: "Revokes a key. Nodes may accept it for up to five more seconds, because they cache keys.",
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := app.Client()
			if err != nil {
				return err
			}
			k, err := c.RevokeKey(cmd.Context(), args[0])
			switch {
			case err != nil:
				return err
			case app.JSON():
				return app.PrintJSON(k)
			}
			_, err = fmt.Fprintf(app.Out, "key %s (%s) revoked\n", k.ID, k.Name)
			return err
		},
	}
	app.ClientFlags(cmd)
	return cmd
}

func newAPIKeyRoot(app *cli.App) *cobra.Command {
	var out string
	cmd := &cobra.Command{
		Use: "root", Short: "Create the first operator key of a single node", Args: cobra.NoArgs,
		Long: "Writes a new operator key to a file without contacting a node, and prints the value for the node's setting access.admin_key. That value\n" +
			"identifies the key but does not reveal it. A cluster already has such a key: admin.key in the folder that `autoglm init` created.",
		RunE: func(_ *cobra.Command, _ []string) error {
			f, err := secretFile(out)
			if err != nil {
				return err
			}
			if f == nil {
				return cli.Usage("name the file for the key: --out admin.key")
			}
			text, root, err := apikey.NewRoot()
			if err == nil {
				err = writeSecret(f, text)
			}
			if err != nil {
				return errorsWith(err, f)
			}
			if app.JSON() {
				return app.PrintJSON(map[string]string{"file": out, "admin_key": root.String()})
			}
			path, err := filepath.Abs(out)
			if err != nil {
				path = out
			}
			_, err = fmt.Fprintf(app.Out, "key written to %s\n\nstart the node with one of\n  AUTOGLM_ACCESS_ADMIN_KEY=%[2]s\n  autoglm serve --set access.admin_key=%[2]s\n"+
				"  access: {admin_key: '%[2]s'}   # in its configuration file\nand use it with\n  export AUTOGLM_API_KEY_FILE=%[3]s\n", out, root, path)
			return err
		},
	}
	app.OutputFlag(cmd)
	cmd.Flags().StringVar(&out, "out", "", "new `file` for the key")
	return cmd
}

func newAPIKeyWho(app *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "who", Short: "Show your key, role and tenant as the node sees them", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := app.Client()
			if err != nil {
				return err
			}
			w, err := c.WhoAmI(cmd.Context())
			switch {
			case err != nil:
				return err
			case app.JSON():
				return app.PrintJSON(w)
			case w.Key == "":
				_, err = fmt.Fprintf(app.Out, "no API key required: tenant %s, role %s\n", w.Tenant, w.Role)
			default:
				_, err = fmt.Fprintf(app.Out, "key %s (%s), role %s, tenant %s\n", w.Key, w.Name, w.Role, w.Tenant)
			}
			return err
		},
	}
	app.ClientFlags(cmd)
	return cmd
}
