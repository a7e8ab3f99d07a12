package batch

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/open-autoglm/autoglm/actors/batch/tableindex"
	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/entity/driver"
	"github.com/open-autoglm/autoglm/actors/file"
	"github.com/open-autoglm/autoglm/actors/format/tablefile/isolated"
	"github.com/open-autoglm/autoglm/actors/pipeline/callback"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Router is what batches need of the cluster; *cluster.Router is one.
type Router interface {
	Ask(ctx context.Context, key persistence.Key, msg any) (any, error)
	Create(ctx context.Context, writes []persistence.Write) []error
	Read(ctx context.Context, key persistence.Key, after uint64) (persistence.Log, error)
	ReadUpTo(ctx context.Context, shard int, keys []persistence.Key, size int) ([]persistence.Log, error)
	Scan(ctx context.Context, shard int, index string, from, to []byte, limit int) (cluster.Page, error)
	Newest(ctx context.Context, index string, from []byte, limit int, keep func(cluster.IndexRow) bool) ([]cluster.IndexRow, error)
	Watch(key persistence.Key) (<-chan struct{}, func())
	ShardOf(key persistence.Key) int
	Shards() int
}

// Files are where inputs come from and outputs go; *file.Library is one.
type Files interface {
	Put(ctx context.Context, o file.PutOptions, r io.Reader) (file.Info, error)
	Get(ctx context.Context, id string) (file.Info, error)
	Open(ctx context.Context, id string, offset int64) (io.ReadCloser, file.Info, error)
	Register(ctx context.Context, in file.Info) error
	Forget(ctx context.Context, id string) error
	Delete(ctx context.Context, id string) error

	OpenRandom(ctx context.Context, id string) (*file.Random, file.Info, error)
	PutInner(ctx context.Context, key string, r io.Reader) (file.Info, error)
	DeleteInner(ctx context.Context, key string) error
}

// Options of Batches. All are needed but Hooks, Post, Counted, Ended, Tables and Reserve.
type Options struct {
	Router     Router
	Files      Files
	Tasks      *entity.Kind[task.Record, task.Fact]
	Submit     func(ctx context.Context, lines []*task.Submit) []error    // makes them tasks; the same ones again are harmless
	Served     func(ctx context.Context, endpoint string) error           // refuses an endpoint that no engine serves
	Rules      func(ctx context.Context) func(*task.Spec) error           // refuse a valid task that could only fail in this cluster
	Admit      func(callbackURL string) error                             // refuses one that Post may never use; nil: all
	Post       func(ctx context.Context, d callback.Delivery) error       // nil: nobody is told
	Next       func(try int, err error) (wait time.Duration, giveUp bool) // after a failed Post
	Counted    func(outcome string, lines uint64)                         // lines that ended, or never were; nil: nobody counts
	Ended      func(status string)                                        // of a batch; nil: nobody counts
	Hooks      []string                                                   // URLs that hear of every batch
	Dir        string                                                     // for temporary files
	Window     int                                                        // lines of one batch that are created and have not ended
	DriversMax int                                                        // batches driven at once on this node; the others wait
	Now        func() time.Time
	Log        *slog.Logger

	Tables  func(t *Table, job bool) error    // refuses a table while not all nodes know its features; nil: they do
	Engines func(ctx context.Context) Engines // as they are now

	EmbeddingModel func(ctx context.Context) string // that is served, or ""; nil: none is

	// Versions returns a text that changes with the collections that a task searches, or "" if it
	// searches none. Versions may be nil.
	Versions func(ctx context.Context, s *task.Spec) (string, error)
	Reserve  file.Admit // refuses bytes above the quota of a tenant; nil: there is none

	Budgets func() error // refuses a budget while not all nodes know budgets; nil: they do

	Edits func(what string) error // refuses a change of a job that not all nodes know; nil: they do

	kind     *entity.Kind[State, Fact]
	recent   *recentAnswers
	children *children     // processes that read tables
	suspect  chan struct{} // full while a batch is expanded that has ended a process before
	process  string        // identifies this process in State.Expanders
	tuned    *atomic.Pointer[tuning]
}

// Batches drives the batches whose shards this node owns, and is how clients reach all of them. It is safe for many goroutines.
type Batches struct {
	o    Options
	jobs *driver.Pool

	telling *callback.Pool

	indexes  *tableindex.Cache
	builders children // slots of the goroutines that build indexes
	counter  rowCounter
}

// tuning is what can change while batches run.
type tuning struct {
	hooks  []string
	window int
}

// Tune replaces Hooks, Window and DriversMax of the Options. Batches that have ended keep the hooks that they had then, and lines that are open stay open.
func (b *Batches) Tune(hooks []string, window, driversMax int) {
	b.o.tuned.Store(&tuning{slices.Clone(hooks), window})
	b.jobs.SetMax(driversMax)
}

// New makes the batches of a node.
func New(o Options) *Batches {
	o.children, o.suspect, o.process = &children{limits: isolated.DefaultLimits()}, make(chan struct{}, 1), rand.Text()
	o.tuned, o.recent = new(atomic.Pointer[tuning]), &recentAnswers{}
	b := &Batches{o: o, telling: callback.NewPool(tellingMax, tellEach), indexes: tableindex.NewCache(o.Dir)}
	b.counter.large = make(chan struct{}, largeCountsMax)
	b.jobs = driver.New(driver.Options{Kind: KindName, Log: o.Log, Work: func(ctx context.Context, j *driver.Job) error {
		return (&worker{Options: &b.o, Job: j}).run(ctx)
	}})
	b.Tune(o.Hooks, o.Window, o.DriversMax)
	b.o.kind = newKind(b)
	return b
}

// Kind is to be registered with the cluster.
func (b *Batches) Kind() cluster.Kind { return b.o.kind.Register() }

// Start begins to drive the batches.
func (b *Batches) Start() { b.jobs.Start() }

// Stop ends all drivers and webhooks and returns when they have ended. It is safe to call twice. Batches go on where they were.
func (b *Batches) Stop() {
	b.jobs.Stop()
	b.telling.Stop()
	b.indexes.Close()
}

// worker works for one batch under one epoch.
type worker struct {
	*Options
	*driver.Job

	quiet    time.Time     // no line has ended since; see look
	patience time.Duration // until a recount

	harvester *harvester // nil: the batch is no job
}

// run does what the batch's phase asks for until that is final, or nothing is left to do.
func (d *worker) run(ctx context.Context) error {
	for {
		s, err := d.get(ctx)
		if fault.KindOf(err) == fault.NotFound {
			return nil // it was deleted
		}
		if err != nil || !s.busy() {
			return err
		}
		switch s.Phase {
		case Expanding:
			if s.Header.Job != nil && d.Now().Before(s.ExpiresAt) {
				if ended, err := d.awaitEarlierRuns(ctx, s.Header); !ended {
					return err
				}
			}
			err = d.expand(ctx, s)
		case Validating:
			err = d.validate(ctx, s)
		case InProgress:
			err = d.work(ctx, s)
		case Expiring, Cancelling:
			err = d.windDown(ctx, s)
		case Finalizing:
			err = d.finish(ctx, s)
		}
		if err != nil {
			return fmt.Errorf("batch %s: %w", s.Phase, err)
		}
		d.Succeeded()
	}
}

func (d *worker) get(ctx context.Context) (State, error) {
	return entity.Answer[State](d.Router.Ask(ctx, Key(d.ID), Get{}))
}

// report says what was found, and returns what is true now.
func (d *worker) report(ctx context.Context, f Fact, from *Progress) (State, error) {
	return entity.Answer[State](d.Router.Ask(ctx, Key(d.ID), Report{Epoch: d.Epoch, From: from, Fact: f}))
}
