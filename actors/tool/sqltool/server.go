package sqltool

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"path"
	"runtime/debug"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/open-autoglm/autoglm/actors/format/child"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/actors/format/tablefile/isolated"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tool/sqltool/typed"
)

const (
	childName  = "autoglm-sql"
	chunkBytes = 256 << 10 // of a file in one request
	notesMax   = 40        // of a table
)

// request is a message to the child. One of its fields is set. Limits comes first, then Data and
// File for each table, then Load, and then any number of Query. Only Load and Query get a reply.
type request struct {
	Limits *limits
	Data   []byte
	File   *fileRequest // ends the Data of a table
	Load   bool
	Query  *queryRequest
}

type fileRequest struct {
	Name  string
	Table task.Table
}

type queryRequest struct {
	SQL     string // empty: describe the tables
	RowsMax int
	Time    time.Duration // of the processor
}

type reply struct {
	Err    *child.Failure
	Bytes  int64 // of the database
	Rows   int   // of all tables
	Output string
}

// init takes over a process that a session has started.
func init() {
	parent := child.ParentOf(childName)
	if parent == nil {
		return
	}
	for s := (&server{parent: parent}); ; {
		var q request
		parent.Receive(&q)
		s.serve(&q)
	}
}

// server is the state of the child process.
type server struct {
	parent *child.Parent
	limits *limits
	data   []byte // of the file that is being received
	files  []*memoryFile
	cells  int
	db     *database
}

// memoryFile is a received file.
type memoryFile struct {
	*bytes.Reader
	fileRequest
}

// Close implements io.Closer. It frees the memory.
func (f *memoryFile) Close() error {
	f.Reset(nil)
	return nil
}

func (s *server) serve(q *request) {
	switch {
	case q.Limits != nil:
		s.limits = q.Limits
		s.parent.Watch(s.limits.Child)
		debug.SetGCPercent(30) // The heap is large and has few pointers, so a collection is cheap.
	case q.Data != nil:
		s.parent.CountInput(int64(len(q.Data)))
		s.data = append(s.data, q.Data...)
	case q.File != nil:
		s.files, s.data = append(s.files, &memoryFile{bytes.NewReader(s.data), *q.File}), nil
	case q.Load:
		if err := s.load(); err != nil {
			s.parent.Send(&reply{Err: child.FailureOf(err)})
			return
		}
		debug.FreeOSMemory()
		s.parent.Send(&reply{Bytes: s.db.bytes, Rows: s.db.rows})
	case q.Query != nil:
		s.parent.AllowTime(q.Query.Time)
		output, err := s.db.query(q.Query)
		s.parent.Send(&reply{Output: output, Err: child.FailureOf(err)})
	}
}

func (s *server) load() (err error) {
	if s.db, err = openDatabase(s.limits); err != nil {
		return err
	}
	for _, f := range s.files {
		table, info, err := s.read(f)
		if err != nil {
			return err
		}
		debug.FreeOSMemory()
		if err := s.db.add(table, info); err != nil {
			return err
		}
	}
	return s.db.restrict()
}

// read parses a file and infers its columns.
func (s *server) read(f *memoryFile) (*typed.Table, TableInfo, error) {
	t := f.Table
	info, name := TableInfo{Name: t.Name, File: fmt.Sprintf("%.200s", f.Name), SHA256: t.SHA256}, cmp.Or(f.Name, t.Name)
	if f.Size() == 0 {
		return nil, info, notATable(name, "it is empty")
	}
	source, err := tablefile.OpenFile(f, name, tablefile.Options{Sheet: t.Sheet, Encoding: t.Encoding, HeaderRow: t.HeaderRow,
		PackedMax: isolated.WorkbookPackedMax, UnpackedMax: isolated.WorkbookUnpackedMax})
	if err != nil {
		return nil, info, err
	}
	defer source.Close()
	rows, count, err := s.collect(source)
	if err != nil {
		return nil, info, err
	}
	names, isText := source.Columns(), source.Format == tablefile.CSV || source.Format == tablefile.TSV
	switch {
	case len(names) == 0:
		return nil, info, notATable(name, "it has no columns")
	case isText && t.HeaderRow == 0 && isProse(f.Name, names, count):
		return nil, info, notATable(name, "it looks like plain text")
	}
	table := rows.Finish(names, typed.Options{DateOrder: t.DateOrder, Decimal: map[string]byte{"point": '.', "comma": ','}[t.Decimal],
		Semicolons: source.Separator() == ';'})
	for _, text := range source.Notes {
		info.Notes = append(info.Notes, Note{Code: typed.NoteFile, Text: text})
	}
	info.Notes = append(info.Notes, table.Notes[:min(len(table.Notes), notesMax)]...)
	info.Sheet, info.Rows, info.RowNumber, info.Columns = source.Sheet, table.Rows, table.RowNumber, table.Columns
	return table, info, nil
}

// collect reads all rows, and stops at a limit.
func (s *server) collect(source *tablefile.Source) (rows *typed.Builder, count int, err error) {
	for rows = new(typed.Builder); ; count++ {
		row, err := source.Next()
		width := len(source.Columns())
		switch {
		case width > columnsMax:
			return nil, 0, tooLarge("the table has more than %d columns, which is the limit", columnsMax).WithRemedy("remove columns")
		case s.cells+count*width > s.limits.Cells:
			return nil, 0, tooLarge("the tables have more than %d cells, which is the limit", s.limits.Cells).
				WithRemedy("remove rows or columns")
		case errors.Is(err, io.EOF):
			s.cells += count * width
			return rows, count, nil
		case err != nil:
			return nil, 0, err
		}
		rows.Add(row.Cells, source.DecimalPoints(row)...)
	}
}

// isProse tells whether a text file is ordinary text, which can be read as a table only by chance.
func isProse(file string, names []string, rows int) bool {
	if len(names) == 1 && slices.Contains([]string{".txt", ".md", ".log", ".rst"}, strings.ToLower(path.Ext(file))) {
		return true
	}
	line := strings.TrimSpace(strings.Join(names, ","))
	length, words := utf8.RuneCountInString(line), len(strings.Fields(line))
	if len(names) == 1 && (rows == 0 || words > 8 && !strings.HasSuffix(line, "?") || strings.HasPrefix(line, "# ")) {
		return true
	}
	return strings.HasSuffix(line, ".") && words > 3*len(names) || strings.HasSuffix(line, "。") && length > 6*len(names)
}

func notATable(name, why string) error {
	return invalid("%.200s is not a table: %s", name, why).
		WithRemedy("use CSV, TSV, JSON Lines, XLSX or Parquet with a header; if it is such a table, set header_row")
}
