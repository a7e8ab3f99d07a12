package textio

import (
	"bytes"
	"strconv"
	"strings"
)

// layout is how the rows of a table are written.
type layout struct {
	separator byte // 0: there is one column
	header    int  // bytes before the row of names: an Excel "sep=" line, titles and empty rows
}

// Bounds of what a layout is decided on.
const (
	sampleMax  = 64 << 10 // bytes
	sampleRows = 200
	titlesMax  = 20 // rows above the header that are not empty
)

// separators in the order in which they are preferred: commas are in texts and decimal numbers, too.
var separators = []byte("\t;|,")

// layoutOf decides from the start of a text how its rows are written. whole tells that nothing follows the sample.
func layoutOf(sample []byte, whole bool) layout {
	choice, begin, only := separators, 0, byte(0)
	if only, begin = excelSeparator(sample); begin > 0 {
		choice = []byte{only}
	}
	best, most := layout{separator: only}, 0.0
	for _, separator := range choice {
		rows := recordsOf(sample[begin:], whole, separator)
		width, share := commonWidth(rows)
		if share <= most {
			continue
		}
		if header, ok := headerOf(rows, width, separator); ok {
			best, most = layout{separator, header}, share
		}
	}
	if rows := recordsOf(sample[begin:], whole, only); most == 0 && len(rows) > 0 {
		best.header = rows[0].at
	}
	best.header += begin
	return best
}

// excelSeparator reads the line with which Excel names the separator ("sep=;"), and returns its size.
func excelSeparator(sample []byte) (separator byte, size int) {
	end := bytes.IndexAny(sample, "\r\n")
	if end < 0 {
		return 0, 0
	}
	line := bytes.Trim(sample[:end], `"`)
	if len(line) != len("sep=;") || !bytes.EqualFold(line[:4], []byte("sep=")) {
		return 0, 0
	}
	size = end + 1
	if sample[end] == '\r' && size < len(sample) && sample[size] == '\n' {
		size++
	}
	return line[4], size
}

// sampled is a record of the sample, and where it begins.
type sampled struct {
	record
	at int
}

// recordsOf returns the records of the sample that are neither empty nor lines between rows, without one that the end of the sample cuts. Of a first record that is
// longer than the sample it returns the start.
func recordsOf(sample []byte, whole bool, separator byte) (all []sampled) {
	for at := 0; at < len(sample) && len(all) < sampleRows; {
		s := scan{text: sample[at:], whole: whole, separator: separator}
		r, ok := s.next()
		if !ok && len(all) > 0 {
			break
		}
		if !ok {
			s.whole = true
			r, _ = s.next()
		}
		if !r.blank() && !ruled(sample[at:at+r.size], separator) {
			all = append(all, sampled{r, at})
		}
		at += r.size
	}
	return all
}

// commonWidth is how many cells most rows have that have several, and the share of such rows.
func commonWidth(rows []sampled) (width int, share float64) {
	counts := map[int]int{}
	for _, r := range rows {
		if n := len(r.cells); n > 1 {
			if counts[n]++; counts[n] > counts[width] || counts[n] == counts[width] && n > width {
				width = n
			}
		}
	}
	if len(rows) == 0 {
		return 0, 0
	}
	return width, float64(counts[width]) / float64(len(rows))
}

// headerOf returns where the row of names begins in a table with so many columns. It reports false where the separator is only a
// character of the text: the first row does not have it, and is no title either.
func headerOf(rows []sampled, width int, separator byte) (at int, ok bool) {
	if width == 0 {
		return 0, false
	}
	n := 0
	for n < len(rows) && n < titlesMax && isTitle(rows[n].record, width) {
		n++
	}
	if n == 0 || !isTable(rows[n:], width, separator) {
		return rows[0].at, len(rows[0].cells) > 1
	}
	return rows[n].at, true
}

// isTable tells whether the rows below what looks like titles are a table: names and data of the same width. Otherwise the titles are
// names or data themselves.
func isTable(rows []sampled, width int, separator byte) bool {
	if len(rows) < 2 || number(rows[0].cells[0]) {
		return false
	}
	fit, prose := 0, separator != '\t' // prose: a blank follows each separator, as in sentences
	for _, r := range rows {
		if len(r.cells) == width {
			fit++
		}
		for _, c := range r.cells[1:] {
			prose = prose && strings.HasPrefix(c, " ")
		}
	}
	return 4*fit >= 3*len(rows) && !prose
}

// isTitle tells whether a row above a table of so many columns is a text about it: most of its cells are missing or empty. The names
// that pandas writes have an empty first cell, for the index.
func isTitle(r record, width int) bool {
	return strings.TrimSpace(r.cells[0]) != "" && 2*r.filled() <= width
}

func number(s string) bool {
	_, err := strconv.ParseFloat(strings.Replace(strings.TrimSpace(s), ",", ".", 1), 64)
	return err == nil
}

// separatorOf returns the separator of a table whose first row is known, or 0 for one column. That
// row has the separator. Without a header, most rows must also have the same number of cells.
func separatorOf(sample []byte, whole, noHeader bool) (best byte) {
	most := 0.0
	for _, separator := range separators {
		rows := recordsOf(sample, whole, separator)
		if _, share := commonWidth(rows); share > most && len(rows[0].cells) > 1 && (!noHeader || share > 0.5) {
			best, most = separator, share
		}
	}
	return best
}
