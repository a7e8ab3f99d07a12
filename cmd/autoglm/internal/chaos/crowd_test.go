package chaos

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/task"
)

func TestPeak(t *testing.T) {
	ms := time.Millisecond
	a, b, c := stay{id: "a", begin: 0, end: 100 * ms}, stay{id: "b", begin: 50 * ms, end: 150 * ms}, stay{id: "c", begin: 100 * ms, end: 200 * ms}
	most, who := peak([]stay{a, b, c}, 0)
	require.Equal(t, 2, most, "one that ends as another begins is not there with it")
	require.Equal(t, []stay{a, b}, who)
	b.begin = 99 * ms
	b.broken = true
	most, _ = peak([]stay{a, b, c}, 0)
	require.Equal(t, 2, most)
	most, who = peak([]stay{a, b, c}, 250*ms)
	require.Equal(t, 1, most, "it was gone before")
	require.Equal(t, []stay{a}, who)
	require.InDelta(t, 1.25, mean([]stay{a, {begin: 0, end: 25 * ms}}, 100*ms), 1e-9)
}

// TestCrowdCounts what comes over its socket.
func TestCrowdCounts(t *testing.T) {
	c, err := newCrowd(filepath.Join(t.TempDir(), "s"), 1)
	require.NoError(t, err)
	defer c.close()
	h, err := engine.NewHTTP(engine.HTTPOptions{URL: "unix://" + c.path, Concurrency: 4})
	require.NoError(t, err)
	defer h.Close()
	begin := time.Now()
	res, err := h.Do(t.Context(), &engine.Request{Model: "crowd", Messages: []engine.Message{{Role: "user", Content: engine.EchoMark + "latency=20ms\nhello"}}, Key: "t/1"})
	require.NoError(t, err)
	require.Equal(t, "hello", res.Text)
	all, _ := c.all(begin)
	require.Len(t, all, 1)
	require.Equal(t, "t/1", all[0].id)
	require.False(t, all[0].broken)
	require.GreaterOrEqual(t, all[0].end-all[0].begin, 20*time.Millisecond)
}

func TestACancelledTaskIsWantedNoMore(t *testing.T) {
	from, ms := time.Now(), time.Millisecond
	stays := []stay{{id: "a/1", end: 100 * ms}, {id: "b/2", end: 100 * ms}, {id: "c/1.2", end: 100 * ms}, {id: "unknown/1", end: 100 * ms}}
	late := wantedNoMore(stays, map[string]Final{
		"a": {Events: []Fact{{Event: task.Claimed, At: from}, {Event: task.CancelAsked, At: from.Add(90 * ms)}}},
		"b": {Events: []Fact{{Event: task.Claimed, At: from}, {Event: task.CancelAsked, At: from.Add(110 * ms)}}},
		"c": {Events: []Fact{{Event: task.Claimed, At: from}, {Event: task.Answered, At: from.Add(90 * ms)}}},
	}, from)
	require.Equal(t, 1, late)
	require.Equal(t, []bool{true, false, false, false}, []bool{stays[0].broken, stays[1].broken, stays[2].broken, stays[3].broken})
}
