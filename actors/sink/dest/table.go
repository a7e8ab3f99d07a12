package dest

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
)

// database is what table needs of PostgreSQL or SQLite.
type database interface {
	// typeOf returns the type of a column in this database, without constraints.
	typeOf(c *column) string
	// describe returns the types of the table's columns by their names. The type is empty if the
	// column has a default, or may reject a value or NULL.
	describe(ctx context.Context) (map[string]string, error)
	// alter runs an ALTER TABLE statement.
	alter(ctx context.Context, statement string) error
}

var (
	errMissing    = errors.New("the table lacks the column")
	errUnsuitable = errors.New("the column has another type, a default or a constraint, or the role may not insert into it")
)

// table decides which columns a sink writes. It always writes the required columns. It adds a later
// column to an older table if it can, and otherwise has the rows written without that column.
type table struct {
	name    string // quoted
	log     *slog.Logger
	written []column

	altered map[string]error  // outcome of ALTER TABLE by column; it locks the table, so a connection tries it once
	logged  map[string]string // why a column is not written, as last logged
}

func (p Policy) newTable(sinkName, name string) table {
	return table{name: quoted(name), log: cmp.Or(p.Log, slog.Default()).With("sink", sinkName, "table", name),
		written: columns[:requiredColumns], altered: map[string]error{}, logged: map[string]string{}}
}

// update sets written before each batch. While a later column is not written, update reads the
// table's definition each time, so that a repair takes effect at once. It never fails: if the
// database is down or the table lacks a required column, the insert reports that.
func (t *table) update(ctx context.Context, db database) {
	if len(t.written) == len(columns) {
		return
	}
	types, err := db.describe(ctx)
	if err == nil && len(absent(columns[:requiredColumns], types)) > 0 {
		return // This is not a table of results, so it must not be altered.
	}
	for _, c := range absent(columns[requiredColumns:], types) {
		if _, tried := t.altered[c.name]; !tried && err == nil {
			t.altered[c.name] = db.alter(ctx, t.addColumn(db, &c))
			types, err = db.describe(ctx) // Another node may have added the column first.
		}
	}
	t.written = slices.Clone(columns[:requiredColumns])
	for _, c := range columns[requiredColumns:] {
		remedy := "run as the owner of the table: " + t.addColumn(db, &c)
		switch typ, exists := types[c.name]; {
		case err != nil:
			t.warn(&c, err, "let the role read the definition of the table")
		case !exists:
			t.warn(&c, cmp.Or(t.altered[c.name], errMissing), remedy)
		case !strings.EqualFold(typ, db.typeOf(&c)):
			t.warn(&c, errUnsuitable, "grant INSERT on the column; or rename the column and "+remedy)
		default:
			t.written = append(t.written, c)
			if _, tried := t.altered[c.name]; tried || t.logged[c.name] != "" {
				t.log.Info("sink writes a new column", "column", c.name)
				delete(t.altered, c.name)
				delete(t.logged, c.name)
			}
		}
	}
}

// scanTypes reads the names and types of columns from the rows of either database driver.
func scanTypes(rows interface {
	Next() bool
	Scan(...any) error
	Err() error
}) (map[string]string, error) {
	types := map[string]string{}
	for rows.Next() {
		var name, typ string
		if err := rows.Scan(&name, &typ); err != nil {
			return nil, err
		}
		types[name] = typ
	}
	return types, rows.Err()
}

// absent returns the columns that types does not list.
func absent(cs []column, types map[string]string) []column {
	return slices.DeleteFunc(slices.Clone(cs), func(c column) bool { _, exists := types[c.name]; return exists })
}

func (t *table) addColumn(db database, c *column) string {
	return "ALTER TABLE " + t.name + " ADD COLUMN " + c.name + " " + db.typeOf(c)
}

// warn logs that a column is not written, once for each reason.
func (t *table) warn(c *column, reason error, remedy string) {
	if t.logged[c.name] != reason.Error() {
		t.logged[c.name] = reason.Error()
		t.log.Warn("sink writes its rows without a column", "column", c.name, "err", reason, "remedy", remedy)
	}
}

// insert returns the statement that inserts the written columns from source. Existing rows stay.
func (t *table) insert(source string) string {
	names := make([]string, len(t.written))
	for i, c := range t.written {
		names[i] = c.name
	}
	return "INSERT INTO " + t.name + " (" + strings.Join(names, ", ") + ") " + source + " ON CONFLICT (task_id) DO NOTHING"
}
