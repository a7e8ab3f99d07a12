package actorclient_test

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/cluster/clustertest"
	"github.com/open-autoglm/autoglm/node/api/actorclient"
	"github.com/open-autoglm/autoglm/node/guide/bank"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// TestListAndHistory: through each of three nodes, in every protocol.
func TestListAndHistory(t *testing.T) {
	nodes := clustertest.New(t, 3, 2, bank.Kinds)
	protocols := []actorclient.Protocol{actorclient.Connect, actorclient.GRPC, actorclient.GRPCWeb}
	for i, p := range protocols {
		c := client(t, []string{serve(t, nodes.Router(i)).url}, actorclient.WithProtocol(p))
		for _, id := range []string{"b", "a", "c"} {
			_, err := actorclient.Ask[bank.Balance](t.Context(), c.Actor("account", id), "Open", bank.Open{})
			require.NoError(t, err)
		}
		ids, more, err := c.List(t.Context(), "account", "", 2)
		require.NoError(t, err)
		require.Equal(t, []string{"a", "b"}, ids)
		require.True(t, more)
		ids, more, err = c.List(t.Context(), "account", "b", 0)
		require.NoError(t, err)
		require.Equal(t, []string{"c"}, ids)
		require.False(t, more)

		h, err := c.Actor("account", "a").History(t.Context(), 0, 0)
		require.NoError(t, err)
		require.Equal(t, actorclient.History{Version: 1, Events: []actorclient.Event{{Version: 1, JSON: []byte(`{"what":"opened"}`)}}}, h)
		_, _, err = c.List(t.Context(), "account", "", -1)
		require.Equal(t, fault.Invalid, fault.KindOf(err), "%v", err)
		_, _, err = c.List(t.Context(), "nothing", "", 0)
		require.Equal(t, fault.NotFound, fault.KindOf(err), "%v", err)
	}
}

// TestANodeWithoutTheCall: a node of an older version answers 404; the next one is asked.
func TestANodeWithoutTheCall(t *testing.T) {
	nodes := clustertest.New(t, 1, 1, bank.Kinds)
	old := httptest.NewServer(http.NotFoundHandler())
	defer old.Close()
	c := client(t, []string{old.URL, serve(t, nodes.Router(0)).url})
	_, _, err := c.List(t.Context(), "account", "", 0)
	require.NoError(t, err)

	alone := client(t, []string{old.URL}, actorclient.WithPatience(100*time.Millisecond))
	require.Eventually(t, func() bool { // The patience can also end during a try.
		_, err = alone.Actor("account", "a").History(t.Context(), 0, 0)
		return fault.KindOf(err) != fault.Timeout
	}, time.Minute, time.Millisecond)
	require.Equal(t, fault.Unavailable, fault.KindOf(err), "%v", err)
	require.ErrorContains(t, err, "version does not support")
}
