package cluster_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/cluster/clustertest"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func TestAskAll(t *testing.T) {
	nodes := clustertest.New(t, 4, 1, func() []cluster.Kind { return nil })
	r := nodes.Router(0)
	local := func() (string, error) { return "local", nil }
	nodes.Router(1).HandleNode("echo", func(_ context.Context, _ string, body []byte) ([]byte, error) { return body, nil })
	nodes.Router(2).HandleNode("echo", func(context.Context, string, []byte) ([]byte, error) { return []byte("{"), nil })
	nodes.Cut(3, true)

	replies := map[string]cluster.NodeReply[string]{}
	for reply := range cluster.AskAll(t.Context(), r, r.Alive(), "echo", "hello", local) {
		replies[reply.Node] = reply
	}
	require.Len(t, replies, 4)
	require.Equal(t, cluster.NodeReply[string]{Node: "node-0", Value: "local"}, replies["node-0"])
	require.Equal(t, cluster.NodeReply[string]{Node: "node-1", Value: "hello"}, replies["node-1"])
	require.ErrorContains(t, replies["node-2"].Err, "JSON")
	require.Equal(t, fault.Unavailable, fault.KindOf(replies["node-3"].Err))
}

func TestAskAllYieldsBeforeASlowNodeAnswers(t *testing.T) {
	nodes := clustertest.New(t, 2, 1, func() []cluster.Kind { return nil })
	r := nodes.Router(0)
	bodies := make(chan []byte, 1)
	nodes.Router(1).HandleNode("wait", func(ctx context.Context, _ string, body []byte) ([]byte, error) {
		bodies <- body
		<-ctx.Done()
		return nil, ctx.Err()
	})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var failed []bool
	for reply := range cluster.AskAll(ctx, r, r.Alive(), "wait", nil, func() (int, error) { return 1, nil }) {
		if failed = append(failed, reply.Err != nil); len(failed) == 1 {
			require.Empty(t, <-bodies, "a nil request has no body")
			cancel()
		}
	}
	require.Equal(t, []bool{false, true}, failed)
}
