package dest

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"path/filepath"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/open-autoglm/autoglm/actors/sink"
	"github.com/open-autoglm/autoglm/actors/sink/sinkactor"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	connectWithin = 15 * time.Second
	closeWithin   = 2 * time.Second
)

// postgres inserts each batch with one statement, which is all or nothing. A row that is there stays as it is.
type postgres struct {
	conn    *pgx.Conn
	key     string
	table   table
	charset charset
}

func (p Policy) openPostgres(ctx context.Context, t *sink.Target, d *sink.Definition, password string) (sinkactor.Destination, error) {
	q := url.Values{"application_name": {"autoglm"}}
	for name, v := range t.Params {
		q[name] = v
	}
	u := url.URL{Scheme: "postgres", User: url.User(t.User), Host: t.Host, Path: "/" + t.Path, RawQuery: q.Encode()}
	if filepath.IsAbs(t.Host) {
		u.Host = ""
	}
	c, err := pgx.ParseConfig(u.String())
	if err != nil {
		return nil, fault.New(fault.Invalid, "sink.open", t.Host, "the URL is not valid for PostgreSQL: %w", err)
	}
	if password != "" {
		c.Password = password
	}
	c.RuntimeParams["client_encoding"] = "UTF8" // else a server takes texts as they are for its own encoding, LATIN1 for example
	c.ConnectTimeout = connectWithin
	c.DefaultQueryExecMode = pgx.QueryExecModeExec // no prepared statements: a pooler in between may not know them
	conn, err := pgx.ConnectConfig(ctx, c)
	if err != nil {
		return nil, refusedByPostgres(t.Host, err)
	}
	pg := &postgres{conn: conn, key: t.Host + "/" + t.Path, table: p.newTable(d.Name, d.Table), charset: charset{}}
	if err := pg.prepare(ctx, d.Table); err != nil {
		return nil, errFirst(refusedByPostgres(pg.key, err), pg.Close())
	}
	return pg, nil
}

// prepare makes the table, unless it is there: CREATE TABLE wants a right that a role which only inserts need not have.
func (p *postgres) prepare(ctx context.Context, table string) error {
	var there bool
	if err := p.conn.QueryRow(ctx, "SELECT to_regclass($1) IS NOT NULL", quoted(table)).Scan(&there); err != nil || there {
		return err
	}
	_, err := p.conn.Exec(ctx, createTable(quoted(table), func(c *column) string { return c.postgres }))
	return err
}

func (*postgres) typeOf(c *column) string {
	typ, _, _ := strings.Cut(c.postgres, " ")
	return typ
}

func (p *postgres) describe(ctx context.Context) (map[string]string, error) {
	const query = `SELECT attname::text, CASE
		WHEN attnotnull OR atthasdef OR NOT has_column_privilege(attrelid, attnum, 'INSERT')
			OR EXISTS (SELECT 1 FROM pg_constraint WHERE conrelid = attrelid AND attnum = ANY (conkey)) THEN ''
		ELSE replace(format_type(atttypid, atttypmod), 'timestamp with time zone', 'timestamptz') END
		FROM pg_attribute WHERE attrelid = to_regclass($1) AND attnum > 0 AND NOT attisdropped`
	rows, err := p.conn.Query(ctx, query, p.table.name)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	return scanTypes(rows)
}

// alter waits only briefly for its lock, because all new queries of the table wait behind it. The
// two statements form one transaction.
func (p *postgres) alter(ctx context.Context, statement string) error {
	_, err := p.conn.Exec(ctx, "SET LOCAL lock_timeout = '2s'; "+statement)
	return err
}

// Write inserts the rows that are not there. Characters that the database's encoding lacks are escaped.
func (p *postgres) Write(ctx context.Context, _ string, batch []sinkactor.Item) error {
	p.table.update(ctx, p)
	err := p.write(ctx, batch)
	if sqlState(err) == untranslatable {
		if err = p.charset.learn(ctx, p.conn.PgConn(), p.charset.unknown(batch)); err == nil {
			err = p.write(ctx, batch)
		}
	}
	if err != nil {
		return refusedByPostgres(p.key, err)
	}
	return nil
}

func (p *postgres) write(ctx context.Context, batch []sinkactor.Item) error {
	args, arrays := make([]any, len(p.table.written)), make([]string, len(p.table.written))
	for i, c := range p.table.written {
		args[i], arrays[i] = p.arrayOf(c, batch), fmt.Sprintf("$%d::%s[]", i+1, p.typeOf(&c))
	}
	_, err := p.conn.Exec(ctx, p.table.insert("SELECT * FROM unnest("+strings.Join(arrays, ", ")+")"), args...)
	return err
}

// arrayOf is a column of the batch as one parameter.
func (p *postgres) arrayOf(c column, batch []sinkactor.Item) any {
	switch p.typeOf(&c) {
	case "bigint":
		return array(c, batch, func(v any) int64 { return v.(int64) })
	case "timestamptz":
		return array(c, batch, func(v any) time.Time { return v.(time.Time) })
	}
	return array(c, batch, func(v any) *string {
		s, ok := v.(string)
		if !ok {
			return nil
		}
		s = p.charset.escape(s)
		return &s
	})
}

func array[T any](c column, batch []sinkactor.Item, of func(any) T) []T {
	vs := make([]T, len(batch))
	for i := range batch {
		vs[i] = of(c.value(&batch[i].Row))
	}
	return vs
}

// untranslatable is the SQLSTATE of a text with a character that the database's encoding lacks.
const untranslatable = "22P05"

// sqlState is the server's code of an error, "" where it is not the server's.
func sqlState(err error) string {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code
	}
	return ""
}

func refusedByPostgres(key string, err error) *fault.Error {
	return unavailable(key, err).WithRemedy("%s", remedyPostgres(sqlState(err)))
}

// remedyPostgres says what to do about an error of the server, by its SQLSTATE; "" where its message says enough.
func remedyPostgres(state string) string {
	switch state {
	case "28000", "28P01":
		return "check the role, its password and pg_hba.conf"
	case "3D000":
		return "create the database, with ENCODING 'UTF8'"
	case "42501":
		return "grant the role INSERT and SELECT on the table, or CREATE on its schema"
	case "42703", "42804", "42P10":
		return "the table has other columns or no primary key: create the sink with another table"
	case "25006":
		return "name the primary server in the sink's URL, not a standby"
	case "53100":
		return "free space on the server's disk"
	case untranslatable:
		return "write to a database with ENCODING 'UTF8'"
	}
	return ""
}

// Close says goodbye, or hangs up.
func (p *postgres) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), closeWithin)
	defer cancel()
	return p.conn.Close(ctx)
}

// errFirst is what went wrong, whatever cleaning up says.
func errFirst(err, _ error) error { return err }
