package main

import (
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/node/hub"
	"github.com/open-autoglm/autoglm/node/hub/hubtest"
)

// serveModel starts a node with default settings and a model of the hub.
func serveModel(t *testing.T, name string) *session {
	hubtest.Model(t, name)
	s := newSession(t)
	s.defaults, s.env = true, append(s.env, hub.CacheEnv+"="+hubtest.Cache(t))
	s.serve(t, "autoglm serve --model "+name)
	return s
}

// output runs a command that must succeed, and returns its standard output.
func (s *session) output(t *testing.T, command string) string {
	var told strings.Builder
	cmd := s.command(t, command)
	cmd.Stderr = &told
	out, err := cmd.Output()
	require.NoError(t, err, "%s\n%s", command, &told)
	return string(out)
}

// The two tests with real models are not parallel, so that only one model is in memory.
func TestRealChatModel(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a real model")
	}
	s := serveModel(t, hubtest.Chat)
	require.Contains(t, s.output(t, "autoglm submit --prompt 'What is the capital of France?' --max-tokens 30 --wait"), "Paris")

	s.write(t, "in.csv", "Country\nItaly\nJapan\n")
	rows := jsonRows(t, s.output(t, "autoglm table in.csv --ask 'What is the capital of {Country}?' "+
		"--columns 'capital: Paris|Rome|Tokyo' --format jsonl"))
	require.Equal(t, []map[string]string{{"Country": "Italy", "capital": "Rome"}, {"Country": "Japan", "capital": "Tokyo"}}, rows)

	cut := s.output(t, "autoglm submit --prompt 'Tell a long story.' --max-tokens 3 --wait -o json")
	require.Regexp(t, `"incomplete": ?"cut_off"`, cut)
}

func TestRealEmbeddingModel(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a real model")
	}
	s := serveModel(t, hubtest.Embedding)
	var references []struct {
		Text   string
		Vector []float64
	}
	text, err := os.ReadFile("testdata/embeddings/all-MiniLM-L6-v2.json")
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &references))
	require.NotEmpty(t, references)
	var texts []string
	for _, r := range references {
		texts = append(texts, r.Text)
	}
	lowest := 1.0
	for i, vector := range s.embed(t, texts) {
		lowest = min(lowest, cosine(vector, references[i].Vector))
		require.GreaterOrEqual(t, lowest, 0.999, "%.60s", texts[i])
	}
	t.Logf("lowest cosine of %d texts: %.6f", len(texts), lowest)
}

// embed runs a batch with one line for each text, and returns the vectors.
func (s *session) embed(t *testing.T, texts []string) (vectors [][]float64) {
	var lines strings.Builder
	for i, text := range texts {
		body := map[string]string{"model": hubtest.Embedding, "input": text}
		line := map[string]any{"custom_id": fmt.Sprint(i), "method": http.MethodPost, "url": "/v1/embeddings", "body": body}
		require.NoError(t, json.NewEncoder(&lines).Encode(line))
	}
	s.write(t, "texts.jsonl", lines.String())
	var batch struct{ ID string }
	require.NoError(t, json.Unmarshal([]byte(s.output(t, "autoglm batch create texts.jsonl --endpoint /v1/embeddings --wait -o json")),
		&batch))
	s.output(t, "autoglm batch results "+batch.ID+" --out vectors.jsonl")
	out, err := os.ReadFile(filepath.Join(s.dir, "vectors.jsonl"))
	require.NoError(t, err)
	for line := range strings.Lines(string(out)) {
		var result struct {
			Response struct {
				Body struct {
					Data []struct{ Embedding []float64 }
				}
			}
		}
		require.NoError(t, json.Unmarshal([]byte(line), &result))
		require.Len(t, result.Response.Body.Data, 1)
		vectors = append(vectors, result.Response.Body.Data[0].Embedding)
	}
	require.Len(t, vectors, len(texts))
	return vectors
}

func cosine(a, b []float64) float64 {
	if len(a) != len(b) {
		return 0
	}
	var ab, aa, bb float64
	for i := range a {
		ab, aa, bb = ab+a[i]*b[i], aa+a[i]*a[i], bb+b[i]*b[i]
	}
	return ab / math.Sqrt(aa*bb)
}
