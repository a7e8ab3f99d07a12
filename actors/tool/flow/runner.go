package flow

import (
	"context"
	"math"
	"strings"
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/actors/tool"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Limits of the flows of one node.
const (
	Slots   = 1024      // flows at once
	dataMax = 256 << 20 // bytes of the data of all maps; one map alone may have more

	// A stage has between windowMin and windowMax open subtasks. The flows share windowsMax.
	windowMin, windowMax, windowsMax = 16, 256, 8192

	// While more than crowded flows run, a flow gives up its slot if no subtask of its model has
	// ended for stalledAfter. Otherwise a paused model could block the flows of all other models.
	crowded      = Slots / 2
	stalledAfter = time.Minute
)

// Tasks is the service that flows need from their node. Ids are local to the tenant of ctx.
type Tasks interface {
	SubmitSubtask(ctx context.Context, m *task.Submit) error
	Progress(ctx context.Context, id string, m *task.Progress) error
	Ended(ctx context.Context, id string) (*task.Record, error)
	Final(ctx context.Context, qualifiedID string) (bool, error)
	Cancel(ctx context.Context, id, reason string) (*task.Record, error)
}

// Runner is the tool.Runner of all flows.
type Runner struct {
	host   *tool.Host
	now    func() time.Time
	waiter *waiter

	mu      sync.Mutex
	running int
	data    int // bytes
	models  map[string]*activity
}

// activity describes the running flows of one model.
type activity struct {
	flows int
	last  time.Time // The first flow began or a subtask ended at this time.
}

// NewRunner returns the runner of a node.
func NewRunner(h *tool.Host) *Runner {
	return &Runner{host: h, now: time.Now, waiter: newWaiter(), models: map[string]*activity{}}
}

// Models implements tool.Runner.
func (*Runner) Models(context.Context) ([]string, error) { return []string{task.FlowQueues}, nil }

// Close implements tool.Runner.
func (*Runner) Close() {}

// Do runs one attempt of a flow.
func (r *Runner) Do(ctx context.Context, q *engine.Request) (*engine.Response, error) {
	call := q.Tool.Flow
	f := kinds[call.Kind]
	if f == nil {
		return nil, tool.Fault(fault.Unavailable, call.Kind, "this node cannot run a step of the kind %s", call.Kind)
	}
	tasks, err := tool.Service[Tasks](r.host)
	if err != nil {
		return nil, err
	}
	if !r.enter(call) {
		return nil, postponed("the node has no memory for the data of another map")
	}
	defer r.leave(call)
	a := &attempt{runner: r, tasks: tasks, call: q.Tool, next: call.Work.Record.FirstSubtask(q.Tool.Question)}
	out, err := f(tenant.With(ctx, q.Tool.Tenant), a)
	if err != nil {
		return nil, err
	}
	if len(out.Details) > DetailsMax {
		return nil, tool.Fault(fault.TooLarge, call.Kind, "the details of the answer exceed the limit of %d bytes", DetailsMax)
	}
	res := &engine.Response{Text: out.Text, Details: out.Details, Warning: out.Warning, Model: a.model}
	if res.Identity = strings.Join(a.identities, "\n"); out.CutOff {
		res.FinishReason = "length"
	}
	return res, nil
}

// postponed returns an error after which the task waits for a while, at no cost of a try.
func postponed(reason string) error {
	return &task.Refusing{Err: tool.Fault(fault.Unavailable, "", "%s", reason), Always: true, Most: math.MaxInt32}
}

func (r *Runner) enter(c *task.FlowCall) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.data > 0 && c.Data != "" && r.data+len(c.Data) > dataMax {
		return false
	}
	if r.models[c.Model] == nil {
		r.models[c.Model] = &activity{last: r.now()}
	}
	r.models[c.Model].flows++
	r.running++
	r.data += len(c.Data)
	return true
}

func (r *Runner) leave(c *task.FlowCall) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.models[c.Model].flows--; r.models[c.Model].flows == 0 {
		delete(r.models, c.Model)
	}
	r.running--
	r.data -= len(c.Data)
}

// subtaskEnded records that the flows of a model make progress.
func (r *Runner) subtaskEnded(model string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.models[model].last = r.now()
}

// mustYield tells whether a flow of this model must give up its slot.
func (r *Runner) mustYield(model string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.running > crowded && r.now().Sub(r.models[model].last) >= stalledAfter
}

// window returns how many subtasks of a stage may be open.
func (r *Runner) window() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return min(max(windowsMax/r.running, windowMin), windowMax)
}
