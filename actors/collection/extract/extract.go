package extract

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"path"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/actors/collection"
	"github.com/open-autoglm/autoglm/actors/format/document"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/actors/format/tablefile/isolated"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const op = "collection.add"

const tableWithin = 2 * time.Minute // to read one table

// textColumns are the usual names of the column with the text.
var textColumns = []string{"text", "content", "body"}

// IsTable tells whether a file with this name is read as a table.
func IsTable(name string) bool {
	return tablefile.FormatOf(name) != "" && !document.Supported(name)
}

// Supported tells whether Read can read a file with this name.
func Supported(name string) bool { return document.Supported(name) || IsTable(name) }

// Read returns all passages of a file. It completes the description of the file, of which it reads
// Source and Columns. pages has text for unread pages. dir is a folder for temporary files.
func Read(ctx context.Context, file collection.File, data []byte, pages map[int]string, dir string) (collection.Part, error) {
	r := &reader{Part: collection.Part{File: file}}
	var err error
	if IsTable(file.Source) {
		err = r.table(ctx, data, dir)
	} else {
		err = r.document(ctx, data, pages)
	}
	r.File.Passages = len(r.Chunks)
	return r.Part, err
}

type reader struct {
	collection.Part
	size int // of all chunks
}

func (r *reader) document(ctx context.Context, data []byte, recognized map[int]string) error {
	doc, err := document.Read(ctx, bytes.NewReader(data), r.File.Source, document.Options{})
	if err != nil {
		return err
	}
	for _, page := range doc.Pages {
		if text := recognized[max(page.Number, 1)]; page.Unread != "" && strings.TrimSpace(text) != "" {
			page.Text = text
		} else if page.Unread != "" {
			r.File.Unread = append(r.File.Unread, max(page.Number, 1))
		}
		if err := r.add(doc.Title, page.Text, page.Number); err != nil {
			return err
		}
	}
	return nil
}

// memoryFile is a tablefile.File. Its reads end with ctx, because a small compressed file can have
// gigabytes between two rows.
type memoryFile struct {
	*bytes.Reader
	ctx context.Context
}

func (f memoryFile) Read(b []byte) (int, error) {
	if f.ctx.Err() != nil {
		return 0, context.Cause(f.ctx)
	}
	return f.Reader.Read(b)
}

func (f memoryFile) ReadAt(b []byte, at int64) (int, error) {
	if f.ctx.Err() != nil {
		return 0, context.Cause(f.ctx)
	}
	return f.Reader.ReadAt(b, at)
}

func (memoryFile) Close() error { return nil }

func (r *reader) table(ctx context.Context, data []byte, dir string) (err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, tableWithin, fault.New(fault.TooLarge, op, "",
		"reading the table takes more than %v, which is the limit", tableWithin).WithRemedy("divide it into several files"))
	defer cancel()
	defer func() { err = cmp.Or(context.Cause(ctx), err) }()
	name, file := path.Base(r.File.Source), memoryFile{bytes.NewReader(data), ctx}
	o := tablefile.Options{Dir: dir, PackedMax: isolated.WorkbookPackedMax, UnpackedMax: isolated.WorkbookUnpackedMax}
	var table *tablefile.Source
	if tablefile.IsBinary(data[:min(len(data), 16)]) {
		table, err = isolated.Open(ctx, file, name, o, isolated.DefaultLimits())
	} else {
		table, err = tablefile.OpenFile(file, name, o)
	}
	if err != nil {
		return err
	}
	defer table.Close()
	text, title, known := -1, -1, 0
	for ctx.Err() == nil {
		row, err := table.Next()
		if errors.Is(err, io.EOF) {
			return r.checkColumns(table.Columns(), text, title)
		} else if err != nil {
			return err
		}
		if columns := table.Columns(); len(columns) > known { // Each row of JSON can add columns.
			text, title = find(columns, r.File.Columns.Text, textColumns...), find(columns, r.File.Columns.Title, "title")
			known = len(columns)
		}
		if err := r.add(cmp.Or(cell(row, title), tablefile.Stem(name)), cell(row, text), 0); err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

// find returns the position of the given column, or else of the first usual one, or -1.
func find(columns []string, given string, usual ...string) int {
	if given != "" {
		return tablefile.Find(columns, given)
	}
	for _, name := range usual {
		if at := tablefile.Find(columns, name); at >= 0 {
			return at
		}
	}
	return -1
}

func cell(row tablefile.Row, at int) string {
	if at < 0 || at >= len(row.Cells) {
		return ""
	}
	return strings.TrimSpace(row.Cells[at])
}

func (r *reader) checkColumns(columns []string, text, title int) error {
	missing := func(name, field string) error {
		return fault.New(fault.Invalid, op, "", "the table has no rows with the column %.80q; its columns are: %s", name,
			collection.Cut(strings.Join(columns, ", "), 300)).
			WithRemedy("name the column with --%s-column (in the API: %[1]s_column)", field)
	}
	switch given := r.File.Columns; {
	case text < 0:
		return missing(cmp.Or(given.Text, textColumns[0]), "text")
	case title < 0 && given.Title != "":
		return missing(given.Title, "title")
	}
	return nil
}

// add adds the passages of a page or a row.
func (r *reader) add(title, text string, page int) error {
	title = strings.Clone(collection.Cut(strings.ToValidUTF8(title, "\uFFFD"), collection.TitleMax))
	for _, passage := range split(strings.ToValidUTF8(text, "\uFFFD")) {
		// The copy lets the other cells of a row be freed.
		chunk := collection.Chunk{Title: title, Text: strings.Clone(passage), Page: page}
		if r.size += chunk.Size(); r.size > collection.FileTextMax || len(r.Chunks) == collection.PassagesMax {
			return fault.New(fault.TooLarge, op, "", "the file has more than %d MiB of text or %d passages, which are the limits",
				collection.FileTextMax>>20, collection.PassagesMax).WithRemedy("divide it into several files")
		}
		r.Chunks = append(r.Chunks, chunk)
	}
	return nil
}
