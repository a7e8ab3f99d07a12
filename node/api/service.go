package api

import (
	"context"
	"time"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/task/explain"
	"github.com/open-autoglm/autoglm/actors/taskservice"
)

// Service is what the HTTP layer needs of the node: everything about tasks, and
// nothing about HTTP. Errors are faults; their Kind chooses the status.
type Service interface {
	// Submit makes the tasks durable and then answers, one result for each spec in
	// order. Specs are validated here. A spec without an id gets one. Once the tenant's quota has no room for one (*quota.Full), no new one
	// after it is taken.
	Submit(ctx context.Context, specs []*task.Spec) []Submitted

	// Get returns a task as its journal has it.
	Get(ctx context.Context, id string) (*task.Record, error)

	// Cancel makes a pending or running task cancelled; a final one is a Conflict, and the
	// record is returned as it stands in both cases. reason is kept.
	Cancel(ctx context.Context, id, reason string) (*task.Record, error)

	// Delete takes a final task away with its answer and history: its id is as if it had never been used. A Conflict says what it is still
	// needed for: it is not final, its callback or a sink waits, or it is a line of a batch.
	Delete(ctx context.Context, id string) error

	// Retry has failed tasks tried again, each as another task whose id and state are in the answer; again, it is harmless. A task that
	// did not fail, or is a line of a batch, is a Conflict.
	Retry(ctx context.Context, ids []string) []Submitted

	// Events returns the task's facts after a version (0: all).
	Events(ctx context.Context, id string, after uint64) ([]task.Fact, error)

	// Explain returns all that happened to the task, and why it is not further.
	Explain(ctx context.Context, id string) (Explained, error)

	// Watch returns a channel that gets a value, merged when the reader is slow, after
	// each new fact of the task; stop ends it. Read with Events.
	Watch(ctx context.Context, id string) (changed <-chan struct{}, stop func(), err error)

	// List returns at most limit tasks from cursor on ("" is the start), and the cursor of
	// the next page ("" is the end). Without a state: in the order of creation, newest
	// first. With one: in that state's own order (pending: as they will run; final: as
	// they ended, oldest first).
	List(ctx context.Context, q Query) (page []Item, next string, err error)

	// Search is List, and says how far it looked.
	Search(ctx context.Context, q Query) (Page, error)

	// Count tells how many tasks match, and whether the time of the query was over before all were counted.
	Count(ctx context.Context, q Query) (n int64, partial bool, err error)

	// Bulk acts on the next tasks that match, for about a second. Repeating it is harmless. reason is that of a cancellation.
	Bulk(ctx context.Context, a taskservice.Action, q Query, reason string) (taskservice.Bulk, error)

	// Tenants returns the tenants that have tasks, and the default one. With an error some may be missing.
	Tenants(ctx context.Context) ([]string, error)

	// Results walks final tasks in the order in which they ended, from cursor on, and calls f
	// until it returns false or there are no more; it returns the cursor after the last
	// one given to f, from which a later call goes on. Order holds within a shard; a
	// reader that goes on from the cursor misses none. The cursor "end" is after all
	// that have ended by now.
	Results(ctx context.Context, cursor string, f func(Item) bool) (next string, err error)

	// BatchResults is Results of the lines of a batch alone, with cursors of its own. NotFound: there is no such batch.
	BatchResults(ctx context.Context, batch, cursor string, f func(Item) bool) (next string, err error)

	// Ready tells whether requests can be served now, and why not. It is quick and asks nobody else.
	Ready() (ok bool, reason string)

	// Status says how the node and the tasks of the whole cluster are: for /v1/status and the CLI.
	Status(ctx context.Context) Status

	// History returns what all nodes counted of the tasks of a tenant, or of metrics.AllTenants, in at most a second.
	History(ctx context.Context, tenant string, p Period) History

	// Cluster says who is there and who holds which shard, as far as it can be found out in two seconds.
	Cluster(ctx context.Context) Cluster

	// ClusterEvents returns what the coordinator decided and saw lately, oldest first.
	ClusterEvents(ctx context.Context) ([]ClusterEvent, error)

	// Drain makes a node of the cluster give away all it has, or (leave false) take part again. NotFound: no living
	// node has the name; Refused: too few would stay for the copies of a shard, and force is not set.
	Drain(ctx context.Context, node string, leave, force bool) error

	// Backup copies the node's own replicas into dir, a new folder on the node's machine.
	Backup(ctx context.Context, dir string) error
}

// Explained is what Explain found out.
type Explained struct {
	Record *task.Record
	Steps  []explain.Step
	Why    explain.Why
}

// What the service of tasks answers and is asked.
type (
	Submitted = taskservice.Submitted
	Query     = taskservice.Query
	Item      = taskservice.Item
	Page      = taskservice.Page
)

// Status is a node's condition.
type Status struct {
	Ready      bool             // every shard has an owner
	Reason     string           // why not
	Node       string           // id
	Version    string           // of the program
	StartedAt  time.Time        //
	Shards     int              //
	Owned      int              // shards owned here
	Tasks      map[string]int64 // by state
	Partial    bool             // some shards did not answer: Tasks and Queues lack theirs
	Queues     []Queue          // waiting tasks
	All        map[string]int64 // Tasks of all tenants, where there are Tenants
	Tenants    []TenantLoad     // the busiest first; for the operator, where several tenants have had tasks
	Capped     []string         // why caps make tasks wait, one text for each tenant
	Engines    []EngineStatus   //
	Nodes      []Member         // of a cluster, as gossip knows them
	DiskFree   uint64           // bytes
	DiskNeeded uint64           // bytes below which new tasks are refused with 507
	DiskFull   bool             // new tasks are refused now

	ShippedOnly bool // The shipped model is the only one for chat completions.
}

// TenantLoad is what a tenant has in the cluster.
type TenantLoad struct {
	Tenant  string
	Waiting int64
	Running int64
	Ended   int // tasks in the last minute
}

// Queue counts the waiting tasks of one model and priority.
type Queue struct {
	Model    string
	Priority int
	Waiting  int64
	Warning  string // no engine is known to serve the model; "" where one is
}
