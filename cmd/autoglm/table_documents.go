package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/format/document"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/ocr"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/tablerun"
)

// problemsShown bounds the errors and warnings of documents that are printed. The table has all.
const problemsShown = 10

// documentFlags are the arguments of autoglm table for documents.
type documentFlags struct {
	perPage  bool
	ocrModel string

	found       *tablerun.Documents // nil: the input is a table
	sampled     bool                // found has only some of the files.
	namedOutput bool                // The command has chosen the name of the output.
}

func ocrModelFlag(cmd *cobra.Command, model *string) {
	cmd.Flags().StringVar(model, "ocr-model", "", "`name` of a model that reads images and scanned pages (default: they stay unread)")
}

// cachePDFCode lets later commands read their first PDF without compiling the reader.
func cachePDFCode() {
	if dir, err := os.UserCacheDir(); err == nil {
		document.CacheCode(filepath.Join(dir, "autoglm", "pdfium"))
	}
}

// findDocuments decides whether the input is documents, and checks the flags against that.
func (f *tableFlags) findDocuments(app *cli.App, path string) error {
	d, t := &f.documents, f.job.Table
	if path != "-" {
		d.found = tablerun.FindDocuments(path, f.job.Questions.Wanted(), f.job.Options())
	}
	if d.found != nil && f.out == "" && t.Sample == 0 && cli.IsTTY(app.Out) {
		f.out, d.namedOutput = outputNameFor(path, f.format), true
	}
	_, missing := os.Stat(path)
	switch {
	case d.found == nil && (d.perPage || d.ocrModel != "") && (missing == nil || path == "-"):
		return cli.Usage("--per-page and --ocr-model are for documents, and %s is neither a document nor a folder of documents", path)
	case d.found == nil:
		return nil
	case t.Sheet != "" || t.HeaderRow != 0 || t.NoHeader:
		return cli.Usage("--sheet, --header-row and --no-header are for tables, and %s is read as documents", path)
	case sameFile(path, f.out) && !isFolder(path), sameFile(path, f.save) && !isFolder(path):
		return cli.Usage("%s is the document, which would be lost: name another file, like answers.csv", path)
	case f.out != "" && f.out != "-" && tablerun.IsWithin(f.out, path) &&
		(document.Supported(f.out) || tablefile.FormatOf(f.out) == "" || tablefile.FormatOf(f.out) == tablefile.Parquet):
		return cli.Usage("--out is %q, which the next run would read as input: write it outside of %s, or name it .csv", f.out, path)
	}
	if t.Sample > 0 && d.ocrModel != "" && t.Sample < len(d.found.Files) { // A sample must not pay for all scans.
		d.found.Sample(t.Sample)
		d.found.Notes = append(d.found.Notes, "with --ocr-model, a sample reads only some of the files, so there is no estimate")
		d.sampled = true
	}
	return nil
}

func isFolder(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// outputNameFor returns a name that no file in the current folder has. Whole documents are too long
// to be read in a terminal.
func outputNameFor(path, format string) string {
	if abs, err := filepath.Abs(path); err == nil {
		path = abs
	}
	base := strings.TrimPrefix(filepath.Base(path), string(filepath.Separator))
	if !isFolder(path) {
		base = strings.TrimSuffix(base, filepath.Ext(base))
	}
	if format == "" {
		format = tablefile.CSV
	}
	name := base + "-answers." + format
	for n := 2; ; n++ {
		if _, err := os.Lstat(name); err != nil {
			return name
		}
		name = fmt.Sprintf("%s-answers-%d.%s", base, n, format)
	}
}

// readDocuments reads the documents, if the input is documents, and prints what became of them.
func (f *tableFlags) readDocuments(ctx context.Context, app *cli.App) error {
	d := &f.documents
	if d.found == nil {
		return nil
	}
	cachePDFCode()
	reader := &ocr.Reader{Encoding: f.job.Table.Encoding, Model: d.ocrModel, Client: f.job.Client, Priority: f.job.Priority,
		Warn: func(warning string) { printNote(app, warning) }}
	if err := f.job.CheckDocumentColumns(d.perPage); err != nil { // before any page is paid for
		return err
	}
	progress := app.NewProgress("documents read", int64(len(d.found.Files)))
	var shown []string
	problems := 0
	count, err := f.job.ReadDocuments(ctx, d.found, d.perPage, reader, func(more []string) {
		shown, problems = append(shown, more[:min(len(more), problemsShown-len(shown))]...), problems+len(more)
		progress.Add(1)
	})
	if progress.Done(); err != nil {
		return err
	}
	for _, problem := range shown {
		fmt.Fprintln(app.Err, "autoglm: warning:", cli.OneLine(problem))
	}
	if problems > len(shown) {
		fmt.Fprintf(app.Err, "autoglm: warning: %d more rows have an error or a warning\n", problems-len(shown))
	}
	fmt.Fprintln(app.Err, documentSummaryOf(count))
	return nil
}

func documentSummaryOf(c tablerun.DocumentCount) string {
	s := fmt.Sprintf("%d of %d files read, with %d pages", c.Files-c.FailedFiles, c.Files, c.Pages)
	if c.Recognized+c.Failed > 0 {
		s += fmt.Sprintf("; %d recognized (%d reused), %s", c.Recognized, c.Reused, cli.Tokens(int64(c.InputTokens), int64(c.OutputTokens)))
	}
	if c.Cost > 0 {
		s += ", cost " + cli.Cost(c.Cost, "")
	}
	if c.Unread > 0 {
		s += fmt.Sprintf("; %d unread", c.Unread)
	}
	if c.Scans > 0 {
		s += " (to read scans and images, use --ocr-model NAME)"
	}
	return s
}

// documentsError reports the documents that are missing from the answers.
func documentsError(c tablerun.DocumentCount) error {
	switch {
	case c.Failed > 0:
		return &cli.TasksError{Text: fmt.Sprintf("the recognition of %d pages has failed: see the columns %s and %s; "+
			"run the command again to try them again", c.Failed, columns.ErrorsColumn, columns.WarningsColumn)}
	case c.FailedRows > 0:
		return &cli.TasksError{Text: fmt.Sprintf("%d rows were not asked about, because their text is missing: see the column %s",
			c.FailedRows, columns.ErrorsColumn)}
	}
	return nil
}
