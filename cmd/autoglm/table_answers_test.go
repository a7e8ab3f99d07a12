package main

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/node"
)

// scriptedEngine answers according to the last word of the prompt: "cut" is cut off unless the
// request has max_tokens, "empty" is empty, "long" counts too few prompt tokens, and "parameters"
// lists the parameters of the request. Other prompts are given back. The engine calls the hooks
// before each answer.
func scriptedEngine(t *testing.T, hooks ...func()) node.EngineConfig {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var q struct {
			Messages    []struct{ Content string } `json:"messages,omitempty"`
			MaxTokens   int                        `json:"max_tokens"`
			Temperature float64                    `json:"temperature"`
			Effort      string                     `json:"reasoning_effort"`
			TopK        int                        `json:"top_k"`
		}
		if json.NewDecoder(r.Body).Decode(&q) != nil {
			http.NotFound(w, r)
			return
		}
		for _, hook := range hooks {
			hook()
		}
		text, finish := q.Messages[len(q.Messages)-1].Content, "stop"
		switch text[strings.LastIndex(text, " ")+1:] {
		case "cut":
			if q.MaxTokens == 0 {
				finish = "length"
			}
		case "empty":
			text = " "
		case "long":
			text = "short"
		case "parameters":
			q.Messages = nil
			b, _ := json.Marshal(q)
			text = string(b)
		}
		_ = json.NewEncoder(w).Encode(map[string]any{"usage": map[string]int{"prompt_tokens": 9},
			"choices": []any{map[string]any{"finish_reason": finish, "message": map[string]string{"content": text}}}})
	}))
	t.Cleanup(server.Close)
	return node.EngineConfig{URL: server.URL, Models: []string{"m"}}
}

const sentParameters = `{"max_tokens":50,"temperature":0.5,"reasoning_effort":"low","top_k":20}`

var doubtfulTable = "Text\nfine\ncut\nempty\n" + strings.Repeat("word ", 2000) + "long\n"

func jsonRows(t *testing.T, lines string) (rows []map[string]string) {
	for line := range strings.Lines(lines) {
		var row map[string]string
		require.NoError(t, json.Unmarshal([]byte(line), &row))
		rows = append(rows, row)
	}
	return rows
}

// requireNotes checks the answers to doubtfulTable.
func requireNotes(t *testing.T, lines string) {
	t.Helper()
	rows := jsonRows(t, lines)
	require.Len(t, rows, 4)
	require.Equal(t, map[string]string{"Text": "fine", "q": "Say fine", "errors": "", "warnings": ""}, rows[0])
	require.Empty(t, rows[1]["q"], "a cut-off answer fills no cell")
	require.Regexp(t, `^q: .*cut off.*max_tokens.*began with "Say cut"`, rows[1]["errors"])
	require.Equal(t, "q: the answer is empty", rows[2]["errors"])
	require.Equal(t, "short", rows[3]["q"])
	require.Contains(t, rows[3]["warnings"], "q: truncated prompt")
}

func TestTableWithDoubtfulAnswers(t *testing.T) {
	t.Parallel()
	x := newTables(t, scriptedEngine(t))
	args := []string{x.file("in.csv", doubtfulTable), "--ask", "q=Say {Text}", "--format", "jsonl"}
	for _, summary := range []string{"2 answered, 2 failed, 0 reused", "1 answered, 2 failed, 1 reused"} {
		out, told, err := x.run(t.Context(), "", args...)
		require.ErrorContains(t, err, "2 questions have no answer")
		requireNotes(t, out)
		require.Contains(t, told, summary, "only a complete answer without a warning is reused")
		require.Contains(t, told, "warning for 1 answer: truncated prompt")
	}
	out, _, _ := x.run(t.Context(), "", append(args, "--max-tokens", "50")...)
	require.Equal(t, "Say cut", jsonRows(t, out)[1]["q"])

	var batch struct {
		ID       string
		Warnings int
	}
	file := x.upload(args[0])
	table := `{"questions":[{"column":"q","question":"Say {Text}"}]}`
	require.Equal(t, http.StatusOK, x.post("/v1/batches", `{"input_file_id":"`+file+`","table":`+table+`}`, &batch))
	require.NoError(t, json.Unmarshal(x.ended(batch.ID).Raw, &batch))
	require.Equal(t, 3, batch.Warnings)
	content, _, _ := x.get("/v1/batches/" + batch.ID + "/content?format=jsonl")
	requireNotes(t, string(content))
}

func TestAnInterruptedTableKeepsAnswersWithWarnings(t *testing.T) {
	t.Parallel()
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	var asked atomic.Int64
	x := newTables(t, scriptedEngine(t, interrupt, func() { asked.Add(1) }))
	args := []string{x.file("in.csv", "Text\n"+strings.Repeat("word ", 2000)+"long\n"), "--ask", "q=Say {Text}", "--format", "jsonl"}
	_, _, err := x.run(ctx, "", args...)
	require.Error(t, err)
	out, told := x.must(args...)
	require.Contains(t, told, "1 answered, 0 failed, 0 reused")
	require.EqualValues(t, 1, asked.Load())
	require.Contains(t, jsonRows(t, out)[0]["warnings"], "truncated prompt")
}

func TestTableParameters(t *testing.T) {
	t.Parallel()
	x := newTables(t, scriptedEngine(t))
	args := []string{x.file("in.csv", "Text\nparameters\n"), "--ask", "q=Say {Text}", "--format", "jsonl"}
	out, _ := x.must(append(args, "--max-tokens", "50", "--temperature", "0.5", "--reasoning-effort", "low", "--param", "top_k=20")...)
	require.JSONEq(t, sentParameters, jsonRows(t, out)[0]["q"])

	var batch struct{ ID string }
	table := `{"questions":[{"column":"q","question":"Say {Text}"}],"max_tokens":50,"temperature":0.5,` +
		`"reasoning_effort":"low","params":{"top_k":20}}`
	require.Equal(t, http.StatusOK, x.post("/v1/batches", `{"input_file_id":"`+x.upload(args[0])+`","table":`+table+`}`, &batch))
	x.ended(batch.ID)
	content, _, _ := x.get("/v1/batches/" + batch.ID + "/content?format=jsonl")
	require.JSONEq(t, sentParameters, jsonRows(t, string(content))[0]["q"])

	for flag, value := range map[string]string{"--max-tokens": "-1", "--temperature": "3", "--reasoning-effort": "much",
		"--param": "model=m"} {
		_, _, err := x.run(t.Context(), "", append(args, flag, value)...)
		require.ErrorContains(t, err, flag)
	}
	_, _, err := x.run(t.Context(), "", args[0], "--ask", "q=Greet {{Text}}")
	require.ErrorContains(t, err, "--ask: names no column")
}
