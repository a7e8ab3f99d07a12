package metrics

import (
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/open-autoglm/autoglm/actors/tenant"
)

// Other is the label of all tenants without series of their own. A tenant that is named so is always among them.
const Other = "other"

const (
	// TenantsMax is how many tenants have series of their own, unless SetMax says otherwise.
	TenantsMax = 50

	tenantIdle  = time.Hour // a tenant without tasks and requests for so long gives its series to another one that needs them
	tenantsKept = 4096      // tenants whose counts are remembered, so that their series go on where they stopped
	recentSlot  = 10 * time.Second
	recentSlots = 6 // together the last minute
)

var (
	outcomes   = []string{"completed", "failed", "cancelled"}
	waitBounds = []float64{0.1, 1, 10, 60, 600, 3600, 6 * 3600} // seconds
)

// Tenants counts what tenants do, and bounds how many of them have series of their own:
//
//   - A tenant gets its own series while there are fewer than the maximum. The others are counted together, as Other.
//   - A tenant keeps its series until the process ends, or until it was idle for tenantIdle and another tenant needs them. Then
//     it is counted in Other. Should it get series again, they go on at the values at which they stopped.
//   - What was counted in Other stays there.
//
// So no counter ever goes down or jumps, and each event is in exactly one of them. Tenants is a prometheus.Collector, and safe for many goroutines.
type Tenants struct {
	now                                            func() time.Time
	accepted, finished, tokens, rejected, waitedIn *prometheus.Desc

	mu       sync.Mutex
	max      int
	accounts map[string]*account // of tenants that have series, or had some and counted something; at most tenantsKept
	shown    int                 // accounts with series
	idleAt   time.Time           // no account with series is idle before
	other    account
}

// account is the counts of one tenant, or of Other.
type account struct {
	shown    bool // it has series
	active   time.Time
	accepted uint64
	rejected uint64
	finished [3]uint64 // by outcomes
	prompt   uint64
	output   uint64
	waits    [8]uint64 // by waitBounds, not cumulative; the last one has what is above all of them
	waited   float64   // seconds
	recent   recent    // tasks that ended
}

// used tells whether anything was counted.
func (a *account) used() bool {
	return a.accepted+a.rejected+a.finished[0]+a.finished[1]+a.finished[2]+a.prompt+a.output+a.started() > 0
}

func (a *account) started() (n uint64) {
	for _, w := range a.waits {
		n += w
	}
	return n
}

func newTenants(now func() time.Time) *Tenants {
	d := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc("autoglm_tenant_"+name, help, append([]string{"tenant"}, labels...), nil)
	}
	t := &Tenants{now: now, max: TenantsMax, accounts: map[string]*account{},
		accepted: d("tasks_accepted_total", "New tasks that this node accepted, including lines of batches."),
		finished: d("tasks_finished_total", "Tasks that ended on this node, by outcome.", "outcome"),
		tokens:   d("tokens_total", "Tokens reported by engines, including those of answers that did not match their format.", "direction"),
		rejected: d("requests_rejected_total", "Requests that a limit or a quota refused completely or partly."),
		waitedIn: d("start_delay_seconds", "Time from when a task could start (its submission or not_before) until its first start in an engine."),
	}
	t.seat(tenant.Default, now())
	return t
}

// SetMax says how many tenants have series of their own, the default one among them. Those that have some keep them.
func (t *Tenants) SetMax(n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.max = n
}

// of returns the account in which something of a tenant is counted now.
func (t *Tenants) of(name string, now time.Time) *account {
	a := t.seat(name, now)
	if a == nil {
		return &t.other
	}
	a.active = now
	return a
}

// seat returns the account of a tenant that has series of its own, or gets them; nil: it is counted in Other.
func (t *Tenants) seat(name string, now time.Time) *account {
	a := t.accounts[name]
	switch {
	case a != nil && a.shown:
		return a
	case name == Other, a == nil && len(t.accounts) >= tenantsKept, t.shown >= t.max && !t.giveUp(now):
		return nil
	case a == nil:
		a = &account{}
		t.accounts[name] = a
	}
	a.shown = true
	t.shown++
	return a
}

// giveUp takes the series of the tenant that was idle for the longest time, if one was idle for long enough.
func (t *Tenants) giveUp(now time.Time) bool {
	if now.Before(t.idleAt) {
		return false
	}
	longest, first := "", time.Time{}
	for name, a := range t.accounts {
		if a.shown && name != tenant.Default && (longest == "" || a.active.Before(first) || a.active.Equal(first) && name < longest) {
			longest, first = name, a.active
		}
	}
	if longest == "" || now.Sub(first) < tenantIdle {
		t.idleAt = first.Add(tenantIdle) // those that come until then are active later
		return false
	}
	a := t.accounts[longest]
	a.shown = false
	t.shown--
	if !a.used() {
		delete(t.accounts, longest)
	}
	return true
}

func (t *Tenants) count(name string, f func(*account, time.Time)) {
	now := t.now()
	t.mu.Lock()
	defer t.mu.Unlock()
	f(t.of(name, now), now)
}

// Accepted counts new tasks.
func (t *Tenants) Accepted(name string, tasks int) {
	if tasks > 0 {
		t.count(name, func(a *account, _ time.Time) { a.accepted += uint64(tasks) })
	}
}

// Rejected counts a request that a limit refused.
func (t *Tenants) Rejected(name string) {
	t.count(name, func(a *account, _ time.Time) { a.rejected++ })
}

// Finished counts a task that became final.
func (t *Tenants) Finished(name, outcome string) {
	t.count(name, func(a *account, now time.Time) {
		a.finished[slices.Index(outcomes, outcome)]++
		a.recent.add(now)
	})
}

// Tokens counts those of an answer.
func (t *Tenants) Tokens(name string, prompt, output int) {
	t.count(name, func(a *account, _ time.Time) {
		a.prompt += uint64(max(0, prompt))
		a.output += uint64(max(0, output))
	})
}

// Started counts the first start of a task, after so long.
func (t *Tenants) Started(name string, waited time.Duration) {
	s := max(0, waited.Seconds())
	i, _ := slices.BinarySearch(waitBounds, s)
	t.count(name, func(a *account, _ time.Time) {
		a.waits[i]++
		a.waited += s
	})
}

// Label is what the series of a tenant are called: its name, or Other. A tenant that is known gets series while there are some left, so that they begin
// at 0. One that is busy has tasks that wait or run, which is as good as counting something.
func (t *Tenants) Label(name string, busy bool) string {
	now := t.now()
	t.mu.Lock()
	defer t.mu.Unlock()
	if !busy && t.shown >= t.max { // it takes nothing from others
		if a := t.accounts[name]; a == nil || !a.shown {
			return Other
		}
		return name
	}
	a := t.seat(name, now)
	switch {
	case a == nil:
		return Other
	case busy:
		a.active = now
	}
	return name
}

// Room tells whether another tenant would get series of its own.
func (t *Tenants) Room() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.shown < t.max
}

// Ended returns how many tasks became final on this node in the last minute, by label.
func (t *Tenants) Ended() map[string]int {
	now, ended := t.now(), map[string]int{}
	t.mu.Lock()
	defer t.mu.Unlock()
	for name, a := range t.accounts {
		if n := a.recent.sum(now); n > 0 && a.shown {
			ended[name] = n
		}
	}
	if n := t.other.recent.sum(now); n > 0 {
		ended[Other] = n
	}
	return ended
}

// Describe is part of prometheus.Collector.
func (t *Tenants) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{t.accepted, t.finished, t.tokens, t.rejected, t.waitedIn} {
		ch <- d
	}
}

// Collect is part of prometheus.Collector.
func (t *Tenants) Collect(ch chan<- prometheus.Metric) {
	t.mu.Lock()
	all := make(map[string]account, t.shown+1)
	for name, a := range t.accounts {
		if a.shown {
			all[name] = *a
		}
	}
	if t.shown >= t.max || t.other.used() { // from before the first event on
		all[Other] = t.other
	}
	t.mu.Unlock()
	for name, a := range all {
		send := func(d *prometheus.Desc, n uint64, labels ...string) {
			ch <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(n), append([]string{name}, labels...)...)
		}
		send(t.accepted, a.accepted)
		send(t.rejected, a.rejected)
		for i, outcome := range outcomes {
			send(t.finished, a.finished[i], outcome)
		}
		send(t.tokens, a.prompt, "prompt")
		send(t.tokens, a.output, "output")
		below, buckets := uint64(0), make(map[float64]uint64, len(waitBounds))
		for i, bound := range waitBounds {
			below += a.waits[i]
			buckets[bound] = below
		}
		ch <- prometheus.MustNewConstHistogram(t.waitedIn, a.started(), a.waited, buckets, name)
	}
}

// recent counts what happened in the last minute, by slots of recentSlot.
type recent struct {
	slots  [recentSlots]uint32
	newest int64 // number of the newest slot since 1970
}

func (r *recent) add(now time.Time) {
	r.turn(now)
	r.slots[r.newest%recentSlots]++
}

func (r *recent) sum(now time.Time) (n int) {
	r.turn(now)
	for _, c := range r.slots {
		n += int(c)
	}
	return n
}

// turn empties the slots that are over a minute old.
func (r *recent) turn(now time.Time) {
	at := now.Unix() / int64(recentSlot/time.Second)
	for n := max(r.newest+1, at-recentSlots+1); n <= at; n++ {
		r.slots[n%recentSlots] = 0
	}
	r.newest = max(r.newest, at)
}
