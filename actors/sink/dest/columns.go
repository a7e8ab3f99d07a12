package dest

import (
	"reflect"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/actors/task/result/flat"
)

// column is a column of a database's table: a field of flat.Row.
type column struct {
	name     string
	postgres string // type
	sqlite   string // type
	field    int
	optional bool // an empty text is NULL
}

// requiredColumns is the number of columns that every table has. It must never change. The columns
// after them accept NULL, because older nodes insert rows without them.
const requiredColumns = 17

var columns = func() (all []column) {
	for i, name := range flat.Columns() {
		all = append(all, newColumn(name, i, i < requiredColumns))
	}
	return all
}()

// newColumn describes the column for the field of flat.Row with index i.
func newColumn(name string, i int, required bool) column {
	f := reflect.TypeFor[flat.Row]().Field(i)
	c := column{name: name, field: i, optional: strings.Contains(f.Tag.Get("parquet"), ",optional")}
	switch f.Type.Kind() {
	case reflect.String:
		c.postgres, c.sqlite = "text", "TEXT"
	case reflect.Int64:
		c.postgres, c.sqlite = "bigint", "INTEGER"
	default:
		c.postgres, c.sqlite = "timestamptz", "TEXT"
	}
	switch {
	case i == 0: // task_id
		c.postgres, c.sqlite = c.postgres+" PRIMARY KEY", c.sqlite+" PRIMARY KEY NOT NULL"
	case required && !c.optional:
		c.postgres, c.sqlite = c.postgres+" NOT NULL", c.sqlite+" NOT NULL"
	}
	return c
}

// value is what a database is given.
func (c *column) value(r *flat.Row) any {
	switch v := reflect.ValueOf(r).Elem().Field(c.field).Interface().(type) {
	case string:
		if v == "" && c.optional {
			return nil
		}
		return clean(v)
	case time.Time:
		return v.UTC()
	default:
		return v
	}
}

// clean makes s what PostgreSQL can store: one answer that has a zero byte, or is no UTF-8, must not hold up all that come after it.
func clean(s string) string {
	return strings.ReplaceAll(strings.ToValidUTF8(s, "\uFFFD"), "\x00", "\uFFFD")
}

// createTable is the statement that makes a table when it is missing.
func createTable(table string, typ func(c *column) string) string {
	defs := make([]string, len(columns))
	for i := range columns {
		defs[i] = columns[i].name + " " + typ(&columns[i])
	}
	return "CREATE TABLE IF NOT EXISTS " + table + " (" + strings.Join(defs, ", ") + ")"
}

// quoted is a table's name, with its schema, as an identifier of SQL. It has letters, digits and _ alone: see sink.Definition.
func quoted(table string) string { return `"` + strings.ReplaceAll(table, ".", `"."`) + `"` }
