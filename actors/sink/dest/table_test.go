package dest

import (
	"bytes"
	"database/sql"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/sink"
	"github.com/open-autoglm/autoglm/actors/sink/internal/pgtest"
	"github.com/open-autoglm/autoglm/actors/sink/sinkactor"
	"github.com/open-autoglm/autoglm/actors/task/result/flat"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// These are the statements with which version f3a007b creates a table. Never change them.
const (
	releasedPostgres = `CREATE TABLE IF NOT EXISTS %s (task_id text PRIMARY KEY, batch_id text, custom_id text, state text NOT NULL, ` +
		`model text, prompt text, answer text, finish_reason text, prompt_tokens bigint NOT NULL, completion_tokens bigint NOT NULL, ` +
		`created_at timestamptz NOT NULL, ended_at timestamptz NOT NULL, attempts bigint NOT NULL, error_kind text, ` +
		`error_message text, metadata text, response text)`
	releasedSQLite = `CREATE TABLE IF NOT EXISTS %s (task_id TEXT PRIMARY KEY NOT NULL, batch_id TEXT, custom_id TEXT, ` +
		`state TEXT NOT NULL, model TEXT, prompt TEXT, answer TEXT, finish_reason TEXT, prompt_tokens INTEGER NOT NULL, ` +
		`completion_tokens INTEGER NOT NULL, created_at TEXT NOT NULL, ended_at TEXT NOT NULL, attempts INTEGER NOT NULL, ` +
		`error_kind TEXT, error_message TEXT, metadata TEXT, response TEXT)`
)

const testPassword = "password-of-the-test"

// useColumns replaces the columns of this package until the test ends.
func useColumns(t *testing.T, cs []column) {
	before := columns
	t.Cleanup(func() { columns = before })
	columns = cs
}

// withLaterColumns returns the required columns and a later column of each type.
func withLaterColumns() []column {
	later := func(name, source string) column { return newColumn(name, slices.Index(flat.Columns(), source), false) }
	return append(slices.Clone(columns[:requiredColumns]),
		later("later_text", "answer"), later("later_number", "attempts"), later("later_time", "ended_at"))
}

func TestRequiredColumnsAreThoseOfTheRelease(t *testing.T) {
	useColumns(t, columns[:requiredColumns])
	const hint = "existing tables have these columns: add new fields at the end of flat.Row"
	require.Equal(t, releasedPostgres, createTable("%s", func(c *column) string { return c.postgres }), hint)
	require.Equal(t, releasedSQLite, createTable("%s", func(c *column) string { return c.sqlite }), hint)
}

// testTable is a table with the definition of its sink and a connection of its owner.
type testTable struct {
	*testing.T
	run    func(statement string) error
	scan   func(query string, into *string) error
	def    sink.Definition
	policy Policy
	log    bytes.Buffer
}

// exec runs a statement in which %s stands for the table.
func (t *testTable) exec(statement string) {
	t.Helper()
	require.NoError(t, t.run(strings.ReplaceAll(statement, "%s", quoted(t.def.Table))))
}

func (t *testTable) open() sinkactor.Destination {
	t.Helper()
	require.NoError(t, t.def.Validate())
	t.policy.Log = slog.New(slog.NewTextHandler(&t.log, nil))
	out, err := t.policy.Open(t.Context(), &t.def, "l")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, out.Close()) })
	return out
}

func items(ids ...string) (batch []sinkactor.Item) {
	at := time.Unix(1_700_000_000, 0)
	for _, id := range ids {
		row := flat.Row{TaskID: id, State: "completed", Answer: "to " + id, Attempts: 2, CreatedAt: at, EndedAt: at}
		batch = append(batch, sinkactor.Item{Row: row})
	}
	return batch
}

func (t *testTable) write(out sinkactor.Destination, ids ...string) {
	t.Helper()
	require.NoError(t, out.Write(t.Context(), "o", items(ids...)))
}

// ids returns the ids of the rows that satisfy a condition, in order.
func (t *testTable) ids(condition string) []string {
	t.Helper()
	var ids string
	query := "SELECT coalesce(string_agg(task_id, ' ' ORDER BY task_id), '') FROM " + quoted(t.def.Table) + " WHERE " + condition
	require.NoError(t, t.scan(query, &ids))
	return strings.Fields(ids)
}

func (t *testTable) warnings() int { return strings.Count(t.log.String(), "level=WARN") }

// complete is the condition for a row that has the values of all later columns.
const complete = "later_text = answer AND later_number = attempts AND later_time = ended_at"

// testLaterColumns runs the cases that are the same in both databases.
func testLaterColumns(t *testing.T, released string, newTable func(*testing.T) *testTable) {
	older, newer := columns[:requiredColumns], withLaterColumns()
	useColumns(t, newer)
	for name, create := range map[string]string{"released table": released, "new table": "SELECT 1"} {
		t.Run("rolling upgrade with a "+name, func(t *testing.T) {
			tab := newTable(t)
			tab.exec(create)
			newNode := tab.open()
			columns = older
			oldNode := tab.open()
			tab.write(oldNode, "a")
			columns = newer
			tab.write(newNode, "a", "b") // The row "a" is delivered again.
			columns = older
			tab.write(oldNode, "b", "c")
			columns = newer
			tab.write(tab.open(), "d")
			require.Equal(t, []string{"a", "b", "c", "d"}, tab.ids("answer = 'to ' || task_id"))
			require.Equal(t, []string{"b", "d"}, tab.ids(complete))
			require.Zero(t, tab.warnings(), tab.log.String())
		})
	}
	for _, own := range []string{"INTEGER", "TEXT NOT NULL DEFAULT 'own'", "TEXT DEFAULT 'own'"} {
		t.Run("column of the user: "+own, func(t *testing.T) {
			tab := newTable(t)
			tab.exec(released)
			tab.exec("ALTER TABLE %s ADD COLUMN reviewed TEXT DEFAULT 'no'")
			tab.exec("ALTER TABLE %s ADD COLUMN LATER_TEXT " + own)
			out := tab.open()
			tab.write(out, "a")
			tab.write(out, "b")
			untouched := "coalesce(CAST(later_text AS TEXT), 'own') = 'own' AND reviewed = 'no'"
			require.Equal(t, []string{"a", "b"}, tab.ids(untouched+" AND later_number = 2"))
			require.Equal(t, 1, tab.warnings(), tab.log.String())
			require.Contains(t, tab.log.String(), `column=later_text err="the column has another type`)

			tab.exec("ALTER TABLE %s RENAME COLUMN later_text TO own")
			tab.write(out, "c")
			require.Equal(t, []string{"c"}, tab.ids(complete))
		})
	}
	t.Run("another table is not altered", func(t *testing.T) {
		tab := newTable(t)
		tab.exec("CREATE TABLE %s (task_id TEXT PRIMARY KEY)")
		require.Contains(t, fault.RemedyOf(tab.open().Write(t.Context(), "o", items("a"))), "another table")
		tab.exec("ALTER TABLE %s ADD COLUMN later_text TEXT") // This fails if the column exists.
	})
}

func TestLaterColumnsInSQLite(t *testing.T) {
	testLaterColumns(t, releasedSQLite, func(t *testing.T) *testTable {
		dir := t.TempDir()
		db, err := sql.Open("sqlite", dir+"/r.db")
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, db.Close()) })
		def := sink.Definition{Name: "s", URL: "sqlite://" + dir + "/r.db", Table: "results"}
		return &testTable{T: t, def: def, policy: Policy{AllowedDirs: []string{dir}},
			run:  func(statement string) error { _, err := db.Exec(statement); return err },
			scan: func(query string, into *string) error { return db.QueryRow(query).Scan(into) }}
	})
}

func TestLaterColumnsInPostgres(t *testing.T) {
	server := pgtest.New(t, testPassword)
	db := server.Connect()
	defer db.Close(t.Context())
	// The table in the schema "public" has the same name as those of the sinks, but other columns.
	_, err := db.Exec(t.Context(), "CREATE TABLE results (later_text text); CREATE ROLE inserter LOGIN PASSWORD '"+testPassword+"'")
	require.NoError(t, err)
	schemas := 0
	newTable := func(t *testing.T) *testTable {
		schemas++
		tab := &testTable{T: t,
			run:    func(statement string) error { _, err := db.Exec(t.Context(), statement); return err },
			scan:   func(query string, into *string) error { return db.QueryRow(t.Context(), query).Scan(into) },
			def:    sink.Definition{Name: "s", URL: server.URL, PasswordEnv: "SINK_PASSWORD", Table: fmt.Sprintf("s%d.results", schemas)},
			policy: Policy{Allow: []string{"127.0.0.1"}, Env: func(string) (string, bool) { return testPassword, true }}}
		tab.exec(fmt.Sprintf("CREATE SCHEMA s%d; GRANT USAGE ON SCHEMA s%[1]d TO inserter", schemas))
		return tab
	}
	testLaterColumns(t, releasedPostgres, newTable)

	const addAll = "ALTER TABLE %s ADD later_text text, ADD later_number bigint, ADD later_time timestamptz"
	t.Run("role that may only insert", func(t *testing.T) {
		tab := newTable(t)
		tab.def.URL = strings.Replace(tab.def.URL, "writer", "inserter", 1)
		tab.exec(releasedPostgres + "; GRANT INSERT, SELECT ON %s TO inserter")
		out := tab.open()
		tab.write(out, "a")
		tab.write(out, "a", "b")
		require.Equal(t, 3, tab.warnings(), tab.log.String())
		require.Contains(t, tab.log.String(), `column=later_text err="ERROR: must be owner`)
		for line := range strings.Lines(tab.log.String()) {
			_, remedy, _ := strings.Cut(line, "owner of the table: ")
			tab.exec(strings.NewReplacer(`\"`, `"`, "\"\n", "").Replace(remedy))
		}
		tab.write(out, "c")
		require.Equal(t, []string{"a", "b", "c"}, tab.ids("true"))
		require.Equal(t, []string{"c"}, tab.ids(complete))
	})
	t.Run("role with rights for single columns", func(t *testing.T) {
		tab := newTable(t)
		tab.def.URL = strings.Replace(tab.def.URL, "writer", "inserter", 1)
		granted := strings.Join(flat.Columns()[:requiredColumns], ", ") + ", later_number"
		tab.exec(releasedPostgres + ";" + addAll + "; GRANT SELECT, INSERT (" + granted + ") ON %s TO inserter")
		tab.write(tab.open(), "a")
		require.Equal(t, []string{"a"}, tab.ids("later_number = 2 AND later_text IS NULL"))
		require.Equal(t, 2, tab.warnings(), tab.log.String())
	})
	t.Run("column with a constraint", func(t *testing.T) {
		tab := newTable(t)
		tab.exec(releasedPostgres + "; ALTER TABLE %s ADD later_text text CHECK (later_text IN ('yes', 'no'))")
		tab.write(tab.open(), "a")
		require.Equal(t, []string{"a"}, tab.ids("later_number = 2 AND later_text IS NULL"))
	})
	t.Run("long query of a reader", func(t *testing.T) {
		useColumns(t, columns[:requiredColumns+1])
		tab := newTable(t)
		tab.exec(releasedPostgres)
		tab.exec("BEGIN")
		tab.exec("SELECT * FROM %s")
		tab.write(tab.open(), "a")
		require.Contains(t, tab.log.String(), "lock timeout")
		tab.exec("COMMIT")
		tab.write(tab.open(), "b")
		require.Equal(t, []string{"a", "b"}, tab.ids("true"))
		require.Equal(t, []string{"b"}, tab.ids("later_text = answer"))
	})
}
