package engine

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
)

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// works are tasks of a tenant; url is where their data is, "" for none.
func works(tenant string, n int, url string) (all []*task.Work) {
	for i := range n {
		all = append(all, &task.Work{ID: fmt.Sprintf("/%s/%d", tenant, i), Record: task.Record{Spec: &task.Spec{Prompt: "p", DataURL: url}}})
	}
	return all
}

func ids(runs []*run) (all []string) {
	for _, r := range runs {
		all = append(all, r.ID)
	}
	return all
}

func TestWhoseRequestIsMadeNext(t *testing.T) {
	s := newStock(makingMax)
	s.add(works("a", 2*makingMax/makingPart, "x"), noon)
	for range makingMax / makingPart {
		r := s.toMake()
		require.Equal(t, "a", r.tenant)
	}
	require.Nil(t, s.toMake(), "one tenant has no more places")
	s.add(works("b", 2, "x"), noon)
	s.add(works("c", 1, "x"), noon)
	next := []string{s.toMake().tenant, s.toMake().tenant, s.toMake().tenant}
	require.ElementsMatch(t, []string{"b", "c", "b"}, next)
	require.NotEqual(t, next[0], next[1], "who has fewest goes first")

	for i := 0; s.makes < makingMax; i++ {
		s.add(works(fmt.Sprint("more", i), 1, "x"), noon)
		require.NotNil(t, s.toMake())
	}
	s.add(works("late", 1, "x"), noon)
	require.Nil(t, s.toMake(), "and all of them together have so many")
}

func TestHowManyFetchAtOnce(t *testing.T) {
	for _, c := range []struct {
		slots   int
		dataMax int64
		want    int
	}{{16, 1 << 20, makingMax}, {16, 1, makingMax}, {16, 4 << 20, 64}, {16, 64 << 20, 16}, {1, 64 << 20, 4}, {1, 1 << 30, 1}, {1000, 1 << 30, makingMax}} {
		require.Equal(t, c.want, placesOf(c.slots, c.dataMax), "%+v", c)
	}
	s := newStock(2)
	s.add(works("a", 2, "x"), noon)
	require.NotNil(t, s.toMake(), "a tenant has one place where there are few")
	require.Nil(t, s.toMake())
	s.add(works("b", 1, "x"), noon)
	require.NotNil(t, s.toMake())
}

// What was fetched is in memory until an engine has it.
func TestNothingIsFetchedBesideMuchThatWaits(t *testing.T) {
	s := newStock(makingMax)
	s.add(works("a", 3, "x"), noon)
	for range 2 {
		r := s.toMake()
		require.NotNil(t, r)
		r.a.DataBytes = madeBytes / 2
		require.True(t, s.made(r))
		s.queue(r)
	}
	require.Nil(t, s.toMake())
	require.NotNil(t, s.start(time.Time{}, unbounded))
	require.NotNil(t, s.toMake())
}

func TestWhatATenantHoldsUpIsItsOwn(t *testing.T) {
	s := newStock(makingMax)
	s.add(works("slow", 5, "x"), noon)
	s.add(works("plain", 2, ""), noon)
	held, waits := s.held(noon, 3, unbounded)
	require.Equal(t, map[string]int{"slow": 5}, held)
	require.Equal(t, 2, waits)

	a, b := s.toMake(), s.toMake()
	require.True(t, s.made(b))
	s.queue(b)
	require.Equal(t, []string{"/slow/1", "/plain/0", "/plain/1"}, ids(s.ready), "its data is there: it takes the next slot")
	held, waits = s.held(noon, 3, unbounded)
	require.Equal(t, map[string]int{"slow": 4}, held)
	require.Equal(t, 3, waits)

	stopped := 0
	a.stop = func() { stopped++ }
	require.Len(t, s.drop(true, func(*run) bool { return true }), 7)
	require.Equal(t, 1, stopped, "nobody fetches for what was given back")
	require.False(t, s.made(a), "it is late")
	require.Equal(t, newStock(makingMax).shares, s.shares)
	require.Zero(t, s.unmade+s.makes+len(s.ready))
}

// Others' data may be there in a moment, and then wants a slot; what hangs for longer holds up nobody.
func TestHowMuchIsClaimedAheadForManyTenants(t *testing.T) {
	s := newStock(makingMax)
	for i, n := range []int{4, 3, 4} {
		s.add(works(fmt.Sprint("t", i), n, "x"), noon)
	}
	held, waits := s.held(noon, 16, unbounded)
	require.Equal(t, map[string]int{"t0": 4}, held, "the first of those that have most")
	require.Equal(t, 7, waits)
	held, waits = s.held(noon.Add(soonMade), 16, unbounded)
	require.Equal(t, map[string]int{"t0": 4, "t1": 3, "t2": 4}, held)
	require.Zero(t, waits)
}

// Of 8 slots a tenant may have 6.
func TestATenantLeavesSlotsToOthers(t *testing.T) {
	s := newStock(makingMax)
	s.add(works("many", 9, ""), noon)
	var running []*run
	for r := s.start(time.Time{}, 6); r != nil; r = s.start(time.Time{}, 6) {
		running = append(running, r)
	}
	require.Len(t, running, 6)
	held, waits := s.held(noon, 2, 6)
	require.Equal(t, map[string]int{"many": 5}, held, "three that wait, and both slots that are free")
	require.Zero(t, waits)
	s.add(works("one", 1, ""), noon)
	require.Equal(t, "one", s.start(time.Time{}, 6).tenant, "past those that wait for their own")
	s.ended(running[0])
	require.Equal(t, "many", s.start(time.Time{}, 6).tenant)
}
