package taskservice

import (
	"context"
	"runtime"
	"slices"
	"sync"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// turnsMax is computed once, because a node raises GOMAXPROCS above the number of processors while its store compacts.
var turnsMax = max(1, runtime.GOMAXPROCS(0)/2)

// turns lets few do something at once that takes much of a processor: as many as half of the processors, and one at least. Those who wait are served one
// of each tenant after the other. The zero value is ready.
type turns struct {
	mu      sync.Mutex
	busy    int
	order   []string                   // tenants that wait, the next one first
	waiting map[string][]chan struct{} // each closed at its turn
}

// begin returns at the turn of a tenant; end is to be called after it, unless ctx ended first.
func (t *turns) begin(ctx context.Context, whose string) error {
	t.mu.Lock()
	if t.busy < turnsMax {
		t.busy++
		t.mu.Unlock()
		return nil
	}
	mine := make(chan struct{})
	if len(t.waiting[whose]) == 0 {
		t.order = append(t.order, whose)
	}
	if t.waiting == nil {
		t.waiting = map[string][]chan struct{}{}
	}
	t.waiting[whose] = append(t.waiting[whose], mine)
	t.mu.Unlock()
	select {
	case <-mine:
		return nil
	case <-ctx.Done():
	}
	t.mu.Lock()
	at := slices.Index(t.waiting[whose], mine)
	if at >= 0 {
		t.remove(whose, at)
	}
	t.mu.Unlock()
	if at < 0 { // its turn came at the same time
		t.end()
	}
	return fault.New(fault.Unavailable, "task.submit", "", "the request ended before this task was checked: %w", ctx.Err())
}

// end gives the turn to the next one.
func (t *turns) end() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.order) == 0 {
		t.busy--
		return
	}
	next := t.order[0]
	close(t.waiting[next][0])
	t.remove(next, 0)
	if len(t.waiting[next]) > 0 { // behind the other tenants
		t.order = append(t.order[1:], next)
	}
}

// remove takes out one who waits.
func (t *turns) remove(whose string, at int) {
	t.waiting[whose] = slices.Delete(t.waiting[whose], at, at+1)
	if len(t.waiting[whose]) == 0 {
		delete(t.waiting, whose)
		t.order = slices.DeleteFunc(t.order, func(name string) bool { return name == whose })
	}
}
