// Package tablefile reads tables of any usual format and writes them again with more columns.
//
//	file ──► Open ──► Row, Row, Row … ──► Writer ──► the same rows, with the values of new or replaced columns
//
// Where the format stays the same, a row is written as it was read: types of Parquet, nested JSON, and formats, formulas and other sheets of a workbook stay.
// Readers and writers state guesses and losses in Source.Notes. CheckOutput refuses an output
// before any question is asked. docs/table-files.md has the rules and limits of each format.
//
// Left to others: what the new values are.
package tablefile

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/format/tablefile/parquetfile"
	"github.com/open-autoglm/autoglm/actors/format/textio"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Formats of tables.
const (
	CSV     = "csv"
	TSV     = "tsv"
	JSONL   = "jsonl"
	JSON    = "json" // a list of objects
	XLSX    = "xlsx"
	Parquet = "parquet"
)

// Formats returns all formats.
func Formats() []string { return []string{CSV, TSV, JSONL, JSON, XLSX, Parquet} }

// Row is one row. Its cells are texts, in the order of the columns; an empty one is "".
type Row struct {
	Cells []string
	raw   any // how the format that it was read from has it
}

// Cell returns the cell in a column that Find finds.
func (r Row) Cell(columns []string, name string) string {
	if i := Find(columns, name); i >= 0 && i < len(r.Cells) {
		return r.Cells[i]
	}
	return ""
}

// Reader reads a table. io.EOF ends its rows.
type Reader interface {
	// Columns are the names, in order. In JSON each row may add some.
	Columns() []string
	Next() (Row, error)
	Close() error
}

// Remote is the Reader of a table that is open in another process. The Source leaves the checks of
// rows and all output to it. See the package isolated.
type Remote interface {
	Reader
	Extension(format string) string
	CheckOutput(o Output) error
	Create(w io.Writer, format string, columns []string, added []Added, o WriterOptions) (Writer, error)
}

// Options say what a file does not say by itself.
type Options struct {
	Encoding string // of text; "": it is detected
	Sheet    string // of a workbook; "": the first one

	HeaderRow int  // the row with the names, from 1, as a spreadsheet program counts; 0: it is guessed
	NoHeader  bool // the first row is data, and the columns are column_1, column_2 and so on

	Wanted []string // the columns that the questions name; for Source.Hint, and to tell a header from a title

	// EarlierRules selects the sheet, the header and the rows like earlier versions, whose batches
	// store answers by the position of a row. It excludes HeaderRow, NoHeader and Wanted.
	EarlierRules bool

	Flags       bool  // errors name Encoding and Sheet as flags of a command, else as fields of a request
	DetectMax   int64 // bytes of a text that are searched for characters beyond ASCII, which tell its charset; 0: all
	PackedMax   int64 // bytes of a workbook
	UnpackedMax int64 // bytes of the files in a workbook; with one of both 0, a workbook has no limits
	PagesMax    int64 // bytes of the Parquet pages that are in memory at once; 0: pagesMax

	Dir string // for temporary files; "": that of the system
}

// option is how a person gives an option.
func (o Options) option(name string) string {
	if o.Flags {
		return "--" + name
	}
	return strings.ReplaceAll(name, "-", "_") + ":"
}

// headerOptions names the options that override the guess of the header.
func (o Options) headerOptions() string {
	if o.Flags {
		return "--header-row N or --no-header"
	}
	return "header_row: N or no_header: true"
}

// Check refuses options that contradict each other.
func (o Options) Check() error {
	key := strings.TrimSuffix(o.option("header-row"), ":")
	switch {
	case o.HeaderRow < 0:
		return fault.New(fault.Invalid, "sheet.open", key, "is %d", o.HeaderRow).WithRemedy("count rows from 1")
	case o.HeaderRow > 0 && o.NoHeader:
		return fault.New(fault.Invalid, "sheet.open", key, "is set for a table without a header").
			WithRemedy("use either %s", o.headerOptions())
	}
	return nil
}

// checkNoHeaderOptions refuses the options for the header in a format that has no header row.
func (o Options) checkNoHeaderOptions(format string) error {
	if o.HeaderRow == 0 && !o.NoHeader {
		return nil
	}
	return fault.New(fault.Invalid, "sheet.open", "", "%s has no header row", format).WithRemedy("leave out %s", o.headerOptions())
}

// File is what a table is read from; *os.File is one.
type File interface {
	io.ReadSeekCloser
	io.ReaderAt
}

// Source is a table in a file.
type Source struct {
	Reader
	Format string
	Sheet  string   // of a workbook: the one that is read
	Sheets []string // of a workbook
	Header []string // the header row as written, if Columns come from one; see nameColumns
	Notes  []string // for the user; reading and writing add to them; see Note
	Hint   string   // the remedy if a column of Options.Wanted is missing, such as another sheet

	HeaderRow int    // as in Options, also if it was guessed; 0: there is none
	Encoding  string // of a text, if it was given or guessed; "" for Unicode, which needs neither

	DiffersFromEarlier bool // Options.EarlierRules may give other rows.

	longCell    longCell
	noted       map[string][]string
	file        File
	dir         string
	folder      string // of Parquet parts, if the table is one
	separator   byte
	compression *compression // of a text; nil: none
	rows        int          // that Next has returned
}

const headMax = 64 << 10 // bytes that tell a file's format

// IsBinary reports whether a file with this start is a spreadsheet, a zip archive or Parquet.
func IsBinary(head []byte) bool {
	packed := textio.PackedAs(head)
	return packed.Sheet || packed.Name == "a zip archive" || parquetfile.Detect(head)
}

// Open opens the table in a file or in a folder of Parquet parts. Neither must change meanwhile.
func Open(path string, o Options) (*Source, error) {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return openFolder(path, o)
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, fault.New(fault.Invalid, "sheet.open", path, "cannot be opened: %w", errors.Unwrap(err)).WithRemedy("check the name of the file")
	}
	return OpenFile(f, path, o)
}

// OpenFile is Open of a file that is open, which the Source closes, also after an error. name is for errors.
func OpenFile(f File, name string, o Options) (*Source, error) {
	var s *Source
	err := whole(func() (err error) {
		s, err = open(f, name, o)
		return err
	})
	if err != nil {
		_ = f.Close() // it was read only
		return nil, err
	}
	return s, nil
}

func open(f File, path string, o Options) (*Source, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	head := make([]byte, headMax)
	n, err := io.ReadFull(f, head)
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		return nil, unread(path, "cannot be read", err)
	}
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return nil, unread(path, "cannot be read twice", err)
	}
	s := &Source{file: f, dir: o.Dir, compression: compressionOf(head[:n])}
	packed := textio.PackedAs(head[:n])
	switch {
	case s.compression != nil:
		err = s.readText(o)
	case strings.HasPrefix(packed.Name, "an Excel workbook"), packed.Name == "a zip archive" && isWorkbook(f):
		s.Format = XLSX
		err = s.readWorkbook(path, o)
	case parquetfile.Detect(head[:n]):
		err = s.readParquet(path, o)
	case packed.Sheet:
		err = refuseSpreadsheet(f, path, packed.Name)
	case packed.Unpack != "":
		err = fault.New(fault.Invalid, "sheet.open", path, "cannot be read, because it is %s", packed.Name).
			WithRemedy("unpack it first: %s FILE > table.csv", packed.Unpack)
	case packed.Name != "":
		err = fmt.Errorf("it is not a table, but %s", packed.Name)
	default:
		err = s.readText(o)
	}
	if err != nil {
		if _, ok := errors.AsType[*fault.Error](err); !ok {
			err = fault.New(fault.Invalid, "sheet.open", path, "cannot be read as a table: %w", err).
				WithRemedy("use CSV, TSV, JSON Lines, XLSX or Parquet")
		}
		return nil, err
	}
	return s, nil
}

// Next returns the next row; io.EOF ends them.
func (s *Source) Next() (row Row, err error) {
	if r, ok := s.Reader.(Remote); ok {
		return r.Next()
	}
	err = whole(func() (err error) {
		if row, err = s.Reader.Next(); err == nil {
			s.longCell.examine(s.Reader, row)
		}
		return err
	})
	if _, named := errors.AsType[*fault.Error](err); named || errors.Is(err, io.EOF) {
		return row, err
	}
	if err != nil {
		return row, fault.New(fault.Invalid, "sheet.read", "", "row %d cannot be read: %w", s.rows+1, err).
			WithRemedy("save or export the file again")
	}
	s.rows++
	var size int64
	for _, cell := range row.Cells {
		size += int64(len(cell))
	}
	return row, cmp.Or(checkColumns(len(row.Cells)), checkRowBytes(s.rows, size))
}

// whole runs f. Libraries for packed formats may panic where a file is damaged.
func whole(f func() error) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fault.New(fault.Invalid, "sheet.read", "", "the file is damaged: %v", r).WithRemedy("save it again")
		}
	}()
	return f()
}

// unread is the error of a file. One that says what it is itself, like a storage that is away for a while, keeps its kind.
func unread(path, what string, err error) error {
	if _, ok := errors.AsType[*fault.Error](err); ok {
		return err
	}
	return fault.New(fault.Invalid, "sheet.open", path, what+": %w", err)
}

// Added is a column that a Writer fills. One whose name the table has is replaced.
type Added struct {
	Name string
	Bare bool // Its values are JSON, such as numbers or booleans, and not texts.
	Type Type // of its values, if they have only one
}

// Type is the type of an added column. The zero value is a text, or any JSON if the column is Bare.
type Type = parquetfile.Type

// The types besides text.
const (
	Integer = parquetfile.Integer
	Number  = parquetfile.Number
	Boolean = parquetfile.Boolean
	Date    = parquetfile.Date
)

// Writer writes the rows of a Source with the values of added columns. Close completes the file.
type Writer interface {
	// Write writes a row. Values are in the order of the added columns.
	Write(row Row, values []string) error
	Close() error
}

// WriterOptions say what a file is like.
type WriterOptions struct {
	Name string // as in Output
	Mark bool   // begin with a byte order mark, by which Excel knows UTF-8
}

// layout tells where the values of added columns go.
type layout struct {
	names  []string // of all columns
	places []int    // of each added column
	added  []Added
	of     []Added // for each column; zero if it is not added
}

func layoutOf(columns []string, added []Added) layout {
	l := layout{names: slices.Clone(columns), added: added}
	places := make(map[string]int, len(columns))
	for at, name := range slices.Backward(columns) {
		places[name] = at
	}
	for _, a := range added {
		at, ok := places[a.Name]
		if !ok {
			at = len(l.names)
			l.names, places[a.Name] = append(l.names, a.Name), at
		}
		l.places = append(l.places, at)
	}
	l.of = make([]Added, len(l.names))
	for i, at := range l.places {
		l.of[at] = added[i]
	}
	return l
}

// cells returns the row with its values.
func (l *layout) cells(row Row, values []string) []string {
	cells := make([]string, len(l.names))
	copy(cells, row.Cells)
	for i, at := range l.places {
		cells[at] = values[i]
	}
	return cells
}

// Create returns a writer to w for the rows of s. columns are all that its rows have.
func Create(w io.Writer, format string, s *Source, columns []string, added []Added, o WriterOptions) (Writer, error) {
	if r, ok := s.Reader.(Remote); ok {
		return r.Create(w, format, columns, added, o)
	}
	l := layoutOf(columns, added)
	switch {
	case format == XLSX && s.Format == XLSX:
		return editWorkbook(w, s, o.Name, l)
	case format == XLSX:
		return newWorkbook(w, s, o.Name, l)
	case format == Parquet:
		return newParquet(w, s, l)
	case format == JSONL || format == JSON:
		return newJSON(w, l, format == JSON), nil
	}
	return newText(w, format, s, l, o)
}

// Separator returns the character between the cells of a CSV or TSV file, and otherwise 0.
func (s *Source) Separator() byte { return s.separator }

// IsJSON reports whether the rows are JSON objects, of which each may add columns.
func (s *Source) IsJSON() bool { return s.Format == JSONL || s.Format == JSON }
