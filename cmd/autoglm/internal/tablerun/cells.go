package tablerun

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
)

// pagesMax bounds the pages of Parquet in memory. The command does not share it with other users.
const pagesMax = 4 << 30

// cells is a table as JSON Lines whose values are all texts. The server reads that without any
// guess. CSV would lose rows of empty cells, and carriage returns within a cell.
type cells struct {
	*spool
	size int64
	hash []byte

	names  []string // of the columns
	rows   int
	format string // of the user's file
	wide   bool   // A name or a cell has characters beyond ASCII.
}

// Options returns how the file is read.
func (j *Job) Options() tablefile.Options {
	t := j.Table
	return tablefile.Options{Sheet: t.Sheet, Encoding: t.Encoding, HeaderRow: t.HeaderRow, NoHeader: t.NoHeader,
		Wanted: j.Questions.Wanted(), Flags: true, PagesMax: pagesMax}
}

// open returns the rows of the table file, or those of the documents.
func (j *Job) open() (*tablefile.Source, error) {
	if j.documents != nil {
		return j.documents.open()
	}
	return tablefile.Open(j.Path, j.Options())
}

// readCells converts the table, and checks the questions and the output against it.
func (j *Job) readCells() error {
	source, err := j.open()
	if err != nil {
		return err
	}
	defer source.Close()
	defer func() { j.note(source.Notes...) }()
	file, err := newSpool()
	if err != nil {
		return err
	}
	c := &cells{spool: file, format: source.Format}
	j.cells = c
	hash := sha256.New()
	var encoder rowEncoder
	for number := 1; ; number++ {
		row, err := source.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err == nil && c.rows == 0 && !source.IsJSON() && !j.Table.NoHeader { // All columns are known.
			_, err = j.Questions.Bind(source.Columns(), source.Hint)
		}
		if err != nil {
			return err
		}
		if j.documents.notesOf(number).Error != "" {
			continue
		}
		line := encoder.encode(source.Columns(), row.Cells)
		if _, err := c.Write(line); err != nil {
			return err
		}
		hash.Write(line)
		c.rows, c.size, c.wide = c.rows+1, c.size+int64(len(line)), c.wide || slices.ContainsFunc(row.Cells, columns.Wide)
	}
	c.names, c.hash = source.Columns(), hash.Sum(nil)
	c.wide = c.wide || slices.ContainsFunc(c.names, columns.Wide)
	if j.documents != nil { // CheckDocumentColumns has checked the questions and the output.
		c.format = tablefile.CSV
	} else if err := j.check(source); err != nil {
		return err
	}
	j.note(slices.Concat(source.Notes, j.Questions.Notes(c.names))...)
	return c.Flush()
}

// check refuses unknown columns, cycles, and an output that cannot hold the table.
func (j *Job) check(source *tablefile.Source) error {
	if j.cells.rows > 0 || !source.IsJSON() {
		if _, err := j.Questions.Bind(j.cells.names, source.Hint); err != nil {
			return err
		}
	}
	if j.Output == nil {
		return nil
	}
	output := *j.Output
	output.Format, output.Columns, output.Rows = cmp.Or(output.Format, source.Format), j.cells.names, j.cells.rows
	return j.Questions.CheckOutput(source, output, columns.Notes{Errors: true, Warnings: true})
}

// rowEncoder writes rows as JSON objects. A column is named in the first row that has it, and
// after that only where its cell is not empty.
type rowEncoder struct {
	named int // columns
	line  []byte
}

// encode returns a line that is valid until the next call.
func (e *rowEncoder) encode(names, cells []string) []byte {
	line := append(e.line[:0], '{')
	for i, name := range names {
		cell := ""
		if i < len(cells) {
			cell = cells[i]
		}
		if cell == "" && i < e.named {
			continue
		}
		if len(line) > 1 {
			line = append(line, ',')
		}
		line = appendQuoted(append(appendQuoted(line, name), ':'), cell)
	}
	e.named, e.line = len(names), append(line, "}\n"...)
	return e.line
}

// appendQuoted appends a JSON string. It is several times as fast as encoding/json, and escapes
// less, so that long rows stay below the limit of the server.
func appendQuoted(b []byte, text string) []byte {
	b = append(b, '"')
	for _, r := range text { // An invalid byte becomes U+FFFD.
		switch {
		case r == '"' || r == '\\':
			b = append(b, '\\', byte(r))
		case r == '\n':
			b = append(b, `\n`...)
		case r < ' ':
			b = fmt.Appendf(b, `\u%04x`, r)
		default:
			b = append(b, string(r)...)
		}
	}
	return append(b, '"')
}
