package tableindex

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Limits of all indexes of a node. Those that were used longest ago are dropped first.
const (
	diskMax    = 4 << 30
	memoryMax  = 256 << 20
	indexesMax = 64
	idleMax    = 15 * time.Minute
	heavyMax   = 2 // sorts and summaries at once, which need more memory than their results
)

// Key identifies an index.
type Key struct {
	Table   string // qualified id of a file or a job
	Version string // An index of a table replaces the unused ones with another version.
}

// Cache has the indexes of a node. It is safe for many goroutines.
type Cache struct {
	dir     string
	diskMax int64
	heavy   chan struct{}

	ctx  context.Context
	stop context.CancelCauseFunc
	wg   sync.WaitGroup

	mu      sync.Mutex
	entries []*entry // The one that was used last is the last.
}

type entry struct {
	*Index
	key     Key
	cancel  context.CancelFunc // ends the builder
	users   int
	dropped bool
	idle    *time.Timer
	unused  chan struct{} // is closed when it is dropped and has no users
}

var errStopped = fault.New(fault.Unavailable, "table.index", "", "the node is stopping").
	WithRemedy("repeat the request later, or on another node")

// NewCache returns a cache whose files are in dir.
func NewCache(dir string) *Cache {
	c := &Cache{dir: dir, diskMax: diskMax, heavy: make(chan struct{}, heavyMax)}
	c.ctx, c.stop = context.WithCancelCause(context.Background())
	return c
}

// Open returns an index, which is valid until release is called. If the index is new, build runs in
// the background, also after release. Its error is kept with the index, unless it may pass.
func (c *Cache) Open(key Key, build func(context.Context, *Index) error) (x *Index, release func(), err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx.Err() != nil {
		return nil, nil, errStopped
	}
	var e *entry
	if at := slices.IndexFunc(c.entries, func(e *entry) bool { return e.key == key }); at >= 0 {
		e = c.entries[at]
		c.entries = slices.Delete(c.entries, at, at+1)
	} else if e, err = c.start(key, build); err != nil {
		return nil, nil, err
	}
	c.entries, e.users = append(c.entries, e), e.users+1
	c.dropIf(func(o *entry) bool { return o.key.Table == key.Table && o.users == 0 })
	return e.Index, func() { c.release(e) }, nil
}

// start begins to build an index. The caller holds mu.
func (c *Cache) start(key Key, build func(context.Context, *Index) error) (*entry, error) {
	spool, err := newSpool(c.dir)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(c.ctx)
	e := &entry{key: key, cancel: cancel, unused: make(chan struct{}),
		Index: &Index{cache: c, spool: spool, turn: make(chan struct{}, 1), built: make(chan struct{})}}
	e.idle = time.AfterFunc(idleMax, func() { c.lockAndDropIf(func(o *entry) bool { return o == e && e.users == 0 }) })
	c.wg.Go(func() {
		e.err = build(ctx, e.Index)
		if kind := fault.KindOf(e.err); e.err != nil && kind != fault.Invalid && kind != fault.TooLarge {
			c.lockAndDropIf(func(o *entry) bool { return o == e })
		}
		close(e.built)
		select {
		case <-e.unused:
		case <-c.ctx.Done(): // Requests that still read get an error.
		}
		spool.close()
	})
	return e, nil
}

func (c *Cache) release(e *entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e.users--; !e.dropped {
		e.idle.Reset(idleMax)
	} else if e.users == 0 {
		e.discard()
	}
	c.trim()
}

func (e *entry) discard() {
	e.cancel()
	close(e.unused)
}

// Drop deletes the indexes of a table.
func (c *Cache) Drop(table string) {
	c.lockAndDropIf(func(e *entry) bool { return e.key.Table == table })
}

func (c *Cache) lockAndDropIf(match func(*entry) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dropIf(match)
}

// dropIf removes entries. Their files are deleted when their users are done. The caller holds mu.
func (c *Cache) dropIf(match func(*entry) bool) {
	c.entries = slices.DeleteFunc(c.entries, func(e *entry) bool {
		if e.dropped = match(e); e.dropped {
			if e.idle.Stop(); e.users == 0 {
				e.discard()
			}
		}
		return e.dropped
	})
}

// trim drops unused indexes until the limits hold, and reports whether those of bytes do. The
// caller holds mu.
func (c *Cache) trim() bool {
	var disk, memory int64
	for _, e := range c.entries {
		disk, memory = disk+e.disk.Load(), memory+e.memoryBytes()
	}
	count := len(c.entries)
	c.dropIf(func(e *entry) bool {
		if e.users > 0 || disk <= c.diskMax && memory <= memoryMax && count <= indexesMax {
			return false
		}
		disk, memory, count = disk-e.disk.Load(), memory-e.memoryBytes(), count-1
		return true
	})
	return disk <= c.diskMax && memory <= memoryMax
}

// makeRoom is called by an index that grows.
func (c *Cache) makeRoom() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.trim() {
		return nil
	}
	return fault.New(fault.Overloaded, "table.index", "", "too many large tables are open on this node").WithRemedy("try again later")
}

// Go runs f in the background until Close. It reports false if the cache is closed.
func (c *Cache) Go(f func(context.Context)) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx.Err() != nil {
		return false
	}
	c.wg.Go(func() { f(c.ctx) })
	return true
}

// Close ends all builders and deletes all files. It may be called twice.
func (c *Cache) Close() {
	c.mu.Lock()
	c.stop(errStopped)
	c.dropIf(func(*entry) bool { return true })
	c.mu.Unlock()
	c.wg.Wait()
}
