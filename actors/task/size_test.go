package task

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A record that seems larger than it is may be refused to the engines of other nodes.
func TestTheSizeOfAToolHasNoHTMLEscapes(t *testing.T) {
	body := json.RawMessage(`"` + strings.Repeat("<&>", 10_000) + `"`)
	steps := []TaskStep{{HTTP: &HTTPTool{URL: "https://example.net/", Body: body}}, {Wasm: &WasmTool{Module: "m", Input: body}}}
	for _, step := range steps {
		sent, err := step.MarshalJSON()
		require.NoError(t, err)
		require.GreaterOrEqual(t, step.jsonSize(), len(sent))
		require.Less(t, step.jsonSize(), len(sent)+1024)
	}
}
