package sqltool

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"modernc.org/libc"
	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tool"
	"github.com/open-autoglm/autoglm/actors/tool/sqltool/typed"
)

// dataSource is a database in memory that also sorts in memory. Without _dqs, SQLite would take an
// unknown column in double quotes for a string.
const dataSource = ":memory:?_dqs=0&_pragma=page_size(65536)&_pragma=journal_mode(off)&_pragma=temp_store(memory)"

var errQueryMemory = tooLarge("the query needs more memory than the limit").
	WithRemedy("end each recursion, give each join a condition, aggregate or add LIMIT, and avoid very long values")

// database is SQLite in the child process. It changes settings of the whole process, so a process
// can have only one.
type database struct {
	limits *limits
	tls    *libc.TLS
	conn   *sql.Conn

	tables   []TableInfo
	columns  []schema
	rounding rounding
	rows     int
	bytes    int64
}

func openDatabase(l *limits) (*database, error) {
	d := &database{limits: l, tls: libc.NewTLS()}
	// SQLite enforces a limit of its heap only if it counts its allocations. One goroutine uses
	// it, so it needs no locks.
	on := libc.NewVaList(int32(1))
	defer libc.Xfree(d.tls, on)
	if sqlite3.Xsqlite3_shutdown(d.tls)|sqlite3.Xsqlite3_config(d.tls, sqlite3.SQLITE_CONFIG_MEMSTATUS, on)|
		sqlite3.Xsqlite3_config(d.tls, sqlite3.SQLITE_CONFIG_SINGLETHREAD, 0) != sqlite3.SQLITE_OK {
		return nil, errors.New("SQLite cannot be configured")
	}
	sqlite3.Xsqlite3_hard_heap_limit64(d.tls, l.Database)
	db, err := sql.Open("sqlite", dataSource)
	if err == nil {
		d.conn, err = db.Conn(context.Background())
	}
	return d, err
}

// add creates a table with its rows.
func (d *database) add(t *typed.Table, info TableInfo) error {
	fields, s := t.Fields(), schema{table: info.Name}
	definitions := make([]string, len(fields))
	for i, f := range fields {
		s.columns = append(s.columns, f.Name)
		switch definitions[i] = QuoteName(f.Name); {
		case f.Name == t.RowNumber:
			definitions[i] += " INTEGER PRIMARY KEY"
		case f.Type == typed.Integer:
			definitions[i] += " INTEGER"
		case f.Type == typed.Number:
			definitions[i] += " REAL"
		default:
			definitions[i] += " TEXT"
		}
	}
	d.tables, d.columns, d.rows = append(d.tables, info), append(d.columns, s), d.rows+t.Rows
	d.rounding.include(t)
	name := QuoteName(info.Name)
	err := d.exec(fmt.Sprintf("BEGIN; CREATE TABLE %s (%s)", name, strings.Join(definitions, ", ")))
	if err == nil {
		statement := fmt.Sprintf("INSERT INTO %s VALUES (?%s)", name, strings.Repeat(", ?", len(fields)-1))
		err = d.conn.Raw(func(conn any) error { return insert(conn.(driver.Conn), statement, t) })
	}
	if err == nil {
		err = d.exec("COMMIT")
	}
	switch {
	case err == nil:
		return nil
	case codeOf(err) == sqlite3.SQLITE_NOMEM:
		return tablesTooLarge(d.limits.Database)
	}
	return invalid("the table %s cannot be loaded: %s", info.Name, messageOf(err)).WithRemedy("remove columns")
}

// insert uses the driver directly, because database/sql would convert and copy each value.
func insert(conn driver.Conn, statement string, t *typed.Table) error {
	prepared, err := conn.Prepare(statement)
	if err != nil {
		return err
	}
	defer prepared.Close()
	args := make([]driver.NamedValue, len(t.Fields()))
	for row := range t.All() {
		for i, v := range row {
			args[i] = driver.NamedValue{Ordinal: i + 1, Value: v}
		}
		if _, err := prepared.(driver.StmtExecContext).ExecContext(context.Background(), args); err != nil {
			return err
		}
	}
	return nil
}

func (d *database) exec(statements string) error {
	_, err := d.conn.ExecContext(context.Background(), statements)
	return err
}

// restrict prepares the database for untrusted queries. It cannot be changed afterwards.
func (d *database) restrict() error {
	_, err := sqlite.Limit(d.conn, sqlite3.SQLITE_LIMIT_ATTACHED, 0)
	if err = errors.Join(err, d.exec("PRAGMA query_only = 1")); err != nil {
		return err
	}
	d.bytes = sqlite3.Xsqlite3_memory_used(d.tls)
	limit := d.bytes + max(d.bytes, d.limits.Query)
	sqlite3.Xsqlite3_hard_heap_limit64(d.tls, limit)
	sqlite3.Xsqlite3_soft_heap_limit64(d.tls, limit) // The earlier hard limit has lowered it.
	return d.conn.Raw(func(conn any) error { return conn.(sqlite.AuthorizerRegisterer).RegisterAuthorizer(d.authorize) })
}

// authorize allows only reading, and no access to the internals of SQLite.
func (d *database) authorize(action sqlite.AuthorizerActionCode, table, function, _, _ string) sqlite.AuthorizerReturnCode {
	allowed := false
	switch table = strings.ToLower(table); action {
	case sqlite.AuthSelect, sqlite.AuthRecursive:
		allowed = true
	case sqlite.AuthFunction:
		allowed = !slices.Contains([]string{"load_extension", "fts3_tokenizer", "fts5", "sqlite_log"}, strings.ToLower(function))
	case sqlite.AuthRead:
		allowed = table != "sqlite_dbpage" && table != "dbstat" && !strings.HasPrefix(table, "pragma_") ||
			slices.ContainsFunc(d.tables, func(t TableInfo) bool { return strings.EqualFold(t.Name, table) })
	}
	if allowed {
		return sqlite.AuthorizerOK
	}
	return sqlite.AuthorizerDeny
}

// query returns the JSON of a Result.
func (d *database) query(q *queryRequest) (string, error) {
	result := Result{Columns: []string{}, Rows: [][]any{}, Tables: slices.Clone(d.tables)}
	if q.SQL != "" {
		for i := range result.Tables {
			result.Tables[i].Columns = nil
		}
		if err := d.run(q, &result); err != nil {
			return "", err
		}
	}
	output := encode(result)
	if len(output) > task.ToolOutputMax {
		return "", tool.TooLong("")
	}
	return output, nil
}

// run fills in the columns and as many rows as fit.
func (d *database) run(q *queryRequest, result *Result) error {
	rows, err := d.conn.QueryContext(context.Background(), q.SQL)
	if err != nil {
		return d.explain(err)
	}
	defer rows.Close()
	if result.Columns, err = rows.Columns(); err != nil {
		return d.explain(err)
	}
	space := task.ToolOutputMax - len(encode(result)) - len(`"truncated":true,`)
	for rows.Next() {
		if result.Truncated = len(result.Rows) == q.RowsMax; result.Truncated {
			break
		}
		row, size, err := d.scan(rows, len(result.Columns), space)
		if err != nil {
			return err
		}
		if space -= size; space < 0 {
			if result.Truncated = true; len(result.Rows) == 0 {
				return tooLarge("the first row of the result has more than %d bytes, which is the limit", task.ToolOutputMax).
					WithRemedy("select fewer columns, or shorten texts with substr()")
			}
			break
		}
		result.Rows = append(result.Rows, row)
	}
	return d.explain(rows.Err())
}

// scan returns the current row and its size in JSON. It may stop early if that is more than space.
func (d *database) scan(rows *sql.Rows, width, space int) (row []any, size int, err error) {
	row, targets := make([]any, width), make([]any, width)
	for i := range row {
		targets[i] = &row[i]
	}
	if err := rows.Scan(targets...); err != nil {
		return nil, 0, d.explain(err)
	}
	for i, value := range row {
		switch v := value.(type) {
		case float64:
			row[i] = d.rounding.apply(v)
		case []byte:
			return nil, 0, invalid("column %d of the result has binary data", i+1).WithRemedy("use hex() or CAST(… AS TEXT)")
		case string:
			if size += len(v); size > space {
				return nil, size, nil
			}
		}
	}
	return row, len(encode(row)) + 1, nil
}

// explain returns an error of SQLite with a remedy. A query fails in the same way each time, so no
// such error is retried.
func (d *database) explain(err error) error {
	if err == nil {
		return nil
	}
	message := messageOf(err)
	switch code := codeOf(err); {
	case code == sqlite3.SQLITE_NOMEM, code == sqlite3.SQLITE_TOOBIG, code == sqlite3.SQLITE_FULL:
		return errQueryMemory
	case code == sqlite3.SQLITE_AUTH, code == sqlite3.SQLITE_READONLY, strings.HasPrefix(message, "not authorized"):
		return errNotASelect
	}
	return invalid("the query is not valid: %.300s", message).WithRemedy("%s", remedyFor(message, d.columns))
}

func codeOf(err error) int {
	if e, ok := errors.AsType[*sqlite.Error](err); ok {
		return e.Code() & 0xff
	}
	return 0
}

// messageOf removes the name and the number of the code from an error of the driver.
func messageOf(err error) string {
	message := strings.TrimSuffix(err.Error(), fmt.Sprintf(" (%d)", codeOf(err)))
	return strings.TrimPrefix(message, "SQL logic error: ")
}

// encode returns JSON in which < and & stay readable for a model.
func encode(v any) string {
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(v) // A result has only texts and finite numbers.
	return strings.TrimSuffix(text.String(), "\n")
}
