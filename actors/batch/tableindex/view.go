package tableindex

import (
	"cmp"
	"context"
	"slices"
	"sort"
	"strings"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Limits of sorting. Texts are compared by their first sortTextBytes/rows bytes.
const (
	sortRowsMax   = 2_000_000
	sortTextBytes = 64 << 20
)

// View is a list of rows of an index. Nobody may change its elements.
type View []uint32

// Query selects and orders rows. The zero value selects all rows in their order.
type Query struct {
	ByState  bool
	State    State
	Doubtful bool

	Search   string // text in a cell or a value, in any letter case
	InColumn bool   // Search and Value apply only to Column.
	Column   Column
	ByValue  bool // needs InColumn
	Value    string

	Sorted     bool
	Sort       Column
	Descending bool
}

// needsValues reports whether the query reads the values of answers.
func (q *Query) needsValues() bool {
	return q.Sorted && q.Sort.Slot >= 0 || q.InColumn && q.Column.Slot >= 0 || !q.InColumn && q.Search != ""
}

// matches needs Search in lower case.
func (q *Query) matches(r *Row) bool {
	if s := r.status(); q.ByState && s.State != q.State || q.Doubtful && !s.Doubtful {
		return false
	}
	has := func(text string) bool { return q.Search == "" || strings.Contains(strings.ToLower(text), q.Search) }
	if q.InColumn {
		text := r.value(q.Column)
		return (!q.ByValue || text == q.Value) && has(text)
	}
	return q.Search == "" || slices.ContainsFunc(r.Cells, has) ||
		slices.ContainsFunc(r.Slots, func(s Slot) bool { return slices.ContainsFunc(s.Values, has) })
}

// View returns the rows that match a query, in its order. It waits for the builder.
func (x *Index) View(ctx context.Context, q Query) (View, error) {
	if q == (Query{}) {
		err := x.Wait(ctx)
		return x.all(), err
	}
	q.Search = strings.ToLower(q.Search)
	return remember(ctx, x, q, !q.needsValues() && !q.ByState && !q.Doubtful, func() (v View, bytes int, err error) {
		filter := q
		if filter.Sorted, filter.Sort, filter.Descending, v = false, (Column{}), false, x.all(); filter != (Query{}) {
			v, err = x.filter(ctx, &filter)
		}
		if err == nil && q.Sorted {
			v, err = x.sort(ctx, v, q.Sort, q.Descending)
		}
		return v, 4*cap(v) + len(q.Search) + len(q.Value), err
	})
}

func (x *Index) filter(ctx context.Context, q *Query) (v View, err error) {
	err = x.scan(ctx, x.all(), q.needsValues(), func(offset uint32, r *Row) {
		if q.matches(r) {
			v = append(v, offset)
		}
	})
	return v, err
}

// Classes of cells, in the order in which they are sorted in both directions.
const (
	classTyped = iota // a number or date in a column of that type
	classText
	classEmpty
)

type sortKey struct {
	text   string
	number float64
	offset uint32
	class  uint8
}

func (x *Index) sort(ctx context.Context, v View, column Column, descending bool) (View, error) {
	if len(v) > sortRowsMax {
		return nil, fault.New(fault.TooLarge, "table.sort", "sort", "is set for %d rows; the limit is %d", len(v), sortRowsMax).
			WithRemedy("filter the rows first")
	}
	release, err := acquire(ctx, x.cache.heavy)
	if err != nil {
		return nil, err
	}
	defer release()
	types, err := x.guessTypes(ctx, v, []Column{column})
	if err != nil {
		return nil, err
	}
	keys, textMax := make([]sortKey, 0, len(v)), sortTextBytes/max(1, len(v))
	err = x.scan(ctx, v, column.Slot >= 0, func(offset uint32, r *Row) {
		text, key := strings.TrimSpace(r.value(column)), sortKey{offset: offset}
		number, typed := types[0].read(text)
		switch {
		case typed:
			key.number = number
		case text == "":
			key.class = classEmpty
		default:
			key.class = classText
		}
		if !typed || max(number, -number) >= 1<<53 { // A float64 does not tell long integers apart.
			key.text = strings.Clone(strings.ToLower(text[:min(len(text), textMax)]))
		}
		keys = append(keys, key)
	})
	if err != nil {
		return nil, err
	}
	slices.SortFunc(keys, func(a, b sortKey) int {
		order := cmp.Compare(a.number, b.number)
		if order == 0 {
			order = strings.Compare(a.text, b.text)
		}
		if descending {
			order = -order
		}
		return cmp.Or(cmp.Compare(a.class, b.class), order, cmp.Compare(a.offset, b.offset))
	})
	sorted := make(View, len(keys))
	for i := range keys {
		sorted[i] = keys[i].offset
	}
	return sorted, nil
}

// After returns the rows of an unsorted view whose number is above a number.
func (x *Index) After(v View, number uint64) (View, error) {
	if number == 0 {
		return v, nil
	}
	in := x.spool.reader()
	at := sort.Search(len(v), func(i int) bool {
		d := decoder{in.record(v[i])}
		return d.number() > number
	})
	return v[at:], in.err
}

// Counts counts rows.
type Counts struct {
	ByState  [Failed + 1]uint64
	Doubtful uint64
}

// Counts counts all rows. It waits for the builder.
func (x *Index) Counts(ctx context.Context) (Counts, error) {
	return remember(ctx, x, "counts", false, func() (n Counts, _ int, err error) {
		err = x.scan(ctx, x.all(), false, func(_ uint32, r *Row) {
			s := r.status()
			if n.ByState[s.State]++; s.Doubtful {
				n.Doubtful++
			}
		})
		return n, 0, err
	})
}
