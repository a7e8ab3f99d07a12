package engines

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func TestAnOlderNodeGetsNoOnDemandEngine(t *testing.T) {
	table := New(Options{Older: func() []string { return []string{"old"} }})
	spec := wire.EngineSpec{Path: "/m.gguf", EngineSettings: wire.EngineSettings{OnDemand: true}}
	for _, node := range []string{allNodes, "old"} {
		_, err := table.ChangeEngine(t.Context(), node, "load", "m", spec, 0)
		require.Equal(t, fault.Conflict, fault.KindOf(err))
		require.ErrorContains(t, err, "is not supported by these nodes: old")
	}
}
