package sinkactor_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/sink"
	"github.com/open-autoglm/autoglm/actors/sink/dest"
	"github.com/open-autoglm/autoglm/actors/sink/internal/pgtest"
	"github.com/open-autoglm/autoglm/actors/sink/sinkactor"
	"github.com/open-autoglm/autoglm/actors/task/result/flat"
	"github.com/open-autoglm/autoglm/cluster/ports"
)

// reserve keeps a port for a server that is stopped and started, until the test ends.
func reserve(t *testing.T) *ports.Reservation {
	r, err := ports.Reserve("127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, r.Close()) })
	return r
}

// TestEncodingsOfDatabases: a text is in a database as it is, and a character that the database cannot hold as JSON escapes it.
func TestEncodingsOfDatabases(t *testing.T) {
	s := pgtest.New(t, secretValue)
	const text = "Zürich £ ñ € 雪 🎿 日本 \x00 \xff \\"
	for encoding, want := range map[string]string{
		"UTF8":      "Zürich £ ñ € 雪 🎿 日本 \uFFFD \uFFFD \\",
		"SQL_ASCII": "Zürich £ ñ € 雪 🎿 日本 \uFFFD \uFFFD \\",
		"LATIN1":    `Zürich £ ñ \u20ac \u96ea \ud83c\udfbf \u65e5\u672c \ufffd \ufffd \`,
		"WIN1252":   `Zürich £ ñ € \u96ea \ud83c\udfbf \u65e5\u672c \ufffd \ufffd \`,
		"EUC_JP":    `Zürich \u00a3 ñ \u20ac 雪 \ud83c\udfbf 日本 \ufffd \ufffd \`,
	} {
		s.Create("db_"+strings.ToLower(encoding), encoding)
		d := sink.Definition{Name: "s", URL: s.URL, PasswordEnv: secretName}
		require.NoError(t, d.Validate())
		out, err := dest.Policy{Allow: []string{"127.0.0.1"}, Env: env}.Open(t.Context(), &d, "l")
		require.NoError(t, err)
		at := time.Unix(1_700_000_000, 0)
		for _, batch := range [][]string{{"plain"}, {"a", "雪", "雨"}, {"b", "風"}, {"雪", "c"}} { // the last one repeats a row
			items := make([]sinkactor.Item, len(batch))
			for i, id := range batch {
				items[i].Row = flat.Row{TaskID: id, State: "completed", Answer: text, Metadata: `{"k":"雪\""}`, CreatedAt: at, EndedAt: at}
			}
			require.NoError(t, out.Write(t.Context(), "o", items), encoding)
		}
		require.NoError(t, out.Close())

		c := s.Connect()
		rows, err := c.Query(t.Context(), "SELECT answer, (metadata::json)::text FROM autoglm_results")
		require.NoError(t, err)
		type pair struct{ Answer, Metadata string }
		all, err := pgx.CollectRows(rows, pgx.RowToStructByPos[pair])
		require.NoError(t, err)
		require.Len(t, all, 7, "%s: no two ids became one", encoding)
		for _, row := range all {
			require.Equal(t, want, row.Answer, encoding)
			var metadata map[string]string
			require.NoError(t, json.Unmarshal([]byte(row.Metadata), &metadata))
			require.Equal(t, map[string]string{"k": "雪\""}, metadata, encoding)
		}
		require.NoError(t, c.Close(t.Context()))
	}
}
