package metrics

import (
	"math"
	"slices"
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	// HistoryStep is the time that one point of a History has at least.
	HistoryStep = 5 * time.Second
	// HistoryFor is how long a History keeps its points.
	HistoryFor = time.Hour

	historySlots   = int64(HistoryFor / HistoryStep)
	historyTenants = 50              // tenants with points of their own
	historyIdle    = 5 * time.Minute // after which a tenant gives its place to another one

	spanMin    = 0.0005 // seconds, in the first bin of a duration
	spanOctave = 4      // bins in which durations double: the error of a quantile is below 10 %
)

// AllTenants is the name of the points that have the tasks of all tenants.
const AllTenants = "*"

// Phases of which a Point has durations, in their order there.
var historyPhases = [...]string{PhaseQueue, PhaseRun, PhaseTotal}

// History is what happened to tasks on this node in the last hour. Zero values are left out: a quiet time takes no memory. It is safe for many goroutines.
type History struct {
	now func() time.Time

	mu  sync.Mutex
	all track
	by  map[string]*track // by tenant
}

// track is the points of the last hour: that of time t is at t modulo historySlots, if it is of that time.
type track struct {
	points [historySlots]*Point
	active time.Time
}

// Point is what happened in one step.
type Point struct {
	At        int64    `json:"at"` // number of the step since 1970
	Submitted int      `json:"submitted,omitempty"`
	Completed int      `json:"completed,omitempty"`
	Failed    int      `json:"failed,omitempty"`
	Cancelled int      `json:"cancelled,omitempty"`
	Input     int      `json:"input,omitempty"`  // tokens
	Output    int      `json:"output,omitempty"` // tokens
	Cost      float64  `json:"cost,omitempty"`
	Currency  string   `json:"currency,omitempty"` // of Cost; see AddCost
	Failures  Bins     `json:"failures,omitempty"` // by fault.Kind
	Phases    [3]Bins  `json:"phases"`             // durations of historyPhases
	_         struct{} // fields by name
}

// Bin is how often a value was counted.
type Bin struct {
	Value int `json:"v"`
	Count int `json:"n"`
}

// Bins are sorted by their value.
type Bins []Bin

func (b *Bins) add(value, n int) {
	i, found := slices.BinarySearchFunc(*b, value, func(x Bin, v int) int { return x.Value - v })
	if !found {
		*b = slices.Insert(*b, i, Bin{Value: value})
	}
	(*b)[i].Count += n
}

// Ended is a task that became final.
type Ended struct {
	Tenant  string
	Outcome string     // completed, failed or cancelled
	Kind    fault.Kind // of the error of one that failed
	Input   int        // tokens
	Output  int
	Cost    float64

	Currency string // of Cost

	Queue, Run, Total time.Duration // negative: it had no such phase
}

func newHistory(now func() time.Time) *History { return &History{now: now, by: map[string]*track{}} }

// Submitted counts new tasks.
func (h *History) Submitted(name string, tasks int) {
	h.count(name, func(p *Point) { p.Submitted += tasks })
}

// Ended counts a task.
func (h *History) Ended(e *Ended) {
	bins := [...]int{binOf(e.Queue), binOf(e.Run), binOf(e.Total)}
	h.count(e.Tenant, func(p *Point) {
		switch e.Outcome {
		case outcomes[0]:
			p.Completed++
		case outcomes[1]:
			p.Failed++
			p.Failures.add(int(e.Kind), 1)
		default:
			p.Cancelled++
		}
		p.Input += e.Input
		p.Output += e.Output
		p.AddCost(e.Cost, e.Currency)
		for i, d := range [...]time.Duration{e.Queue, e.Run, e.Total} {
			if d >= 0 {
				p.Phases[i].add(bins[i], 1)
			}
		}
	})
}

func (h *History) count(name string, f func(*Point)) {
	now := h.now()
	h.mu.Lock()
	defer h.mu.Unlock()
	f(h.all.at(now))
	if t := h.of(name, now); t != nil {
		f(t.at(now))
	}
}

// of returns the track of a tenant; nil: too many others are active.
func (h *History) of(name string, now time.Time) *track {
	t := h.by[name]
	if t != nil {
		return t
	}
	if len(h.by) >= historyTenants {
		longest := ""
		for other, t := range h.by {
			if other != tenant.Default && now.Sub(t.active) >= historyIdle && (longest == "" || t.active.Before(h.by[longest].active)) {
				longest = other
			}
		}
		if longest == "" {
			return nil
		}
		delete(h.by, longest)
	}
	t = &track{}
	h.by[name] = t
	return t
}

func (t *track) at(now time.Time) *Point {
	t.active = now
	n := StepOf(now)
	p := &t.points[n%historySlots]
	if *p == nil || (*p).At != n {
		*p = &Point{At: n}
	}
	return *p
}

// StepOf is the number of the step since 1970 that has a time.
func StepOf(t time.Time) int64 { return t.Unix() / int64(HistoryStep/time.Second) }

// Since returns copies of the points of a tenant, or of AllTenants, from a step on. Each has what happened in so many steps, and is named by the first.
func (h *History) Since(name string, first, steps int64) []Point {
	h.mu.Lock()
	defer h.mu.Unlock()
	t := &h.all
	if name != AllTenants {
		t = h.by[name]
	}
	if t == nil || steps < 1 {
		return nil
	}
	at := map[int64]*Point{}
	var out []Point
	for _, p := range t.points {
		if p == nil || p.At < first {
			continue
		}
		n := first + (p.At-first)/steps*steps
		if at[n] == nil {
			at[n] = &Point{At: n}
		}
		at[n].Add(p)
	}
	for _, p := range at {
		out = append(out, *p)
	}
	return out
}

// SeveralCurrencies is the Currency of a Point whose costs cannot be added. Its Cost is 0.
const SeveralCurrencies = "several"

// AddCost adds an amount, unless its currency differs from that of the earlier ones.
func (p *Point) AddCost(cost float64, currency string) {
	switch {
	case cost == 0 && currency != SeveralCurrencies:
	case p.Currency == currency, p.Cost == 0 && p.Currency != SeveralCurrencies:
		p.Cost, p.Currency = p.Cost+cost, currency
	default:
		p.Cost, p.Currency = 0, SeveralCurrencies
	}
}

// Add adds what another point has.
func (p *Point) Add(o *Point) {
	p.Submitted += o.Submitted
	p.Completed += o.Completed
	p.Failed += o.Failed
	p.Cancelled += o.Cancelled
	p.Input += o.Input
	p.Output += o.Output
	p.AddCost(o.Cost, o.Currency)
	for _, b := range o.Failures {
		p.Failures.add(b.Value, b.Count)
	}
	for i := range p.Phases {
		for _, b := range o.Phases[i] {
			p.Phases[i].add(b.Value, b.Count)
		}
	}
}

// Durations returns those of the phases, by name.
func (p *Point) Durations() map[string]Bins {
	by := map[string]Bins{}
	for i, name := range historyPhases {
		by[name] = p.Phases[i]
	}
	return by
}

// binOf is the bin of a duration: spanOctave of them double it.
func binOf(d time.Duration) int {
	if s := d.Seconds(); s > spanMin {
		return 1 + int(spanOctave*math.Log2(s/spanMin))
	}
	return 0
}

// Quantile returns the duration in seconds below which a part q of those counted is; false: none was counted.
func (b Bins) Quantile(q float64) (seconds float64, ok bool) {
	total := 0
	for _, x := range b {
		total += x.Count
	}
	rank := max(1, int(math.Ceil(q*float64(total))))
	for _, x := range b {
		if rank -= x.Count; rank <= 0 {
			return spanMin * math.Exp2((float64(x.Value)-0.5)/spanOctave), true // the middle of the bin
		}
	}
	return 0, false
}
