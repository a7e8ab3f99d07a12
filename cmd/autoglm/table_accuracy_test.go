package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

var topicWord = regexp.MustCompile(`(billing|other) \d+`)

// topicEngines serves the chat models large, small and broken, and the embedding model vectors. All
// find the topic of a text like "billing 7", but broken refuses each request. It counts the
// questions to large in asked, unless that is nil.
func topicEngines(t *testing.T, asked *atomic.Int64) []node.EngineConfig {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var q struct {
			Model    string
			Input    []string
			Messages []struct{ Content string }
		}
		if json.NewDecoder(r.Body).Decode(&q) != nil {
			http.NotFound(w, r)
			return
		}
		if q.Model == "broken" {
			http.Error(w, `{"error":{"message":"out of order"}}`, http.StatusBadRequest)
			return
		}
		if q.Model == "large" && asked != nil {
			asked.Add(1)
		}
		var data []any
		for i, text := range q.Input {
			vector := []int{strings.Count(text, "billing"), strings.Count(text, "other")}
			data = append(data, map[string]any{"index": i, "embedding": vector})
		}
		topic, _, _ := strings.Cut(topicWord.FindString(fmt.Sprint(q.Messages)), " ")
		choice := map[string]any{"finish_reason": "stop", "message": map[string]string{"content": `{"topic":"` + topic + `"}`}}
		_ = json.NewEncoder(w).Encode(map[string]any{"data": data, "choices": []any{choice}})
	}))
	t.Cleanup(server.Close)
	return []node.EngineConfig{{URL: server.URL, Models: []string{"large", "small", "broken", "vectors"}}}
}

// topicArguments returns a command line for a table with so many different rows, and one repeated.
func (x *tables) topicArguments(rows int, more ...string) []string {
	text := "Text\nbilling 0\n"
	for i := range rows {
		text += fmt.Sprintln([]string{"billing", "other"}[i%2], i)
	}
	return append([]string{x.file("in.csv", text), "--ask", "{Text}", "--columns", "topic: billing|other", "--model", "large"}, more...)
}

func TestTableWithAccuracy(t *testing.T) {
	t.Parallel()
	var asked atomic.Int64
	x := newTables(t, topicEngines(t, &asked)...)
	recipe := filepath.Join(x.dir, "recipe.yaml")
	args := x.topicArguments(200, "--accuracy", "0.8", "--embedding-model", "vectors", "--format", "jsonl", "--save-recipe", recipe)
	out, told := x.must(args...)
	by := map[string]int{}
	for _, row := range jsonRows(t, out) {
		require.Equal(t, strings.Fields(row["Text"])[0], row["topic"])
		by[row["topic_by"]]++
	}
	require.Equal(t, 201, by["model"]+by["classifier"])
	require.Greater(t, by["classifier"], 100)
	require.Contains(t, told, fmt.Sprintf("topic: a classifier on vectors filled %d of 201 cells", by["classifier"]))
	require.Contains(t, told, fmt.Sprintf("the model was asked %d of 200 different questions", asked.Load()))
	require.Contains(t, told, fmt.Sprintf(" %d answered, 0 failed, 0 reused, %d the same as another cell, %d predicted;",
		asked.Load(), int64(by["model"])-asked.Load(), by["classifier"]))

	var shown bytes.Buffer
	app := cli.New("test")
	app.Out = &shown
	root := newRoot(app)
	root.SetArgs([]string{"batch", "get", regexp.MustCompile(`batch_\w+`).FindString(told), "--server", "http://" + x.node.HTTPAddr()})
	require.NoError(t, root.ExecuteContext(t.Context()))
	require.Regexp(t, `(?s)at least [\d.]+ % of the cells agree.*\nbilling +\d+ +\d+ +\d+ of \d+`, shown.String())

	before, file := asked.Load(), filepath.Join(x.dir, "out.jsonl")
	printed, _ := x.must(args[0], "--recipe", recipe, "--out", file, "-o", "json")
	var summary struct {
		Asked, Predicted int
		Cascades         []client.Cascade
	}
	require.NoError(t, json.Unmarshal([]byte(printed), &summary))
	require.Equal(t, []int{0, by["classifier"], 1}, []int{summary.Asked, summary.Predicted, len(summary.Cascades)})
	require.GreaterOrEqual(t, summary.Cascades[0].Bound, 0.8)
	written, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, out, string(written), "the recipe gives the same table")
	require.Equal(t, before, asked.Load())

	out, told = x.must(x.topicArguments(150, "--accuracy", "0.8", "--first-model", "small", "--confidence")...)
	require.Contains(t, out, ",billing,,first_model\n")
	require.Regexp(t, `topic: small filled \d+ of 151 cells`, told)

	out, told = x.must(x.topicArguments(1, "--accuracy", "0.8", "--first-model", "small")...)
	require.Equal(t, "Text,topic,topic_by\nbilling 0,billing,model\nbilling 0,billing,model\n", out)
	require.Contains(t, told, "topic: the model was asked about all rows, because the table has too few")

	for message, flags := range map[string][]string{
		"--accuracy is 95":                         {"--accuracy", "95"},
		"--accuracy is missing, but --first-model": {"--first-model", "small"},
		"--first-model ":                           {"--accuracy", "0.9", "--first-model", "absent"},
		"--embedding-model ":                       {"--accuracy", "0.9", "--embedding-model", "absent"},
		"autoglm model load":                       {"--accuracy", "0.9"},
		"out of order":                             {"--accuracy", "0.9", "--first-model", "small", "--model", "broken"},
	} {
		_, _, err := x.run(t.Context(), "", x.topicArguments(150, flags...)...)
		require.Error(t, err, message)
		require.Contains(t, fault.Shown(err), message)
	}
}

func TestCascadeText(t *testing.T) {
	report := client.Cascade{Column: "topic", By: "first_model", HelperModel: "small", Cells: 1000, PredictedCells: 700, Saved: 0.7,
		Questions: 990, Asked: 290, Rounds: 4, Audited: 100, Agreed: 97, Bound: 0.95199, Values: []client.CascadeValue{
			{Value: "billing", AskedCells: 200, PredictedCells: 500, Audited: 70, Agreed: 70},
			{Value: "other", AskedCells: 90, PredictedCells: 200, Audited: 28, Agreed: 27},
			{Value: "legal", AskedCells: 7},
			{Value: "fraud", AskedCells: 3, Audited: 2},
		}}
	require.Equal(t, `topic: small filled 700 of 1000 cells (70.0 %)
  the model was asked 290 of 990 different questions, in 4 rounds
  audit: 97 of 100 random predictions agreed with the model; all 100 now have its answer
  with 95 % confidence, at least 95.19 % of the cells agree with the model

VALUE  BY MODEL  PREDICTED  AGREED IN AUDIT
fraud         3          0           0 of 2
other        90        200         27 of 28
legal         7          0      not audited
3 of 4 values; see the others

`, cascadeText(report, 3, "see the others"))
}
