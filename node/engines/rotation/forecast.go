package rotation

import (
	"slices"
	"time"
)

// Outlook is what the tasks of an engine can expect.
type Outlook struct {
	Waiting   int64         // tasks of the cluster that it serves
	Elsewhere bool          // Other engines serve all of them, so it is not needed.
	Behind    []*Engine     // engines that have their turn before it
	Wait      time.Duration // until it is loaded; 0 if it is loaded, or if nothing was measured
}

// Forecast estimates when e is loaded, if no further task arrives. It does not change the scene.
func Forecast(s *Scene, e *Engine) (o Outlook) {
	all, own := s.demand(e, s.others(e))
	o.Waiting = all.waiting
	load := func(x *Engine) time.Duration {
		return s.measured(x, func(x *Engine) time.Duration { return x.LoadTime })
	}
	loadLeft := func(x *Engine) time.Duration {
		if x.State == Loading { // A load that takes longer than the last one is not over yet.
			return max(load(x)-s.Now.Sub(x.Since), load(x)/10)
		}
		return load(x)
	}
	switch {
	case e.State == Loaded, e.State != Loading && all.waiting == 0:
		return o
	case !holds(e.State) && own.waiting == 0:
		o.Elsewhere = true
		return o
	}
	for _, x := range s.neighbours(e, func(s State) bool { return s == Unloading }) {
		o.Wait = max(o.Wait, x.RunTime)
	}
	if !holds(e.State) {
		o.Behind = s.before(e, own)
	}
	for _, x := range o.Behind {
		d, _ := s.demand(x, nil)
		turn := turnMax
		if x.State == Loaded {
			turn = max(turnMax-min(s.Now.Sub(x.Since), s.Now.Sub(e.waitingSince)), 0)
		} else {
			o.Wait += loadLeft(x)
		}
		o.Wait += min(work(d.waiting, s.taskTime(x)), turn) + x.RunTime
	}
	o.Wait = max(o.Wait, e.RetryAt.Sub(s.Now)) + loadLeft(e)
	return o
}

// before returns the engines whose turns must end before that of e begins.
func (s *Scene) before(e *Engine, d demand) (all []*Engine) {
	c := candidate{e, d, s.reason(e, d)}
	for _, x := range s.neighbours(e, holds) {
		if !s.yields(x, c) {
			all = append(all, x)
		}
	}
	for _, x := range s.candidates() {
		if x.Engine == e {
			break
		}
		if x.reason != Helping && shares(e, x.Engine) {
			all = append(all, x.Engine)
		}
	}
	for n := range all { // It waits only until it fits beside the rest.
		if s.fits(e, all[n:]) {
			return slices.Clip(all[:n])
		}
	}
	return all
}
