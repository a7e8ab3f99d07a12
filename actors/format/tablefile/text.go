package tablefile

import (
	"encoding/json"
	"errors"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/format/textio"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// textReader reads CSV, TSV and JSON.
type textReader struct {
	*textio.Table
	s             *Source
	o             Options
	stream        io.Closer
	names         []string // of a delimited text
	writtenHeader []string // see textio.Table.Written
	first         *Row     // was read ahead for the width of a table without a header
	emptyCells    int      // of JSON; see emptyCellsMax
}

// textRow is the Row.raw of a delimited text.
type textRow struct {
	written []string
	gap     textio.Gap
}

func (s *Source) readText(o Options) error {
	encoding, err := s.chooseCharset(o)
	if err != nil {
		return err
	}
	s.Encoding = strings.ToLower(encoding)
	t, notes := &textReader{s: s, o: o}, len(s.Notes)
	if err := t.open(encoding, o.HeaderRow); err != nil {
		return err
	}
	s.DiffersFromEarlier = o.HeaderRow > 0 || o.NoHeader || t.Form == textio.JSONColumns
	if t.Form != textio.Delimited {
		s.Reader = t
		return t.describeJSON()
	}
	// A table with one column looks like a title above a table if its cells contain a separator.
	// The questions tell which of the two the user means.
	if title, row := t.firstAbove(); o.HeaderRow == 0 && row > 0 && !hasAll(t.names, o.Wanted) && hasAll(title, o.Wanted) {
		_ = t.stream.Close() // It was only read.
		s.Notes, s.noted, s.DiffersFromEarlier = s.Notes[:notes], nil, true
		if err := t.open(encoding, row); err != nil {
			return err
		}
	}
	s.Reader, s.Format, s.separator = t, CSV, t.Separator()
	s.HeaderRow = t.HeaderRow
	if s.separator == '\t' {
		s.Format = TSV
	}
	t.describeHeader()
	return nil
}

// open reads the text from its start up to the header.
func (t *textReader) open(encoding string, headerRow int) error {
	stream, err := t.s.openText()
	if err != nil {
		return err
	}
	t.stream = stream
	options := textio.TableOptions{HeaderRow: headerRow, NoHeader: t.o.NoHeader, ColumnsMax: ColumnsMax, NoJSONColumns: t.o.EarlierRules}
	if t.Table, err = textio.NewTable(textio.Text(stream, encoding), options); err == nil && t.Form == textio.Delimited {
		t.writtenHeader = t.Written()
		t.names, err = t.s.nameColumns(t.Table.Columns(), 0)
	}
	if err == nil && t.Form == textio.Delimited && t.o.NoHeader {
		var first Row
		if first, err = t.Next(); errors.Is(err, io.EOF) {
			err = textio.ErrEmpty
		}
		t.first = &first
	}
	if err != nil {
		_ = stream.Close() // It was only read.
		return t.refusal(err)
	}
	return nil
}

// firstAbove returns the first row above the header that is not empty, and its number; 0 if none.
func (t *textReader) firstAbove() (cells []string, row int) {
	for i, cells := range t.Above {
		if strings.TrimSpace(strings.Join(cells, "")) != "" {
			return cells, i + 1
		}
	}
	return nil, 0
}

func hasAll(columns, names []string) bool {
	var index Index
	index.Extend(columns)
	return !slices.ContainsFunc(names, func(name string) bool { return index.Find(name) < 0 })
}

var (
	numeric  = regexp.MustCompile(`^\s*[+-]?[0-9][0-9.,:/-]*\s*$`)
	jsonLike = regexp.MustCompile(`^\s*(\{"|\[\{|[\[{]$|//|/\*)`)
)

// describeHeader states the guess of the header, if the file leaves room for another one.
func (t *textReader) describeHeader() {
	if t.o.HeaderRow > 0 || t.o.NoHeader {
		return
	}
	override := "use " + t.o.headerOptions()
	t.s.Hint = "if the names are in another row or missing, " + override
	if len(t.s.Header) > 0 && jsonLike.MatchString(t.s.Header[0]) {
		t.s.Hint = "the file is read as CSV; if it is JSON, remove the comment or Markdown fence at its start"
	}
	if _, row := t.firstAbove(); row > 0 {
		t.s.Note("row %d is taken as the header, and the rows above it as titles, which only CSV and TSV output keeps; "+
			"if that is wrong, %s", t.HeaderRow, override)
	} else if at := slices.IndexFunc(t.s.Header, numeric.MatchString); at >= 0 {
		t.s.Note("row %d is taken as the header, although it has the number %.40q; if that is wrong, %s",
			t.HeaderRow, t.s.Header[at], override)
	}
}

const recordsRemedy = `write a list of objects or one object in each line; in pandas: to_json(orient="records", lines=True)`

func (t *textReader) describeJSON() error {
	t.s.Format = JSONL
	switch t.Form {
	case textio.JSONList:
		t.s.Format = JSON
	case textio.JSONColumns:
		t.s.Format, t.s.Hint = JSON, "if the keys of the JSON object are not the columns, "+recordsRemedy
		t.s.Note("the JSON object is read as one member for each column, as pandas writes it; JSON output has one object for each row")
	case textio.JSONObject:
		t.s.Hint = "the file is a single JSON object, which is read as one row: for several rows, " + recordsRemedy
	}
	if err := t.o.checkNoHeaderOptions("JSON"); err != nil {
		return errors.Join(err, t.stream.Close())
	}
	return nil
}

func (t *textReader) Columns() []string {
	if t.Form == textio.Delimited {
		return t.names
	}
	return t.Table.Columns()
}

func (t *textReader) Next() (Row, error) {
	if first := t.first; first != nil {
		t.first = nil
		return *first, nil
	}
	r, err := t.Table.Next()
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, textio.ErrEmpty), errors.Is(err, textio.ErrHeader):
		return Row{}, io.EOF
	case err != nil:
		return Row{}, t.refusal(err)
	case t.Form != textio.Delimited:
		return t.object(r)
	case t.o.NoHeader && len(r.Cells) > len(t.names):
		if t.names, err = t.s.nameColumns(nil, len(r.Cells)); err != nil {
			return Row{}, err
		}
	}
	for len(r.Cells) > len(t.names) && strings.TrimSpace(r.Cells[len(r.Cells)-1]) == "" {
		r.Cells = r.Cells[:len(r.Cells)-1]
	}
	if len(r.Cells) > ColumnsMax {
		return Row{}, checkColumns(len(r.Cells))
	}
	if len(r.Cells) > len(t.names) {
		return Row{}, fault.New(fault.Invalid, "sheet.read", "", "line %d has %d cells, and the header has %d columns",
			r.Line, len(r.Cells), len(t.names)).
			WithRemedy("put quotes around cells that contain the separator, or add the missing names; if row %d is not the header, use %s",
				t.HeaderRow, t.o.headerOptions())
	}
	written := t.Written()
	for i, cell := range r.Cells[:min(len(written), len(r.Cells))] {
		if cell == written[i] && strings.HasPrefix(cell, `"`) {
			t.s.Note("line %d has a quote that is read as an ordinary character, because it does not enclose a cell: %.40q",
				r.Line, cell)
		}
	}
	return Row{Cells: r.Cells, raw: textRow{written, t.Gap()}}, nil
}

// A row of JSON has a cell for each key of all earlier rows. These limits keep the time linear in
// the size of the file: all rows together have at most emptyCellsMax + cellsPerByteMax*bytes cells.
const (
	emptyCellsMax   = 16 << 20
	cellsPerByteMax = 100
)

func (t *textReader) object(r textio.Row) (Row, error) {
	text := strings.TrimSpace(t.Text())
	if text[0] != '{' {
		return Row{}, fault.New(fault.Invalid, "sheet.read", "", "row %d is not a JSON object, so it has no columns: %.60s",
			r.Number, text).
			WithRemedy(`write each row as an object, like {"text":"hello"}`)
	}
	if t.emptyCells += len(r.Cells) - cellsPerByteMax*len(text); t.emptyCells > emptyCellsMax {
		return Row{}, fault.New(fault.TooLarge, "sheet.read", "", "the first %d rows have %d different keys, and each row has few of them",
			r.Number, len(r.Cells)).WithRemedy("put keys that are data, such as ids or dates, into a nested object")
	}
	if key := t.RepeatedKey(); key != "" {
		t.s.Note("a JSON object has the key %.100q more than once: its last value is used", key)
	}
	return Row{Cells: r.Cells, raw: json.RawMessage(text)}, nil
}

// refusal adds the remedy to an error of textio.
func (t *textReader) refusal(err error) error {
	if f, ok := errors.AsType[*fault.Error](err); ok {
		return f
	}
	text, remedy := err.Error(), "correct the file there, or export it again"
	syntax, isSyntax := errors.AsType[*json.SyntaxError](err)
	switch {
	case errors.Is(err, textio.ErrCharset):
		text = strings.TrimSuffix(text, ": "+textio.ErrCharset.Error())
		remedy = "name its character set, like " + t.o.option("encoding") + " gb18030 or windows-1252"
	case errors.Is(err, textio.ErrHeaderRow):
		remedy = "name the row with the names of the columns: " + t.o.headerOptions()
	case errors.Is(err, textio.ErrEmpty):
		remedy = "use a file with a header and at least one row"
	case errors.Is(err, textio.ErrNoRows):
		remedy = recordsRemedy
	case errors.Is(err, textio.ErrLong):
		return fault.New(fault.TooLarge, "sheet.read", "", "%s; the limit for a row is %d MiB", text, RowBytesMax>>20).
			WithRemedy("shorten the longest cells, or %s", recordsRemedy)
	case isSyntax && (strings.Contains(syntax.Error(), "character 'N'") || strings.Contains(syntax.Error(), "character 'I'")):
		remedy = "JSON has no NaN, Infinity or None: write null instead"
	case isSyntax:
		remedy = "correct the JSON syntax there, or export the file again"
	case errors.Is(err, io.ErrUnexpectedEOF):
		text, remedy = text+": the file is incomplete", "copy or export it again"
	}
	return fault.New(fault.Invalid, "sheet.read", "", "%s", text).WithRemedy("%s", remedy)
}

func (t *textReader) Close() error { return errors.Join(t.stream.Close(), t.s.file.Close()) }
