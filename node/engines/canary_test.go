package engines

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/node/api/status"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

func TestSinceACanaryBegan(t *testing.T) {
	states := map[string]status.EngineStatus{"a-0": {Answered: 10, Failed: 1, Mean: 2}, "a-1": {Answered: 30, Mean: 4}, "b": {Answered: 7}}
	before := tallyOf([]string{"a-0", "a-1"}, states)
	require.Equal(t, wire.EngineTally{Answered: 40, Failed: 1, Mean: 3.5}, before)
	require.Equal(t, wire.EngineTally{}, since(before, before))
	require.Equal(t, wire.EngineTally{Answered: 10, Failed: 2, Mean: 1}, since(before, wire.EngineTally{Answered: 50, Failed: 3, Mean: 3}))
	require.Equal(t, wire.EngineTally{}, since(before, tallyOf([]string{"a-0"}, nil)), "nothing is known now")
}
