package engine

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
)

// TestUsageIsBounded: a tenant is charged no more than its request and the answer can have, whatever the engine counts.
func TestUsageIsBounded(t *testing.T) {
	chat := func(content string, maxTokens int) *Request {
		return &Request{Model: "glm", MaxTokens: maxTokens, Messages: []Message{{Role: "user", Content: content}}}
	}
	long := strings.Repeat("word ", 2000)
	for _, c := range []struct {
		name         string
		q            *Request
		text         string // of the answer
		prompt, out  int    // as counted
		reasons      int
		in, most     int // as charged: exactly, and at most
		outExactlyAs int // 0: see most
	}{
		{"as counted", chat("hello", 0), "yes", 12, 3, 0, 12, 3, 3},
		{"hidden system prompt and thoughts", chat("hello", 0), "yes", 3000, 2000, 0, 3000, 2000, 2000},
		{"a long prompt, a token a byte", chat(long, 0), "yes", 10000, 3, 0, 10000, 3, 3},
		{"nonsense", chat("hello", 0), "yes", 2_000_000_000, 2_000_000_000, 0, 6, 100, 0},
		{"max_tokens", chat("hello", 16), "yes", 12, 4000, 0, 12, 16, 16},
		{"thoughts that are counted apart", chat("hello", 0), "yes", 12, 90_000, 89_000, 12, 90_000, 90_000},
		{"nonsense in both", chat("hello", 0), "yes", 12, 2_000_000_000, 2_000_000_000, 12, 100, 0},
		{"whole request", raw(task.EndpointChat, `{"max_tokens":16}`), "yes", 2_000_000_000, 4000, 0, 4, 16, 16},
		{"with best_of", raw(task.EndpointCompletions, `{"max_tokens":16,"best_of":4}`), "yes", 1, 4000, 0, 1, 64, 64},
		{"that would overflow", raw(task.EndpointChat, `{"max_tokens":2000000000,"best_of":2000000000}`), "yes", 1, 50, 0, 1, 50, 50},
		{"an image behind a URL", raw(task.EndpointChat, `{"messages":[{"content":[{"image_url":{"url":"http://x/y"}}]}]}`), "yes", 16_000, 3, 0, 16_000, 3, 3},
		{"its name in a text", raw(task.EndpointChat, `{"messages":[{"content":"\"image_url\""}]}`), "yes", 16_000, 3, 0, 10, 3, 3},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := newHTTP(t, HTTPOptions{}, func(w http.ResponseWriter, _ *http.Request) {
				fmt.Fprintf(w, `{"choices":[{"message":{"content":%q},"finish_reason":"stop"}],"usage":{"prompt_tokens":%d,"completion_tokens":%d,"completion_tokens_details":{"reasoning_tokens":%d}}}`,
					c.text, c.prompt, c.out, c.reasons)
			})
			r, err := h.Do(t.Context(), c.q)
			require.NoError(t, err)
			require.Equal(t, c.in, r.PromptTokens)
			require.LessOrEqual(t, r.OutputTokens, c.most)
			if c.outExactlyAs > 0 {
				require.Equal(t, c.outExactlyAs, r.OutputTokens)
			}
		})
	}
}

// TestVectorsHaveNoOutputTokens: an answer of vectors is long, and its model wrote none of it.
func TestVectorsHaveNoOutputTokens(t *testing.T) {
	h := newHTTP(t, HTTPOptions{}, reply(200, `{"data":[{"embedding":[`+strings.Repeat("0.25,", 4000)+`1]}],"usage":{"prompt_tokens":3,"completion_tokens":9000}}`))
	r, err := h.Do(t.Context(), raw(task.EndpointEmbeddings, `{"input":"x"}`))
	require.NoError(t, err)
	require.Equal(t, []int{3, 0}, []int{r.PromptTokens, r.OutputTokens})
}
