package engine

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func TestAnAnswerThatIsStreamed(t *testing.T) {
	const part = `data: {"id":"a","object":"chat.completion.chunk","model":"glm","created":1766100000,"choices":[{"index":0,"delta":`
	for _, c := range []struct{ name, endpoint, body, want, broken string }{
		{"chat", task.EndpointChat, ": ping\n\n" + part + `{"role":"assistant","content":""},"finish_reason":null}]}` + "\r\n\r\n" + part + `{"content":"on"}}]}` + "\n\n" +
			part + `{"content":"e"},"finish_reason":"stop"}]}` + "\n\n" + `data: {"choices":[],"usage":{"prompt_tokens":3}}` + "\n\ndata: [DONE]\n\n",
			`{"id":"a","object":"chat.completion","model":"glm","created":1766100000,"choices":[{"index":0,"finish_reason":"stop","message":{"role":"assistant","content":"one"}}],"usage":{"prompt_tokens":3}}`, ""},
		{"tools", task.EndpointChat, part + `{"role":"assistant","tool_calls":[{"index":0,"id":"c","type":"function","function":{"name":"f","arguments":""}}]}}]}` + "\n" +
			part + `{"tool_calls":[{"index":0,"function":{"arguments":"{\"a\":"}}]}}]}` + "\n" + part + `{"tool_calls":[{"index":0,"function":{"arguments":"1}"}},{"index":1,"id":"d"}]},"finish_reason":"tool_calls"}]}`,
			`{"id":"a","object":"chat.completion","model":"glm","created":1766100000,"choices":[{"index":0,"finish_reason":"tool_calls","message":{"role":"assistant","tool_calls":[{"index":0,"id":"c","type":"function","function":{"name":"f","arguments":"{\"a\":1}"}},{"index":1,"id":"d"}]}}]}`, ""},
		{"several", task.EndpointCompletions, `data:{"choices":[{"index":1,"text":"b"}]}` + "\n" + `data:{"choices":[{"index":0,"text":"a"}]}` + "\n" + `data:{"choices":[{"index":1,"text":"c"}]}` + "\ndata: [DONE]",
			`{"choices":[{"index":0,"text":"a"},{"index":1,"text":"bc"}]}`, ""},
		{"response", task.EndpointResponses, "event: response.created\ndata: {\"type\":\"response.created\",\"response\":{\"status\":\"in_progress\",\"output\":[]}}\n\n" +
			"event: response.completed\ndata: {\"type\":\"response.completed\",\"response\":{\"status\":\"completed\",\"output\":[{}]}}\n\n", `{"status":"completed","output":[{}]}`, ""},
		{"cut", task.EndpointChat, part + `{"content":"The total of the inv"}}]}` + "\n\n", "", "the stream ended"},
		{"cut before it begins", task.EndpointChat, ": processing\n\n" + `data: {"choices":[],"prompt_filter_results":[]}` + "\n\n", "", "the stream ended"},
		{"cut response", task.EndpointResponses, "data: {\"type\":\"response.created\",\"response\":{\"output\":[]}}\n\n", "", "the stream ended"},
		{"aborted", task.EndpointChat, part + `{"content":"The total of the inv"},"finish_reason":"abort"}]}` + "\n\ndata: [DONE]\n\n", "", "abort"},
		{"error", task.EndpointChat, part + `{"content":"The total of the inv"}}]}` + "\n\ndata: {\"error\":{\"message\":\"the GPU is gone\"}}\n\n", "", "the GPU is gone"},
		{"nonsense", task.EndpointChat, "data: x\n\n", "", "server-sent events"},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := newHTTP(t, HTTPOptions{}, reply(200, c.body))
			r, err := h.Do(t.Context(), raw(c.endpoint, `{}`))
			if c.broken != "" {
				require.ErrorContains(t, err, c.broken)
				require.Equal(t, fault.Unavailable, fault.KindOf(err))
				return
			}
			require.NoError(t, err)
			require.JSONEq(t, c.want, string(r.Raw))
		})
	}
	r, err := newHTTP(t, HTTPOptions{}, reply(200, part+`{"content":"one"},"finish_reason":"stop"}]}`)).Do(t.Context(), ask("q"))
	require.NoError(t, err)
	require.Equal(t, "one", r.Text)
	_, err = newHTTP(t, HTTPOptions{}, reply(200, part+`{"content":"one"}}]}`)).Do(t.Context(), ask("q"))
	_, free := errors.AsType[*task.Refusing](err)
	require.True(t, free, "%v", err)
}

func FuzzJoinStream(f *testing.F) {
	f.Add("data: {\"choices\":[{\"index\":0,\"delta\":{\"tool_calls\":[{\"index\":0}]}}]}\ndata: [DONE]", 0)
	f.Add("data: {\"choices\":[7,{\"delta\":[1]}]}\ndata: {\"choices\":[{\"delta\":{\"a\":\"x\"}}]}", 1)
	f.Add("event: x\ndata: {\"response\":{\"output\":[]},\"type\":\"response.completed\"}", 3)
	f.Fuzz(func(t *testing.T, body string, n int) {
		endpoints := task.Endpoints()
		endpoint := endpoints[uint(n)%uint(len(endpoints))]
		if whole, err := joinStream(endpoint, []byte(body)); err == nil {
			if _, err := decodeRaw("e", raw(endpoint, `{}`), whole); err != nil {
				require.NotEqual(t, fault.Unknown, fault.KindOf(err))
			}
		}
	})
}
