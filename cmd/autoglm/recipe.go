package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func newRecipe(app *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "recipe", Short: "Keep the questions about a table on the server",
		Long: "A recipe has the questions and options of a table job. autoglm table --recipe, schedules and the API use a saved\n" +
			"recipe by its name. See docs/recipes.md.",
	}
	cli.Group(cmd)
	list := newResourceList(app, "recipe", false, (*client.Client).Recipes, []string{"RECIPE", "SAVED", "COLUMNS"},
		func(r *wire.Recipe) []any {
			return []any{r.Name, relative(r.SavedAt, time.Now()), cli.Cut(strings.Join(r.Columns, ", "), 80)}
		})
	show := newNamed(app, "", "show", "Print a recipe as YAML", "", func(ctx context.Context, c *client.Client, name string) error {
		return showRecipe(ctx, app, c, name)
	})
	show.Aliases = []string{"get"}
	remove := newNamed(app, "", "delete", "Delete a recipe", "Its batches and answers are kept. Runs of schedules that name it fail.",
		func(ctx context.Context, c *client.Client, name string) error {
			if err := c.DeleteRecipe(ctx, name); err != nil || app.JSON() {
				return err
			}
			_, err := fmt.Fprintf(app.Out, "recipe %s deleted\n", name)
			return err
		})
	cmd.AddCommand(newRecipeSave(app), list, show, remove)
	return cmd
}

func newRecipeSave(app *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "save NAME FILE", Short: "Save a recipe on the server", Args: cobra.ExactArgs(2),
		Long: "FILE is YAML or JSON, as autoglm table --save-recipe writes it; - is standard input. It replaces a recipe with this name.",
		RunE: func(cmd *cobra.Command, args []string) error {
			table, err := recipeFileAsJSON(app.In, args[1])
			if err != nil {
				return cli.Usage("%s: %s", args[1], fault.Shown(err))
			}
			c, err := app.Client()
			if err != nil {
				return err
			}
			r, err := c.SaveRecipe(cmd.Context(), args[0], table)
			if err != nil {
				return err
			}
			if app.JSON() {
				return app.PrintJSON(r)
			}
			_, err = fmt.Fprintf(app.Out, "recipe %s saved; it fills %s\n", r.Name, cli.Cut(strings.Join(r.Columns, ", "), 200))
			return err
		},
	}
	app.ClientFlags(cmd)
	return cmd
}

func recipeFileAsJSON(in io.Reader, name string) (json.RawMessage, error) {
	if name != "-" {
		f, err := os.Open(name)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		in = f
	}
	text, err := io.ReadAll(io.LimitReader(in, batch.RecipeBytesMax+1))
	if err != nil {
		return nil, err
	}
	t, err := batch.ReadRecipe(text)
	if err != nil {
		return nil, err
	}
	return json.Marshal(t)
}

func showRecipe(ctx context.Context, app *cli.App, c *client.Client, name string) error {
	r, err := c.Recipe(ctx, name)
	if err != nil {
		return err
	}
	if app.JSON() {
		return app.PrintJSON(r)
	}
	t, err := batch.ReadRecipe(r.Table)
	if err != nil {
		return err
	}
	text, err := t.YAML()
	if err == nil {
		_, err = app.Out.Write(text)
	}
	return err
}
