// Package taskservice is the only way in for tasks, and to what is known of them. Requests, lines of batches, schedules and messages of brokers use it.
//
//	Submit, SubmitTraced, SubmitScheduled ──► rules ──► quota ──► first row of the task's journal
//	SubmitLines ──────────────────────────────────────────────────────────▲  a batch checks its lines by the same rules
package taskservice

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/open-autoglm/autoglm/actors"
	"github.com/open-autoglm/autoglm/actors/admin/retention"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cluster"
)

// Options of a Service. Functions may be nil, except Now.
type Options struct {
	Settings
	System *actors.System
	Shards int
	Self   string           // name of this node
	Now    func() time.Time // the wall clock
	Log    *slog.Logger     // nil: nothing is logged

	// Params refuses reasoning_effort and params while a living node would ignore them.
	Params func() error

	// Flows refuses a field of a task that nodes before member.LevelFlows would ignore.
	Flows func(what string) error

	EnginesOf   func(ctx context.Context, nodes []cluster.Peer) Served         // what engines of other nodes serve
	DataURL     func(url string) error                                         // refuses a URL that may never be read
	CallbackURL func(url string) error                                         // refuses a URL that may never be called
	Marks       func(ctx context.Context) ([]retention.Mark, error)            // up to where sinks have written
	Batch       func(ctx context.Context, id string) (lines uint64, err error) // refuses an id that no batch has

	// Tool refuses a step whose tool the cluster cannot run. field is the path of the tool.
	Tool func(ctx context.Context, field string, t task.Tool) error

	// Report refuses a report that the cluster cannot write.
	Report func(ctx context.Context, r *task.Report) error

	// Collection refuses a question about a collection that the cluster cannot search.
	Collection func(ctx context.Context, name string) error
}

// Settings can change while a Service runs; see Service.Set.
type Settings struct {
	DefaultModel string // of tasks that name none
	TimeoutMax   time.Duration
}

// Service submits, reads, lists, retries and deletes tasks of the whole cluster. The context names the tenant. Its methods are documented at api.Service.
type Service struct {
	o      Options
	others others
	checks turns // of checking templates
	limits limitLog

	settings atomic.Pointer[Settings]
}

// New returns a service. It starts nothing.
func New(o Options) *Service {
	s := &Service{o: o, limits: limitLog{log: o.Log}}
	s.Set(o.Settings)
	return s
}

// Set replaces the settings for the next requests.
func (s *Service) Set(x Settings) { s.settings.Store(&x) }

// Submitted answers one task that was submitted.
type Submitted struct {
	ID      string
	Version uint64
	State   task.State
	Existed bool   // the same id and body had been submitted before
	Warning string // why a pending task may wait long; "" where nothing is known
	Err     error  // a fault; the other fields are zero but for ID
}

// Query filters List.
type Query struct {
	State    task.State        // None: any
	Model    string            // "" any
	Metadata map[string]string // all of these pairs
	Limit    int               // 1 to 1000
	Cursor   string

	All bool // of all tenants, not only of the one that the context has

	Since     time.Time // that ended then or later; without a final State, that were created then or later. Zero: any
	Until     time.Time // before this time, otherwise like Since
	ErrorKind string    // "" any
	Open      bool      // without those that were tried again
	Ended     bool      // only final ones
	Text      string    // in the prompt, the messages, the data or an answer, in any case; "" any
	Batch     string    // only lines of this batch; not with All
	Reference []string  // with one of these as the custom_id of a batch's line or as the trace id; nil any

	Brief bool // The records of the page have no prompts, answers and attempts; see brief.

	Excerpts bool // The items have the start of their prompts and answers.
	Reports  bool // only reports

	Newest bool          // the newest first, also where a state has another order
	Within time.Duration // the time after which the page has what was found so far; 0: no limit
}

// Filtered tells whether the query may read many tasks to find few.
func (q *Query) Filtered() bool {
	if q.Reports {
		return true
	}
	return q.Model != "" || len(q.Metadata) > 0 || q.ErrorKind != "" || q.Open || q.Ended || q.All || !q.Since.IsZero() || !q.Until.IsZero() || q.Text != "" || q.Batch != "" || q.Reference != nil
}

// Page is what a Search found.
type Page struct {
	Items    []Item
	Next     string // cursor of the next page; "" on the last one
	Partial  bool   // a limit of time or of tasks ended the search before the page was full
	Searched int    // tasks that the search looked at
}

// Item is one task of a page.
type Item struct {
	ID     string
	Tenant string // whose it is
	Record *task.Record

	Prompt, Answer string // with Query.Excerpts
}

// tallyWithin bounds the look at the counters of all shards.
const tallyWithin = 2 * time.Second

// Tally adds up the counters of all shards, wherever their owners are. With an error it lacks those of some.
func (s *Service) Tally(ctx context.Context) (t taskactor.Tally, err error) {
	ctx, cancel := context.WithTimeout(ctx, tallyWithin)
	defer cancel()
	type part struct {
		c   map[string]int64
		err error
	}
	parts := make(chan part, s.o.Shards)
	for n := range s.o.Shards {
		go func() {
			c, err := s.o.System.Router.Counters(ctx, n)
			parts <- part{c, err}
		}()
	}
	for range s.o.Shards {
		p := <-parts
		if p.err != nil {
			err = p.err
			continue
		}
		t.Add(p.c)
	}
	return t, err
}
