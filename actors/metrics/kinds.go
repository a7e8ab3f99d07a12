package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Types of messages that have no name in their kind's Types.
const (
	typeWake  = "Wake"  // a timer or an alarm
	typeOther = "other" // all others: one value, so that the number of series is bounded
)

// Kinds are the metrics of every kind of persistent actor. All labels have values that a program fixes: its kinds, the names in their
// Types, and the kinds of faults.
type Kinds struct {
	messages  *prometheus.CounterVec   // kind, type, outcome: ok or a fault kind
	commits   *prometheus.HistogramVec // kind, seconds
	recovered *prometheus.HistogramVec // kind, seconds
}

func newKinds() *Kinds {
	histogram := func(name, help string) *prometheus.HistogramVec {
		return prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "autoglm_" + name, Help: help, Buckets: prometheus.ExponentialBuckets(0.00025, 4, 9)}, []string{"kind"}) // 0.25 ms to 16 s
	}
	return &Kinds{
		messages: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "autoglm_actor_messages_total",
			Help: "Messages that persistent actors handled, by kind, type (Wake: a timer; other: not in the kind's Types) and outcome (ok or a fault kind)."}, []string{"kind", "type", "outcome"}),
		commits:   histogram("actor_commit_duration_seconds", "Time from a message to the durable commit, by kind of actor."),
		recovered: histogram("actor_recovery_duration_seconds", "Time to read an actor's journal and to rebuild its state, by kind of actor."),
	}
}

func (k *Kinds) collectors() []prometheus.Collector {
	return []prometheus.Collector{k.messages, k.commits, k.recovered}
}

// Of returns what counts for one kind. The series of messages that may come from outside, and of timers, begin at 0.
func (k *Kinds) Of(kind string, types *cluster.Types, open []string) *OfKind {
	o := &OfKind{types: types, messages: k.messages.MustCurryWith(prometheus.Labels{"kind": kind}), commits: k.commits.WithLabelValues(kind), recovered: k.recovered.WithLabelValues(kind)}
	for _, name := range open {
		o.messages.WithLabelValues(name, okOutcome)
	}
	o.messages.WithLabelValues(typeWake, okOutcome)
	return o
}

const okOutcome = "ok"

// OfKind counts what the actors of one kind do. It is safe for many goroutines.
type OfKind struct {
	types              *cluster.Types
	messages           *prometheus.CounterVec // type, outcome
	commits, recovered prometheus.Observer
}

// Handled counts a message by its result.
func (o *OfKind) Handled(msg any, err error) {
	name := o.types.Name(msg)
	if _, wake := msg.(cluster.Wake); wake {
		name = typeWake
	} else if name == "" {
		name = typeOther
	}
	outcome := okOutcome
	if err != nil {
		outcome = fault.KindOf(err).String()
	}
	o.messages.WithLabelValues(name, outcome).Inc()
}

// Committed adds a commit.
func (o *OfKind) Committed(took time.Duration) { o.commits.Observe(max(0, took.Seconds())) }

// Recovered adds a journal that was read.
func (o *OfKind) Recovered(took time.Duration, _ error) { o.recovered.Observe(took.Seconds()) }
