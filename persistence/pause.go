package persistence

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// writeGate delays new Appends of all shards of a node while a backup takes its snapshots. An
// Append that passed the gate earlier continues. Reads and Raft's own traffic are not affected.
type writeGate struct {
	queueMax int

	closed atomic.Bool // changed under mu; true from the start of a pause until the queue is empty
	mu     sync.Mutex
	queue  []func()
}

// writePause is one closing of a writeGate.
type writePause struct {
	ended atomic.Bool // set before the first delayed Append continues
	end   func()      // may be called repeatedly; returns when the gate is open
}

// pause closes the gate until end is called or limit has passed; 0 means no limit. It returns nil
// if the gate is already closed, so overlapping backups cannot extend a pause.
func (g *writeGate) pause(limit time.Duration) *writePause {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed.Swap(true) {
		return nil
	}
	p := &writePause{}
	p.end = sync.OnceFunc(func() {
		p.ended.Store(true)
		g.open()
	})
	if limit > 0 {
		time.AfterFunc(limit, p.end)
	}
	return p
}

// delay queues write if the gate is closed, and tells whether it did.
func (g *writeGate) delay(write func()) (queued bool, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case !g.closed.Load():
		return false, nil
	case len(g.queue) >= g.queueMax:
		return false, fault.New(fault.Overloaded, "journal.append", "", "too many writes wait for a backup: the limit is %d", g.queueMax)
	}
	g.queue = append(g.queue, write)
	return true, nil
}

// open runs the delayed writes in order. Writes that arrive meanwhile are queued behind them.
func (g *writeGate) open() {
	for {
		g.mu.Lock()
		queue := g.queue
		g.queue = nil
		g.closed.Store(len(queue) > 0)
		g.mu.Unlock()
		if len(queue) == 0 {
			return
		}
		for _, write := range queue {
			write()
		}
	}
}
