package rotation

import (
	"cmp"
	"slices"
	"time"

	"github.com/open-autoglm/autoglm/actors/task"
)

const (
	idleMax = 5 * time.Minute // An idle engine whose memory nobody needs is unloaded after this time.

	// An idle engine keeps its memory for a moment, because a batch or a step may be about to give
	// it more tasks. After an interactive request it waits as long as a load takes.
	lingerMin = 250 * time.Millisecond
	lingerMax = 30 * time.Second
	stallMax  = 10 * time.Second // An engine that gets none of its waiting tasks counts as idle after this time.

	overtakeMax = 30 * time.Second // Tasks that arrive so much later do not go before those of a waiting model.
	turnMax     = 10 * time.Minute // A longer turn ends if another model has waited as long.
	turnLoads   = 10               // A turn that ends for fairness has lasted so many times the loads of both models.
	holdLoads   = 4                // A turn that ends for a priority has lasted so many times its own load.
	passedMax   = 2                // Urgent work takes so many turns of a starving model.

	deadlineMargin  = 10 * time.Second
	deadlineWorkMax = time.Hour        // The turns of turnMax take care of longer work.
	loadAssumed     = 30 * time.Second // for deadlines and help, before a load was measured
	taskAssumed     = time.Second      // the same for a task
)

// Switch is a change of the loaded engines. The zero value changes nothing.
type Switch struct {
	Load   *Engine // nil: the engines are only unloaded
	Unload []*Engine
	Reason Reason
}

// candidate is an engine that waits for a turn.
type candidate struct {
	*Engine
	demand
	reason Reason
}

// Decide returns the next switch. It does not change the scene.
func Decide(s *Scene) Switch {
	var blocked []candidate
	for _, c := range s.candidates() {
		// Small models must not keep taking the memory that a starving model waits for.
		if slices.ContainsFunc(blocked, func(b candidate) bool { return shares(b.Engine, c.Engine) }) {
			continue
		}
		if unload, ok := s.makeRoom(c); ok {
			return Switch{Load: c.Engine, Unload: unload, Reason: c.reason}
		}
		if c.reason == Overdue || c.reason == Starving {
			blocked = append(blocked, c)
		}
	}
	var idle Switch
	for _, e := range s.Engines {
		all, _ := s.demand(e, nil)
		unused := e.State == Next || e.State == Loaded && s.Now.Sub(e.busyAt) >= idleMax
		if all.waiting == 0 && unused && !e.Removed {
			idle.Unload = append(idle.Unload, e)
		}
	}
	return idle
}

// candidates returns the engines that wait for a turn, in the order in which they get it.
func (s *Scene) candidates() (all []candidate) {
	for _, e := range s.Engines {
		if e.State != Unloaded || e.Removed {
			continue
		}
		others := s.others(e)
		total, own := s.demand(e, others)
		switch arrived := e.Failures == 0 && total.waiting > e.stalled; {
		case total.waiting == 0, s.Now.Before(e.RetryAt) && !arrived:
		case own.waiting > 0:
			all = append(all, candidate{e, own, s.reason(e, own)})
		case s.worthHelping(e, others):
			all = append(all, candidate{e, total, Helping})
		}
	}
	slices.SortStableFunc(all, func(a, b candidate) int {
		switch {
		case a.reason != b.reason:
			return cmp.Compare(a.reason, b.reason)
		case a.reason == Deadline:
			return a.deadline.Compare(b.deadline)
		case a.reason == Helping:
			return cmp.Compare(b.waiting, a.waiting)
		case a.reason == Backlog:
			return cmp.Or(cmp.Compare(a.Failures, b.Failures), cmp.Compare(a.demand.priority, b.demand.priority),
				a.waitingSince.Compare(b.waitingSince), a.first.Compare(b.first))
		case a.reason == Interactive:
			return a.first.Compare(b.first)
		}
		return a.waitingSince.Compare(b.waitingSince)
	})
	return all
}

// reason says how urgent the tasks of a waiting engine are. A model that failed to load is never
// urgent, or it would interrupt the others at each try.
func (s *Scene) reason(e *Engine, d demand) Reason {
	switch starving := s.starving(e); {
	case starving && e.passed >= passedMax:
		return Overdue
	case e.Failures == 0 && d.interactive():
		return Interactive
	case e.Failures == 0 && s.atRisk(e, d):
		return Deadline
	case starving:
		return Starving
	}
	return Backlog
}

func (s *Scene) starving(e *Engine) bool {
	return !e.waitingSince.IsZero() && s.Now.Sub(e.waitingSince) >= turnMax
}

// atRisk reports whether less than twice the time that the tasks of e need is left until their
// deadline. A loaded engine uses the same figure, so that its load does not end its urgency.
func (s *Scene) atRisk(e *Engine, d demand) bool {
	if d.deadline.IsZero() {
		return false
	}
	need := cmp.Or(e.LoadTime, loadAssumed) + min(work(d.waiting, cmp.Or(s.taskTime(e), taskAssumed)), deadlineWorkMax)
	var drain time.Duration // Running and claimed tasks end first.
	for _, x := range s.Engines {
		drain = max(drain, 2*x.RunTime)
	}
	return d.deadline.Sub(s.Now) < 2*(need+drain)+deadlineMargin
}

// taskTime is that of e. Before it was measured, it is that of the slowest other engine, or 0.
func (s *Scene) taskTime(e *Engine) time.Duration {
	return s.measured(e, func(x *Engine) time.Duration { return x.TaskTime })
}

func (s *Scene) measured(e *Engine, of func(*Engine) time.Duration) (longest time.Duration) {
	for _, x := range s.Engines {
		longest = max(longest, of(x))
	}
	return cmp.Or(of(e), longest)
}

// work is the time for some tasks. Its limit prevents an overflow.
func work(tasks int64, each time.Duration) time.Duration {
	return time.Duration(min(float64(tasks)*float64(each), float64(365*24*time.Hour)))
}

// worthHelping reports whether the others need more than two loads of e for its tasks.
func (s *Scene) worthHelping(e *Engine, others []Server) bool {
	var left time.Duration
	load := e.LoadTime
	for _, q := range s.Queues {
		if !task.Serves(e.Offers, q.Name) {
			continue
		}
		servers, each := 0, time.Duration(0)
		for _, x := range others {
			if task.Serves(x.Offers, q.Name) {
				servers, each, load = servers+1, max(each, x.TaskTime), cmp.Or(load, x.LoadTime)
			}
		}
		left += work(q.Waiting, each/time.Duration(max(servers, 1)))
	}
	return left > 2*cmp.Or(load, loadAssumed)
}

// makeRoom returns the engines that must be unloaded for c. It takes those first that had no task
// for the longest time.
func (s *Scene) makeRoom(c candidate) (unload []*Engine, ok bool) {
	holders := s.neighbours(c.Engine, holds)
	slices.SortStableFunc(holders, func(a, b *Engine) int { return b.busyAt.Compare(a.busyAt) })
	var stay, yielding []*Engine
	for _, e := range holders {
		if !e.Removed && s.yields(e, c) {
			yielding = append(yielding, e)
		} else {
			stay = append(stay, e)
		}
	}
	if !s.fits(c.Engine, stay) {
		return nil, false
	}
	for _, e := range yielding {
		if with := append(slices.Clone(stay), e); s.fits(c.Engine, with) {
			stay = with
		} else {
			unload = append(unload, e)
		}
	}
	return unload, true
}

// yields reports whether e ends its turn for c.
func (s *Scene) yields(e *Engine, c candidate) bool {
	others := s.others(e)
	all, own := s.demand(e, others)
	duplicate := own.waiting == 0 && servedBy(others, e.Offers[0]) // Another engine continues its work.
	if e.State != Loaded {                                         // Its load is abandoned.
		return duplicate && c.reason != Helping && c.Failures == 0 ||
			c.reason == Interactive && e.reason != Overdue && !all.interactive() ||
			c.reason == Deadline && e.reason >= Backlog && !all.interactive() && !s.atRisk(e, all)
	}
	age, hold := s.Now.Sub(e.Since), holdLoads*e.LoadTime
	turn := turnLoads * (e.LoadTime + c.LoadTime)
	switch {
	case s.idle(e, all):
		return true
	case c.reason == Helping, e.reason == Overdue && (age < hold || !e.started):
		return false
	case c.reason == Overdue:
		return e.started && (e.reason == Interactive || age >= hold)
	case all.interactive() && all.first.Before(e.Since) && age < turnMax, e.reason == Interactive && !e.started:
		return false // The requests that have waited for its load are answered first.
	case c.reason == Interactive:
		return true
	case !e.started:
		return false
	case c.reason == Starving && age >= max(turnMax, turn):
		return true
	case s.atRisk(e, own):
		return c.reason == Deadline && age >= hold && c.deadline.Before(own.deadline.Add(-overtakeMax))
	case c.reason == Deadline:
		return true
	case age < hold:
		return false
	case c.reason == Starving && e.reason < Starving:
		return true // Its urgent work is done.
	case duplicate:
		return true
	case c.Failures == 0 && c.demand.priority < e.priority && (e.reason != Starving || age >= turn):
		return true
	case c.demand.priority > e.priority || age < turn:
		return false
	case all.waiting == 0: // It takes each task as it arrives.
		return s.Now.Sub(e.queuedAt) >= overtakeMax
	}
	return all.first.Sub(c.waitingSince) >= overtakeMax
}

// idle reports whether a loaded engine has nothing to do. It may have tasks that it cannot get,
// because a quota holds them or its process keeps ending.
func (s *Scene) idle(e *Engine, d demand) bool {
	linger := e.LoadTime / 20
	if e.priority == 0 {
		linger = e.LoadTime
	}
	if linger = min(max(linger, lingerMin), lingerMax); d.waiting > 0 {
		linger = max(linger, stallMax)
	}
	return s.Now.Sub(e.busyAt) >= linger && (d.waiting > 0 || s.Now.Sub(e.queuedAt) >= lingerMin)
}
