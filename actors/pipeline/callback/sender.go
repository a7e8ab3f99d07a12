package callback

import (
	"context"
	"log/slog"
	"net/url"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/actors/metrics"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/cluster/trace"
	"github.com/open-autoglm/autoglm/persistence"
)

// Asker tells a task how its callback went and waits until that is journaled;
// *cluster.Router is one.
type Asker interface {
	Ask(ctx context.Context, key persistence.Key, msg any) (any, error)
}

// Sender is the taskactor.Callbacks of a node: it delivers side by side, each
// (task, try) once at a time, and reports each outcome to its task. The task, not the
// sender, remembers what is due: nothing is kept here over a crash.
type Sender struct {
	post  func(ctx context.Context, id string, r *task.Record) error
	next  func(try int, err error) (wait time.Duration, giveUp bool)
	asker Asker
	meter *metrics.Meter
	now   func() time.Time
	log   *slog.Logger

	tracer *trace.Tracer // nil: no spans are recorded

	*Pool // its keys are task ids
}

// NewSender returns a sender that posts with post, at most max at once and at most
// perHost (0: a quarter of max) of one tenant to one host, and plans with next. Stop ends it.
func NewSender(asker Asker, max, perHost int, post func(ctx context.Context, id string, r *task.Record) error,
	next func(try int, err error) (time.Duration, bool), m *metrics.Meter, now func() time.Time, log *slog.Logger) *Sender {
	if perHost < 1 {
		perHost = quarter(max)
	}
	return &Sender{post: post, next: next, Pool: NewPool(max, perHost), asker: asker, meter: m, now: now, log: log}
}

// Traces has spans of the deliveries recorded. Call it before the first one.
func (d *Sender) Traces(t *trace.Tracer) { d.tracer = t }

// quarter is rounded up: at least 1.
func quarter(max int) int { return (max + 3) / 4 }

// Deliver starts a try, or has it wait for a slot, and does not block. It is dropped when one of the same task is
// under way or too many wait: the task asks again.
func (d *Sender) Deliver(id string, r task.Record, try int) {
	q := Request{Key: id, Tenant: tenant.Of(id), Size: sizeOf(&r)}
	if r.Spec != nil {
		q.Host = HostOf(r.Spec.CallbackURL)
	}
	d.Go(q, func(ctx context.Context) { d.deliver(ctx, id, r, try) })
}

// sizeOf is roughly what a record holds in memory.
func sizeOf(r *task.Record) int {
	n := 1 << 10
	if r.Spec != nil {
		n += r.Spec.Bytes()
	}
	for _, a := range r.Answers {
		n += len(a.Text) + len(a.Body)
	}
	return n
}

// HostOf is the host and port that a URL leads to; "" for one that Post will refuse.
func HostOf(target string) string {
	u, err := url.Parse(target)
	if err != nil {
		return ""
	}
	return strings.ToLower(u.Host)
}

func (d *Sender) deliver(ctx context.Context, id string, r task.Record, try int) {
	err := Try(ctx, try, func() error { return d.traced(id, r, try) }, d.next, func(ctx context.Context, m *task.Called) error {
		outcome := "delivered"
		if m.Err != nil {
			if outcome = "failed"; m.GiveUp {
				outcome = "gave_up"
			}
			d.log.Debug("callback failed", "task_id", id, "trace_id", r.TraceID(), "try", try, "gave_up", m.GiveUp, "err", m.Err)
		} else {
			d.meter.Observe(metrics.PhaseCallback, d.now().Sub(r.EndedAt))
		}
		d.meter.Callbacks.WithLabelValues(outcome).Inc()
		_, err := d.asker.Ask(ctx, taskactor.Key(id), m)
		return err
	})
	if err != nil {
		d.log.Warn("result of a callback could not be stored; the callback is sent again", "task_id", id, "trace_id", r.TraceID(),
			"try", try, "err", err)
	}
}
