package actors_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors"
	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/persisttest"
)

// embedder is an engine whose "vector" of a text is the text. It answers nothing before open is
// closed, so that tasks wait. It lists the vectors in reverse order, and refuses the text "bad".
type embedder struct {
	textsMax int
	open     chan struct{}

	mu       sync.Mutex
	requests [][]string
}

func (e *embedder) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodGet {
		select {
		case <-e.open:
		default:
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		fmt.Fprint(w, `{"data":[{"id":"m"}]}`)
		return
	}
	var body struct{ Input json.RawMessage }
	_ = json.NewDecoder(r.Body).Decode(&body)
	texts := make([]string, 1)
	if json.Unmarshal(body.Input, &texts[0]) != nil {
		_ = json.Unmarshal(body.Input, &texts)
	}
	e.mu.Lock()
	e.requests = append(e.requests, texts)
	e.mu.Unlock()
	if len(texts) > e.textsMax || slices.Contains(texts, "bad") {
		http.Error(w, `{"error":{"message":"invalid input"}}`, http.StatusBadRequest)
		return
	}
	var data []any
	for i, text := range slices.Backward(texts) {
		data = append(data, map[string]any{"index": i, "embedding": text})
	}
	_ = json.NewEncoder(w).Encode(map[string]any{"model": "m", "data": data, "usage": map[string]int{"prompt_tokens": 3 * len(texts)}})
}

// embedAll submits a task for each input, lets the engine start, and returns the ended tasks.
func embedAll(t *testing.T, e *embedder, concurrency int, ids []string, inputs []any) (ended []task.Record) {
	e.open = make(chan struct{})
	server := httptest.NewServer(e)
	t.Cleanup(server.Close)
	h, err := engine.NewHTTP(engine.HTTPOptions{URL: server.URL})
	require.NoError(t, err)
	t.Cleanup(h.Close)
	sys := start(t, persisttest.NewStore(4),
		actors.Engine{Engine: h, Endpoints: task.Endpoints(), Concurrency: concurrency, Prefetch: concurrency})
	for i, id := range ids {
		body, err := json.Marshal(map[string]any{"input": inputs[i]})
		require.NoError(t, err)
		submit(t, sys, &task.Spec{ID: id, Endpoint: task.EndpointEmbeddings, Request: body})
	}
	close(e.open)
	for _, id := range ids {
		ended = append(ended, await(t, sys, id))
	}
	return ended
}

func vectorsOf(t *testing.T, r task.Record) (vectors []string) {
	require.Equal(t, task.Completed, r.State, "%+v", r.Error)
	var body struct {
		Data []struct {
			Index     int
			Embedding string
		}
	}
	require.NoError(t, json.Unmarshal(r.Answers[0].Body, &body))
	vectors = make([]string, len(body.Data))
	for _, d := range body.Data {
		vectors[d.Index] = d.Embedding
	}
	return vectors
}

func numbered(n int, prefixes ...string) (ids []string, inputs []any) {
	for i := range n {
		id := fmt.Sprint(prefixes[i%len(prefixes)], i)
		ids, inputs = append(ids, id), append(inputs, id)
	}
	return ids, inputs
}

func TestWaitingEmbeddingsShareRequests(t *testing.T) {
	for _, concurrency := range []int{1, 16} {
		e := &embedder{textsMax: 64}
		ids, inputs := numbered(1000, "/ann/t", "/bea/t")
		tokens := 0
		for i, r := range embedAll(t, e, concurrency, ids, inputs) {
			require.Equal(t, []string{ids[i]}, vectorsOf(t, r))
			tokens += r.Answers[0].PromptTokens
		}
		require.Equal(t, 3*len(ids), tokens, "the tasks have the tokens that the engine counted")
		t.Logf("concurrency %d: %d requests", concurrency, len(e.requests))
		require.Less(t, len(e.requests), len(ids)/5)
		for _, texts := range e.requests {
			require.False(t, slices.ContainsFunc(texts, func(s string) bool { return !strings.HasPrefix(s, texts[0][:5]) }),
				"two tenants: %v", texts)
		}
	}
}

func TestARefusedTextFailsOnlyItsTask(t *testing.T) {
	ids, inputs := numbered(100, "t")
	inputs[7], inputs[8] = "bad", []string{"one", "two", "three"}
	for i, r := range embedAll(t, &embedder{textsMax: 64}, 16, ids, inputs) {
		require.EqualValues(t, 1, r.Attempt)
		switch i {
		case 7:
			require.Equal(t, task.Failed, r.State)
			require.Equal(t, http.StatusBadRequest, r.Error.Status)
		case 8:
			require.Equal(t, inputs[i], vectorsOf(t, r))
		default:
			require.Equal(t, []string{ids[i]}, vectorsOf(t, r))
		}
	}
}

func TestTheLimitOfTextsOfAnEngineIsLearned(t *testing.T) {
	e := &embedder{textsMax: 10}
	ids, inputs := numbered(1000, "t")
	for i, r := range embedAll(t, e, 2, ids, inputs) {
		require.Equal(t, []string{ids[i]}, vectorsOf(t, r))
	}
	for _, texts := range e.requests[len(e.requests)-20:] {
		require.LessOrEqual(t, len(texts), e.textsMax)
	}
}
