package member

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func TestErasable(t *testing.T) {
	replicas := []persistence.Replica{{ID: 1, Node: "n1"}, {ID: 2, Node: "n2"}}
	peer := func(node string) cluster.Peer { return cluster.Peer{Name: node, Node: node} }
	for name, c := range map[string]struct {
		alive []cluster.Peer
		ok    bool
	}{
		"all are here":                 {alive: []cluster.Peer{peer("n1"), peer("n2"), peer("n3")}, ok: true},
		"a replica's node is not here": {alive: []cluster.Peer{peer("n1"), peer("n3")}},
	} {
		err := erasable(replicas, c.alive)
		require.Equal(t, c.ok, err == nil, "%s: %v", name, err)
		if err != nil {
			require.NotEmpty(t, fault.RemedyOf(err), name)
		}
	}
}
