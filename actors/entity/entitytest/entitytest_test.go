package entitytest

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/node/guide/bank"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// TestMistakes: a wrong kind and a type that is not registered are told apart, also by a node that does not own the actor.
func TestMistakes(t *testing.T) {
	c := New(t, bank.Kinds()...)
	_, err := c.Ask("acount", "a", bank.Open{})
	require.Equal(t, fault.NotFound, fault.KindOf(err), "%v", err)
	require.ErrorContains(t, err, `"acount"`)
	_, err = c.Ask("account", "a", "text")
	require.Equal(t, fault.Invalid, fault.KindOf(err), "%v", err)
	require.Contains(t, fault.RemedyOf(err), "Types")
}
