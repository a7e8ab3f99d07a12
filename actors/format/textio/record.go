package textio

import (
	"bytes"
	"strings"
)

// A record is a row as written.
type record struct {
	cells []string
	size  int // bytes of the text, the line ending included
}

// scan reads one record from the start of a text.
type scan struct {
	text      []byte
	whole     bool // nothing follows text
	separator byte // 0: there is one column
	columns   int  // of the header; 0 before it is known
	literal   tabs
	cellsMax  int   // a record is cut to one cell more; 0: no bound
	cellEnds  []int // where each cell of the record ends
}

// tabs tells how quotes around tabs are read in the record. It is decided once a record.
type tabs uint8

const (
	tabsUnknown tabs = iota
	tabsQuoted       // the quotes enclose a cell
	tabsLiteral      // each line is a row, and the quotes are characters
)

// next returns the first record of the text. It reports false where the record may go on behind the text.
func (s *scan) next() (record, bool) {
	var cells []string
	for at := 0; ; at++ {
		cell, end, ok := s.cell(at)
		if !ok {
			return record{}, false
		}
		switch {
		case s.cellsMax == 0 || len(cells) <= s.cellsMax:
			cells, s.cellEnds = append(cells, cell), append(s.cellEnds, end)
		case cell != "":
			cells[s.cellsMax] = cell
		}
		if end < len(s.text) && s.separator != 0 && s.text[end] == s.separator {
			at = end
			continue
		}
		switch {
		case end < len(s.text) && s.text[end] == '\n':
			end++
		case end+1 < len(s.text) && s.text[end+1] == '\n':
			end += 2
		case end+1 == len(s.text) && !s.whole:
			return record{}, false // an LF may follow the CR
		case end < len(s.text):
			end++
		}
		return record{cells, end}, true
	}
}

// cell returns the cell that begins at from, and where it ends.
func (s *scan) cell(from int) (cell string, end int, ok bool) {
	quote := s.pastBlanks(from)
	switch {
	case quote == len(s.text) && !s.whole:
		return "", 0, false
	case quote == len(s.text) || s.text[quote] != '"':
		return s.bare(from, from)
	}
	for at := quote + 1; ; {
		n := bytes.IndexByte(s.text[at:], '"')
		if n < 0 {
			if !s.whole {
				return "", 0, false
			}
			return s.bare(from, from) // nothing closes it
		}
		if at += n; at+1 < len(s.text) && s.text[at+1] == '"' {
			at += 2
			continue
		}
		end := s.pastBlanks(at + 1)
		switch {
		case end == len(s.text) && !s.whole:
			return "", 0, false
		case !s.ends(end):
			return s.stray(from, quote, at)
		}
		if inner := s.text[quote+1 : at]; s.separator == '\t' && bytes.IndexByte(inner, '\t') >= 0 && bytes.ContainsAny(inner, "\r\n") {
			if s.literal == tabsUnknown && !s.tabRows(end) {
				return "", 0, false
			}
			if s.literal == tabsLiteral {
				return s.bare(from, from)
			}
		}
		return unquoted(s.text[quote+1 : at]), end, true
	}
}

// stray reads a cell that begins with a quote, where the quote at is neither doubled nor at the cell's end. On one line that is either
// a quotation in a quoted cell ("He said "no" to me") or a quoted word at the start of a bare one ("Great" product).
func (s *scan) stray(from, quote, at int) (cell string, end int, ok bool) {
	if s.opens(at) || bytes.ContainsAny(s.text[quote:at], "\r\n") {
		return s.bare(from, from)
	}
	for next := at + 1; ; next++ {
		n := bytes.IndexAny(s.text[next:], "\"\r\n")
		if n < 0 {
			if !s.whole {
				return "", 0, false
			}
			return s.bare(from, at)
		}
		if next += n; s.text[next] != '"' || s.opens(next) {
			return s.bare(from, at)
		}
		if next+1 < len(s.text) && s.text[next+1] == '"' {
			next++
			continue
		}
		end := s.pastBlanks(next + 1)
		if end == len(s.text) && !s.whole {
			return "", 0, false
		}
		if s.ends(end) {
			return unquoted(s.text[quote+1 : next]), end, true
		}
	}
}

// bare returns the cell as written. It ends at the first separator or line ending behind at.
func (s *scan) bare(from, at int) (cell string, end int, ok bool) {
	for end = at; !s.ends(end); end++ {
	}
	return string(s.text[from:end]), end, end < len(s.text) || s.whole
}

// ends tells whether a cell can end at i.
func (s *scan) ends(i int) bool {
	return i >= len(s.text) || s.text[i] == '\n' || s.text[i] == '\r' || s.text[i] == s.separator && s.separator != 0
}

// opens tells whether the quote at i is the first character of a cell.
func (s *scan) opens(i int) bool {
	for i--; i > 0 && s.text[i] == ' '; i-- {
	}
	return i >= 0 && s.separator != 0 && s.text[i] == s.separator
}

func (s *scan) pastBlanks(i int) int {
	for i < len(s.text) && s.text[i] == ' ' {
		i++
	}
	return i
}

// tabRows decides about quotes that enclose tabs and line breaks up to end: where every line between is a row with all columns, the
// quotes enclose nothing. It reports false where the last line may go on behind the text.
func (s *scan) tabRows(end int) bool {
	for end < len(s.text) && s.text[end] != '\n' && s.text[end] != '\r' {
		end++
	}
	if end == len(s.text) && !s.whole {
		return false
	}
	s.literal = tabsLiteral
	for line := range bytes.Lines(s.text[:end]) {
		if bytes.Count(line, []byte{'\t'}) != s.columns-1 {
			s.literal = tabsQuoted
			break
		}
	}
	return true
}

// unquoted is the text of a cell that was enclosed in quotes.
func unquoted(text []byte) string { return lineFeeds(strings.ReplaceAll(string(text), `""`, `"`)) }

// lineFeeds ends every line with LF.
func lineFeeds(text string) string {
	if strings.IndexByte(text, '\r') < 0 {
		return text
	}
	return strings.ReplaceAll(strings.ReplaceAll(text, "\r\n", "\n"), "\r", "\n")
}

// blank tells whether nothing is in the record's cells.
func (r record) blank() bool { return r.filled() == 0 }

// filled is how many cells have something in them.
func (r record) filled() (n int) {
	for _, c := range r.cells {
		if strings.TrimSpace(c) != "" {
			n++
		}
	}
	return n
}
