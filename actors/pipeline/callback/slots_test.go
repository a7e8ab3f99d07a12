package callback

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestSlotsOfTenants: how many deliveries of each tenant run when all of them have more than there are slots, and come one after the other.
func TestSlotsOfTenants(t *testing.T) {
	for _, c := range []struct {
		most int
		want []int // by tenant
	}{
		{1, []int{1, 0}},
		{2, []int{2, 0}},
		{3, []int{2, 1, 0}},
		{4, []int{3, 1, 0}},
		{64, []int{48, 12, 3, 1, 0}},
		{4096, []int{3072, 768, 192, 48, 12, 3, 1, 0}},
	} {
		s := NewSlots(c.most, c.most)
		for who, want := range c.want {
			got := 0
			for i := range c.most + 1 {
				if s.Ask(Request{Key: fmt.Sprint(who, "/", i), Tenant: fmt.Sprint(who)}) {
					got++
				}
			}
			require.Equal(t, want, got, "of %d, tenant %d", c.most, who)
		}
	}
}

// TestFreeSlotsGoToWhoHasTheFewest, and among one tenant's deliveries to the first.
func TestFreeSlotsGoToWhoHasTheFewest(t *testing.T) {
	s := NewSlots(4, 4)
	ask := func(tenant string, i int) Request {
		return Request{Key: fmt.Sprint(tenant, i), Tenant: tenant, Host: fmt.Sprint(i % 2), Size: 10}
	}
	for i := range 6 {
		require.Equal(t, i < 3, s.Ask(ask("a", i)))
	}
	require.True(t, s.Ask(ask("b", 0)))
	require.False(t, s.Ask(ask("b", 1)))
	require.False(t, s.Ask(ask("c", 0)))
	require.False(t, s.Ask(ask("c", 0)), "it waits once")
	order := []string{"b0"}
	for run := []Request{ask("b", 0), ask("a", 0), ask("a", 1), ask("a", 2)}; len(run) > 0; {
		next := s.Done(run[0])
		run = run[1:]
		for _, r := range next {
			order = append(order, r.Key)
			run = append(run, r)
		}
	}
	require.Equal(t, []string{"b0", "b1", "c0", "a3", "a4", "a5"}, order)
	s.came = 0
	require.Equal(t, NewSlots(4, 4), s, "nothing is left")
}

// TestWaitingDeliveriesAreBounded: by number and by bytes, and one tenant leaves room for the next.
func TestWaitingDeliveriesAreBounded(t *testing.T) {
	for size, want := range map[int]int{1: waitingMax * 3 / 4, waitingBytes / 8: 6, waitingBytes: 1, waitingBytes + 1: 0} {
		s := NewSlots(1, 1)
		s.Ask(Request{Key: "runs"})
		for i := range waitingMax {
			s.Ask(Request{Key: fmt.Sprint("a", i), Tenant: "a", Size: size})
		}
		require.Equal(t, want, s.helds["a"].count, "of %d bytes", size)
		s.Ask(Request{Key: "b", Tenant: "b", Size: 1})
		require.Equal(t, size != waitingBytes, s.keys["b"])
	}
}

func TestResizeSlots(t *testing.T) {
	s := NewSlots(1, 1)
	ask := func(i int) Request { return Request{Key: fmt.Sprint(i), Tenant: fmt.Sprint(i)} }
	require.True(t, s.Ask(ask(0)))
	require.False(t, s.Ask(ask(1)))
	require.False(t, s.Ask(ask(2)))
	next := s.Resize(8, 2)
	require.Equal(t, []string{"1", "2"}, []string{next[0].Key, next[1].Key}, "they have a slot at once")
	require.Empty(t, s.Resize(1, 1))
	require.False(t, s.Ask(ask(3)))
	require.Empty(t, s.Done(ask(0)), "two still run")
	require.Empty(t, s.Done(ask(1)))
	require.Len(t, s.Done(ask(2)), 1)
}
