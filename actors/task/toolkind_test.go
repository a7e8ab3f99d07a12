package task

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// TestAnUnknownKindOfToolIsShownButNotRun: the task comes from a newer program.
func TestAnUnknownKindOfToolIsShownButNotRun(t *testing.T) {
	const text = `{"prompt":"p","steps":[{"search":{"in":"docs","top":3},"name":"s"}]}`
	spec := new(Spec)
	require.NoError(t, json.Unmarshal([]byte(text), spec))
	shown, err := json.Marshal(spec)
	require.NoError(t, err)
	require.Equal(t, text, string(shown))

	_, err = ReadSpec([]byte(text))
	require.ErrorContains(t, err, "steps[0].search: is not a valid field of a task")
	require.ErrorContains(t, spec.Validate(), "steps[0].search: is not a known kind of tool")
	_, replay := Record{}.Apply(Fact{Event: Submitted, Spec: spec})
	_, attempt := (&Record{Spec: spec}).Ask(nil)
	for _, err := range []error{replay, attempt} {
		require.Equal(t, fault.Unavailable, fault.KindOf(err))
		require.Equal(t, "upgrade this node", fault.RemedyOf(err))
	}
}

func TestOtherUnknownFieldsOfAStepAreRefused(t *testing.T) {
	for _, step := range []string{`{"prompt":"p","x":{}}`, `{"http":{"url":"u"},"x":{}}`, `{"x":1}`, `{"x":null}`, `{"x":{},"y":{}}`,
		`{"http":{"x":{}}}`, `{"x":{},"max_tokens":"1"}`, `{"a":{},"b":{},"c":{},"d":{},"e":{}}`} {
		require.Error(t, json.Unmarshal([]byte(step), new(TaskStep)), step)
	}
}

func TestAKindOfToolNeedsANewName(t *testing.T) {
	for _, name := range []string{"", "http", "prompt", "Search", "a:b"} {
		require.Panics(t, func() { RegisterTool(ToolKind{Name: name, New: func() Tool { return &unknownTool{kind: name} }}) }, name)
	}
}
