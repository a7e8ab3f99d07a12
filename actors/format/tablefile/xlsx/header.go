package xlsx

import (
	"slices"
	"strings"
)

const (
	sampleRows    = 20 // rows with text that the guess of the header looks at
	notesMax      = 2  // cells beside a row that can be notes instead of further columns
	headerRowsMax = 3  // rows of a header with merged cells
)

// rowShape describes a row with text.
type rowShape struct {
	number  int
	filled  int  // cells with text
	first   int  // column of the first of them
	numeric bool // any of them is a number or a date
	title   bool // its only text is merged over several columns
}

func shapeOf(number int, cells []cell) rowShape {
	shape := rowShape{number: number}
	for _, c := range cells {
		if strings.TrimSpace(c.text) != "" {
			shape.numeric = shape.numeric || c.numeric
			if shape.filled++; shape.filled == 1 {
				shape.first = c.column
			}
		}
	}
	return shape
}

// guessHeader returns the index of the header among the first rows, which must not be empty.
//
// The header is the first row that is more than half as full as the fullest row, so titles are
// skipped. If that row is only fuller because of notes beside the table, the header is the first
// row of its block that is more than half as full as the typical row.
func guessHeader(rows []rowShape) int {
	fullest := 0
	for _, r := range rows {
		fullest = max(fullest, r.filled)
	}
	at := slices.IndexFunc(rows, func(r rowShape) bool { return 2*r.filled > fullest })
	start := at
	for start > 0 && rows[start-1].number == rows[start].number-1 && !rows[start-1].title {
		start--
	}
	data := rows[at+1:]
	if len(data) == 0 {
		data = rows[start:]
	}
	counts := make([]int, len(data))
	for i, r := range data {
		counts[i] = r.filled
	}
	slices.Sort(counts)
	typical := counts[len(counts)/2]
	for i := start; i < at; i++ {
		if 2*rows[i].filled > typical && rows[at].filled-rows[i].filled <= notesMax {
			return i
		}
	}
	// Half of the names may be missing above a row with numbers. A single text is a title, unless
	// it starts further right: pandas leaves the cell above its index empty.
	if at > start && rows[at].numeric {
		if above := rows[at-1]; !above.numeric && (above.filled > 1 || above.first > rows[at].first) && 2*above.filled >= typical {
			return at - 1
		}
	}
	return at
}

// findHeader returns the number of the header row. The header of a table or filter is preferred to
// the guess, if it is above the same columns. If some names are merged over rows and others group
// several columns, the header is the last of those rows.
func findHeader(rows []rowShape, merges, declared []area) int {
	index := func(number int) int {
		return slices.IndexFunc(rows, func(r rowShape) bool { return r.number == number })
	}
	for _, m := range merges {
		if i := index(m.top); i >= 0 && rows[i].filled == 1 && m.left == rows[i].first && m.right > m.left {
			rows[i].title = true
		}
	}
	guess := rows[guessHeader(rows)]
	header := 0
	for _, d := range declared {
		i := index(d.top)
		if i >= 0 && d.left <= guess.first && guess.first <= d.right && (header == 0 || d.top < header) &&
			2*rows[i].filled > min(guess.filled, d.right-d.left+1) {
			header = d.top
		}
	}
	if header > 0 {
		return header
	}
	header = guess.number
	grouped := slices.ContainsFunc(merges, func(m area) bool { return m.top == header && m.bottom == header && m.right > m.left })
	for _, m := range merges {
		if grouped && m.top == guess.number && m.bottom > header && m.bottom-m.top < headerRowsMax && index(m.bottom) >= 0 {
			header = m.bottom
		}
	}
	return header
}
