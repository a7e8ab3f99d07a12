package driver

import (
	"context"
	"slices"
	"sync"
)

// places are a semaphore whose size can change. Who waits gets a place in turn.
type places struct {
	mu    sync.Mutex
	most  int
	taken int             // <= most, unless that was reduced
	waits []chan struct{} // closed with the place
}

// take waits for a place, unless ctx ends first.
func (p *places) take(ctx context.Context) error {
	p.mu.Lock()
	turn := make(chan struct{})
	p.waits = append(p.waits, turn)
	p.next()
	p.mu.Unlock()
	select {
	case <-turn:
		return nil
	case <-ctx.Done():
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.Index(p.waits, turn); i >= 0 {
		p.waits = slices.Delete(p.waits, i, i+1)
	} else { // it got one in the same moment
		p.taken--
		p.next()
	}
	return context.Cause(ctx)
}

func (p *places) give() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.taken--
	p.next()
}

func (p *places) resize(most int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.most = most
	p.next()
}

// next gives free places to those who wait. Under mu.
func (p *places) next() {
	for p.taken < p.most && len(p.waits) > 0 {
		close(p.waits[0])
		p.waits = p.waits[1:]
		p.taken++
	}
}
