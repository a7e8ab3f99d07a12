package engine

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
)

func TestTruncatedPrompts(t *testing.T) {
	prose := strings.Repeat("The invoice of March was paid in full. ", 1000) // 8,000 words, some 9,000 tokens
	chinese := strings.Repeat("三月的发票已经全部付清了。", 1000)                         // some 8,000 tokens
	for _, c := range []struct {
		name, text      string
		counted, cached int
		warns           bool
	}{
		{"whole", prose, 9000, 0, false},
		{"cut by Ollama", prose, 4095, 0, true},
		{"not counted", prose, 0, 0, false},
		{"cached, and counted apart", prose, 20, 8980, false},
		{"short", "The invoice of March", 1, 0, false},
		{"spaces", strings.Repeat(" ", 100_000), 800, 0, false},
		{"one long word", strings.Repeat("a", 100_000), 800, 0, false},
		{"lines", strings.Repeat("=", 100_000), 800, 0, false},
		{"base64", strings.Repeat("QUJDRA+/", 10_000), 40_000, 0, false},
		{"Chinese", chinese, 7000, 0, false},
		{"Chinese, cut", chinese, 1024, 0, true},
		{"Hindi", strings.Repeat("मार्च का चालान पूरा चुकाया गया। ", 500), 3500, 0, false},
		{"numbers", strings.Repeat("1,2,3,4\n", 1000), 8000, 0, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			res := &Response{PromptTokens: c.counted, cached: c.cached}
			require.Equal(t, c.warns, truncated(ask(c.text), res) != "")
			for endpoint, body := range map[string]any{
				task.EndpointChat:        map[string]any{"messages": []any{map[string]any{"content": 7}, map[string]any{"content": []any{map[string]any{"type": "text", "text": c.text}}}}},
				task.EndpointCompletions: map[string]any{"prompt": c.text},
				task.EndpointEmbeddings:  map[string]any{"input": []string{c.text[:0], c.text}},
				task.EndpointResponses:   map[string]any{"input": c.text},
			} {
				b, err := json.Marshal(body)
				require.NoError(t, err)
				require.Equal(t, c.warns, truncated(raw(endpoint, string(b)), res) != "", endpoint)
			}
		})
	}
}

// FuzzLeastTokens: no text has more words than an estimate by bytes could explain at all.
func FuzzLeastTokens(f *testing.F) {
	f.Add("a b")
	f.Add("\xff三月")
	f.Fuzz(func(t *testing.T, s string) {
		if n := leastTokens(s); n < 0 || n > float64(len(s)) {
			t.Fatalf("%v tokens of %d bytes", n, len(s))
		}
	})
}
