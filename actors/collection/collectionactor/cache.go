package collectionactor

import (
	"context"
	"encoding/json"
	"io"
	"runtime"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/open-autoglm/autoglm/actors/collection"
	"github.com/open-autoglm/autoglm/actors/collection/index"
	"github.com/open-autoglm/autoglm/actors/file/blob"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	cacheMax    = 512 << 20 // estimated bytes of all cached collections; one alone may have more
	loadsMax    = 4         // collections whose segments a node reads at once
	transferMax = 8         // segments of one collection that are read or written at once
	triesMax    = 20        // of a read or a write that meets changes
)

// view is a state with its content.
type view struct {
	State
	*content
}

// content is what one list of segments contains. It is immutable.
type content struct {
	infos    []segmentInfo
	segments []*segment
	index    func() *index.Index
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
						all[p.File.Source] = &p.File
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
	bytes   int64               // The cache's mutex guards it.
	writing *semaphore.Weighted // lets the writes of this node take turns, which avoids conflicts
	loading *semaphore.Weighted // guards the fields below

	segments map[string]*segment
	content  *content
}

// cache keeps the collections that were used last.
type cache struct {
	bytesMax int64

	mu      sync.Mutex
	entries []*cached // The most recently used one is the last.
}

// memoryOf estimates the bytes of a collection with its index.
func memoryOf(s State) int64 {
	const entry, perPassage = 64 << 10, 300
	sum, stored := s.Counts()
	return entry + stored + int64(sum.Text+perPassage*sum.Passages)
}

// use returns the entry of a collection, and evicts others until its bytes fit.
func (c *cache) use(id string, bytes int64) *cached {
	c.mu.Lock()
	defer c.mu.Unlock()
	var e *cached
	if at := slices.IndexFunc(c.entries, func(e *cached) bool { return e.id == id }); at >= 0 {
		e = c.entries[at]
		c.entries = slices.Delete(c.entries, at, at+1)
	} else {
		e = &cached{id: id, writing: semaphore.NewWeighted(1), loading: semaphore.NewWeighted(1), segments: map[string]*segment{}}
	}
	e.bytes = bytes
	keep := len(c.entries)
	for keep > 0 && bytes+c.entries[keep-1].bytes <= c.bytesMax {
		keep--
		bytes += c.entries[keep].bytes
	}
	c.entries = append(slices.Delete(c.entries, 0, keep), e)
	return e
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
			return &view{state, newContent(nil, nil)}, nil
		}
		c, err := s.fill(ctx, s.cache.use(id, memoryOf(state)), state.Segments)
		switch {
		case fault.KindOf(err) != fault.NotFound:
			return &view{state, c}, err
		case try == triesMax: // Each time, a segment was replaced before it was read.
			return nil, fault.New(fault.Unavailable, "collection.read", "", "the collection changes faster than this node can read it")
		}
	}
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
