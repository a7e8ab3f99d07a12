package engine

import "time"

// Works that go back to their tasks, at no cost of a try: no engine was asked.

// giveBack hands all that was not sent yet back.
func (w *Worker) giveBack(reason string) {
	w.back(w.stock.drop(true, func(*run) bool { return true }), reason)
}

func (w *Worker) back(runs []*run, reason string) {
	for _, r := range runs {
		r.GiveBack(reason)
		w.spend(r.Work, 0)
	}
}

// dropStale gives back what waited until less than its whole timeout is
// left of its lease: it would fail for a wait that was not its fault.
func (w *Worker) dropStale(now time.Time) {
	unmade := now.Sub(w.tidied) >= tidyEvery
	if unmade {
		w.tidied = now
	}
	for _, r := range w.stock.drop(unmade, func(r *run) bool { return r.Over() || r.stale() }) {
		if r.Over() {
			r.Release()
		} else {
			r.GiveBack("it waited too long for a slot of engine " + w.Engine.Name())
			w.stuck = true
		}
		w.spend(r.Work, 0)
	}
}

// stale tells that a run waited too long. How long its request took does not count: it would take as long the next time.
func (r *run) stale() bool {
	making := r.stop != nil && r.q == nil
	return !making && !r.IsSecond() && r.Remaining()+r.took < r.Timeout
}

// dropSeconds gives back second runs that found no slot: they were for one with nothing to do.
func (w *Worker) dropSeconds() {
	w.back(w.stock.drop(false, (*run).IsSecond), "engine "+w.Engine.Name()+" has no free slot")
}
