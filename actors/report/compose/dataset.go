package compose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tool/sqltool"
)

// dataset is what one analysis reads: a table, appended tables, or a table with joined columns.
type dataset struct {
	from     string // SQL: the name of a table, or a subquery
	tables   []*sqltool.TableInfo
	appended int // So many tables after the first are appended. The rest is joined.
	rows     int
	columns  []*column
	origins  []text // how the tables were combined
}

func fileOf(t *sqltool.TableInfo) string {
	if t.Sheet != "" && t.File != "" {
		return t.File + ", " + t.Sheet
	}
	return cmp.Or(t.File, t.Name)
}

func (d *dataset) files() (names []string) {
	for _, t := range d.tables {
		names = append(names, fileOf(t))
	}
	return names
}

// column returns the column with a name, or nil. Case matters only if two names differ in it.
func (d *dataset) column(name string) *column {
	return cmp.Or(d.first(func(c *column) bool { return c.Name == name }),
		d.first(func(c *column) bool { return strings.EqualFold(c.Name, strings.TrimSpace(name)) }))
}

func (d *dataset) first(matches func(*column) bool) *column {
	if i := slices.IndexFunc(d.columns, matches); i >= 0 {
		return d.columns[i]
	}
	return nil
}

func (d *dataset) all(matches func(*column) bool) []*column {
	return slices.DeleteFunc(slices.Clone(d.columns), func(c *column) bool { return !matches(c) })
}

func namesOf(columns []*column) (names []string) {
	for _, c := range columns {
		names = append(names, c.Name)
	}
	return names
}

// unknownColumn returns the error for a field that names no column.
func unknownColumn(field, name string, sets []*dataset) error {
	var names []string
	for _, d := range sets {
		names = append(names, namesOf(d.columns)...)
	}
	if nearest := parse.Nearest(name, names); nearest != "" {
		return task.InvalidField(field, "names the column %.60q, which does not exist: did you mean %q?", name, nearest)
	}
	return task.InvalidField(field, "names the column %.60q, which does not exist: use one of %s", name,
		clip(strings.Join(names, ", "), 400))
}

// combine appends and joins the tables where that is evidently right.
func combine(l language, tables []sqltool.TableInfo) (sets []*dataset) {
	for i := range tables {
		t := &tables[i]
		d := &dataset{from: sqltool.QuoteName(t.Name), tables: []*sqltool.TableInfo{t}, rows: t.Rows}
		for _, c := range t.Columns {
			d.columns = append(d.columns, &column{c, roleOf(&c, t.Rows)})
		}
		if at := slices.IndexFunc(sets, d.continues); at >= 0 {
			sets[at].append(l, d)
		} else {
			sets = append(sets, d)
		}
	}
	slices.SortStableFunc(sets, func(a, b *dataset) int { return cmp.Compare(b.rows, a.rows) })
	for i := 0; i < len(sets); i++ {
		main := sets[i]
		others := slices.DeleteFunc(sets[i+1:], func(lookup *dataset) bool {
			// A table with amounts of its own keeps its sections, because a join repeats rows.
			return main.join(l, lookup) && lookup.first((*column).isAdditive) == nil
		})
		sets = sets[:i+1+len(others)]
	}
	return sets
}

// continues tells whether the single table d has the columns of other, and covers another time.
// Tables for the same time can be a plan and its outcome, which must not be added up.
func (d *dataset) continues(other *dataset) bool {
	date := d.first(func(c *column) bool { return c.role == dateRole })
	differs := func(c *column) bool {
		o := other.column(c.Name)
		return o == nil || o.Distinct > 0 && c.Distinct > 0 && (o.Unit != c.Unit || o.Type != c.Type && !(o.isNumber() && c.isNumber()))
	}
	if date == nil || len(d.columns) != len(other.columns) || d.first(differs) != nil {
		return false
	}
	first, last := date.dateRange()
	return !slices.ContainsFunc(other.tables, func(t *sqltool.TableInfo) bool {
		at := slices.IndexFunc(t.Columns, func(c sqltool.ColumnInfo) bool { return strings.EqualFold(c.Name, date.Name) })
		if at < 0 {
			return true
		}
		from, to := (&column{ColumnInfo: t.Columns[at]}).dateRange()
		return !from.After(last) && !to.Before(first)
	})
}

func (d *dataset) append(l language, next *dataset) {
	d.tables, d.rows, d.appended = append(d.tables, next.tables...), d.rows+next.rows, d.appended+1
	var names, selects []string
	for _, c := range d.columns {
		c.merge(next.column(c.Name))
		names = append(names, c.sql())
	}
	for _, t := range d.tables {
		selects = append(selects, fmt.Sprintf("SELECT %s FROM %s", strings.Join(names, ", "), sqltool.QuoteName(t.Name)))
	}
	d.from = "(" + strings.Join(selects, "\n    UNION ALL ") + ")"
	d.origins = []text{l.say("{0} have the same columns and cover different dates, so they are read as one table.",
		"{0}的列相同且日期不重叠，因此合并为一张表。", l.list(quotedAll(d.files())))}
}

// merge adds the description of the same column of an appended table.
func (c *column) merge(o *column) {
	if c.Distinct == 0 {
		missing := c.Missing
		*c = *o
		c.Missing += missing
		return
	}
	less := func(a, b any) bool {
		x, isNumber := a.(float64)
		y, _ := b.(float64)
		return a != nil && b != nil && (isNumber && x < y || !isNumber && fmt.Sprint(a) < fmt.Sprint(b))
	}
	if less(o.Min, c.Min) {
		c.Min = o.Min
	}
	if less(c.Max, o.Max) {
		c.Max = o.Max
	}
	c.Missing, c.Decimals = c.Missing+o.Missing, max(c.Decimals, o.Decimals)
	if c.role == dateRole {
		c.Distinct += o.Distinct
	} else {
		c.Distinct = max(c.Distinct, o.Distinct) // a lower bound
	}
}

// join adds the columns of a lookup table, if d refers to its key. The key is unique, so the join
// neither adds nor removes rows. Of the numbers, only prices describe the rows of d.
func (d *dataset) join(l language, lookup *dataset) bool {
	key, reference := lookup.keyIn(d)
	added := lookup.all(func(c *column) bool {
		return c != key && d.column(c.Name) == nil && (c.role == category || c.role == dateRole || c.role == priceRole)
	})
	if key == nil || len(added) == 0 {
		return false
	}
	var names []string
	for _, c := range d.columns {
		names = append(names, "a."+c.sql())
	}
	for _, c := range added {
		joined := *c
		joined.Missing = max(c.Missing, 1) // The lookup table can lack a key, so the notes must count.
		names, d.columns = append(names, "b."+c.sql()), append(d.columns, &joined)
	}
	d.from = fmt.Sprintf("(SELECT %s\n    FROM %s AS a LEFT JOIN %s AS b ON a.%s = b.%s)",
		strings.Join(names, ", "), d.from, lookup.from, reference.sql(), key.sql())
	d.origins = append(d.origins, l.say("Each row of {0} gets {1} from the row of {2} with the same {3}.",
		"{0}的每一行按{3}从{2}中匹配{1}。", quoted(d.files()[0]), l.list(quotedAll(namesOf(added))), quoted(lookup.files()[0]),
		quoted(reference.Name)))
	d.tables = append(d.tables, lookup.tables...)
	return true
}

// keyIn returns a unique column of d, and the column of main that refers to it.
func (d *dataset) keyIn(main *dataset) (key, reference *column) {
	for _, c := range d.columns {
		if len(d.tables) > 1 || c.Distinct != d.rows || c.role != unused && c.role != category {
			continue
		}
		reference = main.column(c.Name)
		if strings.EqualFold(c.Name, "id") { // The column id of customers.csv is customer_id elsewhere.
			reference = main.first(func(o *column) bool {
				words := wordsOf(o.Name)
				return len(words) == 2 && words[1] == "id" && request(d.tables[0].Name+" "+d.tables[0].File).names(words[0])
			})
		}
		if reference != nil && reference.Type == c.Type && reference.Distinct < main.rows && !strings.EqualFold(c.Name, "name") {
			return c, reference
		}
	}
	return nil, nil
}
