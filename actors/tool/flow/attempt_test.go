package flow

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tool"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// fakeTasks answers each subtask with its prompt after a second. The prompt "hang" gets no answer,
// and "fail" fails.
type fakeTasks struct {
	mu          sync.Mutex
	unavailable int // so many submissions fail first
	final       bool
	submitted   map[string]*task.Submit
	open, peak  int
	reports     []task.Stage
	cancelled   int
}

func (f *fakeTasks) SubmitSubtask(_ context.Context, m *task.Submit) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.unavailable--; f.unavailable >= 0 {
		return fault.New(fault.Unavailable, "test", "", "no leader")
	}
	f.submitted[m.Spec.ID] = m
	f.open++
	f.peak = max(f.peak, f.open)
	return nil
}

func (f *fakeTasks) Progress(_ context.Context, _ string, m *task.Progress) error {
	f.reports = append(f.reports, m.Stage)
	return nil
}

func (f *fakeTasks) Ended(ctx context.Context, id string) (*task.Record, error) {
	f.mu.Lock()
	r := &task.Record{State: task.Completed, Spec: f.submitted[id].Spec}
	f.mu.Unlock()
	switch r.Spec.Prompt {
	case "hang":
		<-ctx.Done()
		return nil, ctx.Err()
	case "fail":
		r.State, r.Error = task.Failed, &task.Failure{Kind: "timeout", Message: "too slow", PromptTokens: 3}
	default:
		r.Answers = []task.Answer{{Text: r.Spec.Prompt, PromptTokens: 2, Model: "served"}}
	}
	time.Sleep(time.Second)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.open--
	return r, nil
}

func (f *fakeTasks) Final(context.Context, string) (bool, error) { return f.final, nil }

func (f *fakeTasks) Cancel(context.Context, string, string) (*task.Record, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.cancelled++
	return nil, nil //nolint:nilnil // The caller reads neither.
}

func init() {
	Register("prompts", func(ctx context.Context, r Run) (Output, error) {
		prompts := strings.Split(r.Call().Flow.Data, ",")
		results, err := r.Do(ctx, Stage{Title: "all", Count: len(prompts),
			Spec: func(i int) (*task.Spec, error) { return &task.Spec{Prompt: prompts[i]}, nil },
			Check: func(_ int, r *Result) error {
				if r.ID == "" { // The subtask was invalid.
					r.Text = r.Failure.Kind
					return nil
				}
				return r.Err()
			}})
		var texts []string
		for _, r := range results {
			texts = append(texts, r.Text)
		}
		return Output{Text: strings.Join(texts, ",")}, err
	})
}

func newRunner() (*Runner, *fakeTasks) {
	host, tasks := new(tool.Host), &fakeTasks{submitted: map[string]*task.Submit{}}
	host.Provide(tasks)
	return NewRunner(host), tasks
}

func request(prompts string) *engine.Request {
	spec := &task.Spec{ID: "parent", Priority: new(task.Priority(2)), Timeout: task.Duration(time.Minute)}
	work := &task.Work{ID: spec.ID, Record: task.Record{Spec: spec}}
	return &engine.Request{Tool: &task.Call{Flow: &task.FlowCall{Kind: "prompts", Model: "m", Data: prompts, Work: work}}}
}

func TestAStageKeepsItsOrderAndItsWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		runner, tasks := newRunner()
		tasks.unavailable = 5
		var prompts []string
		for i := range 3 * windowMax {
			prompts = append(prompts, fmt.Sprint(i))
		}
		all := strings.Join(prompts, ",")
		res, err := runner.Do(t.Context(), request(all+","))
		require.NoError(t, err)
		require.Equal(t, all+",invalid", res.Text)
		require.Equal(t, "served", res.Model)
		require.Equal(t, windowMax, tasks.peak)
		count := len(prompts) + 1
		require.Equal(t, task.Stage{Title: "all", Count: count}, tasks.reports[0])
		require.Equal(t, task.Stage{Title: "all", Count: count, Ended: count, Failed: 1, Tokens: task.Tokens{Prompt: 2 * len(prompts)}},
			tasks.reports[len(tasks.reports)-1])
		for _, m := range tasks.submitted {
			inherited := []any{m.Model, m.Parent.ID, m.Spec.PriorityOr(), m.Spec.Timeout}
			require.Equal(t, []any{"m", "parent", 2, task.Duration(time.Minute)}, inherited)
		}
		require.Empty(t, runner.models)
	})
}

func TestOpenSubtasksAreCancelledOnlyIfNoAttemptNeedsThem(t *testing.T) {
	for name, tc := range map[string]struct {
		prompts   string
		final     bool
		cancelled int
	}{
		"a subtask fails":    {"hang,fail,hang", false, 2},
		"the task has ended": {"hang,a", true, 1},
		"the node stops":     {"hang,a", false, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				runner, tasks := newRunner()
				tasks.final = tc.final
				ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
				defer cancel()
				_, err := runner.Do(ctx, request(tc.prompts))
				require.Error(t, err)
				require.Equal(t, tc.cancelled, tasks.cancelled)
				if failed, ok := errors.AsType[*task.FlowFailure](task.SaidOf(err).Err()); strings.Contains(tc.prompts, "fail") {
					require.True(t, ok)
					require.Equal(t, task.Failure{Kind: "timeout", Message: "too slow"}, failed.Failure)
				}
			})
		})
	}
}

func TestAFlowIsPostponedWithoutLosingATry(t *testing.T) {
	for name, occupy := range map[string]func(*Runner){
		"stalled among many": func(r *Runner) { r.running = crowded },
		"no memory for data": func(r *Runner) { r.data = dataMax },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				runner, tasks := newRunner()
				occupy(runner)
				_, err := runner.Do(t.Context(), request("hang"))
				refusing, ok := errors.AsType[*task.Refusing](err)
				require.True(t, ok && refusing.Always, "%v", err)
				require.Zero(t, tasks.cancelled)
			})
		})
	}
}

func TestSubtasksThatHangDoNotKeepAllWatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		runner, tasks := newRunner()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		for i := range 2 * watchesMax {
			go func() {
				_, _ = runner.waiter.run(ctx, tasks, &task.Submit{Spec: &task.Spec{ID: fmt.Sprint(i), Prompt: "hang"}})
			}()
		}
		synctest.Wait()
		require.Len(t, runner.waiter.watches, watchesMax)
		res, err := runner.Do(ctx, request("a,b"))
		require.NoError(t, err)
		require.Equal(t, "a,b", res.Text)
	})
}
