package main

import (
	"encoding/csv"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/node"
)

func tableRows(t *testing.T, path string) [][]string {
	t.Helper()
	f, err := os.Open(path)
	require.NoError(t, err)
	defer f.Close()
	r := csv.NewReader(f)
	rows, err := r.ReadAll()
	require.NoError(t, err)
	rows[0][0] = strings.TrimPrefix(rows[0][0], "\ufeff")
	return rows
}

// TestARealTableIsRepaired: an engine that knows the right values answers for whole rows. The wrong cells are repaired, and all others are as they were.
func TestARealTableIsRepaired(t *testing.T) {
	data := "../../actors/pipeline/testdata/"
	dirty := tableRows(t, data+"hospital-100.csv")
	columns := dirty[0]
	want := [][]string{columns}
	for _, row := range dirty[1:] {
		want = append(want, slices.Clone(row))
	}
	corrections := tableRows(t, data+"hospital-100-corrections.csv")[1:]
	require.Greater(t, len(corrections), 40)
	for _, c := range corrections {
		row, err := strconv.Atoi(c[0])
		require.NoError(t, err)
		want[row+1][slices.Index(columns, c[1])] = c[2]
	}
	answers := map[string]string{}
	for i, row := range dirty[1:] {
		fields := map[string]string{}
		for c, name := range columns {
			fields[name] = want[i+1][c]
		}
		b, err := json.Marshal(fields)
		require.NoError(t, err)
		answers["Repair: "+strings.Join(row, "|")] = string(b)
	}
	engine := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			_, _ = w.Write([]byte(`{"data":[{"id":"repairer"}]}`))
			return
		}
		var q struct {
			Messages []struct{ Content string }
		}
		if json.NewDecoder(r.Body).Decode(&q) != nil || len(q.Messages) == 0 {
			http.Error(w, "no message", http.StatusBadRequest)
			return
		}
		_ = json.NewEncoder(w).Encode(map[string]any{"choices": []any{map[string]any{"finish_reason": "stop", "message": map[string]string{"role": "assistant", "content": answers[q.Messages[len(q.Messages)-1].Content]}}}})
	}))
	defer engine.Close()
	x := newTables(t, node.EngineConfig{URL: engine.URL + "/v1"})
	out := filepath.Join(x.dir, "clean.csv")
	_, told := x.must(data+"hospital-100.csv", "--ask", "Repair: {"+strings.Join(columns, "}|{")+"}", "--columns", strings.Join(columns, "; "), "--out", out)
	require.Contains(t, told, "100 answered, 0 failed")
	require.Equal(t, want, tableRows(t, out))
}
