package driver

import (
	"cmp"
	"context"
	"log/slog"
	"sync"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// jobsMax is how many entities have work on a node at most, those that wait for a place included. The timers of others repeat their Ensure.
const jobsMax = 10_000

// Owner is the owner of an entity's shard; *cluster.Owner is one.
type Owner interface {
	Epoch() uint64
	Context() context.Context // ends when this node no longer owns the shard
}

// Options of a Pool. Kind, Work and Log are needed.
type Options struct {
	Kind string                                    // of the entities, for logs
	Work func(ctx context.Context, job *Job) error // does what one entity needs; see the package
	Max  int                                       // calls of Work at once, the others wait in turn; 0: jobsMax
	Log  *slog.Logger
}

// Pool works for the entities of one kind whose shards this node owns, for each once at a time. It is safe for many goroutines.
type Pool struct {
	o       Options
	started chan struct{} // closed by Start
	room    places        // for calls of Work

	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup
	mu     sync.Mutex
	jobs   map[string]*Job // the newest of each entity; at most jobsMax
}

// New returns a pool that works from Start to Stop.
func New(o Options) *Pool {
	p := &Pool{o: o, started: make(chan struct{}), jobs: map[string]*Job{}}
	p.SetMax(o.Max)
	p.ctx, p.cancel = context.WithCancel(context.Background())
	return p
}

// SetMax replaces Options.Max. Calls that are under way go on.
func (p *Pool) SetMax(n int) { p.room.resize(cmp.Or(n, jobsMax)) }

// Start begins to work for the entities that have asked for it, and will. Call it once.
func (p *Pool) Start() { close(p.started) }

// Stop ends all work and returns after it. It is safe to call twice.
func (p *Pool) Stop() {
	p.mu.Lock() // no Ensure adds to wg from now on
	p.cancel()
	p.mu.Unlock()
	p.wg.Wait()
}

// Ensure says that an entity has something to do, or has changed. It does not block.
func (p *Pool) Ensure(id string, owner Owner) {
	p.mu.Lock()
	defer p.mu.Unlock()
	former := p.jobs[id]
	switch {
	case p.ctx.Err() != nil:
		return
	case former != nil && former.Epoch >= owner.Epoch():
		former.change()
		return
	case former == nil && len(p.jobs) >= jobsMax:
		return
	}
	j := NewJob(id, owner.Epoch())
	j.log = p.o.Log.With(p.o.Kind, id)
	ctx, cancel := context.WithCancel(owner.Context())
	unlink := context.AfterFunc(p.ctx, cancel)
	p.jobs[id] = j
	p.wg.Go(func() {
		defer close(j.done)
		defer cancel()
		defer unlink()
		if former != nil {
			<-former.done // soon: its owner's context has ended
		}
		p.drive(ctx, j)
	})
}

// drive calls Work until there is nothing more to do.
func (p *Pool) drive(ctx context.Context, j *Job) {
	select {
	case <-p.started:
	case <-ctx.Done():
	}
	for {
		switch err := p.work(ctx, j); {
		case ctx.Err() != nil:
		case err == nil:
			j.Succeeded()
		case fault.KindOf(err) == fault.Conflict:
			j.log.Debug("a report was refused", "err", err)
		default:
			j.Wait(ctx, j.failed(err))
			continue
		}
		if p.end(ctx, j) {
			return
		}
	}
}

// work calls Work when there is room.
func (p *Pool) work(ctx context.Context, j *Job) error {
	if err := p.room.take(ctx); err != nil {
		return err
	}
	defer p.room.give()
	return p.o.Work(ctx, j)
}

// end forgets a job unless its entity has changed since Work looked at it.
func (p *Pool) end(ctx context.Context, j *Job) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if ctx.Err() == nil && len(j.changed) > 0 {
		<-j.changed
		return false
	}
	if p.jobs[j.ID] == j {
		delete(p.jobs, j.ID)
	}
	return true
}
