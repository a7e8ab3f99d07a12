package settings_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/admin/settings"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// centre is a configuration centre that all nodes can watch.
type centre struct {
	mu      sync.Mutex
	values  map[string]string
	version string
	down    error
	news    chan struct{}

	watching atomic.Int32
}

func (c *centre) String() string { return "centre://settings" }

// put changes what the centre has, or ends all watches with an error.
func (c *centre) put(version string, values map[string]string, down error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.version, c.values, c.down = version, values, down
	close(c.news)
	c.news = make(chan struct{})
}

func (c *centre) Watch(ctx context.Context, changed func(values map[string]string, version string) error) error {
	c.watching.Add(1)
	defer c.watching.Add(-1)
	for {
		c.mu.Lock()
		values, version, down, news := c.values, c.version, c.down, c.news
		c.mu.Unlock()
		if down != nil {
			return down
		}
		if err := changed(values, version); err != nil {
			return err
		}
		select {
		case <-news:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func TestASourceInPlaceOfTheCluster(t *testing.T) {
	c := &centre{values: map[string]string{"a": "1"}, version: "v1", news: make(chan struct{})}
	s := newSite(t, 3, func(_ int, _ *member, o *settings.Options) bool { o.Source = c; return false })
	status := func() (st *settings.SourceStatus) {
		for _, n := range s.all[1].Nodes(t.Context(), 0, 0) {
			if n.Source != nil {
				st = n.Source
			}
		}
		return st
	}
	require.Equal(t, []uint64{1, 1, 1}, s.applied(2, 1))
	st, err := s.all[0].State(t.Context())
	require.NoError(t, err)
	require.Equal(t, []string{"centre://settings", "v1", ""}, []string{st.Current().Source, st.Current().Version, st.Current().By})
	_, err = s.all[1].Edit(t.Context(), settings.Edit{Set: map[string]string{"a": "2"}})
	require.ErrorContains(t, err, "centre://settings")
	require.Equal(t, fault.Conflict, fault.KindOf(err))

	c.put("v2", map[string]string{"a": "2", "bad": "x"}, nil)
	s.until("the invalid set is reported", func() bool { st := status(); return st != nil && st.Error != "" })
	require.Contains(t, status().Error, "use nothing")
	require.Equal(t, "v1", status().Version)
	c.put("v3", map[string]string{"a": "3"}, nil)
	require.Equal(t, []uint64{2, 2, 2}, s.applied(0, 2))
	s.until("and forgotten", func() bool { st := status(); return st.Error == "" && st.Version == "v3" })

	c.put("v3", map[string]string{"a": "3"}, errors.New("no route"))
	s.until("a source that is away is reported", func() bool { return status().Error != "" })
	require.Contains(t, status().Error, "no route")
	require.Equal(t, map[string]string{"a": "3"}, s.all[2].uses())

	s.nodes.Move(2) // another node watches now, when the source is back
	c.put("v4", map[string]string{"a": "4"}, nil)
	require.Equal(t, []uint64{3, 3, 3}, s.applied(0, 3))
	s.until("only the owner watches", func() bool {
		return c.watching.Load() == 1 && s.all[2].Applied().Source != nil && s.all[0].Applied().Source == nil
	})
	for _, m := range s.all {
		require.Equal(t, map[string]string{"a": "4"}, m.uses())
	}
}
