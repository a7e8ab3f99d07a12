package taskactor

import (
	"errors"
	"fmt"
	"time"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// lost ends an attempt without an answer. crashed: its process died while it ran.
func (t *Task) lost(c *context, m *task.Lost, crashed bool) {
	r := c.State()
	now := clock(c)
	if t.expiredAfter(c, now, m.Err) {
		return
	}
	if e, ok := errors.AsType[*task.FlowFailure](m.Err); ok {
		c.Commit(task.Fact{Event: task.Refused, At: now, Attempt: r.Attempt, Error: &e.Failure})
		return
	}
	if p, reason := r.RepairOf(m.Err); p != nil {
		c.Commit(task.Fact{Event: task.AttemptFailed, At: now, Attempt: r.Attempt, Error: task.FailureOf(c.ID(), m.Err),
			Until: now, Repair: p, Reason: reason, Kept: len(p.Text), Keeps: true})
		return
	}
	if fitsElsewhere(&r, m.Err) {
		c.Commit(task.Fact{Event: task.Returned, At: now, Attempt: r.Attempt, Error: task.FailureOf(c.ID(), m.Err),
			Reason: "it is too long for engine " + engineOf(&r) + ": another engine may have a longer context", Keeps: true})
		return
	}
	if fault.KindOf(m.Err) == fault.TooLarge && r.MayBecomeReport() && t.policy().runsFlows() {
		c.Commit(task.Fact{Event: task.Returned, At: now, Attempt: r.Attempt, Error: task.FailureOf(c.ID(), m.Err), AsReport: true,
			Reason: "its data is too large for a prompt: a report about the table answers it instead", Keeps: true})
		return
	}
	if r.MayAskInTurn(m.Err) && len(c.Owner().Router().Alive()) > 1 {
		c.Commit(task.Fact{Event: task.Returned, At: now, Attempt: r.Attempt, Error: task.FailureOf(c.ID(), m.Err), InTurn: true,
			Reason: "node " + nodeOf(&r) + " cannot read its file: the node of its model asks one part after the other", Keeps: true})
		return
	}
	if free, bounded := costsNoTry(&r, m.Err); free {
		wait, reason := t.policy().refused(&r, m)
		c.Commit(task.Fact{Event: task.AttemptFailed, At: now, Attempt: r.Attempt, Error: task.FailureOf(c.ID(), m.Err), Until: now.Add(wait.Truncate(time.Microsecond)), Free: true, Bounded: bounded, Reason: reason})
		return
	}
	kind := fault.KindOf(m.Err)
	if again, wait := t.policy().verdict(&r, kind, m.RetryAfter); again {
		e := task.AttemptFailed
		if m.Dropped {
			e = task.LeaseLost
		}
		f := task.Fact{Event: e, At: now, Attempt: r.Attempt, Error: task.FailureOf(c.ID(), m.Err), Crashed: crashed}
		if crashed {
			wait, f.Reason = max(wait, t.policy().apart(&r)), "it is delayed, to run separately from the tasks that ran beside it when its node failed"
		}
		if longer := t.policy().Budget.Retry(budgetOf(&r, c.ID()), now, wait); longer > wait {
			wait, f.Reason = longer, "it is delayed for more than its backoff: the retries of "+plainName(r.Lane())+" exceed task.retry_percent of its attempts"
		}
		f.Until = now.Add(wait.Truncate(time.Microsecond))
		c.Commit(f)
		return
	}
	f := task.FailureOf(c.ID(), m.Err)
	if kind.Retryable() {
		f.Remedy = t.policy().usedUp(&r, kind)
	}
	if crashed {
		f.Remedy = "check in the logs of these nodes why they failed; if this task was the cause, change it before you submit it with a new id"
	}
	c.Commit(task.Fact{Event: task.Refused, At: now, Attempt: r.Attempt, Error: f})
}

// returned takes an attempt back that nobody failed at.
func (t *Task) returned(c *context, m *task.Return) {
	r := c.State()
	if !m.Free && r.Moves >= t.policy().MovesMax {
		t.lost(c, &task.Lost{Attempt: m.Attempt, Epoch: m.Epoch, Err: fault.New(fault.Unavailable, "task", c.ID(), "%s", m.Reason)}, false)
		return
	}
	c.Commit(task.Fact{Event: task.Returned, At: clock(c), Attempt: r.Attempt, Reason: m.Reason, Free: m.Free, Keeps: true})
}

// crashesFree is how many processes may die in a row while they run a task before it is a suspect: then each costs it a try.
const crashesFree = 2

// runningTooLong runs on a lease or deadline that is due, on a new owner's first look, and when a node is
// gone: an attempt lives as long as the process that claimed it, whoever owns the shard.
func (t *Task) runningTooLong(c *context) {
	r, now := c.State(), clock(c)
	gone := whyGone(&r, c.Owner())
	crashed := gone != "" && r.Boot != "" // a node that stops in order returns its attempts
	switch {
	case t.expired(c, now):
	case gone != "" && r.Moves < t.policy().MovesMax && (!crashed || r.Crashes < crashesFree):
		c.Commit(task.Fact{Event: task.OwnerMoved, At: now, Attempt: r.Attempt, Reason: gone, Crashed: crashed, Keeps: true})
	case gone != "":
		if crashed {
			gone += fmt.Sprintf(" while this task was running, which is failure number %d in a row", r.Crashes+1)
		}
		t.lost(c, &task.Lost{Attempt: r.Attempt, Epoch: r.Epoch, Dropped: true, Err: fault.New(fault.Unavailable, "task", c.ID(), "%s", gone)}, crashed)
	case c.Lease(uint64(r.Attempt), leaseOf(&r)) <= 0:
		t.lost(c, &task.Lost{Attempt: r.Attempt, Epoch: r.Epoch, Dropped: true,
			Err: fault.New(fault.Timeout, "task", c.ID(), "engine %s did not respond before its lease expired", engineOf(&r))}, false)
	}
}

// leaseOf is how long the attempt under way may take: as journaled, but without the times of day, since the wall clock may have been
// set since.
func leaseOf(r *task.Record) time.Duration {
	if n := len(r.Attempts); n > 0 {
		return r.Lease.Sub(r.Attempts[n-1].ClaimedAt)
	}
	return 0
}

// whyGone says why the attempt cannot end any more, "" while it can. An attempt without a boot was journaled by
// a program that took every attempt back when the owner changed.
func whyGone(r *task.Record, o *cluster.Owner) string {
	if r.Boot == "" {
		if r.Epoch != o.Epoch() {
			return "the shard's owner changed"
		}
		return ""
	}
	for _, p := range o.Router().Alive() {
		if p.Boot == r.Boot {
			return ""
		}
	}
	return "node " + nodeOf(r) + " is down or was restarted"
}

func nodeOf(r *task.Record) string {
	if n := len(r.Attempts); n > 0 {
		return r.Attempts[n-1].Node
	}
	return ""
}

func engineOf(r *task.Record) string {
	if n := len(r.Attempts); n > 0 {
		return r.Attempts[n-1].Engine
	}
	return ""
}

// budgetOf is whose retries are counted together: a tenant's of a model, so that nobody waits for another's failures.
func budgetOf(r *task.Record, id string) string {
	l := r.Lane()
	if l.Endpoint != task.EndpointTool {
		l.Endpoint = task.EndpointChat // all of a model's are counted together
	}
	return tenant.Of(id) + "/" + task.QueueOf(l)
}

// cutOff returns the attempt that ran when the task was ended by somebody else than it, just now.
func cutOff(r *task.Record, id string) (u UnderWay, ok bool) {
	if len(r.Attempts) == 0 || r.Boot == "" || !r.UpdatedAt.Equal(r.EndedAt) {
		return u, false
	}
	last := r.Attempts[len(r.Attempts)-1]
	if !last.EndedAt.Equal(r.EndedAt) || last.Outcome != task.CancelAsked.String() && last.Outcome != task.Expired.String() {
		return u, false
	}
	u = underWayOf(r)
	u.ID = id
	return u, true
}

// plainName is its name in journals, as it was before there were tools.
func plainName(l task.Lot) string {
	if l.Endpoint == task.EndpointTool {
		return l.Name()
	}
	return "model " + l.Model
}
