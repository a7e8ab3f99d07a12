package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node"
)

// repairingEngine answers a question "A then B" with A, and with B after a failed check.
func repairingEngine(t *testing.T) node.EngineConfig {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var q struct {
			Messages []struct{ Role, Content string }
		}
		if json.NewDecoder(r.Body).Decode(&q) != nil || len(q.Messages) == 0 {
			fmt.Fprint(w, `{"data":[{"id":"repairing"}]}`)
			return
		}
		last := len(q.Messages) - 1
		answer, _, _ := strings.Cut(q.Messages[last].Content, " then ")
		if strings.Contains(answer, "fails the check") && !strings.Contains(answer, "JSON") {
			_, answer, _ = strings.Cut(q.Messages[last-2].Content, " then ")
		}
		fmt.Fprintf(w, `{"choices":[{"message":{"content":%q},"finish_reason":"stop"}]}`, answer)
	}))
	t.Cleanup(server.Close)
	return node.EngineConfig{URL: server.URL + "/v1"}
}

func TestChecksRepairAndReport(t *testing.T) {
	x := newTables(t, repairingEngine(t))
	path := x.file("in.csv", "first,second,limit\n3,4,5\n3,4,2\nx,4,5\n,4,5\n9,4,5\n3,4,5\n")
	recipe := filepath.Join(x.dir, "recipe.yaml")
	out, told, err := x.run(t.Context(), "", path, "--ask", "n={first} then {second}", "--save-recipe", recipe,
		"--check", `{N} matches \d`, "--check", "{n} <= {limit}",
		"--ask", `{{"total": 0}} then {{"total": {n}}}`, "--columns", "total: integer", "--check", "{total} = {second} + {limit} - 5")
	require.Equal(t, cli.ExitTasks, cli.Code(err), told)
	rows := strings.Split(out, "\n")
	require.Equal(t, "first,second,limit,n,total,errors", rows[0])
	require.Contains(t, rows[1], `3,4,5,3,,"total: the answer fails the check {total} = {second} + {limit} - 5: total is ""3""`)
	require.Contains(t, rows[2], `3,4,2,,,"n: the answer fails the check {n} <= {limit}: n is ""4"", limit is ""2""; total: not asked`)
	require.Equal(t, []string{"x,4,5,4,4,", ",4,5,4,4,", "9,4,5,4,4,", rows[1]}, rows[3:7])

	again, told, _ := x.run(t.Context(), "", path, "--recipe", recipe)
	require.Equal(t, out, again)
	require.Contains(t, told, " 0 answered, 3 failed, 8 reused", "only the failed cells are asked again")

	for check, want := range map[string]string{"{first} > 1": "names no column that a question fills", "{n} matches (": "invalid pattern",
		"{n} > {limt}": `names the column "limt"`} {
		_, _, err := x.run(t.Context(), "", path, "--ask", "n={first}", "--check", check)
		require.ErrorContains(t, err, want)
		require.Equal(t, cli.ExitUsage, cli.Code(err))
	}
	_, told, _ = x.eval(path, "--ask", "n={first}", "--check", "{n} = {limit}", "--truth", "n=limit")
	require.Contains(t, told, "which has the right answers")
}
