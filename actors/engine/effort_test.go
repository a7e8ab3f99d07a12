package engine

import (
	"cmp"
	"encoding/json"
	"io"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// requestFields are the fields of a request body.
type requestFields = map[string]json.RawMessage

// recordingEngine keeps the requests that it gets. It answers with status 400 where refuse returns
// a message.
type recordingEngine struct {
	refuse func(requestFields) string // nil: it refuses nothing
	answer string                     // the body of a response; "": okBody
	got    []requestFields
}

func (e *recordingEngine) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var fields requestFields
	if err := json.NewDecoder(r.Body).Decode(&fields); err != nil {
		w.WriteHeader(http.StatusTeapot)
		return
	}
	e.got = append(e.got, fields)
	if e.refuse != nil && e.refuse(fields) != "" {
		w.WriteHeader(http.StatusBadRequest)
		_ = json.NewEncoder(w).Encode(map[string]any{"error": map[string]any{"message": e.refuse(fields)}})
		return
	}
	_, _ = io.WriteString(w, cmp.Or(e.answer, okBody))
}

// last returns the JSON of the last request without the fields that every request has.
func (e *recordingEngine) last(t *testing.T) string {
	fields := requestFields{}
	for name, value := range e.got[len(e.got)-1] {
		if name != "model" && name != "messages" && name != "stream" && name != "temperature" {
			fields[name] = value
		}
	}
	b, err := json.Marshal(fields)
	require.NoError(t, err)
	return string(b)
}

func fieldsOf(t *testing.T, object string) (fields requestFields) {
	require.NoError(t, json.Unmarshal([]byte(object), &fields))
	return fields
}

// refusingUnknown refuses the first of the named fields that a request has, as OpenAI does.
func refusingUnknown(names ...string) func(requestFields) string {
	return func(fields requestFields) string {
		for _, name := range names {
			if fields[name] != nil {
				return "Unknown parameter: '" + name + "'."
			}
		}
		return ""
	}
}

func TestTaskParametersOverrideEngineDefaults(t *testing.T) {
	const off = `"reasoning_effort":"none","thinking":{"type":"disabled"},"chat_template_kwargs":{"enable_thinking":false}`
	topP := 0.5
	for name, c := range map[string]struct {
		defaults Defaults
		request  Request
		want     string
	}{
		"nothing is set": {want: `{}`},
		"defaults": {defaults: Defaults{MaxTokens: 7, ReasoningEffort: "none", Params: fieldsOf(t, `{"top_k":20}`)},
			want: `{"max_tokens":7,"top_k":20,` + off + `}`},
		"the task wins key by key": {
			defaults: Defaults{MaxTokens: 7, ReasoningEffort: "high",
				Params: fieldsOf(t, `{"top_k":20,"min_p":0.1,"top_p":0.9,"user":"u"}`)},
			request: Request{MaxTokens: 9, ReasoningEffort: "none", TopP: &topP, Params: fieldsOf(t, `{"top_k":1,"user":null}`)},
			want:    `{"max_tokens":9,"top_k":1,"min_p":0.1,"top_p":0.5,` + off + `}`},
		"the params of a step replace top_p of its task": {request: Request{TopP: &topP, Params: fieldsOf(t, `{"top_p":0.25}`)},
			want: `{"top_p":0.25}`},
		"other keys of a spelling are kept": {
			defaults: Defaults{Params: fieldsOf(t, `{"chat_template_kwargs":{"enable_thinking":false,"a":1}}`)},
			request:  Request{ReasoningEffort: "low", Params: fieldsOf(t, `{"thinking":{"clear_thinking":false}}`)},
			want: `{"reasoning_effort":"low","thinking":{"type":"enabled","clear_thinking":false},
				"chat_template_kwargs":{"enable_thinking":true,"reasoning_effort":"low","a":1}}`},
		"the default effort does not contradict the params of a task": {defaults: Defaults{ReasoningEffort: "none"},
			request: Request{Params: fieldsOf(t, `{"thinking":{"type":"enabled"}}`)}, want: `{"thinking":{"type":"enabled"}}`},
		"a whole request gets no defaults": {defaults: Defaults{MaxTokens: 7, ReasoningEffort: "none", Params: fieldsOf(t, `{"top_k":20}`)},
			request: *raw(task.EndpointChat, `{"seed":1}`), want: `{"seed":1}`},
	} {
		t.Run(name, func(t *testing.T) {
			engine := &recordingEngine{}
			_, err := newHTTP(t, HTTPOptions{Defaults: c.defaults}, engine.ServeHTTP).Do(t.Context(), &c.request)
			require.NoError(t, err)
			require.JSONEq(t, c.want, engine.last(t))
		})
	}
}

func TestInvalidDefaultsAreRefused(t *testing.T) {
	for key, d := range map[string]Defaults{
		"max_tokens":       {MaxTokens: -1},
		"reasoning_effort": {ReasoningEffort: "off"},
		"params.stream":    {Params: fieldsOf(t, `{"stream":true}`)},
	} {
		_, err := NewHTTP(HTTPOptions{URL: "http://h", Defaults: d})
		var f *fault.Error
		require.ErrorAs(t, err, &f)
		require.Equal(t, key, f.Key)
		require.NotEmpty(t, f.Remedy)
	}
}

func TestRefusedSpellingsOfTheEffort(t *testing.T) {
	require.Len(t, refusedSpellings{}, len(task.ReasoningEfforts()))
	threeLevels := func(fields requestFields) string {
		if v := string(fields[fieldEffort]); v == `"none"` || v == `"max"` {
			return "body.reasoning_effort: Input should be 'low', 'medium' or 'high'"
		}
		return ""
	}
	knowsNone := refusingUnknown(fieldEffort, fieldThinking, fieldTemplate)
	for name, c := range map[string]struct {
		refuse           func(requestFields) string
		effort, fallback string // of the task, and the default of the engine
		want             string // the last request; "": the task fails
		warning          string
	}{
		"only reasoning_effort": {refuse: refusingUnknown(fieldTemplate, fieldThinking), effort: "none",
			want: `{"reasoning_effort":"none"}`},
		"only thinking": {refuse: refusingUnknown(fieldTemplate, fieldEffort), effort: "none",
			want: `{"thinking":{"type":"disabled"}}`},
		"none is not a level": {refuse: threeLevels, effort: "none",
			want: `{"thinking":{"type":"disabled"},"chat_template_kwargs":{"enable_thinking":false}}`},
		"a refused level gives a warning": {refuse: threeLevels, effort: "max", warning: "refused reasoning_effort max",
			want: `{"thinking":{"type":"enabled"},"chat_template_kwargs":{"enable_thinking":true}}`},
		"the effort of a task is not dropped":  {refuse: knowsNone, effort: "low"},
		"the default of the engine is dropped": {refuse: knowsNone, fallback: "low", want: `{}`},
		"a model that cannot think": {effort: "low", refuse: func(fields requestFields) string {
			if fields[fieldEffort] != nil {
				return `"m" does not support thinking`
			}
			return ""
		}},
	} {
		t.Run(name, func(t *testing.T) {
			engine := &recordingEngine{refuse: c.refuse}
			h := newHTTP(t, HTTPOptions{Defaults: Defaults{ReasoningEffort: c.fallback}}, engine.ServeHTTP)
			for try := range 2 {
				before := len(engine.got)
				res, err := h.Do(t.Context(), &Request{Model: "m", ReasoningEffort: c.effort})
				if c.want == "" {
					require.Equal(t, fault.Invalid, fault.KindOf(err), "%v", err)
					continue
				}
				require.NoError(t, err)
				require.JSONEq(t, c.want, engine.last(t))
				require.Equal(t, c.warning == "", res.Warning == "", res.Warning)
				require.Contains(t, res.Warning, c.warning)
				require.Equal(t, try == 1, len(engine.got) == before+1, "only the first request is repeated")
			}
		})
	}

	t.Run("a refusal concerns one value, and never removes the effort of a task", func(t *testing.T) {
		engine := &recordingEngine{refuse: knowsNone}
		h := newHTTP(t, HTTPOptions{Defaults: Defaults{ReasoningEffort: "low"}}, engine.ServeHTTP)
		_, err := h.Do(t.Context(), &Request{Model: "m"})
		require.NoError(t, err)
		_, err = h.Do(t.Context(), &Request{Model: "m", ReasoningEffort: "low"})
		require.ErrorContains(t, err, "Unknown parameter: 'reasoning_effort'")
		engine.refuse = nil
		_, err = h.Do(t.Context(), &Request{Model: "m", ReasoningEffort: "high"})
		require.NoError(t, err)
		require.Len(t, fieldsOf(t, engine.last(t)), 3)
	})
}

func TestThinkingIsKeptApartFromTheAnswer(t *testing.T) {
	do := func(r *Request, message, finish string) (*Response, error) {
		engine := &recordingEngine{answer: `{"choices":[{"finish_reason":"` + finish + `","message":` + message + `}]}`}
		return newHTTP(t, HTTPOptions{}, engine.ServeHTTP).Do(t.Context(), r)
	}
	for _, message := range []string{
		`{"content":"4","reasoning_content":"2 and 2"}`,
		`{"content":"\n\n4","reasoning":"2 and 2\n","reasoning_content":"2 and 2\n"}`,
		`{"content":"4","reasoning_content":null,"reasoning":{"effort":1},"thinking":"2 and 2"}`,
		`{"content":[{"type":"thinking","thinking":[{"type":"text","text":"2 and 2"}]},{"type":"text","text":"4"}]}`,
		`{"content":[{"type":"thinking","thinking":"2 and 2"},{"type":"text","text":"4"}]}`,
		`{"content":[{"type":"reasoning","text":"2 and 2"},{"type":"text","text":"4"}]}`,
		`{"content":"<think>\n2 and 2\n</think>\n\n4"}`,
		`{"content":"2 and 2</think>4"}`,
	} {
		res, err := do(ask("q"), message, "stop")
		require.NoError(t, err, message)
		require.Equal(t, []string{"4", "2 and 2", ""}, []string{res.Text, res.Reasoning, res.Warning}, message)
	}

	res, err := do(ask("Repeat: a</think>b"), `{"content":"a</think>b"}`, "stop")
	require.NoError(t, err)
	require.Equal(t, "a</think>b", res.Text, "the tag is from the prompt")

	res, err = do(&Request{ReasoningEffort: "none"}, `{"content":"4","reasoning_content":"2 and 2"}`, "stop")
	require.NoError(t, err)
	require.Contains(t, res.Warning, "thought although reasoning_effort is none")

	_, err = do(ask("q"), `{"content":"<think>2 and"}`, "length")
	require.Equal(t, fault.Invalid, fault.KindOf(err))
	require.Contains(t, fault.RemedyOf(err), "reasoning_effort")

	res, err = do(raw(task.EndpointChat, `{}`), `{"content":"<think>2 and 2</think>4"}`, "stop")
	require.NoError(t, err)
	require.Contains(t, string(res.Raw), "<think>2 and 2</think>4", "the response to a whole request is unchanged")
}
