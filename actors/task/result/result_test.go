package result

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
)

func TestLine(t *testing.T) {
	r := &task.Record{State: task.Completed, Spec: &task.Spec{Prompt: "p"}, Answers: []task.Answer{{Text: "a\u0085b\u2028c"}}}
	for prompt, want := range map[bool]string{true: `,"prompt":"p","answer":"a\u0085b\u2028c"`, false: `,"answer":"a\u0085b\u2028c"`} {
		v := Of("id", r, prompt)
		line, err := v.Line()
		require.NoError(t, err)
		require.Contains(t, string(line), `"state":"completed"`+want, "one line, for every reader")
	}
}

// TestLineIsUTF8, though an engine's response that was stored is not.
func TestLineIsUTF8(t *testing.T) {
	v := Of("id", &task.Record{State: task.Completed, Answers: []task.Answer{{Status: 200, Body: []byte("{\"text\":\"caf\xe9\"}")}}}, false)
	line, err := v.Line()
	require.NoError(t, err)
	require.Contains(t, string(line), "caf\uFFFD")
}
