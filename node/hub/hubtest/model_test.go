package hubtest

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

func TestOnlyMissingAccessSkips(t *testing.T) {
	unreachable := fault.New(fault.Unavailable, "hub", "", "no network")
	require.True(t, maySkip(unreachable, ""))
	require.False(t, maySkip(unreachable, "true"))
	require.False(t, maySkip(fault.New(fault.Corrupt, "hub", "", "wrong checksum"), ""))
	require.False(t, maySkip(fault.New(fault.Refused, "hub", "", "cannot be converted"), ""))
}
