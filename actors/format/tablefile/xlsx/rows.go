package xlsx

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// cell is a cell as it is stored.
type cell struct {
	column, style int
	text          string
	numeric       bool  // a number or a date
	section       uint8 // of its number format
	formula       *formula
	start, end    int // offsets in the recorded XML of the row
}

// formula is the formula of a cell.
type formula struct {
	kind       string // "shared", "array", "dataTable" or another value for a plain formula
	group      string // identifies the cells that share a formula
	text       string // only of the cell that defines a shared formula
	cells      area   // that an array formula fills
	hasValue   bool
	start, end int // offsets in the recorded XML of the row
}

// rowParser decodes the rows of a sheet, one at a time.
type rowParser struct {
	*scanner
	book *Book

	number   int    // of the current row
	numbered bool   // the row or one of its cells states that number
	style    int    // of the cells that the current row does not store; 0 leaves it to the column
	cells    []cell // of the current row, from left to right
	expanded int64  // bytes that the rows take as texts, so far
	rowBytes int64  // of the texts in cells
	value    []byte
}

func (b *Book) parseRows(sheet SheetInfo) *rowParser {
	if sheet.part == nil {
		return &rowParser{book: b, scanner: &scanner{err: b.damaged("the part with the sheet %.100q is missing", sheet.Name)}}
	}
	return &rowParser{book: b, scanner: b.scan(sheet.part)}
}

func (p *rowParser) atRow() bool { return p.is(3, "row") }

// nextRow reads the next row and ignores all other elements.
func (p *rowParser) nextRow() bool {
	for p.next() {
		if p.atRow() {
			return p.readRow()
		}
	}
	return false
}

// readRow reads the row whose start tag is the current token.
func (p *rowParser) readRow() bool {
	previous := p.number
	p.number, p.cells = atoi(p.attr("r")), p.cells[:0]
	if p.numbered = p.number != 0; !p.numbered {
		p.number = previous + 1
	}
	if p.style = 0; p.recording && p.flag("customFormat") { // Only an edit needs it.
		p.style = atoi(p.attr("s"))
	}
	for p.within(3) {
		if p.is(4, "c") {
			p.readCell()
		}
	}
	switch {
	case p.err != nil:
	case p.number > RowsMax:
		p.err = fmt.Errorf("row %d is below the last row of a sheet", p.number)
	case p.number <= previous:
		p.err = fmt.Errorf("row %d is stored after row %d", p.number, previous)
	}
	return p.err == nil
}

func (p *rowParser) readCell() {
	c := cell{section: textSection, start: len(p.record) - len(p.raw)}
	next := 0
	if len(p.cells) > 0 {
		next = p.cells[len(p.cells)-1].column + 1
	}
	c.column = next
	var kind [len("inlineStr")]byte // a copy, because the tag is overwritten by later tokens
	kindLength := 0
	for a := nextAttribute(p.raw, 0); a.name != nil; a = nextAttribute(p.raw, a.end) {
		switch string(a.name) {
		case "r":
			row, column, ok := parseCell(a.value)
			if !p.numbered {
				p.number, p.numbered = row, true
			}
			if c.column = column; !ok || column < next || row != p.number {
				p.err = fmt.Errorf("the cell %.20q is invalid or out of order in row %d", a.value, p.number)
			}
		case "s":
			c.style = atoi(string(a.value))
		case "t":
			kindLength = copy(kind[:], a.value)
		}
	}
	if c.column >= ColumnsMax {
		p.err = fmt.Errorf("a row has more than %d cells, which is the limit of a sheet", ColumnsMax)
	}
	stored, inline := false, false
	p.value = p.value[:0]
	for p.within(4) {
		switch {
		case p.is(5, "v") && !inline:
			stored, p.value = true, p.appendText(p.value[:0])
		case p.is(5, "is"):
			inline, p.value = true, appendRichText(p.value[:0], p.scanner)
		case p.is(5, "f"):
			c.formula = p.readFormula()
		}
	}
	if inline {
		c.text = string(p.value)
	} else if len(p.value) > 0 {
		c.text = p.decode(kind[:kindLength], c.style)
		c.numeric = kindLength == 0 || kind[0] == 'n' || kind[0] == 'd'
		if c.numeric {
			c.section = sectionOf(p.value)
		}
	}
	if f := c.formula; f != nil {
		f.hasValue = c.text != "" || inline || stored && (string(kind[:kindLength]) == "str" || len(p.value) > 0)
	}
	c.end = len(p.record)
	if p.cells = append(p.cells, c); len(p.cells) == 1 {
		p.rowBytes = 0
	}
	if p.rowBytes += int64(len(c.text)); p.err == nil {
		p.err = p.checkRow(p.rowBytes)
	}
}

func (p *rowParser) readFormula() *formula {
	f := &formula{kind: p.attr("t"), start: len(p.record) - len(p.raw)}
	switch f.kind {
	case "shared":
		f.group = p.attr("si")
		f.text = string(p.appendText(nil))
	case "array", "dataTable":
		f.cells = parseArea(p.attr("ref"))
		p.skip()
	default:
		p.skip()
	}
	f.end = len(p.record)
	return f
}

// decode returns the text for the stored value of a cell.
func (p *rowParser) decode(kind []byte, style int) string {
	value := bytes.TrimSpace(p.value)
	switch string(kind) {
	case "s":
		index, err := strconv.Atoi(string(value))
		text, ok := p.book.sharedText(index)
		if (err != nil || !ok) && len(value) > 0 {
			p.err = fmt.Errorf("a cell in row %d refers to the shared text %.20q, which does not exist", p.number, value)
		}
		if err != nil {
			return ""
		}
		return text
	case "b":
		if string(value) == "0" || string(value) == "false" {
			return "FALSE"
		}
		return "TRUE"
	case "", "n":
		return p.book.format(style).text(string(cellText(value)), p.book.date1904)
	case "d":
		if p.book.format(style).kind == date {
			value = midnight.ReplaceAll(value, nil)
		}
		return string(cellText(value))
	}
	return string(cellText(p.value))
}

var midnight = regexp.MustCompile(`T00:00:00(\.0+)?Z?$`)

func (p *rowParser) checkRow(size int64) error {
	if limit := p.book.limits.Row; limit > 0 && size > limit {
		return fault.New(fault.TooLarge, opOpen, p.book.name, "row %d has more than %d MiB of text, which is the limit",
			p.number, limit>>20).
			WithRemedy("shorten or remove its longest cells")
	}
	return nil
}

// cellOverhead is the memory of an empty text in a row, in bytes.
const cellOverhead = 16

// count checks a row with that many columns and bytes of text against the limits.
func (p *rowParser) count(columns int, size int64) {
	p.expanded += int64(columns)*cellOverhead + size
	if p.err == nil {
		p.err = cmp.Or(p.checkRow(size), p.book.checkExpansion(p.expanded))
	}
}

// width returns the number of columns up to the last cell of the current row that has a text.
func (p *rowParser) width() int {
	for i := len(p.cells) - 1; i >= 0; i-- {
		if p.cells[i].text != "" {
			return p.cells[i].column + 1
		}
	}
	return 0
}

func (p *rowParser) isNumeric(column int) bool {
	at, found := slices.BinarySearchFunc(p.cells, column, func(c cell, column int) int { return c.column - column })
	return found && p.cells[at].numeric
}

// texts returns the texts of the current row by column.
func (p *rowParser) texts() []string {
	texts := make([]string, p.width())
	for _, c := range p.cells {
		if c.text != "" {
			texts[c.column] = c.text
		}
	}
	return texts
}
