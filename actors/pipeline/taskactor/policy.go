package taskactor

import (
	"log/slog"
	"time"

	"github.com/open-autoglm/autoglm/actors/outbound/backoff"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cluster/trace"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Policy is what a node adds to what a task says of itself. It decides only new
// facts: changing it never changes what is journaled.
type Policy struct {
	Timeout     time.Duration // of one attempt, when the task names none
	TimeoutMax  time.Duration // a task may not ask for more
	Renewable   bool          // An attempt with Timeout may continue up to TimeoutMax while its engine makes progress.
	LeaseMargin time.Duration // a lease is the timeout and this: fetching, waiting for a slot, answering
	Attempts    int           // tries of a step, when the task names none
	BackoffMin  time.Duration
	BackoffMax  time.Duration
	SlowFactor  int                            // an Overloaded engine is asked again this many times later
	MovesMax    int                            // attempts that were lost with their node, or on the way, before they count as failures
	Abort       func(UnderWay)                 // tells the node of an attempt that its task has ended; it may not arrive. nil: nobody is told
	Ended       func(id string, r task.Record) // is told of each task that became final, once it is durable; nil: nobody is
	Jitter      func() float64                 // in [0,1)
	Budget      *Budget                        // of retries; nil: no end
	Tracer      *trace.Tracer                  // records spans; nil: none
	Log         *slog.Logger                   // gets failed attempts and ended tasks at level debug; nil: nobody does

	Flows func() bool // tells whether all nodes can run flows; nil: none can
}

// flowTimeout decides how often the lease of a flow is renewed. A flow has no time limit: the
// timeout of its task applies to each subtask.
const flowTimeout = time.Minute

func (p *Policy) runsFlows() bool { return p.Flows != nil && p.Flows() }

// DefaultPolicy is a sane start; Jitter must be set.
func DefaultPolicy(jitter func() float64) Policy {
	return Policy{Timeout: time.Minute, TimeoutMax: time.Hour, LeaseMargin: 30 * time.Second, Attempts: 4,
		BackoffMin: time.Second, BackoffMax: 2 * time.Minute, SlowFactor: 4, MovesMax: 100, Jitter: jitter}
}

// AttemptTimeout is how long an engine, or a tool, may take over the next attempt of r.
func (p *Policy) AttemptTimeout(r *task.Record) time.Duration {
	if r.Lane().IsFlow() {
		return flowTimeout
	}
	if d := r.Timeout(); d > 0 {
		return min(d, p.TimeoutMax)
	}
	return p.Timeout
}

// attemptLimit returns how long the next attempt of r may take if its lease is renewed, or 0 if its
// timeout is fixed. A tool shows no progress, so its timeout is always fixed.
func (p *Policy) attemptLimit(r *task.Record) time.Duration {
	if r.Lane().IsFlow() {
		return task.NoLimit
	}
	if !p.Renewable || r.Timeout() > 0 || r.Lane().Endpoint == task.EndpointTool {
		return 0
	}
	return p.TimeoutMax
}

func (p *Policy) attempts(s *task.Spec) int {
	if s.Retry != nil && s.Retry.Attempts > 0 {
		return s.Retry.Attempts
	}
	return p.Attempts
}

// Backoff returns how long to wait after failed try number n (1, 2, …): the
// minimum doubled each time, at most the maximum, and of that between half and all
// by jitter. Overloaded waits longer; the engine's own wish is the least.
func (p *Policy) Backoff(s *task.Spec, n int, kind fault.Kind, asked time.Duration) time.Duration {
	lo, hi := p.BackoffMin, p.BackoffMax
	if r := s.Retry; r != nil {
		if r.BackoffMin > 0 {
			lo = time.Duration(r.BackoffMin)
			hi = max(hi, lo)
		}
		if r.BackoffMax > 0 {
			hi = time.Duration(r.BackoffMax)
		}
	}
	if kind == fault.Overloaded {
		lo *= time.Duration(max(1, p.SlowFactor))
	}
	wait := backoff.Exponential{Min: min(lo, hi), Max: hi, Jitter: 0.5}
	return max(wait.Delay(n, p.Jitter()), asked)
}

// verdict says what a failed attempt leads to: another one after a wait, or the end.
func (p *Policy) verdict(r *task.Record, kind fault.Kind, asked time.Duration) (again bool, wait time.Duration) {
	if !kind.Retryable() && kind != fault.Unknown || r.Tries >= p.attempts(r.Spec) {
		return false, 0
	}
	return true, p.Backoff(r.Spec, r.Tries, kind, asked)
}

// apartMax bounds what apart says: most suspects are innocent, and somebody waits for them.
const apartMax = 30 * time.Second

// apart is how long a task waits that may have killed the process it ran in: any time up to apartMax, or four times as long as an attempt may take. All that ran there
// are suspects; while each waits for another time, the one that did it meets few of the others again, and they end.
func (p *Policy) apart(r *task.Record) time.Duration {
	return time.Duration(p.Jitter() * float64(min(4*p.AttemptTimeout(r), apartMax)))
}
