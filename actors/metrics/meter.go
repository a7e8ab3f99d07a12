// Package metrics is the actors' Prometheus metrics: one place for their names,
// labels and buckets. Names follow the Prometheus conventions: base units, _total for
// counters. What can be read off the journal exactly (tasks by state, queue depth)
// is not counted here but collected by package node.
package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/open-autoglm/autoglm/actors/supervise"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Phases of a task's life, for the phase histogram.
const (
	PhaseQueue    = "queue"    // visible → claimed
	PhaseRun      = "run"      // request sent → answered
	PhaseFetch    = "fetch"    // data_url
	PhaseTotal    = "total"    // submitted → final
	PhaseCallback = "callback" // final → acknowledged
)

// Meter holds the metrics. Make one with New.
type Meter struct {
	Attempts    *prometheus.CounterVec   // engine, outcome: answered or a fault kind
	Finished    *prometheus.CounterVec   // outcome: completed, failed, cancelled
	Callbacks   *prometheus.CounterVec   // outcome: delivered, failed, gave_up
	Tokens      *prometheus.CounterVec   // engine, direction: prompt, output
	Cost        *prometheus.CounterVec   // engine
	Truncated   *prometheus.CounterVec   // engine
	BatchSize   prometheus.Histogram     // works
	Batches     *prometheus.CounterVec   // cause
	InFlight    *prometheus.GaugeVec     // engine
	Limit       *prometheus.GaugeVec     // engine
	Opened      *prometheus.CounterVec   // engine
	Loads       *prometheus.CounterVec   // engine, outcome: loaded, failed, cancelled
	LoadTime    *prometheus.HistogramVec // engine, seconds
	Loaded      *prometheus.GaugeVec     // engine
	Phase       *prometheus.HistogramVec // phase, seconds
	Commit      prometheus.Histogram     // seconds of one group append
	CommitGroup prometheus.Histogram     // writes of one group append
	Actors      *prometheus.GaugeVec     // kind
	Entity      *prometheus.CounterVec   // kind, event: activated, passivated, committed, refused, crashed
	Failures    *prometheus.CounterVec   // kind, action: actors that panicked
	Held        prometheus.Counter       // retries that wait longer because their model's are over the budget
	Hedges      *prometheus.CounterVec   // outcome: started, then won or lost
	Late        prometheus.Counter       // answers that came after their attempt was given up
	BulkLines   *prometheus.CounterVec   // outcome: completed, failed, never_run
	BulkEnded   *prometheus.CounterVec   // status: as OpenAI has it
	SinkFailed  prometheus.Counter       // tries to write a batch that failed
	Deleted     *prometheus.CounterVec   // what: task, batch, file, audit
	Newer       *prometheus.CounterVec   // what: op, message, letter, gossip, event
	Kinds       *Kinds                   // of persistent actors
	History     *History                 // of the last hour, for people without Prometheus
	Tenants     *Tenants                 // what each tenant does; not registered here, as package node collects it with what runs and waits
}

// New makes the metrics and registers them.
func New(r prometheus.Registerer) *Meter {
	seconds := prometheus.ExponentialBuckets(0.0005, 2, 22) // 0.5 ms to 17 min
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: "autoglm_" + name, Help: help}, labels)
	}
	gauge := func(name, help string, labels ...string) *prometheus.GaugeVec {
		return prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "autoglm_" + name, Help: help}, labels)
	}
	histogram := func(name, help string, buckets []float64) prometheus.Histogram {
		return prometheus.NewHistogram(prometheus.HistogramOpts{Name: "autoglm_" + name, Help: help, Buckets: buckets})
	}
	m := &Meter{
		Attempts:    counter("attempts_total", "Attempts that ended, by engine and outcome: answered, or the kind of the error.", "engine", "outcome"),
		Finished:    counter("tasks_finished_total", "Tasks that ended on this node, by outcome: completed, failed or cancelled.", "outcome"),
		Callbacks:   counter("callbacks_total", "Callback attempts, by outcome: delivered, failed (it is repeated) or gave_up (it was the last one).", "outcome"),
		Tokens:      counter("tokens_total", "Tokens as reported by engines, by direction: prompt or output.", "engine", "direction"),
		Truncated:   counter("prompts_truncated_total", "Answers for which the engine read fewer tokens than the prompt has.", "engine"),
		Cost:        counter("cost_total", "Cost of tokens by the prices of their engines, including failed attempts.", "engine"),
		BatchSize:   histogram("batch_size_tasks", "Number of tasks that are sent to an engine together.", prometheus.ExponentialBuckets(1, 2, 10)),
		Batches:     counter("batches_total", "Groups of tasks sent to engines, by the reason for sending: size, tokens or age reached its limit, drain (no other task is on its way) or hedge (a second run).", "cause"),
		InFlight:    gauge("inflight_requests", "Requests in progress, by engine.", "engine"),
		Limit:       gauge("engine_concurrency_limit", "Maximum number of parallel requests, by engine.", "engine"),
		Opened:      counter("engine_circuit_opened_total", "How often an engine was paused because it kept failing.", "engine"),
		Phase:       prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "autoglm_phase_duration_seconds", Help: "Duration of the phases of tasks: queue (from when a task could start until its start), run (one attempt), fetch (of data_url), total (from submission to end), callback (from the end until the receiver acknowledged).", Buckets: seconds}, []string{"phase"}),
		Commit:      histogram("commit_duration_seconds", "Time from the oldest write of a group until it is durable.", prometheus.ExponentialBuckets(0.00025, 2, 16)),
		CommitGroup: histogram("commit_group_writes", "Number of writes that become durable together.", prometheus.ExponentialBuckets(1, 2, 13)),
		Actors:      gauge("actors", "Active actors, by kind.", "kind"),
		Entity:      counter("entity_events_total", "Events of persistent actors, by kind and event: activated, passivated (unloaded from memory), committed, refused or crashed.", "kind", "event"),
		Failures:    counter("actor_failures_total", "Panics of actors, by kind of failure and reaction of the supervisor.", "kind", "action"),
		Held:        prometheus.NewCounter(prometheus.CounterOpts{Name: "autoglm_retries_held_total", Help: "Retries that are delayed because their model exceeds task.retry_percent."}),
		Hedges:      counter("hedges_total", "Second runs of slow attempts, by outcome: started, then won (it answered first) or lost.", "outcome"),
		Late:        prometheus.NewCounter(prometheus.CounterOpts{Name: "autoglm_late_answers_total", Help: "Answers that were ignored because their attempt had been abandoned."}),
		BulkLines:   counter("bulk_lines_total", "Lines of OpenAI batches that ended, counted by the node that runs the batch, by outcome.", "outcome"),
		BulkEnded:   counter("bulk_ended_total", "OpenAI batches that ended, by status.", "status"),
		SinkFailed:  prometheus.NewCounter(prometheus.CounterOpts{Name: "autoglm_sink_failures_total", Help: "Failed attempts to write to the destination of a sink."}),
		Deleted:     counter("deleted_total", "Objects that retention deleted, by type: task, batch, file or audit.", "what"),
		Newer:       counter("newer_total", "Data of a newer version of autoglm that this node refused or skipped, by type.", "what"),
		Tenants:     newTenants(time.Now),
		History:     newHistory(time.Now),
	}
	r.MustRegister(m.Attempts, m.Finished, m.Callbacks, m.Tokens, m.Cost, m.Truncated, m.BatchSize, m.Batches, m.InFlight, m.Limit, m.Opened, m.Phase, m.Commit, m.CommitGroup, m.Actors, m.Entity, m.Failures, m.Held, m.Hedges, m.Late, m.BulkLines, m.BulkEnded, m.SinkFailed, m.Deleted, m.Newer)
	m.Loads = counter("engine_loads_total",
		"Loads of on-demand engines, by outcome: loaded, failed, or cancelled for more urgent work.", "engine", "outcome")
	m.LoadTime = prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "autoglm_engine_load_duration_seconds",
		Help: "Time until the processes of an on-demand engine were ready.", Buckets: prometheus.ExponentialBuckets(0.25, 2, 13)},
		[]string{"engine"})
	m.Loaded = gauge("engine_loaded", "1 while the model of an on-demand engine is loaded, otherwise 0.", "engine")
	r.MustRegister(m.Loads, m.LoadTime, m.Loaded)
	m.Kinds = newKinds()
	r.MustRegister(m.Kinds.collectors()...)
	m.begin()
	return m
}

// begin exports every counter whose label values are known with the value 0: Prometheus' increase() does not count the event that makes a series.
func (m *Meter) begin() {
	for vec, values := range map[*prometheus.CounterVec][]string{
		m.Finished:  {"completed", "failed", "cancelled"},
		m.Callbacks: {"delivered", "failed", "gave_up"},
		m.Batches:   {"size", "tokens", "age", "drain", "hedge"},
		m.Hedges:    {"started", "won", "lost"},
		m.BulkLines: {"completed", "failed", "never_run"},
		m.BulkEnded: {"completed", "failed", "expired", "cancelled"},
		m.Deleted:   {"task", "batch", "file", "audit"},
		m.Newer:     {"op", "message", "letter", "gossip", "event"},
	} {
		for _, v := range values {
			vec.WithLabelValues(v)
		}
	}
	for _, kind := range fault.Kinds() {
		for _, action := range supervise.Actions() {
			m.Failures.WithLabelValues(kind.String(), action.String())
		}
	}
	for _, phase := range []string{PhaseQueue, PhaseRun, PhaseFetch, PhaseTotal, PhaseCallback} {
		m.Phase.WithLabelValues(phase)
	}
}

// OnDemand exports the metrics of an on-demand engine with the value 0.
func (m *Meter) OnDemand(name string) {
	for _, outcome := range []string{"loaded", "failed", "cancelled"} {
		m.Loads.WithLabelValues(name, outcome)
	}
	m.LoadTime.WithLabelValues(name)
	m.Loaded.WithLabelValues(name).Set(0)
}

// Engine exports the counters of an engine with the value 0.
func (m *Meter) Engine(name string) {
	for _, vec := range []*prometheus.CounterVec{m.Cost, m.Truncated, m.Opened} {
		vec.WithLabelValues(name)
	}
	m.Tokens.WithLabelValues(name, "prompt")
	m.Tokens.WithLabelValues(name, "output")
	m.Attempts.WithLabelValues(name, "answered")
	for _, kind := range fault.Kinds() {
		m.Attempts.WithLabelValues(name, kind.String())
	}
}

// Observe adds one phase.
func (m *Meter) Observe(phase string, d time.Duration) {
	m.Phase.WithLabelValues(phase).Observe(max(0, d.Seconds()))
}
