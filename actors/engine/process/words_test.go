package process

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestAWorkersWords: what an error has of them is for people, who know nothing of log lines.
func TestAWorkersWords(t *testing.T) {
	const at = "time=2026-12-18T15:16:05.816Z level=ERROR "
	for text, want := range map[string][2]string{
		"": {"", ""},
		at + `msg="cannot load the model" error="refused: gguf.check /tmp/x: not a GGUF file: it begins with \"hi\""`: {`; it said: cannot load the model: /tmp/x: not a GGUF file: it begins with "hi"`, `/tmp/x: not a GGUF file: it begins with "hi"`},
		at + `msg="cannot load the model" error="refused: /m.gguf: no GLM"` + "\n" + at + "msg=bye":                   {"; it said: cannot load the model: /m.gguf: no GLM | bye", "/m.gguf: no GLM"},
		"ggml says\n" + at + `msg="cannot load the model" error=oom limit=3`:                                          {"; it said: ggml says | cannot load the model: oom", ""},
		"time=broken":     {"; it said: time=broken", ""},
		`time=1 msg="cut`: {`; it said: "cut`, ""},
		"time=1 word":     {"; it said: time=1 word", ""},
		"1\n2\n3\n4":      {"; it said: 2 | 3 | 4", ""},
	} {
		require.Equal(t, want[0], said(text), text)
		require.Equal(t, want[1], refusal(text), text)
	}
}
