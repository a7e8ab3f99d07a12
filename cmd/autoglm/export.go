package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/task/result/flat"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

// exportFlags are what an export is to be like.
type exportFlags struct {
	format, out, cursor string
	follow, escape      bool
}

func newExport(app *cli.App) *cobra.Command {
	var f filterFlags
	var e exportFlags
	var batch string
	var prompt bool
	cmd := &cobra.Command{
		Use: "export", Short: "Export results as JSONL, CSV or Parquet", Args: cobra.NoArgs,
		Long: "Writes the results of ended tasks, or of the lines of one batch (--batch). CSV and Parquet have flat columns; JSONL has the format of GET /v1/results.\n" +
			"The file appears under its name when it is complete. With --follow, the command appends new results until Ctrl-C and keeps its position in\n" +
			"FILE.cursor. After a restart, the same command continues without duplicates. Parquet does not support --follow." +
			"Columns: " + strings.Join(flat.Columns(), ", ") + ".",
		RunE: func(cmd *cobra.Command, _ []string) error {
			q, err := f.query()
			if err != nil {
				return err
			}
			q.Batch, q.Prompt, q.Cursor = batch, prompt, e.cursor
			if q.State != task.None && !q.State.Final() {
				return cli.Usage("--state is %q: use completed, failed or cancelled", f.state)
			}
			if err := e.check(cmd.Flags().Changed("escape-formulas")); err != nil {
				return err
			}
			c, err := app.Client()
			if err != nil {
				return err
			}
			if e.follow && e.out != "" {
				return e.grow(cmd.Context(), app, c, q)
			}
			return e.whole(cmd.Context(), app, c, q)
		},
	}
	app.ClientFlags(cmd)
	f.add(cmd, "completed", "failed", "cancelled")
	cmd.Flags().StringVar(&batch, "batch", "", "export only the lines of the batch with this `ID`; lines that never became tasks are in `autoglm batch results --errors`")
	cmd.Flags().StringVar(&e.format, "format", "", "jsonl, csv or `parquet` (default: from the name of --out, or jsonl)")
	cmd.Flags().StringVar(&e.out, "out", "", "output `file` (default, or -: standard output)")
	cmd.Flags().BoolVarP(&e.follow, "follow", "f", false, "continue with tasks that end later, until Ctrl-C")
	cmd.Flags().StringVar(&e.cursor, "cursor", "", "start after this `cursor`, from GET /v1/results or an earlier export")
	cmd.Flags().BoolVar(&prompt, "prompt", false, "include the prompts")
	cmd.Flags().BoolVar(&e.escape, "escape-formulas", true, "in CSV, put an apostrophe before values that a spreadsheet would run as a\n"+
		"formula. Use --escape-formulas=false for a file that only programs read")
	cli.Complete(cmd, "format", formats...)
	return cmd
}

var formats = []string{"jsonl", "csv", "parquet"}

// check fills in the format. escapeSet reports whether the user has set --escape-formulas.
func (e *exportFlags) check(escapeSet bool) error {
	if e.out == "-" {
		e.out = ""
	}
	if e.format == "" {
		e.format = "jsonl"
		if ext := strings.TrimPrefix(filepath.Ext(e.out), "."); e.out != "" {
			e.format = map[string]string{"jsonl": "jsonl", "ndjson": "jsonl", "csv": "csv", "parquet": "parquet", "pq": "parquet"}[strings.ToLower(ext)]
			if e.format == "" {
				return cli.Usage("--out %s: the format is unknown from the file name: use --format jsonl, csv or parquet", e.out)
			}
		}
	}
	switch {
	case e.format != "jsonl" && e.format != "csv" && e.format != "parquet":
		return cli.Usage("--format is %q: use jsonl, csv or parquet", e.format)
	case escapeSet && e.escape && e.format != "csv":
		return cli.Usage("--escape-formulas works only with --format csv")
	case e.follow && e.format == "parquet":
		return cli.Usage("--follow does not support Parquet: use --format jsonl or csv, or create a sink, which writes a series of files (autoglm sink create --help)")
	}
	return tablefile.CheckName(e.out, e.format)
}

// encoder writes results in a format.
type encoder struct {
	write func(*wire.Result) error
	flush func() error // of what is buffered
	end   func() error // once, after the last
}

// encode makes an encoder; begin: the file has nothing in it yet.
func (e *exportFlags) encode(w io.Writer, begin bool) (encoder, error) {
	nothing := func() error { return nil }
	switch e.format {
	case "csv":
		c := flat.NewCSV(w)
		c.EscapeFormulas = e.escape
		var err error
		if begin {
			err = c.Header()
		}
		return encoder{func(r *wire.Result) error { row := flat.Of(r); return c.Write(&row) }, c.Flush, c.Flush}, err
	case "parquet":
		p := flat.NewParquet(w)
		return encoder{func(r *wire.Result) error { row := flat.Of(r); return p.Write(&row) }, nothing, p.Close}, nil
	}
	return encoder{func(r *wire.Result) error {
		line := *r
		line.Cursor = ""
		b, err := marshalLine(&line)
		if err == nil {
			_, err = w.Write(b)
		}
		return err
	}, nothing, nothing}, nil
}

// whole writes all results there are, or to the standard output as long as it is followed.
func (e *exportFlags) whole(ctx context.Context, app *cli.App, c *client.Client, q client.Query) error {
	n, end := 0, ""
	write := func(w io.Writer) error {
		buffered := newCounting(w)
		enc, err := e.encode(buffered, true)
		if err != nil {
			return err
		}
		end, err = c.Results(ctx, q, e.follow, func(r wire.Result) error {
			n++
			err := enc.write(&r)
			if err == nil && e.follow {
				err = errors.Join(enc.flush(), buffered.w.Flush())
			}
			return err
		})
		if errors.Is(err, context.Canceled) && e.follow {
			err = nil // Ctrl-C is how it ends
		}
		if err == nil {
			err = errors.Join(enc.end(), buffered.w.Flush())
		}
		return err
	}
	if e.out == "" {
		return write(app.Out)
	}
	if err := writeWhole(e.out, write); err != nil {
		return err
	}
	return told(app, e.out, n, end)
}

// writeWhole writes the file of --out, which appears under its name when it is whole.
func writeWhole(name string, write func(io.Writer) error) error {
	if isStream(name) {
		file, err := os.OpenFile(name, os.O_WRONLY, 0)
		if err != nil {
			return cli.Usage("--out: %v", err)
		}
		return errors.Join(write(file), file.Close())
	}
	if target, err := filepath.EvalSymlinks(name); err == nil { // A link stays, and its target changes.
		name = target
	}
	file, err := os.CreateTemp(filepath.Dir(name), "."+filepath.Base(name)+".tmp-*")
	if err != nil {
		if pe, ok := errors.AsType[*fs.PathError](err); ok {
			err = pe.Err // its path is the temporary file's
		}
		return cli.Usage("--out is %q: cannot create a file in that folder: %v", name, err)
	}
	if err = write(file); err == nil {
		err = publish(file, name)
	} else {
		err = errors.Join(err, file.Close())
	}
	if err != nil {
		_ = os.Remove(file.Name()) // unless it has its name already
	}
	return err
}

// isStream reports whether name is a device or a pipe, which must not be replaced by a file.
func isStream(name string) bool {
	info, err := os.Stat(name)
	return err == nil && !info.Mode().IsRegular() && !info.IsDir()
}

// publish gives a file that is whole its name. A full disk may show only when the file is synced or
// closed, and then the file that has the name must stay.
func publish(file *os.File, name string) error {
	mode := os.FileMode(0o644)
	if st, err := os.Stat(name); err == nil {
		mode = st.Mode().Perm()
	}
	_ = file.Chmod(mode) // Some file systems have no modes. The file then stays private at worst.
	if err := errors.Join(file.Sync(), file.Close()); err != nil {
		return err
	}
	return os.Rename(file.Name(), name)
}

// told says what was written, and where a later export can go on.
func told(app *cli.App, out string, n int, cursor string) error {
	if app.JSON() {
		return app.PrintJSON(map[string]any{"file": out, "results": n, "cursor": cursor})
	}
	_, err := fmt.Fprintf(app.Err, "%d results written to %s; to continue from here later: --cursor %s\n", n, out, cursor)
	return err
}
