package metrics

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
	"unsafe"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/tenant"
)

// scrape returns the series of a metric by tenant; of a histogram its count.
func scrape(t *testing.T, tenants *Tenants, metric string) map[string]float64 {
	t.Helper()
	r := prometheus.NewPedanticRegistry()
	r.MustRegister(tenants)
	all, err := r.Gather()
	require.NoError(t, err)
	series := map[string]float64{}
	for _, f := range all {
		if f.GetName() != "autoglm_tenant_"+metric {
			continue
		}
		for _, m := range f.GetMetric() {
			for _, l := range m.GetLabel() {
				if l.GetName() == "tenant" {
					series[l.GetValue()] += m.GetCounter().GetValue() + float64(m.GetHistogram().GetSampleCount())
				}
			}
		}
	}
	return series
}

// TestTenantSeries: who has series of its own, and what the others' events are counted in.
func TestTenantSeries(t *testing.T) {
	now := time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		name string
		do   func(*Tenants)
		want map[string]float64
	}{
		{"nobody but the default tenant", func(*Tenants) {}, map[string]float64{"default": 0}},
		{"room for all", func(m *Tenants) { m.Accepted("a", 2); m.Accepted("a", 1) }, map[string]float64{"default": 0, "a": 3}},
		{"other begins at 0", func(m *Tenants) { m.Accepted("a", 1); m.Accepted("b", 1) }, map[string]float64{"default": 0, "a": 1, "b": 1, "other": 0}},
		{"one too many", func(m *Tenants) { m.Accepted("a", 1); m.Accepted("b", 1); m.Accepted("c", 1); m.Accepted("d", 4) }, map[string]float64{"default": 0, "a": 1, "b": 1, "other": 5}},
		{"named other", func(m *Tenants) { m.Accepted("other", 7) }, map[string]float64{"default": 0, "other": 7}},
		{"known before its first task", func(m *Tenants) { m.Label("a", false) }, map[string]float64{"default": 0, "a": 0}},
		{"a known one gives way at once", func(m *Tenants) { m.Label("a", false); m.Accepted("b", 1); m.Accepted("c", 1) }, map[string]float64{"default": 0, "b": 1, "c": 1, "other": 0}},
		{"a known one takes nothing", func(m *Tenants) {
			m.Accepted("a", 1)
			m.Accepted("b", 1)
			now = now.Add(2 * tenantIdle)
			m.Label("c", false)
		},
			map[string]float64{"default": 0, "a": 1, "b": 1, "other": 0}},
		{"an idle one gives way", func(m *Tenants) {
			m.Accepted("a", 9)
			now = now.Add(tenantIdle / 2)
			m.Accepted("b", 1)
			m.Accepted("c", 1)
			now = now.Add(tenantIdle / 2)
			m.Accepted("c", 2)
		}, map[string]float64{"default": 0, "b": 1, "c": 2, "other": 1}},
		{"one that comes back goes on", func(m *Tenants) {
			m.Accepted("a", 9)
			m.Accepted("b", 1)
			now = now.Add(tenantIdle)
			m.Accepted("b", 1)
			m.Accepted("c", 1)
			m.Accepted("a", 1)
			now = now.Add(tenantIdle)
			m.Accepted("a", 5)
		}, map[string]float64{"default": 0, "a": 14, "c": 1, "other": 1}},
		{"one whose tasks wait is not idle", func(m *Tenants) {
			m.Accepted("a", 1)
			m.Accepted("b", 1)
			now = now.Add(tenantIdle)
			m.Label("a", true)
			m.Label("b", true)
			m.Accepted("c", 1)
		}, map[string]float64{"default": 0, "a": 1, "b": 1, "other": 1}},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := newTenants(func() time.Time { return now })
			m.SetMax(3)
			c.do(m)
			require.Equal(t, c.want, scrape(t, m, "tasks_accepted_total"))
		})
	}
}

// TestTenantCountersNeverGoDown: whatever tenants do, no series ever goes down, there are never more than the maximum and Other, and each event is
// in exactly one of them.
func TestTenantCountersNeverGoDown(t *testing.T) {
	for seed := range uint64(8) {
		r := rand.New(rand.NewPCG(seed, 1))
		now := time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)
		m := newTenants(func() time.Time { return now })
		m.SetMax(1 + r.IntN(6))
		last, events, moved := map[string]float64{}, 0, 0
		for range 200 {
			for range r.IntN(10) {
				m.Accepted(fmt.Sprintf("t%d", r.IntN(12)), 1)
				events++
			}
			now = now.Add(time.Duration(r.Int64N(int64(tenantIdle / 4))))
			series := scrape(t, m, "tasks_accepted_total")
			require.LessOrEqual(t, len(series), m.max+1)
			for name, n := range series {
				require.GreaterOrEqual(t, n, last[name], "seed %d: %s", seed, name)
				if _, was := last[name]; !was {
					moved++
				}
				last[name] = n
			}
		}
		sum := m.other.accepted
		for _, a := range m.accounts {
			sum += a.accepted
		}
		require.EqualValues(t, events, sum, "seed %d", seed)
		require.Positive(t, moved)
	}
}

// TestManyTenants cost little memory, and leave the output as it is.
func TestManyTenants(t *testing.T) {
	now := time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)
	m := newTenants(func() time.Time { return now })
	for i := range tenantsKept + 1000 {
		now = now.Add(tenantIdle / TenantsMax)
		m.Accepted(fmt.Sprintf("t%d", i), 1)
	}
	require.Len(t, m.accounts, tenantsKept)
	require.Len(t, scrape(t, m, "tasks_accepted_total"), TenantsMax+1)
	require.Less(t, tenantsKept*(int(unsafe.Sizeof(account{}))+tenant.NameMax), 2<<20)
}

func TestWhatTenantsDo(t *testing.T) {
	now := time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)
	m := newTenants(func() time.Time { return now })
	for _, outcome := range outcomes {
		m.Finished("a", outcome)
	}
	m.Tokens("a", 30, 12)
	m.Rejected("a")
	for _, s := range []float64{-1, 0.1, 5, 100_000} {
		m.Started("a", time.Duration(s*float64(time.Second)))
	}
	for metric, want := range map[string]float64{"tasks_finished_total": 3, "tokens_total": 42, "requests_rejected_total": 1, "start_delay_seconds": 4} {
		require.Equal(t, want, scrape(t, m, metric)["a"], metric)
	}
	require.Equal(t, [8]uint64{2, 0, 1, 0, 0, 0, 0, 1}, m.accounts["a"].waits)

	require.Equal(t, map[string]int{"a": 3}, m.Ended())
	now = now.Add(50 * time.Second)
	m.Finished("a", "completed")
	require.Equal(t, map[string]int{"a": 4}, m.Ended())
	now = now.Add(10 * time.Second)
	require.Equal(t, map[string]int{"a": 1}, m.Ended(), "the first three are over a minute old")
	now = now.Add(time.Hour)
	require.Empty(t, m.Ended())
}
