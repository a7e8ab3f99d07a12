package main

import (
	"crypto/sha256"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// notUploaded is the file id of a local table before its upload.
const notUploaded = "file-local"

// tableOptions are the flags of autoglm report that set a field of a table.
var tableOptions = []struct {
	flag, about string
	set         func(t *task.Table, value string) error
}{
	{"sheet", "`name` of the sheet in a workbook (default: the first visible one with text)",
		func(t *task.Table, v string) error { t.Sheet = v; return nil }},
	{"encoding", "`character set` of a text file, like gb18030 (default: it is detected)",
		func(t *task.Table, v string) error { t.Encoding = v; return tablefile.Options{Encoding: v}.Check() }},
	{"header-row", "the column names are in row `N`, counted from 1 (default: a guess)",
		func(t *task.Table, v string) (err error) {
			if t.HeaderRow, err = strconv.Atoi(v); err != nil {
				return cli.Usage("--header-row is %q: use the number of a row", v)
			}
			return nil
		}},
	{"date-order", "`order` in dates like 03/04/2025: dmy or mdy (default: a guess)",
		func(t *task.Table, v string) error { t.DateOrder = v; return nil }},
	{"decimal", "decimal `separator` in numbers like 1,234: point or comma (default: a guess)",
		func(t *task.Table, v string) error { t.Decimal = v; return nil }},
	{"name", "`name` of the table in the queries (default: data, data2 and so on)",
		func(t *task.Table, v string) error { t.Name = v; return nil }},
	{"sha256", "fail unless the table has this `hash`",
		func(t *task.Table, v string) error { t.SHA256 = v; return nil }},
}

// reportTableFlags are the flags that name or describe the tables of a report.
type reportTableFlags struct {
	jobs    []string
	options [][]string // for each of tableOptions
}

func (f *reportTableFlags) add(cmd *cobra.Command) {
	cmd.Flags().StringArrayVar(&f.jobs, "job", nil, "use the table of the job with this `id`, with its answers; repeatable")
	f.options = make([][]string, len(tableOptions))
	for i, o := range tableOptions {
		cmd.Flags().StringArrayVar(&f.options[i], o.flag, nil, o.about)
	}
	cli.Complete(cmd, "date-order", "dmy", "mdy")
	cli.Complete(cmd, "decimal", "point", "comma")
}

// read returns a table for each argument, followed by one for each job.
func (f *reportTableFlags) read(args []string) (tables []task.Table, err error) {
	for i, arg := range args {
		if strings.Contains(arg, "://") {
			tables = append(tables, task.Table{URL: arg})
			continue
		}
		if arg == "-" && slices.Index(args, "-") < i {
			return nil, cli.Usage("standard input is named twice: use - for only one table")
		}
		if _, err := os.Stat(arg); err != nil && arg != "-" {
			return nil, cli.Usage("the table %s cannot be read: %v", arg, errors.Unwrap(err))
		}
		tables = append(tables, task.Table{FileID: notUploaded})
	}
	for _, id := range f.jobs {
		tables = append(tables, task.Table{BatchID: id})
	}
	if len(tables) == 0 || len(tables) > task.TablesMax {
		return nil, cli.Usage("name 1 to %d tables: files, URLs, - for standard input, or --job BATCH_ID", task.TablesMax)
	}
	for i, o := range tableOptions {
		values := f.options[i]
		if len(values) > 1 && len(values) != len(tables) {
			return nil, cli.Usage("--%s is set %d times for %d tables: set it once for all, or once for each",
				o.flag, len(values), len(tables))
		}
		for j := 0; j < len(tables) && len(values) > 0; j++ {
			if value := values[j%len(values)]; value != "" {
				if err := o.set(&tables[j], value); err != nil {
					return nil, err
				}
			}
		}
	}
	return tables, nil
}

// upload is a local table.
type upload struct {
	table     *task.Table
	name      string
	file      *os.File
	size      int64
	hash      []byte
	temporary bool
}

type uploads []*upload

// openUploads opens the local tables among args. The caller closes them, also after an error.
func openUploads(app *cli.App, args []string, tables []task.Table) (files uploads, err error) {
	for i, path := range args {
		if tables[i].FileID != notUploaded {
			continue
		}
		f := &upload{table: &tables[i], name: filepath.Base(path)}
		files = append(files, f)
		if err := f.open(app, path); err != nil {
			return files, cli.Usage("the table %s cannot be read: %s", path, fault.Shown(err))
		}
		hash := sha256.New()
		if f.size, err = io.Copy(hash, io.NewSectionReader(f.file, 0, math.MaxInt64)); err != nil {
			return files, err
		}
		if f.hash = hash.Sum(nil); f.size == 0 {
			return files, cli.Usage("the table %s is empty", f.name)
		}
	}
	return files, nil
}

// open opens a regular file. It copies other input into a temporary file, which can be read twice.
func (f *upload) open(app *cli.App, path string) error {
	in := app.In
	if path == "-" {
		f.name = "stdin"
	} else {
		file, err := os.Open(path)
		if err != nil {
			return errors.Unwrap(err)
		}
		info, err := file.Stat()
		if err == nil && info.Mode().IsRegular() {
			f.file = file
			return nil
		}
		defer file.Close()
		if filepath.Dir(path) == "/dev/fd" { // The shell has made up the name of this pipe.
			f.name = "table"
		}
		if in = file; err == nil && info.IsDir() {
			in = nil
		}
	}
	spool, err := os.CreateTemp("", "autoglm-report-*")
	if err != nil {
		return err
	}
	if f.file, f.temporary = spool, true; in != nil {
		_, err = io.Copy(spool, in)
		return err
	}
	f.name, f.table.HeaderRow, f.table.Encoding = tablefile.Stem(f.name)+".csv", 1, "utf-8"
	return joinParts(path, spool)
}

// joinParts writes a folder of Parquet parts as one CSV file.
func joinParts(folder string, to io.Writer) error {
	source, err := tablefile.Open(folder, tablefile.Options{})
	if err != nil {
		return err
	}
	defer source.Close()
	w := csv.NewWriter(to)
	for first := true; err == nil; first = false {
		var row tablefile.Row
		if row, err = source.Next(); first {
			_ = w.Write(source.Columns()) // w.Error returns the error of each Write.
		}
		if err == nil {
			err = w.Write(row.Cells)
		}
	}
	if w.Flush(); errors.Is(err, io.EOF) {
		return w.Error()
	}
	return err
}

// hashes identifies the names and the contents of the files.
func (files uploads) hashes() (all []string) {
	for _, f := range files {
		all = append(all, fmt.Sprintf("%x %s", f.hash, f.name))
	}
	return all
}

func (files uploads) close() {
	for _, f := range files {
		_ = f.file.Close() // Nothing depends on its content any more. A nil file returns an error.
		if f.temporary {
			_ = os.Remove(f.file.Name())
		}
	}
}
