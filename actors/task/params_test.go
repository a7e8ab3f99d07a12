package task

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

func TestInvalidParamsAreRefused(t *testing.T) {
	many := make([]string, ParamsMax+1)
	for i := range many {
		many[i] = fmt.Sprintf(`"p%d":1`, i)
	}
	for _, c := range []struct{ spec, field, text string }{
		{`"prompt":"p","reasoning_effort":"off"`, "reasoning_effort", "none, minimal"},
		{`"prompt":"p","params":{"model":"m"}`, "params.model", "set model instead"},
		{`"prompt":"p","params":{"Stream":true}`, "params.Stream", "not streamed"},
		{`"prompt":"p","params":{"n":2}`, "params.n", "one task for each answer"},
		{`"prompt":"p","params":{"max_completion_tokens":2}`, "params.max_completion_tokens", "set max_tokens"},
		{`"prompt":"p","params":{"thinking.type":"enabled"}`, "params", "as an object"},
		{`"prompt":"p","seed":1,"params":{"seed":2}`, "params.seed", "remove one"},
		{`"prompt":"p","params":{` + strings.Join(many, ",") + `}`, "params", "the limit is 32"},
		{`"prompt":"p","params":{"a":"` + strings.Repeat("x", ParamsSizeMax) + `"}`, "params", "the limit is 65536"},
		{`"request":{},"params":{"top_k":1}`, "params", "in the request itself"},
		{`"request":{},"reasoning_effort":"low"`, "reasoning_effort", "in the request itself"},
		{`"steps":[{"prompt":"p","reasoning_effort":"off"}]`, "steps[0].reasoning_effort", "none, minimal"},
		{`"steps":[{"prompt":"p","params":{"messages":[]}}]`, "steps[0].params.messages", "set prompt"},
		{`"steps":[{"wasm":{"module":"m"},"params":{"top_k":1}}]`, "steps[0]", "is a tool"},
	} {
		s, err := ReadSpec([]byte("{" + c.spec + "}"))
		require.NoError(t, err)
		var f *fault.Error
		require.ErrorAs(t, s.Validate(), &f, c.field)
		require.Equal(t, c.field, f.Key)
		require.Contains(t, f.Error()+f.Remedy, c.text)
	}
	require.ErrorContains(t, CheckParams(map[string]json.RawMessage{"user": []byte("ann")}, "params"), "not valid JSON")
}

func TestAStepOverridesTheParamsOfItsTask(t *testing.T) {
	s, err := ReadSpec([]byte(`{"prompt":"p","reasoning_effort":"none","params":{"top_k":1,"min_p":0.1},
		"steps":[{"prompt":"q","reasoning_effort":"high","params":{"top_k":2}},"r"]}`))
	require.NoError(t, err)
	require.NoError(t, s.Validate())
	r := &Record{Spec: s}
	for _, want := range []string{`none {"min_p":0.1,"top_k":1}`, `high {"min_p":0.1,"top_k":2}`, `none {"min_p":0.1,"top_k":1}`} {
		ask, err := r.Ask(nil)
		require.NoError(t, err)
		params, err := json.Marshal(ask.Params)
		require.NoError(t, err)
		require.Equal(t, want, ask.ReasoningEffort+" "+string(params))
		r.Answers = append(r.Answers, Answer{Text: "a"})
	}
}
