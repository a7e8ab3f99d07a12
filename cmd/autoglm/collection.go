package main

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/open-autoglm/autoglm/actors/collection"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/ocr"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

func newCollection(app *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "collection", Short: "Keep documents on the server, and search them",
		Long: "A collection is a named set of documents, split into passages. Search needs no model. See docs/collections.md.",
	}
	cli.Group(cmd)
	remove := newNamed(app, "", "delete", "Delete a collection with all its files", "Tasks that still have to search it fail.",
		func(ctx context.Context, c *client.Client, name string) error {
			if err := c.DeleteCollection(ctx, name); err != nil || app.JSON() {
				return err
			}
			_, err := fmt.Fprintf(app.Out, "collection %s deleted\n", name)
			return err
		})
	cmd.AddCommand(newCollectionAdd(app), newCollectionSearch(app), newCollectionList(app), newCollectionRemove(app), remove)
	return cmd
}

func newCollectionList(app *cli.App) *cobra.Command {
	cmd := newResourceList(app, "collection", false, (*client.Client).Collections,
		[]string{"COLLECTION", "FILES", "PASSAGES", "SIZE", "CHANGED", "EMBEDDINGS"},
		func(c *wire.Collection) []any {
			return []any{c.Name, c.Files, c.Passages, cli.Bytes(uint64(c.Bytes)), relative(c.UpdatedAt, time.Now()), embeddingsOf(c)}
		})
	cmd.Use, cmd.Short, cmd.Args = "list [NAME]", "List collections, or the files of one", cobra.MaximumNArgs(1)
	listAll := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return listAll(cmd, args)
		}
		c, err := app.Client()
		if err != nil {
			return err
		}
		files, err := c.CollectionFiles(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		tab := cli.NewTable("SOURCE", "SIZE", "PASSAGES", "UNREAD PAGES")
		for _, f := range files {
			if !app.JSON() {
				tab.Row(f.Source, cli.Bytes(uint64(f.Bytes)), f.Passages, ocr.PageRanges(f.Unread))
			} else if err := app.PrintJSON(f); err != nil {
				return err
			}
		}
		if app.JSON() {
			return nil
		}
		return tab.Write(app.Out)
	}
	return cmd
}

func embeddingsOf(c *wire.Collection) string {
	switch {
	case c.EmbeddingModel == "" || c.EmbeddingModel == collection.NoEmbeddings:
		return "none"
	case c.Embedded == c.Passages:
		return c.EmbeddingModel
	}
	text := fmt.Sprintf("%s, %d of %d passages so far", c.EmbeddingModel, c.Embedded, c.Passages)
	if c.EmbeddingError != "" {
		text += ": " + c.EmbeddingError
	}
	return text
}

func newCollectionRemove(app *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "remove NAME SOURCE...", Short: "Remove files from a collection", Args: cobra.MinimumNArgs(2),
		Long: "A SOURCE is a file as autoglm collection list NAME shows it, or a folder. If one matches nothing, nothing is removed.",
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := app.Client()
			if err != nil {
				return err
			}
			files, err := c.CollectionFiles(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			exact := map[string]bool{} // Other clients can add a file under any name.
			for _, f := range files {
				exact[f.Source] = true
			}
			sources := args[1:]
			for i, path := range sources {
				if !exact[path] {
					sources[i] = sourceOf(path)
				}
			}
			removed, err := c.RemoveFromCollection(cmd.Context(), args[0], sources...)
			if err != nil {
				return err
			}
			if app.JSON() {
				return app.PrintJSON(wire.CollectionRemoved{Removed: removed})
			}
			_, err = fmt.Fprintf(app.Out, "%s removed from collection %s\n", countOf(removed, "file"), args[0])
			return err
		},
	}
	app.ClientFlags(cmd)
	return cmd
}

func countOf(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return strconv.Itoa(n) + " " + noun
}

func newCollectionSearch(app *cli.App) *cobra.Command {
	var limit int
	cmd := &cobra.Command{
		Use: "search NAME QUESTION", Short: "Find the passages of a collection for a question", Args: cobra.ExactArgs(2),
		Long: "Prints the best passage first. With -o json, each passage is one line with id, title, text, source, page and score.",
		RunE: func(cmd *cobra.Command, args []string) error {
			if limit < 1 || limit > collection.LimitMax {
				return cli.Usage("--limit is %d: use 1 to %d", limit, collection.LimitMax)
			}
			if err := collection.CheckSearch(args[1], limit); err != nil {
				return err
			}
			c, err := app.Client()
			if err != nil {
				return err
			}
			found, err := c.SearchCollection(cmd.Context(), args[0], args[1], limit)
			if err != nil {
				return err
			}
			if found.Note != "" {
				fmt.Fprintln(app.Err, cli.OneLine(found.Note))
			}
			if len(found.Passages) == 0 && !app.JSON() {
				fmt.Fprintln(app.Err, "No passage matches.")
			}
			for i, p := range found.Passages {
				if app.JSON() {
					err = app.PrintJSON(p)
				} else {
					err = printPassage(app.Out, i+1, p)
				}
				if err != nil {
					return err
				}
			}
			return nil
		},
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	app.ClientFlags(cmd)
	cmd.Flags().IntVar(&limit, "limit", collection.LimitDefault, "`number` of passages")
	return cmd
}

func printPassage(w io.Writer, rank int, p wire.Passage) error {
	place := p.Source
	if p.Page > 0 {
		place += ", page " + strconv.Itoa(p.Page)
	}
	_, err := fmt.Fprintf(w, "%d. %s (%s)\n   %s\n\n", rank, cli.OneLine(p.Title), cli.OneLine(place), cli.OneLine(p.Text))
	return err
}
