package engine

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// picky is an engine that refuses some parameters, and keeps what it was sent.
type picky struct {
	refuses map[string]string // by parameter: what it says
	got     []string          // the names of each request's parameters
}

func (p *picky) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var body map[string]any
	if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	sent := ""
	for _, name := range []string{"temperature", "max_tokens", "max_completion_tokens", "stream"} {
		if v, ok := body[name]; ok {
			sent += fmt.Sprintf("%s=%v ", name, v)
		}
	}
	p.got = append(p.got, strings.TrimSpace(sent))
	for name, words := range p.refuses {
		if _, ok := body[name]; ok {
			w.WriteHeader(http.StatusBadRequest)
			_ = json.NewEncoder(w).Encode(map[string]any{"error": map[string]any{"message": words, "param": name}})
			return
		}
	}
	io.WriteString(w, okBody)
}

// TestARefusedParameterThatNoTaskSet is left out, or called otherwise, at once and from then on.
func TestARefusedParameterThatNoTaskSet(t *testing.T) {
	warm := 0.5
	for _, c := range []struct {
		name    string
		refuses map[string]string
		o       HTTPOptions
		ask     *Request
		got     []string // of two such requests
		kind    fault.Kind
	}{
		{"none", nil, HTTPOptions{}, &Request{MaxTokens: 5}, []string{"temperature=0 max_tokens=5 stream=false", "temperature=0 max_tokens=5 stream=false"}, 0},
		{"temperature", map[string]string{"temperature": "temperature参数非法。请检查文档。"}, HTTPOptions{}, &Request{}, []string{"temperature=0 stream=false", "stream=false", "stream=false"}, 0},
		{"the task's own", map[string]string{"temperature": "Only the default (1) is supported"}, HTTPOptions{}, &Request{Temperature: &warm}, []string{"temperature=0.5 stream=false", "temperature=0.5 stream=false"}, fault.Invalid},
		{"all", map[string]string{"temperature": "'temperature' does not support 0", "max_tokens": "Unsupported parameter: 'max_tokens'. Use 'max_completion_tokens' instead.", "stream": "Unknown parameter: 'stream'"}, HTTPOptions{},
			&Request{MaxTokens: 5}, nil, 0},
		{"configured", nil, HTTPOptions{Temperature: "0.01", MaxTokensField: MaxCompletionTokens}, &Request{MaxTokens: 5}, []string{"temperature=0.01 max_completion_tokens=5 stream=false", "temperature=0.01 max_completion_tokens=5 stream=false"}, 0},
		{"omitted", nil, HTTPOptions{Temperature: TemperatureOmit}, &Request{}, []string{"stream=false", "stream=false"}, 0},
		{"whole request", map[string]string{"max_tokens": "Unsupported parameter: 'max_tokens'"}, HTTPOptions{}, raw(task.EndpointChat, `{"max_tokens":5,"temperature":0}`),
			[]string{"temperature=0 max_tokens=5 stream=false", "temperature=0 max_completion_tokens=5 stream=false", "temperature=0 max_completion_tokens=5 stream=false"}, 0},
		{"the client's own", map[string]string{"temperature": "'temperature' does not support 0"}, HTTPOptions{}, raw(task.EndpointChat, `{"temperature":0}`), []string{"temperature=0 stream=false", "temperature=0 stream=false"}, fault.Invalid},
		{"both names refused", map[string]string{"max_tokens": "unknown max_tokens", "max_completion_tokens": "unknown max_completion_tokens"}, HTTPOptions{}, &Request{MaxTokens: 5},
			[]string{"temperature=0 max_tokens=5 stream=false", "temperature=0 max_completion_tokens=5 stream=false", "temperature=0 max_tokens=5 stream=false", "temperature=0 max_completion_tokens=5 stream=false"}, fault.Invalid},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := &picky{refuses: c.refuses}
			h := newHTTP(t, c.o, p.ServeHTTP)
			for range 2 {
				_, err := h.Do(t.Context(), c.ask)
				require.Equal(t, c.kind, fault.KindOf(err), "%v", err)
			}
			if c.got != nil {
				require.Equal(t, c.got, p.got)
			} else {
				require.Len(t, p.got, 5, "three refusals, once")
				require.Equal(t, "max_completion_tokens=5", p.got[4])
			}
		})
	}
	for _, bad := range []string{"hot", "-1", "3", "NaN"} {
		_, err := NewHTTP(HTTPOptions{URL: "http://h", Temperature: bad})
		require.Equal(t, fault.Invalid, fault.KindOf(err), bad)
	}
}

// TestWhatAnEngineTaughtIsForgotten when it cannot be reached: it may be another one when it is back.
func TestWhatAnEngineTaughtIsForgotten(t *testing.T) {
	p := &picky{refuses: map[string]string{"temperature": "no temperature"}}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	s := &http.Server{Handler: p}
	go s.Serve(l)
	h, err := NewHTTP(HTTPOptions{URL: "http://" + l.Addr().String()})
	require.NoError(t, err)
	defer h.Close()
	_, err = h.Do(t.Context(), ask("q"))
	require.NoError(t, err)
	require.Nil(t, h.params.of(&Request{Model: "m"}).temperature)
	h.endpoints.learn(task.EndpointEmbeddings, io.EOF, time.Now())
	require.True(t, h.Lacks(task.EndpointEmbeddings))
	require.NoError(t, s.Close())
	_, err = h.Do(t.Context(), ask("q"))
	require.Error(t, err)
	require.NotNil(t, h.params.of(&Request{Model: "m"}).temperature)
	require.False(t, h.Lacks(task.EndpointEmbeddings))
}

func TestHeadersOfAnEngine(t *testing.T) {
	var got http.Header
	h := newHTTP(t, HTTPOptions{Headers: map[string]string{"x-team": "data", "Authorization": "Basic x"}}, func(w http.ResponseWriter, r *http.Request) {
		got = r.Header
		io.WriteString(w, okBody)
	})
	_, err := h.Do(t.Context(), ask("q"))
	require.NoError(t, err)
	require.Equal(t, []string{"data", "Basic x"}, []string{got.Get("X-Team"), got.Get("Authorization")})
	require.NoError(t, h.Health(t.Context()))
	require.Equal(t, "data", got.Get("X-Team"), "a gateway wants it of each request")
}

func TestAMissingEndpointIsAskedOnce(t *testing.T) {
	asked := 0
	h := newHTTP(t, HTTPOptions{}, func(w http.ResponseWriter, r *http.Request) {
		asked++
		reply(501, `{"error":{"code":501,"message":"This server does not support embeddings. Start it with --embeddings"}}`)(w, r)
	})
	for range 3 {
		_, err := h.Do(t.Context(), raw(task.EndpointEmbeddings, `{}`))
		require.ErrorContains(t, err, "does not support embeddings")
		require.False(t, BadAnswer(err), "it says nothing against the engine")
		require.Equal(t, 501, task.FailureOf("t", err).Status)
	}
	require.Equal(t, 1, asked)
	require.True(t, lacks(WithAliases(h, []string{"a"}), task.EndpointEmbeddings))
	require.False(t, lacks(h, task.EndpointChat))

	var b endpointBook
	now := time.Unix(0, 0)
	b.learn("e", io.EOF, now)
	require.Equal(t, io.EOF, b.lacks("e", now.Add(endpointAgain-1)))
	require.NoError(t, b.lacks("e", now.Add(endpointAgain)))
}

func TestTheFirstModelStaysTheFirst(t *testing.T) {
	var f firstModel
	for _, c := range [][2][]string{
		{nil, nil},
		{{"a", "b"}, {"a", "b"}},
		{{"b", "a"}, {"a", "b"}},
		{{"c", "b", "a"}, {"a", "c", "b"}},
		{{"c", "b"}, {"c", "b"}}, // it is gone
		{{"a", "b", "c"}, {"c", "a", "b"}},
		{nil, nil},
		{{"a", "c"}, {"c", "a"}},
	} {
		require.Equal(t, c[1], f.keep(c[0]))
	}
}
