package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"github.com/open-autoglm/autoglm/actors/report"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

// valueNameMax is the number of bytes that a value adds to the name of a file.
const valueNameMax = 80

var reportFormats = map[string]string{".html": "html", ".htm": "html", ".docx": "docx", ".md": "md", ".markdown": "md", ".json": "json"}

func reportFormatOf(name string) string { return reportFormats[strings.ToLower(filepath.Ext(name))] }

// checkOutputs refuses an output that cannot or must not be written.
func (r *reportCommand) checkOutputs() error {
	if len(r.outs) == 0 {
		r.outs = []string{"-"}
	}
	for _, name := range r.outs {
		switch {
		case name == "-":
		case r.isInput(name):
			return cli.Usage("--out %s is one of the tables: name another file", name)
		case reportFormatOf(name) == "":
			return cli.Usage("--out %s: the extension names no format: use .html, .docx, .md or .json; for PDF, print the HTML", name)
		default:
			if err := checkWritable(name); err != nil {
				return err
			}
		}
	}
	return nil
}

// isInput tells whether a file is one of the tables, under any name.
func (r *reportCommand) isInput(name string) bool {
	if in, ok := r.app.In.(*os.File); ok && slices.Contains(r.inputs, "-") {
		input, errInput := in.Stat()
		if output, err := os.Stat(name); err == nil && errInput == nil && os.SameFile(input, output) {
			return true
		}
	}
	return slices.ContainsFunc(r.inputs, func(input string) bool {
		if u, err := url.Parse(input); err == nil && u.Scheme == "file" {
			input = u.Path
		}
		return sameFile(input, name)
	})
}

// write writes the report of an ended task, and those of its parts.
func (r *reportCommand) write(ctx context.Context, t *wire.Task) error {
	if !t.HasReport && t.State != task.Completed {
		return endedBadly(t.ID, t.State, t.Error)
	}
	content, err := r.client.Report(ctx, t.ID, "json")
	if err != nil {
		return err
	}
	var doc report.Document
	if err := json.Unmarshal(content, &doc); err != nil {
		return fmt.Errorf("read the report of task %s: %w", t.ID, err)
	}
	files, taken := []string{}, map[string]bool{}
	for _, out := range r.outs {
		taken[strings.ToLower(filepath.Clean(out))] = true
	}
	var failures []string
	for i, part := range append([]report.Part{{TaskID: t.ID}}, doc.Parts...) {
		if part.Error != "" {
			failures = append(failures, fmt.Sprintf("there is no report for %q: %s", part.Value, cli.OneLine(part.Error)))
			continue
		}
		for _, name := range r.outs {
			if i > 0 && name != "-" {
				name = partName(name, part.Value, taken, r.isInput)
			}
			if err := r.writeOne(ctx, part.TaskID, name, i > 0); err != nil {
				return err
			}
			if name != "-" {
				files = append(files, name)
			}
		}
	}
	if err := r.printSummary(t, &doc, files); err != nil || len(failures) == 0 {
		return err
	}
	return &cli.TasksError{Text: strings.Join(failures, "\n")}
}

func (r *reportCommand) writeOne(ctx context.Context, id, name string, isPart bool) error {
	format := cmp.Or(reportFormatOf(name), "md")
	if name == "-" && r.app.JSON() {
		format = "json"
	}
	content, err := r.client.Report(ctx, id, format)
	if err != nil {
		return err
	}
	write := func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	}
	if name != "-" {
		return writeWhole(name, write)
	}
	if isPart {
		fmt.Fprintln(r.app.Out)
	}
	return write(r.app.Out)
}

func (r *reportCommand) printSummary(t *wire.Task, doc *report.Document, files []string) error {
	assumptions := []string{}
	for _, p := range doc.Assumptions {
		var text strings.Builder
		for _, span := range p {
			text.WriteString(span.Text)
		}
		assumptions = append(assumptions, text.String())
	}
	if t.Warning != "" {
		fmt.Fprintln(r.app.Err, "autoglm: warning:", cli.OneLine(t.Warning))
	}
	switch {
	case !r.app.JSON():
		for _, text := range assumptions {
			fmt.Fprintln(r.app.Err, "assumed:", cli.OneLine(text))
		}
		for _, name := range files {
			fmt.Fprintln(r.app.Err, "wrote", name)
		}
	case !slices.Contains(r.outs, "-"):
		return r.app.PrintJSON(map[string]any{"task_id": t.ID, "files": files, "assumptions": assumptions})
	}
	return nil
}

// partName returns the file for one value of --by: out.html becomes out-VALUE.html. The name is not
// an input, and is new in taken, also for a file system that ignores the case of letters.
func partName(out, value string, taken map[string]bool, isInput func(string) bool) string {
	words := strings.FieldsFunc(norm.NFC.String(value), func(r rune) bool { return !unicode.In(r, unicode.L, unicode.M, unicode.N) })
	safe, extension := cmp.Or(strings.Join(words, "-"), "empty"), filepath.Ext(out)
	stem := strings.TrimSuffix(out, extension) + "-" + strings.ToValidUTF8(safe[:min(len(safe), valueNameMax)], "")
	for name, n := stem+extension, 2; ; name, n = fmt.Sprintf("%s-%d%s", stem, n, extension), n+1 {
		if key := strings.ToLower(filepath.Clean(name)); !taken[key] && !isInput(name) {
			taken[key] = true
			return name
		}
	}
}
