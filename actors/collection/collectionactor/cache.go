package collectionactor

import (
	"context"
	"encoding/json"
	"io"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/open-autoglm/autoglm/actors/collection"
	"github.com/open-autoglm/autoglm/actors/collection/index"
	"github.com/open-autoglm/autoglm/actors/file/blob"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	cacheMax    = 512 << 20 // estimated bytes of the cached collections, without the largest one
	loadsMax    = 4         // collections that a node reads or indexes at once
	transferMax = 8         // segments of one collection that are read or written at once
	triesMax    = 20        // of a read or a write that meets changes
)

// view is a state with its content. Its user calls Store.release.
type view struct {
	State
	*content
	entry *cached // nil if the collection does not exist
}

// content is what one list of segments contains. It is immutable.
type content struct {
	infos    []segmentInfo
	segments []*segment
	index    func() *index.Index // see Store.indexOf
	indexed  atomic.Bool
	files    func() map[string]*collection.File // by source
}

func newContent(infos []segmentInfo, segments []*segment) *content {
	return &content{infos: infos, segments: segments,
		index: sync.OnceValue(func() *index.Index {
			all := make([]*index.Segment, len(segments))
			var group errgroup.Group
			group.SetLimit(max(runtime.NumCPU()/2, 1))
			for i, g := range segments {
				group.Go(func() error { all[i] = g.index(); return nil })
			}
			_ = group.Wait()
			return index.New(all)
		}),
		files: sync.OnceValue(func() map[string]*collection.File {
			all := map[string]*collection.File{}
			for _, g := range segments {
				for i := range g.parts {
					if p := &g.parts[i]; p.First == 0 {
						all[p.File.Source] = new(p.File) // The copy does not keep the passages in memory.
					}
				}
			}
			return all
		}),
	}
}

// cached is what a node keeps of one collection.
type cached struct {
	id      string
	bytes   int64 // The cache's mutex guards bytes and users.
	users   int
	writing *semaphore.Weighted // lets the writes of this node take turns, which avoids conflicts
	loading *semaphore.Weighted // guards the fields below

	segments map[string]*segment
	content  *content
}

// cache keeps the collections that were used last.
type cache struct {
	bytesMax int64

	mu       sync.Mutex
	entries  []*cached     // The most recently used one is the last.
	released chan struct{} // nil while nobody waits
}

// memoryOf estimates the bytes of a collection with its index.
func memoryOf(s State) int64 {
	const entry, perPassage = 64 << 10, 300
	sum, stored := s.Counts()
	return entry + stored + int64(sum.Text+perPassage*sum.Passages)
}

// use returns the entry of a collection, which is not evicted until the caller calls release. A
// collection that is not cached waits while those in use have more than twice bytesMax.
func (c *cache) use(ctx context.Context, id string, bytes int64) (*cached, error) {
	for {
		e, released := c.tryUse(id, bytes)
		if e != nil {
			return e, nil
		}
		select {
		case <-released:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// tryUse returns an entry, or else a channel that the next release closes.
func (c *cache) tryUse(id string, bytes int64) (e *cached, released <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var busy int64
	for _, other := range c.entries {
		if other.users > 0 {
			busy += other.bytes
		}
	}
	switch at := slices.IndexFunc(c.entries, func(e *cached) bool { return e.id == id }); {
	case at >= 0:
		e = c.entries[at]
		c.entries = slices.Delete(c.entries, at, at+1)
	case busy > 2*c.bytesMax:
		if c.released == nil {
			c.released = make(chan struct{})
		}
		return nil, c.released
	default:
		e = &cached{id: id, writing: semaphore.NewWeighted(1), loading: semaphore.NewWeighted(1), segments: map[string]*segment{}}
	}
	e.bytes, e.users, c.entries = bytes, e.users+1, append(c.entries, e)
	c.evict()
	return e, nil
}

func (c *cache) release(e *cached) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e.users--
	c.evict()
	if c.released != nil {
		close(c.released)
		c.released = nil
	}
}

// evict removes the oldest unused entries until all but the largest one fit into bytesMax. So the
// search of a small collection does not evict a large one. The caller holds mu.
func (c *cache) evict() {
	for {
		var sum, largest int64
		for _, e := range c.entries {
			sum, largest = sum+e.bytes, max(largest, e.bytes)
		}
		at := slices.IndexFunc(c.entries, func(e *cached) bool { return e.users == 0 })
		if sum-largest <= c.bytesMax || at < 0 {
			return
		}
		c.entries = slices.Delete(c.entries, at, at+1)
	}
}

func (c *cache) drop(id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.entries = slices.DeleteFunc(c.entries, func(e *cached) bool { return e.id == id })
}

// view returns the newest state of a name with its content, also if the collection does not exist.
func (s *Store) view(ctx context.Context, id string) (*view, error) {
	for try := 1; ; try++ {
		state, err := s.load(ctx, id)
		if err != nil {
			return nil, err
		}
		if !state.Exists() {
			s.cache.drop(id)
			return &view{state, newContent(nil, nil), nil}, nil
		}
		e, err := s.cache.use(ctx, id, memoryOf(state))
		if err != nil {
			return nil, err
		}
		c, err := s.fill(ctx, e, state.Segments)
		if err == nil {
			return &view{state, c, e}, nil
		}
		switch s.cache.release(e); {
		case fault.KindOf(err) != fault.NotFound:
			return nil, err
		case try == triesMax: // Each time, a segment was replaced before it was read.
			return nil, fault.New(fault.Unavailable, "collection.read", "", "the collection changes faster than this node can read it")
		}
	}
}

// release ends the use of a view.
func (s *Store) release(v *view) {
	if v.entry != nil {
		s.cache.release(v.entry)
	}
}

// indexOf returns the index of an existing collection. Building it takes one of the node's loads.
func (s *Store) indexOf(ctx context.Context, v *view) (*index.Index, error) {
	if !v.indexed.Load() {
		for _, turn := range []*semaphore.Weighted{v.entry.loading, s.loads} {
			if err := turn.Acquire(ctx, 1); err != nil {
				return nil, err
			}
			defer turn.Release(1)
		}
		defer v.indexed.Store(true)
	}
	return v.index(), nil
}

// fill reads the segments that an entry lacks. After an error, the entry keeps those that it got.
func (s *Store) fill(ctx context.Context, e *cached, infos []segmentInfo) (*content, error) {
	if err := e.loading.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer e.loading.Release(1)
	if e.content != nil && slices.Equal(e.content.infos, infos) {
		return e.content, nil
	}
	if err := s.loads.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer s.loads.Release(1)
	segments := make([]*segment, len(infos))
	var group errgroup.Group
	group.SetLimit(transferMax)
	for i, info := range infos {
		if segments[i] = e.segments[info.ID]; segments[i] == nil {
			group.Go(func() (err error) {
				segments[i], err = s.read(ctx, info.Ref)
				return err
			})
		}
	}
	err := group.Wait()
	clear(e.segments)
	for i, info := range infos {
		e.segments[info.ID] = segments[i]
	}
	if e.content = nil; err == nil {
		e.content = newContent(infos, segments)
	}
	return e.content, err
}

func (s *Store) read(ctx context.Context, ref blob.Ref) (*segment, error) {
	r := s.blobs.Open(ctx, []blob.Ref{ref}, 0)
	defer r.Close()
	data := make([]byte, ref.Bytes)
	if _, err := io.ReadFull(r, data); err != nil {
		return nil, err
	}
	var body segmentBody
	if err := json.Unmarshal(data, &body); err != nil {
		return nil, fault.New(fault.Corrupt, "collection.read", ref.ID, "%w", err)
	}
	return segmentOf(body.Parts), nil
}
