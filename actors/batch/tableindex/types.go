package tableindex

import (
	"context"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode"
)

const (
	sampleRows = 200 // that decide the type of a column
	typedBytes = 48  // A longer text is no number and no date.
)

// columnType is a way to read the cells of a column as numbers that have their order.
type columnType struct {
	name  string // text, number or date
	parse func(text string) (float64, bool)
}

func (t columnType) read(text string) (float64, bool) {
	if t.parse == nil || text == "" || len(text) > typedBytes {
		return 0, false
	}
	return t.parse(text)
}

// columnTypes are the candidates. Of those that read equally many cells, the first one is taken.
var columnTypes = []columnType{
	numberType('.', ','), numberType(',', '.'),
	dateType("2006-1-2"), dateType("2006/1/2"), dateType("2006.1.2"), dateType("2006年1月2日"), dateType("2.1.2006"),
	dateType("1/2/2006"), dateType("2/1/2006"), dateType("2-1-2006"), dateType("1-2-2006"),
	dateType("2 January 2006"), dateType("2 Jan 2006"), dateType("2-Jan-2006"), dateType("January 2, 2006"), dateType("Jan 2, 2006"),
}

// numberType ignores currency symbols, a percent sign and separators of thousands.
func numberType(point, thousands byte) columnType {
	return columnType{"number", func(text string) (float64, bool) {
		digits := make([]byte, 0, typedBytes)
		for i, r := range text {
			switch {
			case r == rune(point):
				digits = append(digits, '.')
			case r == rune(thousands):
				group := text[i+1:]
				if len(group)-len(strings.TrimLeft(group, "0123456789")) != 3 {
					return 0, false
				}
			case r >= '0' && r <= '9' || r == '-' || r == '+' || r == 'e' || r == 'E':
				digits = append(digits, byte(r))
			case r == '−':
				digits = append(digits, '-')
			case !unicode.Is(unicode.Sc, r) && !unicode.IsSpace(r) && !strings.ContainsRune("%'’", r):
				return 0, false
			}
		}
		n, err := strconv.ParseFloat(string(digits), 64)
		return n, err == nil && !math.IsInf(n, 0)
	}}
}

var clockLayouts = []string{"15:04:05", "15:04", "15:04:05Z07:00", "3:04 PM", "3:04:05 PM"}

// dateType reads a date that a time of day may follow, as seconds.
func dateType(layout string) columnType {
	return columnType{"date", func(text string) (float64, bool) {
		day, clock := text, ""
		if colon := strings.IndexByte(text, ':'); colon > 0 {
			at := strings.LastIndexAny(text[:colon], " T")
			day, clock = text[:max(at, 0)], text[at+1:]
		}
		t, err := time.Parse(layout, day)
		for i := 0; err == nil && clock != "" && i < len(clockLayouts); i++ {
			if c, err := time.Parse(clockLayouts[i], clock); err == nil {
				t = t.Add(c.Sub(time.Date(0, 1, 1, 0, 0, 0, 0, time.UTC)))
				break
			}
		}
		return float64(t.UnixMilli()) / 1000, err == nil
	}}
}

// guessType returns the type that reads the most of some texts, if that is more than half of them.
func guessType(texts []string) columnType {
	best, most := columnType{name: "text"}, len(texts)/2
	for _, t := range columnTypes {
		n := 0
		for _, text := range texts {
			if _, ok := t.read(text); ok {
				n++
			}
		}
		if n > most {
			best, most = t, n
		}
		if most == len(texts) {
			break
		}
	}
	return best
}

// guessTypes samples the cells of a view that are not empty. The caller has the turn.
func (x *Index) guessTypes(ctx context.Context, v View, columns []Column) ([]columnType, error) {
	size := min(sampleRows, max(10, 100_000/max(1, len(columns))))
	samples := make([][]string, len(columns))
	collect := func(_ uint32, r *Row) {
		for i, c := range columns {
			if text := strings.TrimSpace(r.value(c)); text != "" && len(samples[i]) < size {
				samples[i] = append(samples[i], strings.Clone(text[:min(len(text), typedBytes+1)]))
			}
		}
	}
	spread := make(View, min(size, len(v)))
	for i := range spread {
		spread[i] = v[i*len(v)/len(spread)]
	}
	err := x.scan(ctx, spread, true, collect)
	for _, sample := range samples {
		if err == nil && len(sample) < size/10 && len(spread) < len(v) { // The column is mostly empty.
			err = x.scan(ctx, v, true, collect)
			break
		}
	}
	types := make([]columnType, len(columns))
	for i, sample := range samples {
		types[i] = guessType(sample)
	}
	return types, err
}
