package document

import (
	"bytes"
	"strings"
)

// columnsMax bounds the empty cells that merged cells add to a row.
const columnsMax = 256

// markdown writes the blocks and tables of HTML and DOCX as Markdown. Separators are written only
// when text follows, so that empty blocks leave nothing. Nested tables become text of their cell.
type markdown struct {
	out      []byte
	newlines int    // that the next text needs before it
	prefix   string // of the next text, such as "## "
	space    bool   // The next text needs a space before it.

	tables   int   // open ones
	rows     int   // written rows of the outermost table
	cells    int   // begun cells of the current row; 0: no row is open
	rowStart int   // of the current row in out
	rowText  bool  // The current row has text.
	covered  []int // for each column, the rows that a merged cell still covers, with the current one
	merged   int   // columns that the current cell covers beside its own
}

// block ends a line (1) or a paragraph (2).
func (m *markdown) block(newlines int) { m.newlines = max(m.newlines, newlines) }

// words writes text in which each run of white space counts as one space.
func (m *markdown) words(text string) {
	const blanks = " \t\r\n\f"
	for text != "" {
		end := strings.IndexAny(text, blanks)
		if end < 0 {
			m.write(text)
			return
		}
		m.write(text[:end])
		m.space, text = true, text[end+1:]
	}
}

// write writes text with its white space.
func (m *markdown) write(text string) {
	if text == "" {
		return
	}
	switch {
	case m.cells > 0:
		if (m.newlines > 0 || m.space) && !bytes.HasSuffix(m.out, []byte(" ")) {
			m.out = append(m.out, ' ')
		}
		m.prefix, m.rowText = strings.TrimLeft(m.prefix, "# "), true
		text = strings.ReplaceAll(strings.ReplaceAll(text, "\n", " "), "|", `\|`)
	case m.newlines > 0:
		m.endLine()
	case m.space:
		m.out = append(m.out, ' ')
	}
	m.out = append(append(m.out, m.prefix...), text...)
	m.newlines, m.prefix, m.space = 0, "", false
}

func (m *markdown) endLine() {
	if m.out = bytes.TrimRight(m.out, " \t\n"); len(m.out) > 0 {
		m.out = append(m.out, "\n\n"[:m.newlines]...)
	}
}

func (m *markdown) startTable() {
	if m.tables++; m.tables == 1 {
		m.rows, m.covered = 0, nil
	}
	m.block(2)
}

func (m *markdown) endTable() {
	m.endRow()
	m.tables = max(m.tables-1, 0)
	m.block(2)
}

// startCell begins a cell, and a row if none is open.
func (m *markdown) startCell() {
	if m.tables != 1 {
		m.space = true
		return
	}
	if m.cells == 0 {
		m.newlines = 2 - min(m.rows, 1)
		m.endLine()
		m.rowStart, m.rowText = len(m.out), false
	}
	m.nextColumn()
	for m.merged > 0 || m.cells <= len(m.covered) && m.covered[m.cells-1] > 0 {
		m.merged = max(m.merged-1, 0)
		m.nextColumn()
	}
}

func (m *markdown) nextColumn() {
	if m.cells > 0 && !bytes.HasSuffix(m.out, []byte(" ")) {
		m.out = append(m.out, ' ')
	}
	m.out, m.prefix = append(m.out, "| "...), ""
	m.cells++
}

// merge says how many columns and rows the current cell covers. Later cells keep their columns.
func (m *markdown) merge(columns, rows int) {
	if m.tables != 1 || m.cells == 0 || m.cells > columnsMax {
		return
	}
	m.merged = max(min(columns, columnsMax-m.cells), 1) - 1
	for len(m.covered) < m.cells+m.merged {
		m.covered = append(m.covered, 0)
	}
	for i := range m.merged + 1 {
		m.covered[m.cells-1+i] = rows
	}
}

// endRow ends the current row, and removes it if it has no text.
func (m *markdown) endRow() {
	if m.block(1); m.tables != 1 || m.cells == 0 {
		return
	}
	for ; m.merged > 0; m.merged-- {
		m.nextColumn()
	}
	if m.rowText {
		m.out = append(bytes.TrimRight(m.out, " "), " |"...)
		if m.rows++; m.rows == 1 {
			m.out = append(m.out, "\n|"+strings.Repeat(" --- |", min(m.cells, columnsMax))...)
		}
	} else {
		m.out = m.out[:m.rowStart]
	}
	for i := range m.covered {
		m.covered[i]--
	}
	m.cells = 0
}

// heading makes the next text a heading.
func (m *markdown) heading(level int) {
	m.block(2)
	m.prefix = strings.Repeat("#", min(level, 6)) + " "
}

// item makes the next text an item of a list. The depth counts from 0.
func (m *markdown) item(depth int, marker string) {
	m.block(1)
	m.prefix = strings.Repeat("  ", min(max(depth, 0), 8)) + marker + " "
}
