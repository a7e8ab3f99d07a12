package callback

import (
	"context"
	"sync"
)

// Pool runs tries concurrently, within the limits of its slots. It is safe for many goroutines.
type Pool struct {
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup
	mu     sync.Mutex
	slots  *Slots
}

// NewPool returns a pool with the limits of NewSlots. Stop ends it.
func NewPool(most, each int) *Pool {
	p := &Pool{slots: NewSlots(most, each)}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	return p
}

// Go calls try in a goroutine as soon as q has a slot, and does not block. It drops q if the same
// key is under way or too many requests wait; the timer of the entity then repeats the request.
func (p *Pool) Go(q Request, try func(context.Context)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	q.Start = func() {
		p.wg.Go(func() {
			defer p.start(func() []Request { return p.slots.Done(q) })
			try(p.ctx)
		})
	}
	if p.ctx.Err() == nil && p.slots.Ask(q) {
		q.Start()
	}
}

// SetMax replaces the number of tries at once. One tenant may have a quarter of them to one host.
func (p *Pool) SetMax(most int) {
	p.start(func() []Request { return p.slots.Resize(most, quarter(most)) })
}

// start applies a change to the slots and starts the requests that got a slot through it.
func (p *Pool) start(change func() []Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, next := range change() {
		next.Start()
	}
}

// Stop cancels all tries and returns when they have ended. It is safe to call twice.
func (p *Pool) Stop() {
	p.mu.Lock()
	p.cancel()
	p.slots.Drop()
	p.mu.Unlock()
	p.wg.Wait()
}
