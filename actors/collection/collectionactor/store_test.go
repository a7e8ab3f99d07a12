package collectionactor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/collection"
	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/file/blob"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/cluster/clustertest"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const testShards = 2

// rig is two nodes with shared journals in memory. It also is their Tasks, with a model for which
// "car" and "automobile" are the same.
type rig struct {
	t      *testing.T
	nodes  *clustertest.Nodes
	stores []*Store
	ahead  atomic.Int64 // of the clock

	mu       sync.Mutex
	blobs    map[string]int64 // written and not deleted
	tasks    map[string]*task.Submit
	model    string // that is served
	failing  bool
	embedded []string        // texts
	onWrite  func(int) error // is called after each write of a blob, with the number of the node
}

type watchedBlobs struct {
	*blob.Store
	r    *rig
	node int
}

func (w watchedBlobs) Write(ctx context.Context, id string, from io.Reader, limit int64, _ ...io.Writer) (blob.Ref, error) {
	ref, err := w.Store.Write(ctx, id, from, limit)
	var hook func(int) error
	w.r.locked(func() { w.r.blobs[id], hook = ref.Bytes, w.r.onWrite })
	if hook != nil && err == nil {
		err = hook(w.node)
	}
	return ref, err
}

func (w watchedBlobs) Delete(ctx context.Context, ref blob.Ref) error {
	w.r.locked(func() { delete(w.r.blobs, ref.ID) })
	return w.Store.Delete(ctx, ref)
}

func (w watchedBlobs) Sweep(ctx context.Context, id string) error {
	w.r.locked(func() { delete(w.r.blobs, id) })
	return w.Store.Sweep(ctx, id)
}

func newRig(t *testing.T) *rig {
	r := &rig{t: t, blobs: map[string]int64{}, tasks: map[string]*task.Submit{}}
	now := func() time.Time { return time.Now().Add(time.Duration(r.ahead.Load())) }
	r.nodes = clustertest.NewWith(t, 2, testShards, func(router *cluster.Router) []cluster.Kind {
		s := New(Options{Router: router, Tasks: r, Gate: func() error { return nil }, Node: fmt.Sprint(len(r.stores)), Now: now,
			Admit: func(context.Context, string, int64) (func(bool), error) { return func(bool) {}, nil },
			Log:   slog.New(slog.DiscardHandler)})
		s.blobs = watchedBlobs{blob.New(router), r, len(r.stores)}
		r.stores = append(r.stores, s)
		return []cluster.Kind{s.Kind()}
	}, func(o *cluster.Options) { o.Now = now })
	for _, s := range r.stores {
		s.Start()
		t.Cleanup(s.Stop)
	}
	return r
}

func (r *rig) locked(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

func (r *rig) SubmitSubtask(_ context.Context, m *task.Submit) error {
	if !task.IsSubtask(m.Spec.ID) {
		return errors.New("not the id of a subtask")
	}
	r.locked(func() { r.tasks[m.Spec.ID] = m })
	return nil
}

func (r *rig) DeleteSubtask(_ context.Context, id string) error {
	r.locked(func() { delete(r.tasks, id) })
	return nil
}

func (r *rig) Embeds(ctx context.Context, model string) bool { return model == r.EmbeddingModel(ctx) }

func (r *rig) EmbeddingModel(context.Context) (model string) {
	r.locked(func() { model = r.model })
	return model
}

func (r *rig) Ended(ctx context.Context, id string) (*task.Record, error) {
	r.mu.Lock()
	m := r.tasks[id]
	if m != nil && m.Model != r.model { // The task waits for its engine.
		r.mu.Unlock()
		<-ctx.Done()
		return nil, ctx.Err()
	}
	defer r.mu.Unlock()
	var request struct{ Input []string }
	if m == nil || json.Unmarshal(m.Spec.Request, &request) != nil || r.failing {
		return &task.Record{State: task.Failed, Error: &task.Failure{Kind: "unavailable", Message: "the engine crashed"}}, nil
	}
	var data []map[string]any
	for i, text := range request.Input {
		if len(text) > 500 {
			return &task.Record{State: task.Failed, Error: &task.Failure{Kind: "invalid", Message: "too long"}}, nil
		}
		cars := strings.Count(text, "car") + strings.Count(text, "automobile")
		data = append(data, map[string]any{"index": i, "embedding": []int{cars, 1}})
	}
	r.embedded = append(r.embedded, request.Input...)
	body, err := json.Marshal(map[string]any{"data": data})
	return &task.Record{State: task.Completed, Answers: []task.Answer{{Body: body}}}, err
}

// add adds files, given as names and contents, to the collection "c".
func (r *rig) add(node int, files ...string) ([]Outcome, error) {
	var uploads []Upload
	for pair := range slices.Chunk(files, 2) {
		uploads = append(uploads, Upload{Source: pair[0], Data: []byte(pair[1])})
	}
	return r.stores[node].Add(r.t.Context(), "c", uploads, AddOptions{})
}

func (r *rig) mustAdd(node int, files ...string) (statuses []Status) {
	r.t.Helper()
	outcomes, err := r.add(node, files...)
	require.NoError(r.t, err)
	for _, o := range outcomes {
		statuses = append(statuses, o.Status)
	}
	return statuses
}

// search returns the texts of the passages, and the note.
func (r *rig) search(node int, query string) (texts []string, note string) {
	r.t.Helper()
	found, err := r.stores[node].Search(r.t.Context(), "c", query, 0)
	require.NoError(r.t, err)
	for _, p := range found.Passages {
		texts = append(texts, p.Text)
	}
	return texts, found.Note
}

func (r *rig) finds(node int, query string, want ...string) {
	r.t.Helper()
	got, _ := r.search(node, query)
	require.ElementsMatch(r.t, want, got)
}

// await waits for a state. It advances the clock, so that timers fire.
func (r *rig) await(check func(*assert.CollectT, State)) {
	r.t.Helper()
	require.EventuallyWithT(r.t, func(c *assert.CollectT) {
		r.ahead.Add(int64(100 * time.Millisecond))
		s, err := r.stores[1].load(r.t.Context(), "c")
		require.NoError(c, err)
		check(c, s)
	}, time.Minute, 10*time.Millisecond)
}

// settle waits until only the segments of the collection are stored and charged, and no task is.
func (r *rig) settle() {
	r.t.Helper()
	r.await(func(c *assert.CollectT, s State) {
		require.Zero(c, s.wake())
		want, charged := map[string]int64{}, int64(0)
		for _, g := range s.Segments {
			want[g.ID] = g.Bytes
		}
		for shard := range testShards {
			counters, err := r.nodes.Router(1).Counters(r.t.Context(), shard)
			require.NoError(c, err)
			charged += counters[entity.BytesCounter+tenant.Default]
		}
		for _, store := range r.stores {
			store.cache.mu.Lock()
			assert.False(c, slices.ContainsFunc(store.cache.entries, func(e *cached) bool { return e.users != 0 }), "views are released")
			store.cache.mu.Unlock()
		}
		_, stored := s.Counts()
		require.Equal(c, stored, charged)
		r.locked(func() {
			assert.Equal(c, want, r.blobs)
			assert.Empty(c, r.tasks)
		})
	})
}

func TestFilesAreAddedReplacedAndRemoved(t *testing.T) {
	r, ctx := newRig(t), t.Context()
	version := func() string {
		v, err := r.stores[1].Version(ctx, "c")
		require.NoError(t, err)
		return v
	}
	require.Equal(t, []Status{Added, Failed, Added, Failed, Failed},
		r.mustAdd(0, "a.txt", "old apple", "b.exe", "x", "d/b.txt", "pear", "a.txt", "twice", "\n.txt", "x"))
	r.finds(1, "apples", "old apple")
	first := version()
	require.Equal(t, []Status{Unchanged}, r.mustAdd(0, "a.txt", "old apple"))
	require.Equal(t, first, version())
	require.Equal(t, []Status{Replaced, Added}, r.mustAdd(0, "a.txt", "new apple", "dd.txt", "plum"))
	r.finds(1, "apples", "new apple")
	require.NotEqual(t, first, version())

	_, err := r.stores[1].Remove(ctx, "c", []string{"a.txt", "missing"})
	require.Equal(t, fault.NotFound, fault.KindOf(err))
	removed, err := r.stores[1].Remove(ctx, "c", []string{"d"})
	require.NoError(t, err)
	require.Equal(t, 1, removed)
	r.finds(0, "apple pear plum", "new apple", "plum")
	page, more, err := r.stores[0].Files(ctx, "c", "", 1)
	require.NoError(t, err)
	require.True(t, more && page[0].Source == "a.txt")
	r.settle()

	require.NoError(t, r.stores[0].Delete(ctx, "c"))
	_, err = r.stores[1].Search(ctx, "c", "apple", 0)
	require.Equal(t, fault.NotFound, fault.KindOf(err))
	r.settle()
	r.mustAdd(0, "a.txt", "old apple", "d/b.txt", "pear")
	require.NotEqual(t, first, version())
	r.finds(1, "apple plum", "old apple")
}

func TestAFailedWriteKeepsTheOldFile(t *testing.T) {
	r := newRig(t)
	r.mustAdd(0, "a.txt", "old apple")
	r.locked(func() { r.onWrite = func(int) error { return errors.New("the disk failed") } })
	_, err := r.add(0, "a.txt", "new apple")
	require.ErrorContains(t, err, "the disk failed")
	r.finds(1, "apple", "old apple")
	r.settle()
}

func TestANodeIsLostDuringAWrite(t *testing.T) {
	r := newRig(t)
	r.mustAdd(0, "a.txt", "old apple")
	r.settle()
	written, resume, ended := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	r.locked(func() { r.onWrite = func(int) error { close(written); <-resume; return nil } })
	go func() {
		_, err := r.add(0, "a.txt", "a new and longer apple")
		ended <- err
	}()
	<-written
	r.locked(func() { r.onWrite = nil })
	r.nodes.Cut(0, true)
	r.nodes.Move(1)
	r.finds(1, "apple", "old apple") // Node 1 has never had the index.
	r.stores[0].cache.drop("c")      // The stopped writer still uses its entry.
	r.ahead.Add(int64(writeWithin))
	r.settle()

	// The writer returns after its segment was deleted, and must write it again.
	r.nodes.Cut(0, false)
	close(resume)
	require.NoError(t, <-ended)
	r.finds(1, "apple", "a new and longer apple")
	r.settle()
}

func TestTwoNodesWriteAtOnce(t *testing.T) {
	r := newRig(t)
	r.mustAdd(0, "a.txt", "apple")
	var once sync.Once
	r.locked(func() {
		r.onWrite = func(node int) (err error) {
			if node == 0 {
				once.Do(func() { _, err = r.add(1, "b.txt", "pear", "c.txt", "early plum") })
			}
			return err
		}
	})
	r.mustAdd(0, "c.txt", "late plum")
	r.finds(1, "apple pear plum", "apple", "pear", "late plum")
	r.settle()
}

func TestEmbeddings(t *testing.T) {
	r := newRig(t)
	rows := `{"text": "an automobile"}` + "\n" + `{"text": "` + strings.Repeat("long ", 200) + `"}` + "\n"
	r.mustAdd(0, "a.jsonl", rows)
	texts, note := r.search(1, "car")
	require.Empty(t, texts)
	require.Empty(t, note)

	r.locked(func() { r.model, r.failing = "m", true })
	r.search(1, "car") // The search notices the model.
	r.await(func(c *assert.CollectT, s State) { require.Contains(c, s.Embedding.Problem, "the engine crashed") })
	texts, note = r.search(1, "automobile")
	require.Len(t, texts, 1)
	require.Contains(t, note, "0 of 2 passages")
	r.locked(func() { r.failing = false })
	r.ahead.Add(int64(retryAfter))
	r.settle()
	r.finds(1, "car", "an automobile")

	r.locked(func() { r.embedded = nil })
	r.mustAdd(0, "a.jsonl", rows+`{"text": "a pear"}`)
	r.settle()
	r.locked(func() { assert.Equal(t, []string{"a\na pear"}, r.embedded, "unchanged passages keep their vectors") })

	r.locked(func() { r.failing = true })
	texts, note = r.search(1, "pear")
	require.Equal(t, []string{"a pear"}, texts)
	require.Contains(t, note, "the engine crashed")

	// While a task waits for its engine, garbage is deleted, and the model can be switched off.
	r.locked(func() { r.model, r.failing = "", false })
	r.mustAdd(0, "b.txt", "plum")
	r.await(func(c *assert.CollectT, _ State) { r.locked(func() { assert.NotEmpty(c, r.tasks) }) })
	r.mustAdd(0, "b.txt", "fig")
	r.await(func(c *assert.CollectT, s State) { require.Empty(c, s.Garbage) })
	_, note = r.search(0, "fig")
	require.Contains(t, note, "no engine serves the model m")
	_, err := r.stores[0].Add(t.Context(), "c", nil, AddOptions{EmbeddingModel: collection.NoEmbeddings})
	require.NoError(t, err)
	r.settle()
	texts, note = r.search(1, "car")
	require.Empty(t, texts)
	require.Empty(t, note)
}

// TestPlansKeepFilesWhole applies random changes without I/O, and compares the segments with a map.
func TestPlansKeepFilesWhole(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	v, want, stored := &view{content: newContent(nil, nil)}, map[string]int{}, map[string]*segment{}
	for range 100 {
		source, passages := fmt.Sprint(random.IntN(12)), []int{-1, 0, 1, 30, segmentPassages, 700}[random.IntN(6)]
		var added []collection.Part
		if delete(want, source); passages >= 0 {
			added = []collection.Part{{File: collection.File{Source: source}, Chunks: make([]collection.Chunk, passages)}}
			want[source] = passages
		}
		p := v.planFiles(map[string]bool{source: true}, added)
		w, err := v.writeOf(p)
		require.NoError(t, err)
		for _, d := range p.drafts {
			stored[d.ID] = segmentOf(d.parts)
		}
		next := v.commit(w, time.Time{})
		var segments []*segment
		got, last := map[string]int{}, ""
		for _, info := range next.Segments {
			require.LessOrEqual(t, info.Passages, segmentPassages)
			segments = append(segments, stored[info.ID])
			for _, part := range stored[info.ID].parts {
				require.True(t, part.First == got[part.File.Source] && (part.First == 0 || last == part.File.Source), "parts are in order")
				last = part.File.Source
				got[last] += len(part.Chunks)
			}
		}
		v = &view{State: next, content: newContent(next.Segments, segments)}
		sum, _ := v.Counts()
		require.Equal(t, want, got)
		require.Equal(t, len(want), sum.Files)
		require.ElementsMatch(t, slices.Collect(maps.Keys(want)), slices.Collect(maps.Keys(v.files())))
		require.LessOrEqual(t, len(segments), 2+4*sum.Passages/segmentPassages, "small segments are merged")
	}
}

func TestAFullCollectionRefusesMore(t *testing.T) {
	v := &view{State: State{Segments: []segmentInfo{{Counts: Counts{Passages: collection.PassagesMax}}}}}
	p := new(plan)
	p.pack(collection.Part{Chunks: make([]collection.Chunk, 1)}, "", vectors{}.of)
	v.Segments[0].ID = "full"
	_, err := v.writeOf(p)
	require.Equal(t, fault.TooLarge, fault.KindOf(err))
}

func TestTheCacheEvictsTheOldestUnusedEntries(t *testing.T) {
	c := cache{bytesMax: 10}
	use := func(id string, bytes int64) *cached {
		e, _ := c.tryUse(id, bytes)
		return e
	}
	large := use("large", 15)
	c.release(large)
	a := use("a", 6)
	c.release(a)
	require.Same(t, large, use("large", 15), "a small collection does not evict a large one")
	b := use("b", 6)
	require.Equal(t, []*cached{large, b}, c.entries)

	e, released := c.tryUse("d", 6)
	require.Nil(t, e, "too many bytes are in use")
	require.Same(t, b, use("b", 6))
	c.release(large)
	<-released
	d := use("d", 6)
	require.Equal(t, []*cached{b, d}, c.entries)
}
