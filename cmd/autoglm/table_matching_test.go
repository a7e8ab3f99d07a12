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

	"github.com/open-autoglm/autoglm/node"
)

// comparingEngine takes each pair for the same, and refuses a pair with Paris.
func comparingEngine(t *testing.T) node.EngineConfig {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var q struct{ Messages []struct{ Content string } }
		switch {
		case json.NewDecoder(r.Body).Decode(&q) != nil || len(q.Messages) == 0:
			fmt.Fprint(w, `{"data":[{"id":"comparing"}]}`)
		case strings.Contains(q.Messages[len(q.Messages)-1].Content, "Paris"):
			http.Error(w, `{"error":{"message":"not about Paris"}}`, http.StatusBadRequest)
		default:
			fmt.Fprint(w, `{"choices":[{"message":{"content":"{\"same\": \"yes\"}"},"finish_reason":"stop"}]}`)
		}
	}))
	t.Cleanup(server.Close)
	return node.EngineConfig{URL: server.URL + "/v1"}
}

func TestMergeSimilarAndMatch(t *testing.T) {
	x := newTables(t, comparingEngine(t))
	orders := x.file("orders.csv", "Buyer\nGlobex Intl.\nStore 12\nGlobex International\nStore 13\n")
	out, told := x.must(orders, "--merge-similar", "Buyer")
	require.Equal(t, "Buyer,Buyer_group,Buyer_merged,Buyer_decided_by\nGlobex Intl.,1,Globex International,model\n"+
		"Store 12,2,Store 12,text\nGlobex International,1,Globex International,text\nStore 13,3,Store 13,text\n", out)
	require.Contains(t, told, "Buyer: 4 different values form 3 groups; the model compared 1 pairs")
	require.Contains(t, told, "no embedding model is served")

	customers := x.file("customers.csv", "id;Company\n7;STORE 13\n8;Globex International\n")
	recipe := filepath.Join(t.TempDir(), "match.yaml")
	x.must("--match-on", "Buyer=Company", "--match-copy", "id", "--save-recipe", recipe)
	out, _ = x.must(orders, "--recipe", recipe, "--match", customers)
	require.Equal(t, "Buyer,match_row,match_value,match_id,match_decided_by\nGlobex Intl.,2,Globex International,8,model\n"+
		"Store 12,,,,text\nGlobex International,2,Globex International,8,text\nStore 13,1,STORE 13,7,text\n", out)

	for want, args := range map[string][]string{
		"--match: is missing":                      {orders, "--recipe", recipe},
		"--match-on: is missing":                   {orders, "--match", customers},
		`"Buyer", which the second table does not`: {orders, "--match", customers, "--match-on", "Buyer"},
		`--merge-similar: names the column "Byer"`: {orders, "--merge-similar", "Byer"},
		"which the output would replace":           {orders, "--match", customers, "--out", customers},
		"1 questions about pairs have no answer":   {x.file("cities.csv", "City\nParis\nPariss\n"), "--merge-similar", "City"},
	} {
		_, _, err := x.run(t.Context(), "", args...)
		require.ErrorContains(t, err, want)
	}
}
