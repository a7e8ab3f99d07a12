package cluster

import (
	"slices"
	"sync"
	"time"

	"github.com/asynkron/protoactor-go/actor"
)

const (
	dispatchThroughput = 300             // messages of one actor before others get a turn, as protoactor's default
	dispatchIdle       = 5 * time.Second // how long a goroutine without work is kept at most
)

// pool runs mailboxes on goroutines that are used again. protoactor starts one for
// each mailbox that wakes up, and each of them grows its stack anew, through JSON and
// Badger: 10 % of the processor time of a drain. It never queues: with no idle
// goroutine it starts one, so a mailbox that blocks holds up nobody.
//
// The goroutine that finished last runs next: its stack is still large and in the processor's cache.
type pool struct {
	mu       sync.Mutex
	idle     []chan func() // the longest idle first
	unused   int           // idle[:unused] had no work since the last trim
	trimming bool          // a timer will call trim
}

// Dispatcher is the pool that all actors of a process share.
var Dispatcher actor.Dispatcher = &pool{}

// Schedule is part of actor.Dispatcher.
func (p *pool) Schedule(fn func()) {
	p.mu.Lock()
	last := len(p.idle) - 1
	if last < 0 {
		p.mu.Unlock()
		go p.work(fn)
		return
	}
	next := p.idle[last]
	p.idle, p.unused = p.idle[:last], min(p.unused, last)
	p.mu.Unlock()
	next <- fn
}

// Throughput is part of actor.Dispatcher.
func (p *pool) Throughput() int { return dispatchThroughput }

func (p *pool) work(fn func()) {
	for next := make(chan func(), 1); fn != nil; fn = <-next {
		fn()
		p.mu.Lock()
		p.idle = append(p.idle, next)
		if !p.trimming {
			p.trimming = true
			time.AfterFunc(dispatchIdle/2, p.trim)
		}
		p.mu.Unlock()
	}
}

// trim ends the goroutines that had no work since its last call.
func (p *pool) trim() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, next := range p.idle[:p.unused] {
		close(next)
	}
	p.idle = slices.Clone(p.idle[p.unused:])
	p.unused = len(p.idle)
	if p.trimming = p.unused > 0; p.trimming {
		time.AfterFunc(dispatchIdle/2, p.trim)
	}
}
