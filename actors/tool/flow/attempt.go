package flow

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tool"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	specsMax      = 512 << 20 // bytes of the subtasks of one flow, which no quota refuses
	resultsMax    = 64 << 20  // bytes of the results of one stage
	progressEvery = time.Second
	progressSteps = 100 // A stage journals its progress about so many times at most.
	cancelWithin  = 10 * time.Second
)

// attempt is the Run of one attempt.
type attempt struct {
	runner *Runner
	tasks  Tasks
	call   *task.Call
	next   int    // number of the next subtask
	stages int    // so far
	stored int    // bytes of the subtasks so far
	model  string // as an engine named it in the newest answer

	identities []string // of the models that have answered, without duplicates
}

func (a *attempt) Task() *task.Record { return &a.call.Flow.Work.Record }
func (a *attempt) Call() *task.Call   { return a.call }
func (a *attempt) Host() *tool.Host   { return a.runner.host }

func (a *attempt) Do(ctx context.Context, s Stage) ([]Result, error) {
	if s.Count == 0 {
		return nil, nil
	}
	if a.stages++; a.next+s.Count > task.SubtasksMax || max(a.stages, len(a.Task().Stages)) > task.StagesMax {
		return nil, tool.Fault(fault.TooLarge, "", "the task needs more than %d subtasks or %d stages", task.SubtasksMax, task.StagesMax).
			WithRemedy("split it into several tasks")
	}
	r := &stageRun{attempt: a, Stage: s, ids: a.Task().Subtasks(), results: make([]Result, s.Count), open: map[int]bool{},
		ended:    make(chan subtaskEnd),
		progress: task.Stage{Question: a.call.Question, Title: s.Title, First: a.next, Count: s.Count, DataSHA256: a.call.Flow.DataSHA256}}
	a.next += s.Count
	if err := r.run(ctx); err != nil {
		r.cancelOpen(ctx)
		return nil, err
	}
	return r.results, nil
}

// stageRun is the state of one call of Do.
type stageRun struct {
	*attempt
	Stage
	ids      task.HasSubtasks
	results  []Result
	bytes    int // of results
	progress task.Stage
	open     map[int]bool // by position in the stage
	ended    chan subtaskEnd
	stopped  bool // The flow does not need the open subtasks, also if it runs again.
}

// subtaskEnd has the record of an ended subtask, or the error that stopped the wait for it.
type subtaskEnd struct {
	index  int
	record *task.Record
	err    error
}

func (r *stageRun) run(ctx context.Context) error {
	if err := r.report(ctx); err != nil {
		return err
	}
	var waiters sync.WaitGroup
	defer waiters.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	tick := time.NewTicker(progressEvery)
	defer tick.Stop()
	var err error
	for started, reported := 0, 0; err == nil && r.progress.Ended < r.Count; {
		if started < r.Count && len(r.open) < r.runner.window() {
			err = r.start(ctx, &waiters, started)
			started++
			continue
		}
		select {
		case end := <-r.ended:
			err = r.record(end)
		case <-tick.C:
			if r.runner.mustYield(r.call.Flow.Model) {
				err = postponed("its subtasks make no progress, and other tasks need its slot")
			} else if r.progress.Ended > reported+r.Count/progressSteps {
				err, reported = r.report(ctx), r.progress.Ended
			}
		case <-ctx.Done():
			return errStopped(ctx)
		}
	}
	return cmp.Or(err, r.report(ctx)) // The task also counts the tokens of a stage that failed.
}

// start submits subtask i in the background. A goroutine sends its end to r.ended.
func (r *stageRun) start(ctx context.Context, waiters *sync.WaitGroup, i int) error {
	spec, err := r.Spec(i)
	if err == nil {
		err = r.count(spec)
	}
	if err != nil {
		r.stopped = true
		return err
	}
	m := r.submission(*spec, r.ids.ID(r.progress.First+i))
	if err := m.Spec.Validate(); err != nil {
		return r.store(i, Result{Failure: task.FailureOf(r.call.Flow.Work.ID, err)})
	}
	r.open[i] = true
	waiters.Go(func() {
		end := subtaskEnd{index: i}
		end.record, end.err = r.runner.waiter.run(ctx, r.tasks, m)
		select {
		case r.ended <- end:
		case <-ctx.Done():
		}
	})
	return nil
}

// count refuses a subtask above specsMax.
func (a *attempt) count(s *task.Spec) error {
	if a.stored += s.Bytes(); a.stored > specsMax {
		return tool.Fault(fault.TooLarge, "", "the prompts of its subtasks have more than %d bytes", specsMax).
			WithRemedy("use shorter prompts, or split the task")
	}
	return nil
}

// submission adds to a subtask what it inherits from its parent.
func (a *attempt) submission(s task.Spec, id string) *task.Submit {
	parent := a.Task()
	s.ID, s.Priority, s.Deadline = id, parent.Spec.Priority, parent.Spec.Deadline
	s.Timeout, s.Retry = cmp.Or(s.Timeout, parent.Spec.Timeout), cmp.Or(s.Retry, parent.Spec.Retry)
	return &task.Submit{Spec: &s, Model: s.ModelOr(a.call.Flow.Model), Parent: parent.AsParent(),
		Trace: parent.Trace, TraceState: parent.TraceState, Baggage: parent.Baggage}
}

// record adds an ended subtask to the results and the progress.
func (r *stageRun) record(end subtaskEnd) error {
	if end.err != nil {
		return end.err
	}
	delete(r.open, end.index)
	r.runner.subtaskEnded(r.call.Flow.Model)
	tokens := end.record.Tokens()
	r.progress.Tokens.Prompt += tokens.Prompt
	r.progress.Tokens.Output += tokens.Output
	for _, cost := range end.record.Costs() {
		r.progress.Costs = r.progress.Costs.Plus(cost)
	}
	for i := range end.record.Answers {
		for _, identity := range end.record.Answers[i].Identities() {
			if !slices.Contains(r.identities, identity) {
				r.identities = append(r.identities, identity)
			}
		}
	}
	result := resultOf(end.record)
	if tokens != (task.Tokens{}) {
		r.model = result.Model
	}
	return r.store(end.index, result)
}

func (r *stageRun) store(i int, result Result) (err error) {
	r.results[i] = result
	r.progress.Ended++
	if result.Failure != nil {
		r.progress.Failed++
	}
	if r.bytes += len(result.Text) + len(result.Body) + len(result.Details); r.bytes > resultsMax {
		err = tool.Fault(fault.TooLarge, "", "the answers of its subtasks have more than %d bytes", resultsMax).
			WithRemedy("ask for shorter answers, or split the task")
	} else if r.Check != nil {
		err = r.Check(i, &r.results[i])
	}
	r.stopped = err != nil
	return err
}

// report journals the progress.
func (r *stageRun) report(ctx context.Context) error {
	work := r.call.Flow.Work
	m := &task.Progress{Attempt: work.Attempt, Epoch: work.Epoch, Stage: r.progress}
	return persist(ctx, func() error { return r.tasks.Progress(ctx, r.Task().Spec.ID, m) })
}

// cancelOpen cancels the open subtasks of a stage that has failed, or whose task has ended. After
// any other error they continue, because the next attempt needs them.
func (r *stageRun) cancelOpen(ctx context.Context) {
	if len(r.open) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cancelWithin)
	defer cancel()
	if !r.stopped {
		if final, err := r.tasks.Final(ctx, r.call.Flow.Work.ID); !final && fault.KindOf(err) != fault.NotFound {
			return
		}
	}
	var wg sync.WaitGroup
	for i := range r.open {
		// A subtask that cannot be cancelled runs to its end, and is deleted with its parent.
		wg.Go(func() { _, _ = r.tasks.Cancel(ctx, r.ids.ID(r.progress.First+i), "its parent does not need it") })
	}
	wg.Wait()
}
