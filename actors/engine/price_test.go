package engine

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPrice(t *testing.T) {
	require.Zero(t, Price{}.Of(1000, 1000))
	require.InDelta(t, 0.002, Price{Input: 0.5, Output: 1.5}.Of(1000, 1000), 1e-12)
}
