package cli

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestParams(t *testing.T) {
	for pair, want := range map[string]string{
		"k=20": `20`, "k=1.1": `1.1`, "k=true": `true`, "k=flex": `"flex"`, `k="20"`: `"20"`, "k=": `""`, "k=a=b": `"a=b"`,
		`k={"a": [1]}`: `{"a": [1]}`,
	} {
		params, err := Params([]string{pair})
		require.NoError(t, err, pair)
		require.Equal(t, want, string(params["k"]), pair)
	}
	for _, pair := range []string{"k", "=1", "k={a:1}", "k=[1,"} {
		_, err := Params([]string{pair})
		require.ErrorContains(t, err, "--param", pair)
	}
}
