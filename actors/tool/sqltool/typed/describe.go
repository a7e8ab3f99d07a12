package typed

import (
	"cmp"
	"hash/maphash"
	"math"
	"slices"
	"unicode/utf8"
)

// Limits of ColumnInfo.Frequent.
const (
	frequentMax   = 12  // of a column
	frequentInAll = 600 // of a table, so that the description of a wide table fits into an output
)

// describe fills in the statistics of the column. For the type Number it returns the sum of the
// absolute values.
func (c *column) describe(rows, frequent int) (magnitude float64) {
	var codes []uint32 // one for each distinct value
	present, length := 0, 0
	for code := uint32(1); int(code) < c.size(); code++ {
		n := int(c.counts[code])
		switch {
		case n == 0, c.values == nil && isMissing(c.text(code)), c.values != nil && math.IsNaN(c.values[code]):
			continue
		case c.values == nil:
			length += n * utf8.RuneCountInString(c.text(code))
		case c.info.Type == Number:
			magnitude += float64(n) * math.Abs(c.values[code])
		}
		codes, present = append(codes, code), present+n
	}
	if c.info.Missing = rows - present; present == 0 {
		return 0
	}
	if c.values != nil {
		codes = c.mergeEqualValues(codes)
		c.info.Min, c.info.Max = c.value(codes[0]), c.value(codes[len(codes)-1])
	}
	c.info.Distinct, c.info.MeanLength = len(codes), math.Round(10*float64(length)/float64(present))/10
	slices.SortStableFunc(codes, func(a, b uint32) int { return cmp.Compare(c.counts[b], c.counts[a]) })
	for _, code := range codes[:min(len(codes), frequent)] {
		value := c.value(code)
		if text, ok := value.(string); ok {
			value = shortened(text)
		}
		c.info.Frequent = append(c.info.Frequent, ValueCount{value, int(c.counts[code])})
	}
	return magnitude
}

// mergeEqualValues sorts codes by value. Of texts like 1.5 and 1.50 it keeps one, with both counts.
func (c *column) mergeEqualValues(codes []uint32) []uint32 {
	slices.SortFunc(codes, func(a, b uint32) int { return cmp.Compare(c.values[a], c.values[b]) })
	merged := codes[:1]
	for _, code := range codes[1:] {
		if last := merged[len(merged)-1]; c.values[last] == c.values[code] {
			c.counts[last] += c.counts[code]
		} else {
			merged = append(merged, code)
		}
	}
	return merged
}

// duplicates counts the rows whose cells equal those of an earlier row. It compares hashes of 64
// bits.
func (t *Table) duplicates() int {
	hashes := make([]uint64, 0, t.Rows)
	for row := range t.read {
		if t.dropped[row] {
			continue
		}
		var hash uint64
		for _, c := range t.columns {
			hash = maphash.Comparable(seed, hash+uint64(c.cells[row]))
		}
		hashes = append(hashes, hash)
	}
	slices.Sort(hashes)
	return len(hashes) - len(slices.Compact(hashes))
}
