package engine

import (
	"context"
	"log/slog"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/open-autoglm/autoglm/actors/metrics"
	"github.com/open-autoglm/autoglm/actors/pipeline/dispatch"
	"github.com/open-autoglm/autoglm/actors/pipeline/dispatch/hedge"
	"github.com/open-autoglm/autoglm/actors/supervise"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/cluster/trace"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	unackedMax   = 4096                   // answers on their way to their tasks; beyond: no more credit
	modelsEvery  = 500 * time.Millisecond // an engine whose models are not known is asked this often
	modelsFresh  = time.Minute            // a known list is asked for again after this
	modelsWithin = 3 * time.Second
	deliverAgain = 250 * time.Millisecond // between tries to record an answer
	tidyEvery    = time.Second            // runs whose requests are not made are looked at this often: there may be many
)

// WorkerOptions configure an inference actor.
type WorkerOptions struct {
	Engine      Engine
	Concurrency int             // requests at once at most; the limit adapts below it
	Knee        bool            // an engine that may let requests wait inside itself: it is found out how many at once are worth it
	Prefetch    int             // works claimed ahead, so that a freed slot never waits for a commit
	Price       Price           // of its tokens
	Identity    Identity        // of its model
	Spare       int             // slots that a tenant leaves to others, however many works it has; less than Concurrency
	Idle        chan<- struct{} // closed once it is to Retire and nothing of it is under way; nil: nobody asks it to
	Suspended   bool            // It begins as after Suspend.
	Dispatcher  *actor.PID
	Router      *cluster.Router
	Board       *hedge.Board                           // hears what runs; nil: nobody asks
	Elsewhere   func(engine string, x *task.Work) bool // whether another engine may have room for what is too long for this one
	Run         *Runner
	Status      *Status // written by the actor, read by anybody
	Meter       *metrics.Meter
	Tracer      *trace.Tracer // records spans; nil: none
	Log         *slog.Logger
	Now         func() time.Time

	// Charge is told what each answer used, before its slot is free. It may be nil.
	Charge func(tenant string, used task.Charge) (stored func())
}

// Worker is the inference actor of one engine slot: it offers credit, runs the works
// of its batches at most Size at once, and brings each answer to its task.
type Worker struct {
	WorkerOptions
	limit    Limit
	knee     Knee
	born     *WorkerOptions // what its next life begins with
	leave    *leave         // the same in all its lives
	standby  *standby       // the same in all its lives
	breaker  Breaker
	progress progressMonitor
	trials   int  // of inFlight: those that the breaker waits for
	unpaid   bool // the breaker opened last because the engine's account has no credit
	models   []string
	stuck    bool      // what was claimed ahead waited in vain, and no slot was free since: no more of it
	health   health    // as it was logged
	suspect  bool      // an answer says that it may be down: nothing is started until a probe tells
	probing  bool      // one at a time: an old failure must not overtake a newer success
	asked    time.Time // models were asked for
	received uint64    // works ever received
	stock    stock
	tidied   time.Time // runs that wait too long were looked for
	inFlight int
	unacked  int
	granted  uint64                            // newest Credit sent
	held     map[string]int                    // with it
	told     time.Time                         // the dispatcher heard what went
	spent    map[dispatch.Whose]dispatch.Spent // since
	batches  map[*task.Work]*batch             // those of which a trace is recorded, by each of their works
	ctx      context.Context
	cancel   context.CancelFunc
	timer    *time.Timer
	wakes    time.Time // when timer fires; zero after that
}

type (
	// Each carries its incarnation: a goroutine of a life before must not be counted in this one.
	ran struct { // the slot is free
		of    *Worker
		run   *run
		used  int           // tokens, 0 where the engine did not say
		said  int           // of them: those of the answer
		took  time.Duration // from the request to the answer, or the error
		asked bool          // the engine was asked; else the error says nothing about it
		trial bool          // its breaker was half open
		cut   bool          // it was asked, and stopped: nobody waits for the answer any more
		err   error

		shares   bool // Other runs still wait for the same request, so the slot is not free yet.
		textsMax int  // see sharedRequest.textsMax
	}
	made struct { // a run's request is made, or cannot be
		of   *Worker
		run  *run
		q    *Request
		a    task.Answer
		took time.Duration
		err  error
	}
	acked  struct{ of *Worker } // the task has the answer
	models struct {
		of    *Worker
		names []string
		err   error
	}
	wakeUp struct{}
)

// Resync makes an inference actor repeat its offer, for a dispatcher that restarted.
type Resync struct{}

// Resize changes how many requests an inference actor sends at once, at least 1, and how many slots a tenant leaves to others. What is under way goes on.
type Resize struct{ Concurrency, Spare int }

// NewWorker returns the props of an inference actor.
func NewWorker(o WorkerOptions) (*actor.Props, error) {
	if _, err := NewLimit(o.Concurrency); err != nil {
		return nil, err
	}
	if o.Meter != nil {
		o.Meter.Engine(o.Engine.Name())
	}
	leave, standby := &leave{idle: o.Idle}, &standby{suspended: o.Suspended}
	return actor.PropsFromProducer(supervise.Guard(func() actor.Actor {
		w := &Worker{WorkerOptions: o, born: &o, leave: leave, stock: newStock(placesOf(o.Concurrency, o.Run.dataMax())), spent: map[dispatch.Whose]dispatch.Spent{}}
		w.standby = standby
		w.bound()
		w.ctx, w.cancel = context.WithCancel(context.Background())
		return w
	}), actor.WithDispatcher(cluster.Dispatcher)), nil
}

// bound begins with all of Concurrency.
func (w *Worker) bound() {
	w.limit, _ = NewLimit(w.Concurrency) // it is at least 1
	w.knee = Knee{size: w.Concurrency}
	if w.Knee {
		w.knee = NewKnee(w.Concurrency)
	}
}

// Receive handles one message at a time.
func (w *Worker) Receive(c actor.Context) {
	switch m := c.Message().(type) {
	case *actor.Started:
		w.askModels(c)
		w.goodbye(c)
	case *dispatch.Batch:
		w.received += uint64(len(m.Works))
		if w.Tracer != nil {
			w.began(m)
		}
		w.stock.add(m.Works, w.Now())
		if w.models == nil && !w.standby.asleep() { // it was on its way when the engine went down
			w.down(c, w.Status.Get().Reason)
		} else if w.limit.PausedUntil().After(w.Now()) { // or while it asked for a pause
			w.giveBack("engine " + w.Engine.Name() + " asked for a pause")
		}
		w.Meter.BatchSize.Observe(float64(len(m.Works)))
		w.Meter.Batches.WithLabelValues(string(m.Cause)).Inc()
	case ran:
		if m.of != w {
			return
		}
		w.ran(c, m)
	case made:
		if m.of != w {
			return
		}
		w.made(c, m)
	case acked:
		if m.of != w {
			return
		}
		w.unacked--
	case models:
		if m.of != w {
			return
		}
		if w.probing = false; !w.standby.asleep() {
			w.learned(c, m)
		}
	case Suspend:
		w.suspend(c, m)
	case Hurry:
		w.standby.hurried = true
	case Resume:
		*w.standby = standby{}
		w.askModels(c)
	case Resize:
		w.born.Concurrency, w.born.Spare = m.Concurrency, m.Spare
		w.Concurrency, w.Spare = m.Concurrency, m.Spare
		w.bound()
	case Resync:
		w.granted = 0
		w.goodbye(c)
	case Retire:
		w.leave.asked = true
		w.goodbye(c)
	case *dispatch.Forgotten:
		w.leave.forgotten = true
	case wakeUp:
		w.wakes = time.Time{}
	case *actor.Stopping, *actor.Restarting:
		w.stop(c)
		return
	default:
		return
	}
	w.pump(c)
}

// stop gives the credit back and ends what is under way. Those attempts are not
// reported as failed: their owners find that they are not held any more, and take them back for free.
func (w *Worker) stop(c actor.Context) {
	c.Send(w.Dispatcher, &dispatch.Gone{Engine: c.Self()})
	w.cancel()
	if w.timer != nil {
		w.timer.Stop()
	}
	w.giveBack("engine " + w.Engine.Name() + " is stopping")
	if _, last := c.Message().(*actor.Stopping); last {
		w.leave.over()
	}
}

func (w *Worker) ran(c actor.Context, m ran) {
	w.unacked++
	w.spend(m.run.Work, m.charge())
	if m.shares {
		return
	}
	if m.textsMax > 0 && m.textsMax < w.stock.textsMax {
		w.stock.textsMax = m.textsMax
		w.Log.Debug("engine refuses long lists of texts: embedding requests get shorter ones", "engine", w.Engine.Name(),
			"texts", m.textsMax)
	}
	w.inFlight--
	w.stuck = false
	w.stock.ended(m.run)
	if m.trial {
		w.trials--
	}
	switch kind := fault.KindOf(m.err); {
	case !m.asked:
	case m.err == nil:
		w.limit = w.limit.Good(w.inFlight + 1)
		w.knee = w.knee.Good(w.Now(), w.inFlight+1, m.took, m.used)
		w.Status.set(func(s *EngineState) {
			s.Pace, s.Answered, s.Took = s.Pace.Add(w.Now(), m.said), s.Answered+1, s.Took+m.took
		})
	case kind == fault.Overloaded:
		w.limit = w.limit.AtMost(w.knee.Size()).Overloaded(w.Now(), RetryAfterOf(m.err)).Accepted(w.inFlight)
		w.Status.set(func(s *EngineState) { s.Reason = "overloaded: fewer parallel requests are sent" })
		if w.limit.PausedUntil().After(w.Now()) {
			w.giveBack("engine " + w.Engine.Name() + " asked for a pause")
		}
	case kind == fault.Unavailable:
		// It may be down, or one request was too much for it: a probe tells.
		w.suspect = true
		w.askModels(c)
	}
	if m.asked {
		if m.err != nil {
			w.Status.set(func(s *EngineState) { s.Failed++ })
		}
		w.judge(c, m)
	}
}

// pump starts what there is room for and offers what is free.
func (w *Worker) pump(c actor.Context) {
	now := w.Now()
	if w.leave.asked {
		w.retire()
	}
	if w.standby.suspended {
		w.drain()
	}
	w.dropStale(now)
	w.shed(now)
	free := w.breaker.Room(now, min(w.limit.Free(now, w.inFlight), max(0, w.knee.Size()-w.inFlight)), w.trials)
	for ; free > 0 && !w.suspect; free-- {
		r := w.stock.start(now, w.each())
		if r == nil {
			break
		}
		w.start(c, r)
	}
	w.make(c) // now that data which got a slot takes no room here
	w.dropSeconds()
	next := modelsFresh
	if w.models == nil {
		next = modelsEvery
	}
	if now.Sub(w.asked) >= next {
		w.askModels(c)
	}
	w.offer(c, free)
	w.tell(c, now)
	w.wake(c, now, next)
	w.Meter.InFlight.WithLabelValues(w.Engine.Name()).Set(float64(w.inFlight))
	w.Meter.Limit.WithLabelValues(w.Engine.Name()).Set(float64(w.size()))
	w.Status.set(func(s *EngineState) {
		s.InFlight, s.Ahead, s.Limit, s.Unrecorded, s.Paused = w.inFlight, len(w.stock.ready)+w.stock.unmade, w.size(), w.unacked, w.limit.PausedUntil()
		s.Circuit, s.Refuses = w.breaker.State(now), w.breaker.Refuses()
		if s.Refuses && w.breaker.Until().After(s.Paused) {
			s.Paused = w.breaker.Until()
		}
	})
}

// size is how many requests may be under way.
func (w *Worker) size() int { return min(w.limit.Size(), w.knee.Size()) }

// each is how many slots one tenant may have.
func (w *Worker) each() int {
	if w.Spare == 0 {
		return unbounded
	}
	return max(1, w.size()-w.Spare)
}

// wake sets the timer for what time alone changes: a pause that ends, a look at
// the engine's models, runs that wait too long for their requests, what the dispatcher was not told yet.
func (w *Worker) wake(c actor.Context, now time.Time, models time.Duration) {
	at := w.asked.Add(models)
	soon := []time.Time{w.limit.PausedUntil(), w.breaker.Until(), w.stock.gatherEnds}
	if w.stock.unmade > 0 {
		soon = append(soon, w.tidied.Add(tidyEvery))
	}
	if len(w.spent) > 0 {
		soon = append(soon, w.told.Add(tellEvery))
	}
	for _, p := range soon {
		if p.After(now) && p.Before(at) {
			at = p
		}
	}
	if w.timer != nil {
		if w.wakes.After(now) && !w.wakes.After(at) {
			return // an early wake-up sets the timer again
		}
		w.timer.Stop()
	}
	w.wakes = at
	self, root := c.Self(), c.ActorSystem().Root
	w.timer = time.AfterFunc(max(at.Sub(now), time.Millisecond), func() { root.Send(self, wakeUp{}) })
}
