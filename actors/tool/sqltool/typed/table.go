package typed

import (
	"cmp"
	"fmt"
	"iter"
	"math"
	"slices"
	"strings"
	"time"
	"unicode"
)

// Options say what the cells do not say by themselves.
type Options struct {
	DateOrder string // dmy or mdy; empty: it is guessed
	Decimal   byte   // '.' or ','; 0: it is guessed

	Semicolons bool // Cells are separated by semicolons, as is usual with a decimal comma.
}

// conventions decide about the cells that can be read in two ways.
type conventions struct {
	givenOrder, order     string
	givenDecimal, decimal byte // decimal is 0 if nothing in the table suggests one
}

// Builder collects the rows of a table. The zero value has no rows.
type Builder struct {
	columns []*column
	rows    int
}

// Add adds a row. It may have more or fewer cells than earlier rows. numbers tells which cells
// the file stores as numbers, so that 1.234 has a decimal point. It may be shorter than cells.
func (b *Builder) Add(cells []string, numbers ...bool) {
	b.widen(len(cells))
	for i, c := range b.columns {
		var code uint32
		if i < len(cells) {
			code = c.code(strings.TrimSpace(cells[i]))
		}
		c.add(code, i < len(numbers) && numbers[i])
	}
	b.rows++
}

func (b *Builder) widen(columns int) {
	for len(b.columns) < columns {
		b.columns = append(b.columns, &column{cells: make([]uint32, b.rows)})
	}
}

// Table is a table with typed values.
type Table struct {
	Rows      int    // without those that are left out
	RowNumber string // the name of the column with the position of each row
	Columns   []ColumnInfo
	Notes     []Note

	// Magnitude is the largest sum of the absolute values of a column of the type Number. It bounds
	// the rounding errors of sums.
	Magnitude float64

	columns []*column
	read    int    // rows, with those that are left out
	dropped []bool // for each row
}

// Finish returns the table. There must be at least one name, and one for each cell of the widest
// row. The Builder cannot be used afterwards.
func (b *Builder) Finish(names []string, o Options) *Table {
	b.widen(len(names))
	t := &Table{columns: b.columns, read: b.rows, Rows: b.rows, dropped: make([]bool, b.rows)}
	taken := uniqueNames{}
	for i, c := range t.columns {
		c.slots, c.hint, c.info.Name = nil, hintOf(names[i]), taken.add(names[i])
	}
	t.dropRemarks(names)
	t.dropTotals(o)
	t.RowNumber = taken.add("_row")
	t.Notes = appendNote(t.Notes, Note{Code: NoteDuplicates, Count: t.duplicates()}, "Rows that equal an earlier row are kept")
	for _, c := range t.columns {
		if c.isDate {
			c.info.Periods = periodsOf(&c.info, taken)
		}
		t.Magnitude = max(t.Magnitude, c.describe(t.Rows, min(max(frequentInAll/len(t.columns), 1), frequentMax)))
		t.Columns, t.Notes = append(t.Columns, c.info), append(t.Notes, c.notes...)
	}
	return t
}

func (t *Table) drop(row int, n *Note, example string) {
	t.dropped[row] = true
	t.Rows--
	n.add(example, 1)
}

// dropRemarks leaves out repeated headers, a row of units, and remarks below the table.
func (t *Table) dropRemarks(names []string) {
	headers, units, footers := Note{Code: NoteRepeatedHeaders}, Note{Code: NoteUnits}, Note{Code: NoteFooters}
	for row := range t.read {
		if t.isHeader(row, names) {
			t.drop(row, &headers, "")
		} else if row == 0 && t.read > 1 && t.isUnits(row) {
			t.drop(row, &units, "")
		}
	}
	for row := t.read - 1; row > 0 && t.footer(row) != ""; row-- {
		t.drop(row, &footers, t.footer(row))
	}
	t.Notes = appendNote(t.Notes, headers, "Rows that repeat the header are left out")
	t.Notes = appendNote(t.Notes, units, "A first row without values, or with only units, is left out")
	t.Notes = appendNote(t.Notes, footers, "Remarks below the table are left out")
}

// dropTotals leaves out the rows of totals, and infers the columns from the remaining rows.
func (t *Table) dropTotals(o Options) {
	kept := Note{Code: NoteKeptTotals}
	candidates := t.candidates(&kept)
	t.infer(o, candidates) // A label in a column of numbers or dates must not make it a text.
	note := Note{Code: NoteTotals}
	for _, total := range t.findTotals(candidates, &kept) {
		example := ""
		if l := total.label; l != nil {
			example = l.column.text(l.code)
		}
		t.drop(total.row, &note, example)
	}
	t.Notes = appendNote(t.Notes, note, "Rows of totals are left out")
	t.Notes = appendNote(t.Notes, kept, "Rows that may be totals are kept as data")
	if note.Count+len(candidates) > 0 {
		t.infer(o, nil)
	}
}

// infer decides the type of each column and reads its values, without the labels of these rows.
func (t *Table) infer(o Options, labelled []candidate) {
	for _, c := range t.columns {
		c.counts = make([]int32, c.size())
		for row, code := range c.cells {
			if !t.dropped[row] {
				c.counts[code]++
			}
		}
	}
	for _, c := range labelled {
		c.label.column.counts[c.label.code] = 0
	}
	v := conventions{givenOrder: o.DateOrder, givenDecimal: o.Decimal}
	european := o.Semicolons
	for _, c := range t.columns {
		c.survey()
		v.order, v.decimal = cmp.Or(v.order, c.order), cmp.Or(v.decimal, c.decimal)
		european = european || c.decimal == ','
	}
	if european {
		v.order, v.decimal = cmp.Or(v.order, dmy), cmp.Or(v.decimal, ',')
	}
	v.order = cmp.Or(v.order, mdy)
	for _, c := range t.columns {
		c.read(v)
	}
}

// uniqueNames holds the names of columns in lower case, because SQL ignores the case.
type uniqueNames map[string]bool

// add returns a name that is not taken yet, on one line.
func (taken uniqueNames) add(wanted string) string {
	words := strings.FieldsFunc(wanted, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) })
	wanted = cmp.Or(shortened(strings.Join(words, " ")), "column")
	name := wanted
	for n := 2; taken[strings.ToLower(name)]; n++ {
		name = fmt.Sprintf("%s_%d", wanted, n)
	}
	taken[strings.ToLower(name)] = true
	return name
}

func periodsOf(c *ColumnInfo, taken uniqueNames) *Periods {
	p := &Periods{}
	count := map[string]int{Year: 1, Quarter: 2, Month: 3, "": 4}[c.Precision]
	for i, name := range []*string{&p.Year, &p.Quarter, &p.Month, &p.Week}[:count] {
		*name = taken.add(c.Name + "_" + []string{Year, Quarter, Month, "week"}[i])
	}
	return p
}

// names returns the names of the columns that exist, the longest period first.
func (p *Periods) names() []string {
	if p == nil {
		return nil
	}
	return slices.DeleteFunc([]string{p.Year, p.Quarter, p.Month, p.Week}, func(name string) bool { return name == "" })
}

// Field is a column in SQL.
type Field struct {
	Name string
	Type Type
}

// Fields returns the columns, then their periods, and then the row number.
func (t *Table) Fields() []Field {
	var fields, periods []Field
	for _, c := range t.Columns {
		fields = append(fields, Field{c.Name, c.Type})
		for _, name := range c.Periods.names() {
			periods = append(periods, Field{name, Text})
		}
	}
	return append(append(fields, periods...), Field{t.RowNumber, Integer})
}

// All returns the rows with a value for each of Fields: nil, an int64, a float64 or a string. The
// slice is reused.
func (t *Table) All() iter.Seq[[]any] {
	return func(yield func([]any) bool) {
		periodsOfDay := map[float64][4]any{}
		counts := make([]int, len(t.columns))
		for i, c := range t.columns {
			counts[i] = len(c.info.Periods.names())
		}
		var values, periods []any
		for row := range t.read {
			if t.dropped[row] {
				continue
			}
			values, periods = values[:0], periods[:0]
			for i, c := range t.columns {
				value := c.value(c.cells[row])
				if values = append(values, value); counts[i] == 0 {
					continue
				}
				var texts [4]any
				if value != nil {
					day := math.Floor(c.values[c.cells[row]]/86400e3) * 86400e3
					if texts = periodsOfDay[day]; texts[0] == nil {
						texts = periodTexts(time.UnixMilli(int64(day)).UTC())
						periodsOfDay[day] = texts
					}
				}
				periods = append(periods, texts[:counts[i]]...)
			}
			if values = append(append(values, periods...), int64(row+1)); !yield(values) {
				return
			}
		}
	}
}

func periodTexts(day time.Time) [4]any {
	weekYear, week := day.ISOWeek()
	return [4]any{day.Format("2006"), fmt.Sprintf("%d-Q%d", day.Year(), (day.Month()+2)/3), day.Format("2006-01"),
		fmt.Sprintf("%d-W%02d", weekYear, week)}
}

// value returns the value of a code in SQL.
func (c *column) value(code uint32) any {
	if c.values == nil {
		if text := c.text(code); !isMissing(text) {
			return text
		}
		return nil
	}
	switch v := c.values[code]; {
	case math.IsNaN(v):
		return nil
	case c.info.Type == Integer:
		return int64(v)
	case c.info.Type == Date:
		return time.UnixMilli(int64(v)).UTC().Format(time.DateOnly)
	case c.info.Type == Timestamp:
		return time.UnixMilli(int64(v)).UTC().Format(time.DateTime + ".999")
	default:
		return v
	}
}
