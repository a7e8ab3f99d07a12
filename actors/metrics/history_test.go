package metrics

import (
	"fmt"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

func TestHistory(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	h := newHistory(func() time.Time { return now })
	begun := StepOf(now)
	h.Submitted("default", 3)
	h.Ended(&Ended{Tenant: "default", Outcome: "completed", Input: 10, Output: 2, Cost: 0.5, Queue: time.Millisecond, Run: 100 * time.Millisecond, Total: time.Second})
	h.Ended(&Ended{Tenant: "default", Outcome: "failed", Kind: fault.Timeout, Queue: -1, Run: -1, Total: time.Second})
	now = now.Add(2 * HistoryStep)
	h.Ended(&Ended{Tenant: "acme", Outcome: "cancelled", Queue: -1, Run: -1, Total: 0})
	own := h.Since("default", begun, 4)
	require.Len(t, own, 1)
	require.Equal(t, []any{begun, 3, 1, 1, 0, 10, 2, 0.5}, []any{own[0].At, own[0].Submitted, own[0].Completed, own[0].Failed, own[0].Cancelled, own[0].Input, own[0].Output, own[0].Cost})
	require.Equal(t, Bins{{int(fault.Timeout), 1}}, own[0].Failures)
	p50, ok := own[0].Durations()[PhaseTotal].Quantile(0.5)
	require.True(t, ok)
	require.InEpsilon(t, 1, p50, 0.1)
	all := h.Since(AllTenants, begun, 4)
	require.Len(t, all, 1)
	require.Equal(t, 1, all[0].Cancelled)
	require.Len(t, h.Since(AllTenants, begun, 1), 2)
	require.Empty(t, h.Since("nobody", begun, 1))

	now = now.Add(HistoryFor) // the places are used again
	h.Submitted("default", 1)
	last := h.Since("default", begun+1, 1)
	require.Len(t, last, 1)
	require.Equal(t, 1, last[0].Submitted)
}

func TestHistoryOfManyTenants(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	h := newHistory(func() time.Time { return now })
	for i := range 3 * historyTenants {
		h.Submitted(fmt.Sprint("t", i), 1)
	}
	require.Len(t, h.by, historyTenants)
	require.Empty(t, h.Since("t149", 0, 1))
	require.Equal(t, 3*historyTenants, h.Since(AllTenants, 0, 1)[0].Submitted)
	now = now.Add(historyIdle)
	h.Submitted("t149", 1)
	require.Len(t, h.Since("t149", 0, 1), 1)
	require.Len(t, h.by, historyTenants)
}

func TestQuantile(t *testing.T) {
	var b Bins
	for ms := 1; ms <= 1000; ms++ {
		b.add(binOf(time.Duration(ms)*time.Millisecond), 1)
	}
	for q, want := range map[float64]float64{0.01: 0.010, 0.5: 0.5, 0.95: 0.95, 1: 1} {
		got, ok := b.Quantile(q)
		require.True(t, ok)
		require.InEpsilon(t, want, got, 0.15)
	}
	_, ok := Bins(nil).Quantile(0.5)
	require.False(t, ok)
}

// BenchmarkEnded compares what is counted when a task ends, without and with its place in the History.
func BenchmarkEnded(b *testing.B) {
	m := New(prometheus.NewRegistry())
	e := &Ended{Tenant: "default", Outcome: "completed", Input: 10, Output: 2, Queue: time.Millisecond, Run: 100 * time.Millisecond, Total: time.Second}
	b.Run("metrics", func(b *testing.B) {
		for b.Loop() {
			m.Finished.WithLabelValues(e.Outcome).Inc()
			m.Observe(PhaseTotal, e.Total)
			m.Tenants.Finished(e.Tenant, e.Outcome)
		}
	})
	b.Run("history", func(b *testing.B) {
		for b.Loop() {
			m.History.Ended(e)
		}
	})
}
