package dest

import (
	"encoding/json"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/sink"
	"github.com/open-autoglm/autoglm/actors/sink/sinkactor"
	"github.com/open-autoglm/autoglm/actors/task/result/flat"
)

// TestObjectsAreUTF8, though an engine's response that was stored is not.
func TestObjectsAreUTF8(t *testing.T) {
	item := sinkactor.Item{Row: flat.Row{TaskID: "a", Response: "{\"text\":\"caf\xe9\"}"}}
	var err error
	item.JSON, err = json.Marshal(map[string]any{"response": json.RawMessage(item.Row.Response)})
	require.NoError(t, err)
	require.False(t, utf8.Valid(item.JSON), "a raw message is not looked at")
	for _, format := range []string{sink.FormatJSONL, sink.FormatCSV} {
		b, err := encode(format, []sinkactor.Item{item})
		require.NoError(t, err)
		require.True(t, utf8.Valid(b), format)
		require.Contains(t, string(b), "caf\uFFFD")
	}
}
