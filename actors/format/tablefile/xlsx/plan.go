package xlsx

import (
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Column is a column that an edit fills.
type Column struct {
	Dates    bool // It gets values of the type Date.
	Name     string
	Replaces int // the column of the sheet, or -1 for a new column
}

// Plan says what an edit changes.
type Plan struct {
	sheet       *Sheet
	columns     []Column
	places      []int // the column of the sheet for each of columns
	added       area  // the new columns from the header down; zero if there are none
	contentType string

	table          *table // gets the new columns; may be nil
	filter         bool   // the filter of the sheet gets the new columns
	replaces       bool   // existing cells change, so formulas must be calculated again
	unshared       map[string]bool
	dropsCalcChain bool
}

const tableNameMax = 255 // characters in the name of a column of a table

// Plan decides where columns go, and refuses an edit that would damage the workbook. name is the
// file name of the output, whose extension selects the kind of workbook; "" keeps the kind.
func (s *Sheet) Plan(name string, columns []Column, note Notef) (*Plan, error) {
	p := &Plan{sheet: s, columns: columns, unshared: map[string]bool{}}
	var err error
	if p.contentType, err = s.book.contentTypeFor(name); err != nil {
		return nil, err
	}
	for _, part := range s.book.zip.File { // Reading has not touched the parts that are only copied.
		if _, err := part.DataOffset(); err != nil {
			return nil, s.book.partError(part, err)
		}
	}
	var names []string
	replaced := map[int]string{}
	for _, c := range columns {
		if c.Replaces < 0 {
			names = append(names, c.Name)
		} else {
			replaced[c.Replaces] = c.Name
		}
	}
	if err := p.planReplacing(replaced, note); err != nil {
		return nil, err
	}
	if len(names) > 0 {
		first, ok := s.freeColumns(len(names), replaced)
		if !ok {
			return nil, fault.New(fault.TooLarge, opWrite, name, "the sheet has no %d free columns side by side for the answers",
				len(names)).
				WithRemedy("remove columns or unmerge cells, or write CSV or Parquet")
		}
		p.added = area{max(s.HeaderRow, 1), first, RowsMax, first + len(names) - 1}
		p.planJoining(names, note)
	}
	next := p.added.left
	for _, c := range columns {
		if c.Replaces >= 0 {
			p.places = append(p.places, c.Replaces)
		} else {
			p.places, next = append(p.places, next), next+1
		}
	}
	return p, nil
}

// planReplacing refuses columns whose cells cannot change one by one.
func (p *Plan) planReplacing(replaced map[int]string, note Notef) error {
	s := p.sheet
	before := make([]int, ColumnsMax+1) // the number of replaced columns to the left of each column
	for column := range ColumnsMax {
		if before[column+1] = before[column]; replaced[column] != "" {
			before[column+1]++
		}
	}
	refuse := func(a area, left int, what string) error {
		for replaced[left] == "" {
			left++
		}
		return fault.New(fault.Invalid, opWrite, "", "the column %.100q cannot be replaced, because it has %s in %s",
			replaced[left], what, a).
			WithRemedy("give the answers a new column name, or write CSV")
	}
	for _, m := range s.merges {
		left := m.left + 1 // The first column of a range can change if the range has one row of data.
		if m.bottom > max(m.top, s.HeaderRow) {
			left = m.left
		}
		if m.bottom >= s.HeaderRow && before[m.right+1] > before[left] {
			return refuse(m, left, "merged cells")
		}
	}
	for _, a := range s.arrays {
		if a.bottom > s.HeaderRow && before[a.right+1] > before[a.left] {
			return refuse(a, a.left, "an array formula")
		}
	}
	for _, t := range s.tables { // Excel rejects a header cell that differs from the name in the table.
		if t.hasHeader && t.top > s.HeaderRow && before[t.right+1] > before[t.left] {
			return refuse(area{t.top, t.left, t.top, t.right}, t.left, "the header of a table")
		}
	}
	for group, f := range s.shared {
		if f.row >= s.HeaderRow && replaced[f.column] != "" {
			p.unshared[group] = true
		}
	}
	otherFormulas := s.book.calcChain != nil && len(s.book.Sheets) > 1
	for column, use := range s.columns {
		p.dropsCalcChain = p.dropsCalcChain || use.formula && replaced[column] != ""
		otherFormulas = otherFormulas || use.formula && replaced[column] == ""
	}
	if p.replaces = len(replaced) > 0; p.replaces && otherFormulas {
		note("formulas that use a replaced column keep their old values until they are recalculated: " +
			"Excel does that when it opens the output, and LibreOffice with Ctrl+Shift+F9")
	}
	return nil
}

// freeColumns returns the first of n columns in which nothing is overwritten. It prefers the
// columns directly after the table or filter, and then those after all content.
func (s *Sheet) freeColumns(n int, replaced map[int]string) (int, bool) {
	top := max(s.HeaderRow, 1)
	changes := make([]int, ColumnsMax+1) // of the number of ranges that cover a column
	cover := func(a area) {
		if a.bottom >= top {
			changes[a.left]++
			changes[a.right+1]--
		}
	}
	for _, areas := range [][]area{s.merges, s.arrays} {
		for _, a := range areas {
			cover(a)
		}
	}
	for _, t := range s.tables {
		cover(t.area)
	}
	used := make([]bool, ColumnsMax)
	end, covering := 0, 0
	for column := range used {
		covering += changes[column]
		used[column] = covering > 0 || replaced[column] != "" || column < len(s.columns) && s.columns[column].content >= top ||
			column < len(s.Header) && s.Header[column] != ""
		if used[column] {
			end = column + 1
		}
	}
	free := func(first int) bool { return first+n <= ColumnsMax && !slices.Contains(used[first:first+n], true) }
	switch {
	case s.main != nil && free(s.main.right+1):
		return s.main.right + 1, true
	case s.filter.bottom >= top && s.filter.right < end && free(s.filter.right+1):
		return s.filter.right + 1, true
	case free(end):
		return end, true
	}
	run := 0
	for column := max(slices.Index(used, true), 0); column < ColumnsMax; column++ {
		if run++; used[column] {
			run = 0
		}
		if run == n {
			return column + 1 - n, true
		}
	}
	return 0, false
}

// planJoining adds the new columns to the table or filter, so that they are sorted with it.
func (p *Plan) planJoining(names []string, note Notef) {
	s := p.sheet
	for i := range s.tables {
		t, reason := &s.tables[i], "it is not the last table that starts in the header row"
		if t == s.main {
			reason = t.cannotTake(p.added.left, names)
		}
		if reason == "" {
			p.table = t
		} else if t.bottom > s.HeaderRow {
			note("the new columns are not part of the table %.100q, so sorting the table does not move them: %s", t.name, reason)
		}
	}
	if s.filter.bottom < p.added.top || s.filter.right >= p.added.right {
		return
	}
	wider := s.filter
	wider.right = p.added.right
	p.filter = !slices.ContainsFunc(s.tables, func(t table) bool { return t.overlaps(wider) })
	if !p.filter {
		note("the new columns are not part of the filter %s, because a table is in between", s.filter)
	}
}

// cannotTake returns why Excel would reject the table with further columns, or "".
func (t *table) cannotTake(first int, names []string) string {
	if t.external {
		return "a query defines its columns"
	}
	if first != t.right+1 {
		return "the cells beside it are in use"
	}
	seen := map[string]bool{}
	for _, name := range names {
		key := strings.ToLower(name)
		if t.names[key] || seen[key] {
			return "its column names must differ in more than case"
		}
		if seen[key] = true; Length(name) > tableNameMax {
			return "its column names can have at most 255 characters"
		}
	}
	return ""
}
