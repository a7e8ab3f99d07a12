package taskactor

import (
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cluster/trace"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// KindName is the kind of tasks in journals and keys.
const KindName = "task"

// Callbacks delivers a final task's callback and tells the task by Called. Deliver
// must not block; a delivery that finds no room is dropped, and the task's timer
// repeats it.
type Callbacks interface {
	Deliver(id string, r task.Record, try int)
}

// callbackGrace is when the durable timer looks after a callback whose first
// delivery follows the commit at once: only a crash in between needs it.
const callbackGrace = 15 * time.Second

// Task is the behaviors of the task kind and what they need.
type Task struct {
	current   atomic.Pointer[Policy]
	callbacks Callbacks
	observe   func(entity.Note)
}

// New returns the behaviors. callbacks may be nil where nothing calls back, and observe where nobody counts.
func New(p Policy, callbacks Callbacks, observe func(entity.Note)) *Task {
	t := &Task{callbacks: callbacks, observe: observe}
	t.SetPolicy(p)
	return t
}

// SetPolicy replaces the policy. Attempts that run keep their lease and timeout.
func (t *Task) SetPolicy(p Policy) { t.current.Store(&p) }

func (t *Task) policy() *Policy { return t.current.Load() }

// NewKind returns the task kind with a policy that stays as it is; see New.
func NewKind(p Policy, callbacks Callbacks, observe func(entity.Note)) *entity.Kind[task.Record, task.Fact] {
	return New(p, callbacks, observe).Kind()
}

// Kind returns the task kind.
func (t *Task) Kind() *entity.Kind[task.Record, task.Fact] {
	decode := func(row []byte) ([]task.Fact, error) {
		fs, err := task.DecodeFacts(row)
		for _, f := range fs {
			if f.Event == task.Newer && f.Skip && t.observe != nil {
				t.observe(entity.Note{What: entity.Skipped})
			}
		}
		return fs, err
	}
	return &entity.Kind[task.Record, task.Fact]{
		Name:         KindName,
		Apply:        task.Record.Apply,
		Behave:       t.behavior,
		Enter:        t.enter,
		Index:        indexWithUsage,
		Count:        count,
		Timer:        timer,
		Nap:          true, // a waiting task is a row in an index, not an actor
		Resident:     func(r task.Record) bool { return r.State == task.Running },
		EncodeEvents: task.EncodeFacts,
		DecodeEvents: decode,
		Types:        types,
		Observer:     t.observe,
	}
}

type context = entity.Context[task.Record, task.Fact]

// behavior is a switch from state to method.
func (t *Task) behavior(r task.Record) entity.Behavior[task.Record, task.Fact] {
	switch r.State {
	case task.None:
		return t.none
	case task.Pending:
		return t.pending
	case task.Running:
		return t.running
	default:
		return t.final
	}
}

// none is a task nobody submitted.
func (t *Task) none(c *context) {
	switch m := c.Message().(type) {
	case *task.Submit:
		at := clock(c)
		c.Commit(task.Fact{Event: task.Submitted, At: at, Spec: m.Spec, Model: m.Model,
			Trace: m.Trace, TraceState: m.TraceState, Baggage: m.Baggage, Line: m.Line,
			Parent: m.Parent, Parallel: m.Spec.HasMap() && t.policy().runsFlows(),
			Fair: true, Dated: m.Spec.CallbackURL != "", Kept: m.Spec.Bytes() + len(m.Baggage)})
		if m.Outcome != nil {
			end := m.Outcome.Fact()
			end.At = at
			c.Commit(end)
		}
		c.Reply(task.Accepted{Version: 1, State: task.Pending})
	case entity.Wake:
	default:
		c.Refuse(fault.New(fault.NotFound, "task", c.ID(), "no such task"))
	}
}

// pending waits for a batch, or for its time.
func (t *Task) pending(c *context) {
	r := c.State()
	switch m := c.Message().(type) {
	case *task.Submit:
		t.again(c, m)
	case *Claim:
		now := clock(c)
		if t.expired(c, now) {
			return
		}
		if !r.AtOnce && r.NotBefore.After(now) {
			c.Refuse(fault.New(fault.Unavailable, "task.claim", c.ID(), "not before %v", r.NotBefore))
			return
		}
		if _, again := Misfits(&r, m.Node, m.Engine); again.After(now) {
			c.Refuse(&TooLong{again})
			return
		}
		if err := m.Room.take(c.ID(), &r); err != nil {
			c.Refuse(err)
			return
		}
		t.policy().Budget.Attempt(budgetOf(&r, c.ID()), now)
		timeout, limit := t.policy().AttemptTimeout(&r), t.policy().attemptLimit(&r)
		lease := max(timeout+t.policy().LeaseMargin, timeout, t.policy().LeaseMargin) // The sum can overflow.
		until := now.Add(lease)
		c.Commit(task.Fact{Event: task.Claimed, At: now, Attempt: r.Attempt + 1, Epoch: c.Epoch(), Node: m.Node, Boot: m.Boot, Engine: m.Engine, Until: until})
		c.ReplyWith(func(r task.Record) any {
			return &task.Work{ID: c.ID(), Attempt: r.Attempt, Epoch: r.Epoch, Lease: until, Left: lease, Timeout: timeout,
				Limit: limit, Record: r}
		})
	case *task.Cancel:
		c.Commit(task.Fact{Event: task.CancelAsked, At: clock(c), Reason: m.Reason})
		c.ReplyWith(record)
	case entity.Wake:
		t.expired(c, clock(c))
	case *task.Forget:
		t.forget(c, m)
	default:
		t.late(c)
	}
}

// running waits for one attempt. An answer to an older attempt is late, not wrong:
// drop it.
func (t *Task) running(c *context) {
	r := c.State()
	switch m := c.Message().(type) {
	case *task.Submit:
		t.again(c, m)
	case *task.Done:
		if m.Attempt != r.Attempt || m.Epoch != r.Epoch {
			t.late(c)
			return
		}
		e := task.StepDone
		if r.Ends(&m.Answer) {
			e = task.Answered
		} else if err := r.CheckIntermediate(&m.Answer); err != nil {
			t.lost(c, &task.Lost{Attempt: m.Attempt, Epoch: m.Epoch, Err: err}, false)
			return
		}
		answer := m.Answer
		answer.Reasoning = r.LimitReasoning(answer.Reasoning, e == task.Answered)
		kept := len(answer.Text) + len(answer.Reasoning) + len(answer.Body) + len(answer.Details)
		c.Commit(task.Fact{Event: e, At: clock(c), Attempt: m.Attempt, Answer: &answer, Kept: kept, Keeps: e == task.StepDone})
	case *task.Lost:
		if m.Attempt != r.Attempt || m.Epoch != r.Epoch {
			t.late(c)
			return
		}
		t.lost(c, m, false)
	case *task.Return:
		if m.Attempt != r.Attempt || m.Epoch != r.Epoch {
			t.late(c)
			return
		}
		t.returned(c, m)
	case *task.Renew:
		if m.Attempt != r.Attempt || m.Epoch != r.Epoch {
			t.late(c)
			return
		}
		c.RenewLease(uint64(r.Attempt), leaseOf(&r))
		c.Reply(task.Renewed{Lease: leaseOf(&r)})
	case *task.Progress:
		if m.Attempt != r.Attempt || m.Epoch != r.Epoch {
			t.late(c)
			return
		}
		if r.Advances(&m.Stage) {
			c.Commit(task.Fact{Event: task.Progressed, At: clock(c), Attempt: m.Attempt, Stage: &m.Stage})
		}
		c.Reply(task.Accepted{State: task.Running})
	case *Claim:
		c.Refuse(fault.New(fault.Conflict, "task.claim", c.ID(), "attempt %d is already running", r.Attempt))
	case *task.Cancel:
		c.Commit(task.Fact{Event: task.CancelAsked, At: clock(c), Attempt: r.Attempt, Reason: m.Reason})
		c.ReplyWith(record)
	case entity.Wake:
		t.runningTooLong(c)
	case *task.Forget:
		t.forget(c, m)
	default:
		t.late(c)
	}
}

// final is for ever. Only the callback goes on.
func (t *Task) final(c *context) {
	r := c.State()
	switch m := c.Message().(type) {
	case *task.Submit:
		t.again(c, m)
	case *task.Cancel:
		c.Refuse(fault.New(fault.Conflict, "task.cancel", c.ID(), "it is already %v", r.State))
	case *Claim:
		c.Refuse(fault.New(fault.Conflict, "task.claim", c.ID(), "it is %v", r.State))
	case *task.Called:
		if r.Callback != task.CallbackWaiting || m.Try != r.CallbackTries+1 {
			return
		}
		f := task.Fact{Event: task.CallbackSent, At: clock(c), Attempt: uint32(m.Try)}
		switch {
		case m.Err != nil && m.GiveUp:
			f.Event, f.Error = task.CallbackGaveUp, task.FailureOf(c.ID(), m.Err)
		case m.Err != nil:
			f.Event, f.Error, f.Until = task.CallbackLost, task.FailureOf(c.ID(), m.Err), f.At.Add(m.Wait)
		}
		c.Commit(f)
	case *task.TriedAgain:
		t.triedAgain(c, m)
	case entity.Wake:
		t.call(c)
	case *task.Forget:
		t.forget(c, m)
	default:
		t.late(c)
	}
}

// again answers a Submit of a task that exists: the same body is harmless.
func (t *Task) again(c *context, m *task.Submit) {
	r := c.State()
	if r.Spec.Hash() != m.Spec.Hash() || !sameLine(m.Line, r.Line) {
		c.Refuse(fault.New(fault.Conflict, "task.submit", c.ID(), "a task with this id but another body already exists").
			WithRemedy("use a new task_id, or send the same body to get the existing task"))
		return
	}
	c.Reply(task.Accepted{Version: c.Version(), State: r.State, Existed: true})
}

// late drops what an older attempt, or one under an older owner, still says.
func (t *Task) late(c *context) { c.Reply(task.Dropped{}) }

func (t *Task) expired(c *context, now time.Time) bool { return t.expiredAfter(c, now, nil) }

// expiredAfter fails a task whose deadline has passed. If the attempt has just ended with the error
// cause, the task still counts the tokens of a rejected answer.
func (t *Task) expiredAfter(c *context, now time.Time, cause error) bool {
	r := c.State()
	if d := r.Spec.Deadline; d == nil || d.After(c.Wall()) {
		return false
	}
	err := fault.New(fault.Timeout, "task", c.ID(), "the task did not end before its deadline %v; autoglm dead retry runs it again without a deadline", r.Spec.Deadline.UTC().Format(time.RFC3339))
	f := task.FailureOf(c.ID(), err)
	if cause != nil {
		used := task.FailureOf(c.ID(), cause)
		f.PromptTokens, f.OutputTokens = used.PromptTokens, used.OutputTokens
		f.Model, f.Cost, f.Currency = used.Model, used.Cost, used.Currency
	}
	c.Commit(task.Fact{Event: task.Expired, At: now, Attempt: r.Attempt, Error: f})
	if _, claim := c.Message().(*Claim); claim {
		c.ReplyWith(func(task.Record) any { return nil })
	}
	return true
}

// enter runs after a commit is durable, and once after recovery.
func (t *Task) enter(c *context) {
	r := c.State()
	if !c.Recovered() {
		if t.policy().Tracer.On(trace.Parent(r.Trace)) {
			t.trace(c.ID(), &r)
		}
		if t.policy().Log != nil && r.State != task.Running && t.policy().Log.Enabled(c.Owner().Context(), slog.LevelDebug) {
			t.log(c.ID(), &r)
		}
	}
	switch {
	case r.State == task.Running:
		c.Lease(uint64(r.Attempt), leaseOf(&r)) // a deadline has a row
	case r.State.Final():
		c.NoAlarm()
		if u, ok := cutOff(&r, c.ID()); ok && !c.Recovered() && t.policy().Abort != nil {
			t.policy().Abort(u)
		}
		if t.policy().Ended != nil && !c.Recovered() && r.UpdatedAt.Equal(r.EndedAt) { // and not a fact about its callback
			t.policy().Ended(c.ID(), r)
		}
		if !c.Recovered() && r.CallbackTries == 0 {
			t.call(c)
		}
	default:
		c.NoAlarm()
	}
}

// call hands the callback over. The timer goes on asking until a try is journaled;
// Callbacks knows which deliveries are under way.
func (t *Task) call(c *context) {
	r := c.State()
	if r.Callback != task.CallbackWaiting || t.callbacks == nil || r.CallbackNext.After(clock(c)) {
		return
	}
	t.callbacks.Deliver(c.ID(), r, r.CallbackTries+1)
}

// timer is the task's durable timer: what must happen even if nobody asks.
func timer(r task.Record) time.Time {
	switch {
	case r.State.Final():
		switch {
		case r.Callback == task.CallbackWaiting && r.CallbackTries == 0:
			return r.EndedAt.Add(callbackGrace)
		case r.Callback == task.CallbackWaiting:
			return r.CallbackNext
		}
	case r.Spec != nil && r.Spec.Deadline != nil:
		return *r.Spec.Deadline
	}
	return time.Time{}
}

func record(r task.Record) any { return r }

// clock returns whole microseconds in UTC: what index keys keep, so that a task and
// its rows agree on what is due.
func clock(c *context) time.Time { return c.Now().UTC().Truncate(time.Microsecond) }

// triedAgain names the other task, once.
func (t *Task) triedAgain(c *context, m *task.TriedAgain) {
	r := c.State()
	switch {
	case r.RetriedAs == m.As:
		c.Reply(r)
	case r.State != task.Failed || r.RetriedAs != "" || m.As == "":
		c.Refuse(fault.New(fault.Conflict, "task.retry", c.ID(), "it is %v, and was already retried as %q", r.State, r.RetriedAs))
	default:
		c.Commit(task.Fact{Event: task.Retried, At: clock(c), As: m.As, Skip: true}) // for a program that does not know it, only a version passed
		c.ReplyWith(record)
	}
}
