package taskservice

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/actors/admin/retention"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Action is what a Bulk does to each task.
type Action string

// The actions.
const (
	ActCancel Action = "cancel" // pending and running tasks
	ActRetry  Action = "retry"  // failed tasks
	ActDelete Action = "delete" // ended tasks
)

const (
	bulkMax      = 1000                   // tasks of one slice
	bulkPage     = 250                    // tasks that are found, and acted on, at once
	bulkFor      = 700 * time.Millisecond // after which a slice begins no other page
	bulkSearch   = 500 * time.Millisecond // a search for one page
	bulkProblems = 10                     // errors that a slice names
	bulkAtOnce   = 128                    // tasks that are asked at once: those of a shard are written together
)

// Bulk is one slice of an action on all tasks that match a query.
type Bulk struct {
	Matched  int           // tasks found in this slice
	Done     int           //
	Skipped  int           // tasks that the action does not fit: they ended meanwhile, or are lines of a batch
	Problems []BulkProblem // of the first skipped tasks
	Next     string        // cursor of the next slice; "" when all are done
}

// BulkProblem says why a task was skipped.
type BulkProblem struct {
	ID  string
	Err error
}

// running begins the cursors of a cancellation that has all pending tasks behind it.
const running = "running."

// plan completes the query of an action, and refuses a state that it does not fit.
func (a Action) plan(q *Query) error {
	fits := map[Action][]task.State{ActCancel: {task.None, task.Pending, task.Running}, ActRetry: {task.None, task.Failed}, ActDelete: {task.None, task.Completed, task.Failed, task.Cancelled}}[a]
	if fits == nil {
		return fault.New(fault.Invalid, "task.bulk", "action", "is %q: use %s, %s or %s", a, ActCancel, ActRetry, ActDelete)
	}
	if !slices.Contains(fits, q.State) {
		return fault.New(fault.Invalid, "task.bulk", "filter.state", "is %s, but %s works only with %s tasks", q.State, a,
			map[Action]string{ActCancel: "pending and running", ActRetry: "failed", ActDelete: "completed, failed and cancelled"}[a])
	}
	switch a {
	case ActRetry:
		q.State, q.Open = task.Failed, true
	case ActDelete:
		q.Ended = true
	case ActCancel:
		if q.State != task.None {
			break
		}
		// First those that wait, then those that run: a task that starts meanwhile is found as well.
		var late bool
		if q.Cursor, late = strings.CutPrefix(q.Cursor, running); late {
			q.State = task.Running
		} else {
			q.State = task.Pending
		}
	}
	return nil
}

// Bulk acts on the next tasks that match q: for about a second, and on bulkMax at most. Repeating a slice is harmless. An error means that its cursor is still the next one.
func (s *Service) Bulk(ctx context.Context, a Action, q Query, reason string) (b Bulk, err error) {
	both := a == ActCancel && q.State == task.None
	if err := a.plan(&q); err != nil {
		return b, err
	}
	act, err := s.action(ctx, a, reason)
	if err != nil {
		return b, err
	}
	cursorOf := func() string {
		if both && q.State == task.Running {
			return running + q.Cursor
		}
		return q.Cursor
	}
	for begun := time.Now(); b.Matched < bulkMax; {
		q.Limit, q.Within, q.Brief = min(bulkPage, bulkMax-b.Matched), bulkSearch, true
		page, err := s.Search(ctx, q)
		if err == nil {
			err = b.add(page.Items, act(page.Items))
		}
		if err != nil {
			if b.Done == 0 {
				return Bulk{}, err
			}
			b.Next = cursorOf() // this page again
			return b, nil
		}
		if q.Cursor = page.Next; page.Next == "" {
			if !both || q.State == task.Running {
				return b, nil
			}
			q.State = task.Running
		}
		if time.Since(begun) > bulkFor {
			break
		}
	}
	b.Next = cursorOf()
	return b, nil
}

// add counts what became of a page. An error that may go away stands for the page: it has to be repeated.
func (b *Bulk) add(items []Item, errs []error) error {
	b.Matched += len(items)
	for i, err := range errs {
		switch {
		case err == nil:
			b.Done++
		case fault.KindOf(err) == fault.NotFound: // deleted since it was found
			b.Skipped++
		case fault.KindOf(err) == fault.Conflict || fault.KindOf(err) == fault.Invalid || fault.KindOf(err) == fault.Refused || fault.KindOf(err) == fault.TooLarge:
			b.Skipped++
			if len(b.Problems) < bulkProblems {
				b.Problems = append(b.Problems, BulkProblem{items[i].ID, err})
			}
		default:
			return err
		}
	}
	return nil
}

// action returns what does a to a page of tasks.
func (s *Service) action(ctx context.Context, a Action, reason string) (func(items []Item) []error, error) {
	var marks []retention.Mark
	if a == ActDelete {
		var err error
		if marks, err = s.o.Marks(ctx); err != nil {
			return nil, err
		}
	}
	return func(items []Item) []error {
		errs := make([]error, len(items))
		switch a {
		case ActRetry:
			ids := make([]string, len(items))
			for i := range items {
				ids[i] = items[i].ID
			}
			for i, r := range s.Retry(ctx, ids) {
				errs[i] = r.Err
			}
		case ActCancel:
			each(len(items), bulkAtOnce, func(i int) {
				_, errs[i] = s.o.System.Router.Ask(ctx, taskactor.Key(tenant.Own(ctx, items[i].ID)), &task.Cancel{Reason: reason})
			})
		case ActDelete:
			each(len(items), bulkAtOnce, func(i int) { errs[i] = s.forget(ctx, items[i].ID, items[i].Record, marks) })
		}
		return errs
	}, nil
}
