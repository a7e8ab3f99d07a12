package tableindex

import (
	"cmp"
	"context"
	"slices"
	"strings"
)

// Limits of a Summary.
const (
	frequentMax      = 20
	distinctMax      = 10_000  // values that are counted in one column
	distinctTotalMax = 200_000 // in all columns
	countedBytes     = 256     // A longer value is not counted.
	correctedMax     = 1000
)

// Summary describes the columns of a table.
type Summary struct {
	Columns   []Distribution
	Corrected View // the first rows with a correction
}

// Distribution describes the values of a column.
type Distribution struct {
	Type         string       `json:"type" enum:"text,number,date" doc:"As most of the cells are written."`
	Empty        uint64       `json:"empty" doc:"Rows without a value."`
	Distinct     int          `json:"distinct" doc:"Number of different values."`
	DistinctMore bool         `json:"distinct_more" doc:"Some values were not counted, because they are long or there are too many."`
	Values       []ValueCount `json:"values" doc:"The 20 most frequent of the counted values."`
	Min          string       `json:"min,omitempty" required:"false" doc:"Of numbers and dates."`
	Max          string       `json:"max,omitempty" required:"false" doc:"Of numbers and dates."`
}

// ValueCount says how many rows have a value.
type ValueCount struct {
	Value string `json:"value"`
	Rows  uint64 `json:"rows"`
}

// Summary describes columns, which must be the same in each call. It waits for the builder.
func (x *Index) Summary(ctx context.Context, columns []Column) (Summary, error) {
	return remember(ctx, x, "summary", false, func() (s Summary, bytes int, err error) {
		release, err := acquire(ctx, x.cache.heavy)
		if err != nil {
			return s, 0, err
		}
		defer release()
		types, err := x.guessTypes(ctx, x.all(), columns)
		if err != nil {
			return s, 0, err
		}
		counters := make([]valueCounter, len(columns))
		for i := range counters {
			counters[i] = valueCounter{typ: types[i], most: min(distinctMax, distinctTotalMax/len(columns)), rows: map[string]*uint64{}}
		}
		err = x.scan(ctx, x.all(), true, func(offset uint32, r *Row) {
			for i, c := range columns {
				counters[i].add(r.value(c))
			}
			if len(s.Corrected) < correctedMax && r.status().Corrected {
				s.Corrected = append(s.Corrected, offset)
			}
		})
		for i := range counters {
			s.Columns = append(s.Columns, counters[i].result())
		}
		return s, len(columns) * frequentMax * countedBytes, err
	})
}

// valueCounter makes the Distribution of one column.
type valueCounter struct {
	Distribution
	typ             columnType
	most            int
	rows            map[string]*uint64
	lowest, highest float64
}

func (c *valueCounter) add(value string) {
	text := strings.TrimSpace(value)
	if text == "" {
		c.Empty++
		return
	}
	if n := c.rows[value]; n != nil {
		*n++
		return
	}
	if len(c.rows) < c.most && len(value) <= countedBytes {
		c.rows[strings.Clone(value)] = new(uint64(1))
	} else {
		c.DistinctMore = true
	}
	n, ok := c.typ.read(text)
	if ok && (c.Min == "" || n < c.lowest) {
		c.lowest, c.Min = n, strings.Clone(text)
	}
	if ok && (c.Max == "" || n > c.highest) {
		c.highest, c.Max = n, strings.Clone(text)
	}
}

func (c *valueCounter) result() Distribution {
	all := make([]ValueCount, 0, len(c.rows))
	for value, n := range c.rows {
		all = append(all, ValueCount{value, *n})
	}
	slices.SortFunc(all, func(a, b ValueCount) int {
		return cmp.Or(cmp.Compare(b.Rows, a.Rows), strings.Compare(a.Value, b.Value))
	})
	c.Type, c.Distinct, c.Values = c.typ.name, len(all), slices.Clone(all[:min(len(all), frequentMax)])
	return c.Distribution
}
