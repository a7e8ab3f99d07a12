package batch

import (
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/batch/tableindex"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// filterDoubtful selects the rows with a doubtful answer, whatever their state is.
const filterDoubtful = "doubtful"

// RowFilters are the values of RowQuery.State.
var RowFilters = append(slices.Clone(RowStates), filterDoubtful)

// RowQuery selects rows.
type RowQuery struct {
	After  uint64 // number of the row before the first one
	Offset uint64 // instead of After: position of the first row among those that are selected
	Limit  int
	State  string // of the row; "": any
	Search string // text in a cell, in any letter case
	Column string // limits Search to a column, or with Value selects equal cells
	Value  *string

	Sort       string // a column
	Descending bool

	Counts, Summary, Prompts bool // are added to the page
}

func (q *RowQuery) check() error {
	bad := func(name, format string, args ...any) error {
		return fault.New(fault.Invalid, "bulk.rows", name, format, args...)
	}
	switch {
	case q.Limit < 0 || q.Limit > RowsMax:
		return bad("limit", "is %d: use 0 to %d", q.Limit, RowsMax)
	case q.State != "" && !slices.Contains(RowFilters, q.State):
		return bad("state", "is %.40q: use %s", q.State, strings.Join(RowFilters, ", "))
	case q.Value != nil && q.Column == "":
		return bad("value", "needs the parameter column")
	case q.Column != "" && q.Value == nil && q.Search == "":
		return bad("column", "needs the parameter value or search")
	case q.Descending && q.Sort == "":
		return bad("desc", "needs the parameter sort")
	case q.After > 0 && (q.Offset > 0 || q.Sort != ""):
		return bad("after", "cannot be combined with offset or sort: use offset")
	}
	return nil
}

// inOrder reports whether the query selects all rows in their order.
func (q *RowQuery) inOrder() bool {
	return q.State == "" && q.Search == "" && q.Value == nil && q.Sort == ""
}

// selection finds the columns of the query in a table with questions.
func (q *RowQuery) selection(questions *columns.Questions, table []string) (s tableindex.Query, err error) {
	find := func(name, key string) (tableindex.Column, error) {
		in, err := questions.Find(table, name)
		return tableindex.Column{Slot: in.Ask, Position: in.Column}, withKey(err, key)
	}
	s.Search, s.Descending, s.Doubtful = q.Search, q.Descending, q.State == filterDoubtful
	s.State, s.ByState = indexStates[q.State]
	if s.ByValue = q.Value != nil; s.ByValue {
		s.Value = *q.Value
	}
	if s.InColumn = q.Column != ""; s.InColumn {
		s.Column, err = find(q.Column, "column")
	}
	if s.Sorted = q.Sort != ""; s.Sorted && err == nil {
		s.Sort, err = find(q.Sort, "sort")
	}
	return s, err
}

// rest returns the rows of a view from the first one of the page on.
func (q *RowQuery) rest(index *tableindex.Index, v tableindex.View) (tableindex.View, error) {
	return index.After(v[min(q.Offset, uint64(len(v))):], q.After)
}
