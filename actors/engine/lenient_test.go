package engine

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const answered1 = `"choices":[{"message":{"content":"x"},"finish_reason":"stop"}]`

// TestFieldsBesideTheAnswerLoseNone: whatever an engine writes there.
func TestFieldsBesideTheAnswerLoseNone(t *testing.T) {
	for body, tokens := range map[string]int{
		`{` + answered1 + `,"usage":{"prompt_tokens":12.0,"completion_tokens":"12"}}`:             12,
		`{` + answered1 + `,"usage":{"prompt_tokens":"12","completion_tokens":12,"x":[]}}`:        12,
		`{` + answered1 + `,"usage":{"prompt_tokens":-1,"completion_tokens":null}}`:               0,
		`{` + answered1 + `,"usage":{"prompt_tokens":1e99,"completion_tokens":{}}}`:               0,
		`{` + answered1 + `,"usage":[1]}`:                                                         0,
		`{` + answered1 + `,"usage":null,"model":{"name":"x"},"error":{}}`:                        0,
		`{` + answered1 + `,"error":null,"id":7,"created":"now"}`:                                 0,
		`{` + answered1 + `,"error":""}`:                                                          0,
		`{` + answered1 + `,"error":false}`:                                                       0,
		`{` + answered1 + `,"error":{"code":null,"message":""}}`:                                  0,
		"\ufeff{" + answered1 + `}`:                                                               0,
		`{"choices":[{"message":{"content":"x","refusal":false,"tool_calls":{}},"index":"0"}]}`:   0,
		`{"choices":[{"message":{"content":"x"},"finish_reason":{"type":"stop"},"logprobs":""}]}`: 0,
	} {
		h := newHTTP(t, HTTPOptions{}, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "text/html")
			io.WriteString(w, body)
		})
		r, err := h.Do(t.Context(), ask("q"))
		require.NoError(t, err, body)
		require.Equal(t, "x", r.Text)
		require.Equal(t, []int{tokens, tokens}, []int{r.PromptTokens, r.OutputTokens}, body)
		r, err = h.Do(t.Context(), raw(task.EndpointChat, `{}`))
		require.NoError(t, err, body)
		require.True(t, json.Valid(r.Raw))
		require.Equal(t, []int{tokens, tokens}, []int{r.PromptTokens, r.OutputTokens}, body)
	}
}

// TestAnAnswerThatIsNone is never recorded as one, whatever it says: the engine broke it off, or the token limit or a filter left nothing of it.
func TestAnAnswerThatIsNone(t *testing.T) {
	for finish, kind := range map[string]fault.Kind{
		`"abort"`: fault.Unavailable, `"error"`: fault.Unavailable, `"network_error"`: fault.Unavailable, `{"type":"abort","message":"m"}`: fault.Unavailable, `"ABORT"`: fault.Unavailable,
		`"length"`: fault.Invalid, `"model_context_window_exceeded"`: fault.Invalid, `"content_filter"`: fault.Refused, `"sensitive"`: fault.Refused,
		`"stop"`: 0, `null`: fault.Malformed,
	} {
		for _, content := range []string{`""`, `null`, `"The total of the inv"`} {
			body := `{"choices":[{"message":{"content":` + content + `,"reasoning_content":"Let me see"},"finish_reason":` + finish + `}]}`
			want := kind
			if content == `null` && kind == 0 {
				want = fault.Malformed
			}
			if strings.Contains(content, "total") && kind != fault.Unavailable {
				want = 0 // the model's own words
			}
			_, err := newHTTP(t, HTTPOptions{}, reply(200, body)).Do(t.Context(), ask("q"))
			require.Equal(t, want, fault.KindOf(err), "%s: %v", body, err)
			_, free := errors.AsType[*task.Refusing](err)
			require.Equal(t, want == fault.Unavailable, free, body)
			if err != nil {
				require.NotContains(t, err.Error(), "total")
			}
		}
	}
}

func TestTextIsWhole(t *testing.T) {
	h := newHTTP(t, HTTPOptions{}, reply(200, "{\"choices\":[{\"message\":{\"content\":\"a\xff\xfeb \\ud83d\\ude00 \\ud83d \\\\ud83d \\\"\"}}]}"))
	r, err := h.Do(t.Context(), ask("q"))
	require.NoError(t, err)
	require.Equal(t, "a\ufffdb 😀 \ufffd \\ud83d \"", r.Text)
	r, err = h.Do(t.Context(), raw(task.EndpointChat, `{}`))
	require.NoError(t, err)
	require.Equal(t, "{\"choices\":[{\"message\":{\"content\":\"a\ufffdb \\ud83d\\ude00 \\ufffd \\\\ud83d \\\"\"}}]}", string(r.Raw))
}

// TestACompressedAnswer: some gateways compress although nobody asked for it.
func TestACompressedAnswer(t *testing.T) {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	io.WriteString(z, okBody)
	require.NoError(t, z.Close())
	h := newHTTP(t, HTTPOptions{MaxBody: 1000}, func(w http.ResponseWriter, r *http.Request) {
		require.Equal(t, "identity", r.Header.Get("Accept-Encoding"))
		w.Header().Set("Content-Encoding", "gzip")
		w.Write(b.Bytes())
	})
	r, err := h.Do(t.Context(), ask("q"))
	require.NoError(t, err)
	require.Equal(t, "2024-05-06", r.Text)
	b.Reset()
	z.Reset(&b)
	io.WriteString(z, strings.Repeat(" ", 5000)+okBody)
	require.NoError(t, z.Close())
	_, err = h.Do(t.Context(), ask("q"))
	require.ErrorContains(t, err, "1000 bytes (max_body")
}

// TestTooLongInTheWordsOfEachEngine: then another engine of the model is asked.
func TestTooLongInTheWordsOfEachEngine(t *testing.T) {
	for _, c := range []struct {
		status int
		body   string
		long   bool
	}{
		{400, `{"error":{"message":"The decoder prompt (length 30632) is longer than the maximum model length of 30000.","code":400}}`, true},
		{400, `{"error":{"message":"max_tokens=500000 cannot be greater than max_model_len=393216. Please request fewer output tokens."}}`, true},
		{400, `{"message":"max_tokens must be at least 1, got -12."}`, true},
		{400, `{"error":{"code":"1261","message":"Prompt 超长"}}`, true},
		{400, `{"error":{"code":1261,"message":""}}`, true},
		{400, `{"error":{"message":"litellm.ContextWindowExceededError: litellm.BadRequestError: m","type":null,"code":"400"}}`, true},
		{400, `{"object":"error","message":"The input (281421 tokens) is longer than the model's context length (204800 tokens)."}`, true},
		{400, `{"object":"error","message":"Input length (9000 tokens) exceeds the maximum allowed length (8187 tokens)."}`, true},
		{400, `{"error":{"code":400,"message":"request (9 tokens) exceeds the available context size (4 tokens), try increasing it","type":"exceed_context_size_error"}}`, true},
		{500, `{"error":"the input length exceeds the context length"}`, true},
		{500, `{"error":{"code":500,"message":"input (960 tokens) is too large to process. increase the physical batch size (current batch size: 512)"}}`, true},
		{400, `{"error":{"code":"1214","message":"max_tokens is wrong, see 12610"}}`, false},
		{502, `{"error":"context length"}`, false},
		{500, `{"error":{"message":"Context size has been exceeded."}}`, false},
	} {
		_, err := newHTTP(t, HTTPOptions{}, reply(c.status, c.body)).Do(t.Context(), ask("q"))
		require.Equal(t, c.long, tooLong(err), "%s: %v", c.body, err)
	}
	_, err := newHTTP(t, HTTPOptions{}, reply(500, `{"error":{"message":"Context size has been exceeded."}}`)).Do(t.Context(), ask("q"))
	require.Equal(t, fault.Overloaded, fault.KindOf(err), "fewer at once fit")
}
