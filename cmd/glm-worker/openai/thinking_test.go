package openai

import (
	"encoding/json"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/cmd/glm-worker/chat"
	"github.com/open-autoglm/autoglm/cmd/glm-worker/engine/enginetest"
)

func TestSpellingsOfThinking(t *testing.T) {
	for body, want := range map[string]bool{
		`{}`: false, `{"reasoning_effort":null}`: false, `{"reasoning_effort":"none"}`: false, `{"reasoning_effort":"low"}`: true,
		`{"thinking":{"type":"enabled"}}`:                                           true,
		`{"thinking":{"type":"disabled"},"reasoning_effort":"high"}`:                false,
		`{"chat_template_kwargs":{"enable_thinking":true}}`:                         true,
		`{"chat_template_kwargs":{"thinking":false},"thinking":{"type":"enabled"}}`: false,
	} {
		var q chatRequest
		require.NoError(t, json.Unmarshal([]byte(body), &q))
		options, err := q.options()
		require.NoError(t, err)
		require.Equal(t, want, options.Think, body)
	}
}

func TestThinkingIsNoPartOfTheContent(t *testing.T) {
	m := &enginetest.Model{}
	m.Script = m.Tokenize("<think>why</think>\nso")
	h, s := serve(t, m, small, Limits{})
	template, err := chat.New(chat.Source{Architecture: "glm4", Template: "<think>"}, m)
	require.NoError(t, err)
	s.model.Load().Chat = template
	const request = `{"temperature":0,"messages":[{"role":"user","content":"x","reasoning_content":"y"}]`
	for extra, want := range map[string][]any{
		`,"reasoning_effort":"high"`:                                          {"why", "so", 12.0},
		`,"reasoning_effort":"high","response_format":{"type":"json_object"}`: {"why", "{}", 12.0},
		``: {"why", "so", 19.0}, // the model thinks unasked
		`,"response_format":{"type":"json_object"}`: {nil, "{}", 0.0},
	} {
		_, out, _ := post(t, h, "/v1/chat/completions", request+extra+"}")
		message := dig(out, "choices", 0, "message")
		require.Equal(t, want, []any{dig(message, "reasoning_content"), dig(message, "content"),
			dig(out, "usage", "completion_tokens_details", "reasoning_tokens")}, extra)
	}

	w := httptest.NewRecorder()
	body := request + `,"reasoning_effort":"low","stream":true}`
	s.ServeHTTP(w, httptest.NewRequest("POST", "/v1/chat/completions", strings.NewReader(body)))
	streamed := map[string]string{}
	for line := range strings.Lines(w.Body.String()) {
		var chunk struct {
			Choices []struct{ Delta map[string]string }
		}
		if json.Unmarshal([]byte(strings.TrimPrefix(line, "data: ")), &chunk) == nil {
			for field, text := range chunk.Choices[0].Delta {
				streamed[field] += text
			}
		}
	}
	require.Equal(t, map[string]string{"role": "assistant", "reasoning_content": "why", "content": "so"}, streamed)
}
