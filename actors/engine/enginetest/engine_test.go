package enginetest

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

const ask = `{"model":"%s","messages":[{"role":"user","content":"why"}]%s}`

// client asks an engine in memory.
type client struct {
	t *testing.T
	*http.Client
	p Profile
}

func connect(t *testing.T, e *Engine) client {
	tr := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return e.Dial(ctx) }}
	t.Cleanup(func() { tr.CloseIdleConnections(); e.Close() })
	return client{t, &http.Client{Transport: tr}, e.profile}
}

// call returns the status and body of an answer; 0 and "" where there is none.
func (c client) call(method, path, body string) (int, string, http.Header) {
	c.t.Helper()
	r, err := http.NewRequestWithContext(c.t.Context(), method, "http://engine"+path, strings.NewReader(body))
	require.NoError(c.t, err)
	r.Header.Set("Authorization", "Bearer "+c.p.Key)
	a, err := c.Do(r)
	if err != nil {
		return 0, "", nil
	}
	defer a.Body.Close()
	b, err := io.ReadAll(a.Body)
	require.NoError(c.t, err)
	return a.StatusCode, string(b), a.Header
}

// chat asks "why", with more fields.
func (c client) chat(more string) (int, string, http.Header) {
	c.t.Helper()
	return c.call("POST", c.p.Base+"/chat/completions", fmt.Sprintf(ask, c.p.Models[0].ID, more))
}

// TestStates: what an engine says of what ails it. Each row is one State.
func TestStates(t *testing.T) {
	reset := time.Date(2099, time.August, 25, 4, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		p      Profile
		s      State
		status int
		body   []string
	}{
		{VLLM(), State{}, 200, []string{Answer("why"), `"finish_reason":"stop"`, `"kv_transfer_params":null`}},
		{VLLM(), State{Is: Starting}, 0, nil},
		{VLLM(), State{Is: Restarting}, 0, nil},
		{VLLM(), State{Is: Overloaded}, 503, []string{`"error":"The model is currently scaling`}},
		{VLLM(), State{Is: NoCredit}, 402, []string{"no credit"}},
		{VLLM(), State{Is: KeyExpired}, 401, []string{`{"error":"Unauthorized"}`}},
		{VLLM(), State{Is: Interrupted}, 200, []string{`"content":"the answer is 5"`, `"finish_reason":"abort"`}},
		{VLLM(), State{Is: Interrupted, Finish: "error"}, 200, []string{`"finish_reason":"error"`}},
		{VLLM(), State{Is: TooLong}, 400, []string{"longer than the maximum model length of 8192"}},
		{VLLM(), State{Is: TooLong, Code: "context length"}, 400, []string{"maximum context length is 8192 tokens"}},
		{VLLM(), State{Is: Thinking}, 200, []string{`"content":null`, `"reasoning":"Let me see`, `"finish_reason":"length"`}},
		{VLLM(), State{Is: Failing}, 500, []string{"EngineCore encountered an issue"}},
		{SGLang(), State{Is: Starting}, 503, nil},
		{SGLang(), State{Is: Overloaded}, 503, []string{`{"code":503,"message":"The request queue is full.","object":"error"`}},
		{LlamaServer(), State{Is: Starting}, 503, []string{`"message":"Loading model"`, `"type":"unavailable_error"`}},
		{LlamaServer(), State{Is: TooLong}, 400, []string{`"exceed_context_size_error"`, `"n_ctx":4096`}},
		{LlamaServer(), State{Is: Interrupted}, 0, nil},
		{Ollama(), State{Is: Overloaded}, 503, []string{"server busy"}},
		{Ollama(), State{Is: Thinking}, 200, []string{`"content":""`, `"reasoning":"Let me see`}},
		{ZAI(), State{Is: QuotaSpent, Until: reset}, 429, []string{`{"error":{"code":"1308"`, "will reset at 2099-08-25 12:00:00"}},
		{ZAI(), State{Is: QuotaSpent, Until: reset, Code: "1310"}, 429, []string{`"1310"`, "will reset at 2099-08-25 12:00:00"}},
		{ZAI(), State{Is: NoCredit}, 429, []string{`"1113"`, "recharge"}},
		{ZAI(), State{Is: Overloaded}, 429, []string{`"1302"`}},
		{ZAI(), State{Is: KeyExpired}, 401, []string{`"1003"`}},
		{ZAI(), State{Is: TooLong}, 400, []string{`"1261"`}},
		{ZAI(), State{Is: Filtered}, 200, []string{`"finish_reason":"sensitive"`}},
		{ZAI(), State{Is: Interrupted}, 200, []string{`"finish_reason":"network_error"`}},
		{ZAI(), State{Is: Thinking}, 200, []string{`"content":""`, `"reasoning_content":"Let me see`, `"finish_reason":"length"`}},
		{OpenAI(), State{Is: NoCredit}, 429, []string{`"code":"insufficient_quota"`}},
		{OpenAI(), State{Is: NoCredit, Status: 402}, 402, []string{`"code":"insufficient_quota"`}},
		{OpenAI(), State{Is: Filtered}, 200, []string{`"finish_reason":"content_filter"`}},
		{LiteLLM(OpenAI()), State{Is: NoCredit}, 429, []string{"litellm.RateLimitError: RateLimitError: OpenAIException - You exceeded your current quota", `"code":"429"`}},
		{LiteLLM(VLLM()), State{Is: TooLong}, 400, []string{"litellm.ContextWindowExceededError: litellm.BadRequestError: ", "maximum model length", `"code":"400"`}},
		{LiteLLM(OpenAI()), State{Is: Overloaded, Code: "cooldown"}, 429, []string{"No deployments available for selected model"}},
	} {
		t.Run(fmt.Sprintf("%s %v %s", c.p.Name, c.s.Is, c.s.Code), func(t *testing.T) {
			e := New(c.p, nil)
			e.Set(c.s)
			status, body, header := connect(t, e).chat("")
			require.Equal(t, c.status, status, body)
			for _, words := range c.body {
				require.Contains(t, body, words)
			}
			require.Empty(t, header.Get("Retry-After"))
		})
	}
}

// TestRequests: what a healthy engine makes of requests, and of profiles that a test changed.
func TestRequests(t *testing.T) {
	change := func(p Profile, f func(*Profile)) Profile { f(&p); return p }
	long := strings.Repeat("word", 5000)
	chat := func(p Profile, prompt, more string) string {
		return fmt.Sprintf(`{"model":"%s","messages":[{"role":"user","content":"%s"}]%s}`, p.Models[0].ID, prompt, more)
	}
	const image = `{"messages":[{"role":"user","content":[{"type":"text","text":"what"},{"type":"image_url","image_url":{"url":"data:,"}}]}]}`
	embedding := change(LlamaServer(), func(p *Profile) { p.Embeddings.Served = true })
	for name, c := range map[string]struct {
		p      Profile
		method string
		path   string
		body   string
		status int
		want   string
	}{
		"vLLM counts max_tokens":         {VLLM(), "POST", "/v1/chat/completions", chat(VLLM(), "why", `,"max_tokens":9000`), 400, "max_tokens=9000 cannot be greater than max_model_len=8192"},
		"llama-server does not":          {LlamaServer(), "POST", "/v1/chat/completions", chat(LlamaServer(), "why", `,"max_tokens":9000`), 200, Answer("why")},
		"a prompt that is too long":      {SGLang(), "POST", "/v1/chat/completions", chat(SGLang(), long+long, ""), 400, "The input (10004 tokens) is longer"},
		"Ollama shortens it":             {Ollama(), "POST", "/v1/chat/completions", chat(Ollama(), long, ""), 200, `"prompt_tokens":4096`},
		"a model that it has not got":    {Ollama(), "POST", "/v1/chat/completions", `{"model":"x","messages":[]}`, 404, `model \"x\" not found`},
		"an answer that is cut":          {VLLM(), "POST", "/v1/chat/completions", chat(VLLM(), "why", `,"max_tokens":1`), 200, `"finish_reason":"length"`},
		"an image for a text model":      {LlamaServer(), "POST", "/v1/chat/completions", image, 500, "image input is not supported"},
		"temperature 0":                  {change(ZAI(), func(p *Profile) { p.Refuses = []Refusal{NoZeroTemperature} }), "POST", "/api/paas/v4/chat/completions", chat(ZAI(), "why", `,"temperature":0`), 400, "does not support 0"},
		"another temperature":            {change(ZAI(), func(p *Profile) { p.Refuses = []Refusal{NoZeroTemperature} }), "POST", "/api/paas/v4/chat/completions", chat(ZAI(), "why", `,"temperature":1`), 200, Answer("why")},
		"max_tokens is gone":             {change(OpenAI(), func(p *Profile) { p.Refuses = []Refusal{NoMaxTokens} }), "POST", "/v1/chat/completions", chat(OpenAI(), "why", `,"max_tokens":9`), 400, "Use 'max_completion_tokens'"},
		"max_completion_tokens is there": {change(OpenAI(), func(p *Profile) { p.Refuses = []Refusal{NoMaxTokens} }), "POST", "/v1/chat/completions", chat(OpenAI(), "why", `,"max_completion_tokens":1`), 200, `"length"`},
		"it streams by default":          {change(VLLM(), func(p *Profile) { p.Stream = true }), "POST", "/v1/chat/completions", chat(VLLM(), "why", ""), 200, "data: [DONE]"},
		"unless it is told not to":       {change(VLLM(), func(p *Profile) { p.Stream = true }), "POST", "/v1/chat/completions", chat(VLLM(), "why", `,"stream":false`), 200, `"message":{`},
		"counts with a point":            {change(VLLM(), func(p *Profile) { p.Count = Decimal }), "POST", "/v1/chat/completions", chat(VLLM(), "why", ""), 200, `"prompt_tokens":5.0`},
		"counts as strings":              {change(VLLM(), func(p *Profile) { p.Count = Quoted }), "POST", "/v1/chat/completions", chat(VLLM(), "why", ""), 200, `"prompt_tokens":"5"`},
		"an error beside the answer":     {change(VLLM(), func(p *Profile) { p.Extra = map[string]any{"error": struct{}{}} }), "POST", "/v1/chat/completions", chat(VLLM(), "why", ""), 200, `"error":{}`},
		"a header that is missing":       {change(VLLM(), func(p *Profile) { p.Header = map[string]string{"X-Team": "a"} }), "GET", "/v1/models", "", 403, "no header"},
		"a request that is no JSON":      {VLLM(), "POST", "/v1/chat/completions", "{", 400, "Invalid request"},
		"no /health":                     {Ollama(), "GET", "/health", "", 404, "404 page not found"},
		"/health for POST only":          {change(VLLM(), func(p *Profile) { p.Health.Status = 405 }), "GET", "/health", "", 405, ""},
		"no list of models":              {change(VLLM(), func(p *Profile) { p.List.Status = 404 }), "GET", "/v1/models", "", 404, "Not Found"},
		"the newest model first":         {Ollama(), "GET", "/v1/models", "", 200, `"id":"llama3.2:1b","object":"model","owned_by":"library"},{`},
		"no embeddings: 404":             {VLLM(), "POST", "/v1/embeddings", `{"input":"a"}`, 404, "Not Found"},
		"no embeddings: 501":             {LlamaServer(), "POST", "/v1/embeddings", `{"input":"a"}`, 501, "does not support embeddings"},
		"embeddings":                     {embedding, "POST", "/v1/embeddings", `{"input":["a","b"]}`, 200, fmt.Sprintf(`"index":1,"object":"embedding"}],"model":"%s"`, embedding.Models[0].ID)},
		"an input over the batch":        {embedding, "POST", "/v1/embeddings", `{"input":"` + long + `"}`, 500, "input (5000 tokens) is too large to process"},
		"tokens of messages":             {VLLM(), "POST", "/tokenize", chat(VLLM(), "why", ""), 200, `"count":5`},
		"tokens of a text":               {LlamaServer(), "POST", "/tokenize", `{"content":"12345"}`, 200, `{"tokens":[0,0]}`},
		"no /tokenize":                   {Ollama(), "POST", "/tokenize", chat(Ollama(), "why", ""), 404, "404 page not found"},
	} {
		t.Run(name, func(t *testing.T) {
			status, body, _ := connect(t, New(c.p, nil)).call(c.method, c.path, c.body)
			require.Equal(t, c.status, status, body)
			require.Contains(t, body, c.want)
		})
	}
}

// TestKeys: without its key an engine says nothing but, maybe, that it is well.
func TestKeys(t *testing.T) {
	for _, p := range []Profile{VLLM(), ZAI(), LiteLLM(OpenAI())} {
		p.Key = "right"
		c := connect(t, New(p, nil))
		c.p.Key = "wrong"
		status, _, _ := c.chat("")
		require.Equal(t, 401, status)
		status, _, _ = c.call("GET", p.Base+"/models", "")
		require.Equal(t, 401, status)
		status, _, _ = c.call("GET", "/health", "")
		require.Equal(t, map[string]int{"vllm": 200, "zai": 404, "litellm-openai": 401}[p.Name], status)
	}
}

// TestTimes: quotas end, engines take their time, and only so many requests run at once.
func TestTimes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := ZAI()
		p.Latency, p.AtOnce, p.Health = time.Second, 2, Probe{Delay: time.Minute}
		e := New(p, nil)
		c := connect(t, e)
		e.Set(State{Is: QuotaSpent, Until: time.Now().Add(time.Hour), RetryAfter: 90500 * time.Millisecond})
		status, _, header := c.chat("")
		require.Equal(t, 429, status)
		require.Equal(t, "91", header.Get("Retry-After"))
		time.Sleep(time.Hour)
		began := time.Now()
		status, _, _ = c.chat("")
		require.Equal(t, 200, status)
		require.Equal(t, time.Second, time.Since(began))
		status, _, _ = c.call("GET", "/api/paas/health", "")
		require.Equal(t, 200, status)
		require.Equal(t, time.Minute+time.Second, time.Since(began))

		e.SetFor("why", State{Is: Filtered})
		got := make(chan int, 3)
		for range 3 {
			go func() { status, _, _ := c.chat(""); got <- status }()
			synctest.Wait()
		}
		require.Equal(t, []int{200, 200, 200}, []int{<-got, <-got, <-got}, "its own state comes first")
		e.SetFor("why", State{})
		for range 3 {
			go func() { status, _, _ := c.chat(""); got <- status }()
			synctest.Wait()
		}
		require.Equal(t, []int{429, 200, 200}, []int{<-got, <-got, <-got})
		require.Equal(t, 3, e.Most())
		require.Equal(t, 8, e.Asked("why"))
	})
}

// TestRestart: what is under way ends at once, in the middle of the answer or without one, and nobody gets a connection.
func TestRestart(t *testing.T) {
	for finish, status := range map[string]int{"": 0, "abort": 200} {
		synctest.Test(t, func(t *testing.T) {
			p := VLLM()
			p.Latency = time.Hour
			e := New(p, nil)
			c := connect(t, e)
			type answer struct {
				status int
				body   string
			}
			got := make(chan answer)
			go func() {
				status, body, _ := c.chat("")
				got <- answer{status, body}
			}()
			time.Sleep(time.Second)
			began := time.Now()
			e.Set(State{Is: Restarting, Finish: finish, Until: began.Add(time.Minute)})
			a := <-got
			require.Equal(t, status, a.status)
			require.Zero(t, time.Since(began))
			if finish != "" {
				var m struct {
					Choices []struct {
						FinishReason string `json:"finish_reason"`
						Message      struct{ Content string }
					}
				}
				require.NoError(t, json.Unmarshal([]byte(a.body), &m))
				require.Equal(t, finish, m.Choices[0].FinishReason)
				require.True(t, strings.HasPrefix(Answer("why"), m.Choices[0].Message.Content))
				require.NotEqual(t, Answer("why"), m.Choices[0].Message.Content)
			}
			_, err := e.Dial(t.Context())
			require.ErrorContains(t, err, "connection refused")
			time.Sleep(time.Minute)
			status, _, _ := c.call("GET", "/health", "")
			require.Equal(t, 200, status)
		})
	}
}
