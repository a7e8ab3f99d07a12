package resource

import (
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestIsName(t *testing.T) {
	for name, want := range map[string]bool{
		"a": true, "0": true, "a-b_c": true, strings.Repeat("a", 63): true,
		"": false, "-a": false, "_a": false, "A": false, "a/b": false, "a\n": false, strings.Repeat("a", 64): false,
	} {
		require.Equal(t, want, IsName(name), "%q", name)
	}
}

func TestSameJSON(t *testing.T) {
	require.True(t, SameJSON(new(1.0), new(1.0)))
	require.False(t, SameJSON(new(1.0), new(2.0)))
	require.False(t, SameJSON(new(math.Inf(1)), new(math.Inf(1))), "values without JSON are never the same")
}
