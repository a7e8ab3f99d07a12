package rotation

import (
	"slices"
	"time"
)

const (
	// ReportEvery is how often a node asks the others for their backlog and their Report.
	ReportEvery = 200 * time.Millisecond
	// agreeWithin is how long a node announces a switch that another node could make instead.
	agreeWithin = 3 * ReportEvery

	retryMin = 5 * time.Second // after a load that failed, or a turn without a task; it doubles
	retryMax = 10 * time.Minute
)

// Planner carries out the decisions for one node. It is not safe for concurrent use.
type Planner struct {
	Scene
	intent      Switch
	intentSince time.Time
}

// Actions is what the caller must do after a step. It reports the end of each start and of each
// stop, with Started, Failed or Stopped.
type Actions struct {
	Start  []*Engine
	Stop   []*Engine // They end their claimed tasks first. A load is cancelled.
	Hurry  []*Engine // They are stopping, and must give back the claimed tasks that have not started.
	Reason Reason    // of Stop; 0 if the engines are idle
}

// Step decides about the scene, which the caller has updated.
func (p *Planner) Step() (a Actions) {
	p.observe()
	if next := Decide(&p.Scene); p.agreed(next) {
		a.Stop, a.Reason = p.apply(next), next.Reason
	}
	for _, e := range p.Engines {
		running := func(s State) bool { return s >= Loading }
		switch {
		case e.Removed:
		case e.State == Next && p.fits(e, p.neighbours(e, running)):
			e.State, e.Since = Loading, p.Now
			a.Start = append(a.Start, e)
		case e.State == Unloading && !e.hurried && p.awaited(e):
			e.hurried = true
			a.Hurry = append(a.Hurry, e)
		}
	}
	return a
}

// observe records since when engines are idle, and since when they wait.
func (p *Planner) observe() {
	for _, e := range p.Engines {
		loaded := slices.DeleteFunc(p.others(e), func(x Server) bool { return x.State != Loaded })
		all, own := p.demand(e, loaded)
		if e.queued { // A step may come late, and claimed tasks may still be on their way.
			e.queuedAt = p.Now
		}
		if e.queued = all.waiting > 0; e.queued {
			e.queuedAt, e.priority = p.Now, all.priority
		}
		if e.Busy && e.State == Loaded {
			e.busyAt, e.started, e.stalls, e.passed = p.Now, true, 0, 0
		}
		if own.waiting == 0 || e.State == Loaded {
			e.waitingSince = time.Time{}
		} else if e.waitingSince.IsZero() && !p.Now.Before(e.RetryAt) {
			e.waitingSince = p.Now
		}
	}
}

// agreed reports whether the switch can be made now. If another node could load the same model,
// the switch is announced first. Of two nodes with the same intention, one then decides otherwise.
func (p *Planner) agreed(next Switch) bool {
	if next.Load != p.intent.Load {
		p.intentSince = p.Now
	}
	p.intent = next
	if next.Load == nil {
		return true
	}
	rivals := slices.DeleteFunc(slices.Clone(p.Servers), func(x Server) bool { return holds(x.State) })
	all, own := p.demand(next.Load, rivals)
	return all.waiting == own.waiting || p.Now.Sub(p.intentSince) >= agreeWithin
}

// apply changes the states for a switch, and returns the engines that must be stopped.
func (p *Planner) apply(next Switch) (stop []*Engine) {
	p.intent = Switch{}
	for _, e := range next.Unload {
		if all, _ := p.demand(e, nil); e.State == Loaded && !e.started && all.waiting > 0 && p.idle(e, all) {
			e.stalls, e.stalled = e.stalls+1, all.waiting
			e.RetryAt = p.Now.Add(retryAfter(e.stalls, p.Now.Sub(e.Since)+e.LoadTime))
		}
		if e.Since = p.Now; e.State == Next {
			e.State = Unloaded
			continue
		}
		e.State, e.hurried, stop = Unloading, false, append(stop, e)
	}
	e := next.Load
	if e == nil {
		return stop
	}
	e.State, e.Since, e.reason, e.started, e.RetryAt = Next, p.Now, next.Reason, false, time.Time{}
	for _, x := range p.Engines {
		if x != e && shares(e, x) && p.starving(x) && (next.Reason == Interactive || next.Reason == Deadline) {
			x.passed++
		}
	}
	return stop
}

// awaited reports whether urgent tasks wait until e is unloaded.
func (p *Planner) awaited(e *Engine) bool {
	return slices.ContainsFunc(p.Engines, func(x *Engine) bool {
		_, own := p.demand(x, p.others(x))
		return x.State != Loaded && shares(e, x) && (own.interactive() && x.Failures == 0 || x.State == Next && x.reason == Deadline)
	})
}

// retryAfter is the pause after some useless turns in a row, the last of which took so long. The
// other models get at least four times as much time as was lost.
func retryAfter(turns int, lost time.Duration) time.Duration {
	return max(min(max(retryMin, 4*lost)<<min(turns-1, 8), retryMax), 4*lost)
}

// Started records that a Loading engine takes tasks.
func (e *Engine) Started(now time.Time) {
	e.LoadTime, e.Failures = now.Sub(e.Since), 0
	e.State, e.Since, e.busyAt = Loaded, now, now
}

// Failed records that the processes of a Loading engine did not become ready, and have ended.
func (e *Engine) Failed(now time.Time) {
	e.Failures++
	e.RetryAt, e.waitingSince, e.passed = now.Add(retryAfter(e.Failures, now.Sub(e.Since))), time.Time{}, 0
	e.Stopped(now)
}

// Stopped records that the processes of an Unloading engine have ended.
func (e *Engine) Stopped(now time.Time) { e.State, e.Since = Unloaded, now }

// Report describes the engines for other nodes. It leaves out those that they cannot count on.
func (p *Planner) Report() (all []Server) {
	busy := p.busy()
	for _, e := range p.Engines {
		x := p.server(e)
		x.NodeBusy, x.Intended = busy, p.intent.Load != nil && (e == p.intent.Load || slices.Contains(p.intent.Unload, e))
		if !e.Removed && !e.Down && e.Failures == 0 {
			all = append(all, x)
		}
	}
	return all
}
