package cli

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// The tests of the dashboard check its functions against the same file.
func TestNumbersAgreeWithTheDashboard(t *testing.T) {
	text, err := os.ReadFile("../../../../node/web/browser/formats.json")
	require.NoError(t, err)
	var cases map[string][][]any
	require.NoError(t, json.Unmarshal(text, &cases))
	for kind, format := range map[string]func(c []any) string{
		"counts": func(c []any) string { return Count(int64(c[0].(float64))) },
		"costs":  func(c []any) string { return Cost(c[0].(float64), c[1].(string)) },
		"bytes":  func(c []any) string { return Bytes(uint64(c[0].(float64))) },
	} {
		require.NotEmpty(t, cases[kind], kind)
		for _, c := range cases[kind] {
			require.Equal(t, c[len(c)-1], format(c), kind)
		}
	}
}
