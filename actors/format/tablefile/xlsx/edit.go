package xlsx

import (
	"archive/zip"
	"bufio"
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
)

// Editor writes a copy of a workbook in which some columns of one sheet have new values.
type Editor struct {
	cellWriter
	plan  *Plan
	order []int // indexes of the columns of the plan, from left to right
	zip   *zip.Writer
	rest  []*zip.File // the parts after the sheet
	in    *rowParser
	out   *bufio.Writer
	xml   []byte
	sized int   // the last column with a width so far, from 1
	err   error // of the output
}

// Edit starts the copy, and writes the names of the new columns.
func (p *Plan) Edit(w io.Writer, note Notef) (*Editor, error) {
	s := p.sheet
	e := &Editor{cellWriter: cellWriter{note: note}, plan: p, zip: zip.NewWriter(w), in: s.book.parseRows(s.info)}
	names := make([]Value, len(p.columns))
	for i, c := range p.columns {
		named := c.Replaces >= 0 && c.Replaces < len(s.Header) && s.Header[c.Replaces] != ""
		names[i], e.order = Value{Text: c.Name, Keep: named}, append(e.order, i)
	}
	slices.SortFunc(e.order, func(a, b int) int { return cmp.Compare(p.places[a], p.places[b]) })
	parts := s.book.zip.File
	at := slices.Index(parts, s.info.part)
	e.rest = parts[at+1:]
	if err := p.copyParts(e.zip, parts[:at]); err != nil {
		return nil, err
	}
	part, err := createLike(e.zip, s.info.part)
	if err != nil {
		return nil, err
	}
	e.out = bufio.NewWriter(part)
	if s.HeaderRow > 0 {
		err = e.Write(s.HeaderRow, names)
	}
	return e, err
}

// Write sets a value for each column of the plan, in a row that Sheet.Next has returned. Rows must
// be written from top to bottom.
func (e *Editor) Write(row int, values []Value) error {
	if e.copyThrough(row, values); e.in.number != row && e.in.err == nil && e.err == nil {
		e.in.err = fmt.Errorf("row %d is missing", row)
	}
	return e.failure()
}

// Close copies the rest of the workbook.
func (e *Editor) Close() error {
	e.copyThrough(RowsMax+1, nil)
	if err := cmp.Or(e.failure(), e.out.Flush()); err != nil {
		return err
	}
	if err := e.plan.copyParts(e.zip, e.rest); err != nil {
		return err
	}
	if err := e.zip.SetComment(e.plan.sheet.book.zip.Comment); err != nil {
		return err
	}
	return e.zip.Close()
}

func (e *Editor) failure() error {
	return cmp.Or(e.err, e.in.book.partError(e.plan.sheet.info.part, e.in.err))
}

// copyThrough copies the sheet up to the end of a row, and sets the values in that row.
func (e *Editor) copyThrough(row int, values []Value) {
	in := e.in
	for e.err == nil && in.number < row && in.next() {
		if !in.atRow() {
			_, _ = e.out.Write(e.dateWidths(in.scanner)) // The next write returns the error.
			_, e.err = e.out.Write(e.plan.sheetToken(in.scanner))
			continue
		}
		e.prefix = string(in.prefix)
		tagLength := len(in.raw)
		in.record, in.recording = append(in.record[:0], in.raw...), true
		ok := in.readRow()
		if in.recording = false; !ok {
			return
		}
		if in.number == row {
			e.editRow(tagLength, values)
		} else {
			e.editRow(tagLength, nil)
		}
		in.expanded += int64(max(len(e.xml)-len(in.record), 0))
		in.err = cmp.Or(in.err, in.book.checkExpansion(in.expanded))
		_, e.err = e.out.Write(e.xml)
	}
}

// editRow sets e.xml to the recorded row with new values. values is nil for a row without any.
func (e *Editor) editRow(tagLength int, values []Value) {
	in := e.in
	e.xml = append(e.xml[:0], in.record[:tagLength]...)
	order := e.order
	if values == nil {
		order = nil
	} else {
		e.xml = withAttribute(e.xml, "spans", "") // an optional hint at the columns in use
	}
	copied, cells, leftStyle := tagLength, in.cells, 0
	keep := func(before int) { // copies the cells to the left of a column
		for ; len(cells) > 0 && cells[0].column < before; cells = cells[1:] {
			c := cells[0]
			if f := c.formula; f != nil && f.kind == "shared" && e.plan.unshared[f.group] && in.err == nil {
				e.xml, copied = e.appendUnshared(append(e.xml, in.record[copied:f.start]...), c), f.end
			}
			e.xml, copied = append(e.xml, in.record[copied:c.end]...), c.end
			if c.text != "" {
				leftStyle = c.style
			}
		}
	}
	for _, i := range order {
		column, v := e.plan.places[i], values[i]
		keep(column)
		exists := len(cells) > 0 && cells[0].column == column
		if v.Keep || v.Text == "" && (!exists || cells[0].text == "") {
			continue
		}
		style := in.style
		if styles := e.plan.sheet.styles; style == 0 && column < len(styles) {
			style = styles[column]
		}
		if exists {
			e.xml, copied = append(e.xml, in.record[copied:cells[0].start]...), cells[0].end
			style, cells = cells[0].style, cells[1:]
		}
		if f := in.book.format(style); v.Type == Number && (f.kind != plainNumber || f.percent) {
			style = 0 // The old format would display the number as something else.
		}
		if v.Type == Date {
			dateStyle := e.plan.dateStyle()
			if in.book.format(style).kind == date {
				dateStyle = cmp.Or(style, dateStyle)
			}
			v, style = dateCell(v, in.book.date1904, style, dateStyle)
		}
		if in.number == e.plan.sheet.HeaderRow && (style == 0 || !exists && leftStyle != 0) {
			style = leftStyle
		}
		e.xml = e.appendCell(e.xml, in.number, column, style, v)
	}
	keep(ColumnsMax)
	e.xml = append(e.xml, in.record[copied:]...)
}

// formulaMax bounds a shared formula that is written for each cell; Excel allows 8192 characters.
const formulaMax = 4 * 8192

// appendUnshared appends a formula of its own for a cell that shares a formula. The cell that
// defines the shared formula is in a replaced column, so the other cells cannot depend on it.
func (e *Editor) appendUnshared(b []byte, c cell) []byte {
	shared := e.plan.sheet.shared[c.formula.group]
	if c.formula.text != "" {
		shared = sharedFormula{c.formula.text, e.in.number, c.column}
	}
	if len(shared.text) > formulaMax || len(b) > 4*tokenMax {
		e.in.err = e.in.book.tooLarge("the shared formulas in row %d are too long", e.in.number)
		return b
	}
	text := shiftFormula(shared.text, e.in.number-shared.row, c.column-shared.column)
	return fmt.Appendf(b, "<%[1]sf>%[2]s</%[1]sf>", e.prefix, xmlEscaper.Replace(text))
}

// sheetToken returns the output for a token of the sheet that is not in a row.
func (p *Plan) sheetToken(s *scanner) []byte {
	switch {
	case p.added == area{}:
	case s.is(2, "dimension"): // Some programs write "A1". Readers ignore that, but trust a range.
		a := parseArea(s.attr("ref"))
		a.top, a.right = max(a.top, 1), max(a.right, p.added.right, len(p.sheet.columns)-1)
		for _, use := range p.sheet.columns {
			a.bottom = max(a.bottom, use.content)
		}
		return withAttribute(s.raw, "ref", a.String())
	case p.filter && s.is(2, "autoFilter"):
		return p.widened(s)
	case p.filter && (s.is(2, "sortState") || s.is(3, "sortState")) && parseArea(s.attr("ref")).overlaps(p.sheet.filter):
		return p.widened(s)
	case s.is(3, "col") && (s.flag("hidden") || s.attr("width") == "0"):
		return p.unhidden(s)
	}
	return s.raw
}

// widened returns the current tag with a range that reaches the last new column.
func (p *Plan) widened(s *scanner) []byte {
	a := parseArea(s.attr("ref"))
	if a == (area{}) || a.right >= p.added.right {
		return s.raw
	}
	a.right = p.added.right
	return withAttribute(s.raw, "ref", a.String())
}

// unhidden returns the tags for a range of hidden columns without the new columns. Many templates
// hide all columns to the right of their table.
func (p *Plan) unhidden(s *scanner) (tags []byte) {
	first, last := atoi(s.attr("min")), atoi(s.attr("max")) // from 1
	left, right := p.added.left+1, p.added.right+1
	if last < left || first > right {
		return s.raw
	}
	hidden := slices.Clone(s.raw)
	if !s.selfClosed {
		hidden = append(hidden[:len(hidden)-1], "/>"...)
		s.skip()
	}
	span := func(tag []byte, first, last int) {
		if first <= last {
			tags = append(tags, withAttribute(withAttribute(tag, "min", strconv.Itoa(first)), "max", strconv.Itoa(last))...)
		}
	}
	span(hidden, first, left-1)
	span(withAttribute(withAttribute(hidden, "hidden", ""), "width", "20"), max(first, left), min(last, right))
	span(hidden, right+1, last)
	return tags
}
