package cluster_test

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/cluster/clustertest"
	"github.com/open-autoglm/autoglm/persistence"
)

func TestReadUpTo(t *testing.T) {
	nodes := clustertest.New(t, 2, 1, func() []cluster.Kind { return nil }, func(*cluster.Options) {})
	var keys []persistence.Key
	for i, size := range []int{100, 100, 100, 5000, 100} {
		keys = append(keys, persistence.Key{Kind: "account", ID: fmt.Sprint(i)})
		require.NoError(t, nodes.Router(0).Create(t.Context(), []persistence.Write{{Key: keys[i], Data: make([]byte, size)}})[0])
	}
	for _, r := range []*cluster.Router{nodes.Router(0), nodes.Router(1)} { // One of them is the owner.
		for size, want := range map[int]int{0: 1, 99: 1, 250: 2, 4000: 3, 1 << 20: 5} {
			logs, err := r.ReadUpTo(t.Context(), 0, keys, size)
			require.NoError(t, err)
			require.Len(t, logs, want, "up to %d bytes", size)
		}
	}

	older, err := json.Marshal(keys) // An older version sends no limit.
	require.NoError(t, err)
	asker := nodes.Router(0)
	if asker.Place(0) == asker.Self() {
		asker = nodes.Router(1)
	}
	body, err := asker.CallOwner(t.Context(), 0, "shard.readall", older, nil)
	require.NoError(t, err)
	var logs []persistence.Log
	require.NoError(t, json.Unmarshal(body, &logs))
	require.Len(t, logs, len(keys))
}
