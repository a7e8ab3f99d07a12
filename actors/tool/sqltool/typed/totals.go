package typed

import (
	"math"
	"slices"
	"strings"
	"unicode"
)

// labelKind says how surely the text of a cell marks a row of totals.
type labelKind uint8

const (
	partialLabel labelKind = iota + 1 // "North total", but also "Total Energies"
	meanLabel                         // "Average" can also be a rating.
	plainLabel                        // "Total" can also be a name or a category.
	groupLabel                        // "North subtotal" is data only in a list of such rows.
	sureLabel
)

var (
	plainLabels = set("total|totals|sum|totale|totaal|gesamt|overall|总额|总数|汇总|计|gesamtbetrag|gesamtumsatz|" +
		"gesamtkosten|gesamtwert|gesamtmenge|endsumme|总金额|总销售额|总和|累计|本年累计|本月累计|本期累计")
	meanLabels = set("average|averages|avg|mean|durchschnitt|mittelwert|moyenne|promedio|平均|平均值|平均数|均值")
	sureLabels = set("grandtotal|subtotal|subtotals|summe|gesamtsumme|zwischensumme|insgesamt|gesamtergebnis|totalgénéral|" +
		"soustotal|totalgeneral|итого|всего|합계|소계|合计|总计|小计|共计|总合计|合計|總計|小計|総計")
	sureEnds     = []string{"合计", "总计", "小计", "合計", "總計", "小計", "subtotal", "zwischensumme"}
	partialWords = set("total|totals|summe|gesamt|ergebnis|汇总|итого")
	genericWords = set("sales|revenue|amount|all|year|month|quarter|for|of|net")
	footerStarts = []string{"*", "source:", "sources:", "note:", "notes:", "quelle:", "注:", "备注:", "说明:", "数据来源", "制表"}
)

// labelOf classifies a cell. rest has the other words of a partial label.
func labelOf(text string) (kind labelKind, rest []string) {
	if len(text) > shortMax || !strings.ContainsFunc(text, unicode.IsLetter) {
		return 0, nil
	}
	text = fold(text)
	if before, _, found := strings.Cut(text, "("); found && before != "" { // Total (EUR)
		text = before
	}
	words := strings.FieldsFunc(text, func(r rune) bool { return !unicode.IsLetter(r) && !isDigit(r) })
	joined := strings.Join(words, "")
	switch last := len(words) - 1; {
	case plainLabels[joined]:
		return plainLabel, nil
	case sureLabels[joined]:
		return sureLabel, nil
	case meanLabels[joined]:
		return meanLabel, nil
	case slices.ContainsFunc(sureEnds, func(end string) bool { return strings.HasSuffix(joined, end) }):
		return groupLabel, nil
	case last < 0:
	case partialWords[words[0]]:
		return partialLabel, words[1:]
	case partialWords[words[last]]:
		return partialLabel, words[:last]
	}
	switch {
	case slices.ContainsFunc(sureEnds, func(end string) bool { return strings.HasPrefix(joined, end) }), strings.HasSuffix(joined, "累计"):
		return partialLabel, nil
	case strings.HasPrefix(joined, "gesamt"), strings.HasPrefix(joined, "总"): // also Gesamtschule and 总部
		return partialLabel, words
	}
	return 0, nil
}

// label is a distinct cell that may mark rows of totals.
type label struct {
	column *column
	code   uint32
	kind   labelKind
	rest   []string

	rows, confirmed int
}

// candidate is a row with a label.
type candidate struct {
	row   int
	label *label
}

// candidates finds the rows with a label. Each gets its surest label. A label in nearly
// every row, like "Insgesamt" in official statistics, marks no totals. It is added to kept unless
// it is in every row.
func (t *Table) candidates(kept *Note) []candidate {
	found := map[int]*label{}
	for _, c := range t.columns {
		labels := map[uint32]*label{}
		for code := uint32(1); int(code) < c.size(); code++ {
			if kind, rest := labelOf(c.text(code)); kind != 0 {
				labels[code] = &label{column: c, code: code, kind: kind, rest: rest}
			}
		}
		rows := map[uint32]int{}
		for row := 0; len(labels) > 0 && row < t.read; row++ {
			if code := c.cells[row]; labels[code] != nil && !t.dropped[row] {
				rows[code]++
			}
		}
		for code, n := range rows {
			if nearlyAll(n, t.Rows) {
				if n < t.Rows && labels[code].kind >= plainLabel {
					kept.add(c.text(code), n)
				}
				delete(labels, code)
			}
		}
		for row := 0; len(labels) > 0 && row < t.read; row++ {
			if l := labels[c.cells[row]]; l != nil && !t.dropped[row] && (found[row] == nil || found[row].kind < l.kind) {
				found[row] = l
			}
		}
	}
	all := make([]candidate, 0, len(found))
	for row, l := range found {
		l.rows++
		all = append(all, candidate{row, l})
	}
	slices.SortFunc(all, func(a, b candidate) int { return a.row - b.row })
	return all
}

// sums holds the sum of each column of numbers over some rows.
type sums struct {
	rows   int
	values []float64
}

// totalsFinder compares rows with the sums of other rows.
type totalsFinder struct {
	*Table
	numbers []*column
	last    int // the last row that is not dropped
	tail    int // the first of the labelled rows that end the table
}

// levelsMax is the number of earlier totals from which a sum can start.
const levelsMax = 64

// findTotals returns the rows of totals. The label of an unlabelled last row is nil. It adds the
// doubtful rows that remain to kept.
func (t *Table) findTotals(candidates []candidate, kept *Note) []candidate {
	f := totalsFinder{Table: t, last: t.read - 1}
	f.numbers = slices.DeleteFunc(slices.Clone(t.columns), func(c *column) bool { return !c.isNumber })
	for f.last >= 0 && t.dropped[f.last] {
		f.last--
	}
	if len(f.numbers) == 0 || f.last < 1 {
		return nil
	}
	f.tail = f.last + 1
	for i := len(candidates) - 1; i >= 0 && candidates[i].row == f.tail-1; i-- {
		f.tail--
	}
	totals := f.confirm(candidates)
	for _, c := range totals {
		c.label.confirmed++
	}
	// A text that is an ordinary value in most of its rows equals a sum only by chance.
	ordinary := func(c candidate) bool { return c.label.rows > 1 && 2*c.label.confirmed < c.label.rows }
	if slices.ContainsFunc(candidates, ordinary) {
		totals = f.confirm(slices.DeleteFunc(slices.Clone(candidates), ordinary))
	}
	if nearlyAll(len(totals), t.Rows) { // The totals are the data of this table.
		totals = nil
	}
	if f.endsWithUnlabelledTotal(totals) {
		totals = append(totals, candidate{row: f.last})
	}
	rest := totals
	for _, c := range candidates {
		if len(rest) > 0 && rest[0].row == c.row {
			rest = rest[1:]
		} else if f.isKnown(c) || c.row >= f.tail && c.label.rows == 1 {
			kept.add(c.label.column.text(c.label.code), 1)
		}
	}
	return totals
}

// confirm returns the candidates that are totals.
func (f *totalsFinder) confirm(candidates []candidate) (totals []candidate) {
	running, next := f.sum(0, 0, nil), 0
	starts := []sums{running} // the sums up to the first row, and up to the last totals
	for i, c := range candidates {
		running, next = running.plus(f.sum(next, c.row, nil), 1), c.row
		var blocks []sums
		for _, start := range starts {
			blocks = append(blocks, running.plus(start, -1))
		}
		if end := f.read; i == 0 && running.rows == 0 || len(totals) == i && i > 0 { // Totals can precede their rows.
			if i == 0 {
				blocks = append(blocks, f.sum(c.row, end, candidates))
			}
			if i+1 < len(candidates) {
				end = candidates[i+1].row
			}
			blocks = append(blocks, f.sum(c.row+1, end, nil))
		}
		adjoins := func(j, distance int) bool {
			return j >= 0 && j < len(candidates) && candidates[j].row == c.row+distance
		}
		inList := adjoins(i-1, -1) && (len(totals) == 0 || totals[len(totals)-1].row != c.row-1) || running.rows == 0 && adjoins(i+1, 1)
		if f.isTotal(c, blocks, inList) {
			totals, starts, next = append(totals, c), append(starts, running), c.row+1
		} else if f.isKnown(c) { // A wrong subtotal must not hide the later ones.
			starts = append(starts, running.plus(f.sum(c.row, c.row+1, nil), 1))
		}
		if len(starts) > levelsMax {
			starts = slices.Delete(starts, 1, 2)
		}
	}
	return totals
}

// isTotal decides about a labelled row. blocks are the sums that it could show. inList tells that
// it continues or starts a list of labelled rows without data above them.
func (f *totalsFinder) isTotal(c candidate, blocks []sums, inList bool) bool {
	numbers, others := f.filled(c.row, c.label.column)
	otherColumns := len(f.columns) - len(f.numbers)
	if !c.label.column.isNumber {
		otherColumns--
	}
	sparse := others < otherColumns
	switch alone := others == 0; {
	case c.label.kind == sureLabel, c.label.kind == groupLabel && !inList:
		return numbers > 0 || alone
	case c.label.kind == plainLabel && alone && (sparse || c.row >= f.tail && c.label.rows == 1):
		return true
	case c.label.kind == meanLabel:
		return alone && sparse && c.row >= f.tail || slices.ContainsFunc(blocks, func(block sums) bool {
			return block.rows > 1 && (sparse || c.row >= f.tail) && f.matches(c.row, block.mean(), true) > 0
		})
	}
	namesGroup, known := f.namesGroup(c), f.isKnown(c)
	return slices.ContainsFunc(blocks, func(block sums) bool {
		matches := f.matches(c.row, block, known)
		switch {
		case matches == 0, block.rows == 1 && !namesGroup && !(known && sparse):
			return false
		case sparse:
			return true
		}
		return (known || block.rows > 3) && (2*matches >= numbers || c.row == f.last)
	})
}

// isKnown tells whether a label reads like one of totals, and not like a name or a rating.
func (f *totalsFinder) isKnown(c candidate) bool {
	return c.label.kind != meanLabel && (f.namesGroup(c) || !slices.ContainsFunc(c.label.rest, func(word string) bool {
		return !genericWords[word] && !strings.ContainsFunc(word, isDigit)
	}))
}

// namesGroup tells whether a label like "North total" contains a cell of the row above.
func (f *totalsFinder) namesGroup(c candidate) bool {
	text := fold(c.label.column.text(c.label.code))
	return c.row > 0 && c.label.kind == partialLabel && slices.ContainsFunc(f.columns, func(col *column) bool {
		above := fold(col.text(col.cells[c.row-1]))
		return !col.isNumber && above != "" && above != text && (strings.HasPrefix(text, above) || strings.HasSuffix(text, " "+above))
	})
}

func (f *totalsFinder) endsWithUnlabelledTotal(totals []candidate) bool {
	numbers, others := f.filled(f.last, nil)
	if others > 0 || len(totals) > 0 && totals[len(totals)-1].row == f.last {
		return false
	}
	all := f.sum(0, f.last, totals)
	matches := f.matches(f.last, all, false)
	if numbers == len(f.columns) { // Not even an empty cell marks the row.
		return all.rows > 2 && matches == numbers
	}
	return all.rows > 1 && matches > 0
}

// filled counts the numbers of a row, and its other values outside the column of its label.
func (f *totalsFinder) filled(row int, labelled *column) (numbers, others int) {
	for _, c := range f.columns {
		switch code := c.cells[row]; {
		case c == labelled:
		case c.isNumber && !math.IsNaN(c.values[code]):
			numbers++
		case !c.isNumber && !isMissing(c.text(code)):
			others++
		}
	}
	return numbers, others
}

// sum adds up the rows from one position to before another, except for those in skip.
func (f *totalsFinder) sum(from, to int, skip []candidate) sums {
	s := sums{values: make([]float64, len(f.numbers))}
	for row := from; row < to; row++ {
		for len(skip) > 0 && skip[0].row < row {
			skip = skip[1:]
		}
		if f.dropped[row] || len(skip) > 0 && skip[0].row == row {
			continue
		}
		s.rows++
		for i, c := range f.numbers {
			if v := c.values[c.cells[row]]; !math.IsNaN(v) {
				s.values[i] += v
			}
		}
	}
	return s
}

// plus returns s + sign × other.
func (s sums) plus(other sums, sign int) sums {
	result := sums{s.rows + sign*other.rows, slices.Clone(s.values)}
	for i, v := range other.values {
		result.values[i] += float64(sign) * v
	}
	return result
}

// mean returns a row with the means.
func (s sums) mean() sums {
	result := sums{1, slices.Clone(s.values)}
	for i := range result.values {
		result.values[i] /= float64(s.rows)
	}
	return result
}

// matches counts the numbers of a row that equal the sums of a block, apart from rounding. With a
// known label, the rounding may be a larger share of the number.
func (f *totalsFinder) matches(row int, block sums, known bool) (n int) {
	share := 1e-3
	if known {
		share = 0.05
	}
	for i, c := range f.numbers {
		v := c.values[c.cells[row]]
		rounding := min(math.Pow10(-c.info.Decimals)*math.Sqrt(float64(block.rows)), share*math.Abs(v))
		if v != 0 && math.Abs(v-block.values[i]) <= rounding+1e-9*math.Abs(v) {
			n++
		}
	}
	return n
}

// isHeader tells whether a row repeats the names of the columns.
func (t *Table) isHeader(row int, names []string) bool {
	for i, c := range t.columns {
		if c.text(c.cells[row]) != strings.TrimSpace(names[i]) {
			return false
		}
	}
	return len(t.columns) > 1
}

// isUnits tells whether a row has no values, but at most units like "EUR" or "[kg]".
func (t *Table) isUnits(row int) bool {
	return len(t.columns) > 1 && !slices.ContainsFunc(t.columns, func(c *column) bool {
		text := fold(c.text(c.cells[row]))
		inner := strings.Trim(text, "[]()")
		bracketed := len(inner) == len(text)-2 && !strings.ContainsFunc(inner, isDigit)
		return !missingWords[text] && !bracketed && unitOf(inner) == ""
	})
}

// footer returns the text of a row that is only a remark, like "Source: ERP".
func (t *Table) footer(row int) string {
	text := t.columns[0].text(t.columns[0].cells[row])
	folded := fold(text)
	if len(t.columns) == 1 || slices.ContainsFunc(t.columns[1:], func(c *column) bool { return c.cells[row] != 0 }) ||
		!slices.ContainsFunc(footerStarts, func(start string) bool { return strings.HasPrefix(folded, start) }) {
		return ""
	}
	return text
}
