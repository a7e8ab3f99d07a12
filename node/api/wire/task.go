package wire

import (
	"cmp"
	"time"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/task/explain"
	"github.com/open-autoglm/autoglm/actors/task/result"
)

// CursorEnd is the cursor after all results there are: follow from it to see only new ones.
const CursorEnd = "end"

// Task is everything about a task: as submitted, and what became of it.
type Task struct {
	State     task.State `json:"state" enum:"pending,running,completed,failed,cancelled"`
	Version   uint64     `json:"version" doc:"Version of the task; it increases with each event and is also the ETag."`
	CreatedAt time.Time  `json:"created_at"`
	UpdatedAt time.Time  `json:"updated_at"`
	EndedAt   *time.Time `json:"ended_at,omitempty" doc:"Time when the task ended."`
	TraceID   string     `json:"trace_id,omitempty" doc:"Trace id from the W3C traceparent header of the request that created the task. It is sent to engines and callbacks."`

	Tenant string `json:"tenant,omitempty" doc:"Tenant of the task, if it is not your own."`

	task.Spec

	Answer     string          `json:"answer,omitempty" doc:"The last answer."`
	Reasoning  string          `json:"reasoning,omitempty" doc:"The thinking of the model before the last answer."`
	Response   *Response       `json:"response,omitempty" doc:"The engine's complete response to a request, also if it is an error."`
	Answers    []string        `json:"answers,omitempty" doc:"One answer for each finished step, for tasks with steps."`
	Error      *task.Failure   `json:"error,omitempty" doc:"Why the task or its latest attempt failed."`
	Waits      *time.Time      `json:"waits_until,omitempty" doc:"A pending task does not start before this time."`
	Attempts   []Attempt       `json:"attempts,omitempty" doc:"The latest 20 attempts, with their place, time and duration."`
	Warning    string          `json:"warning,omitempty" doc:"Possible problems with the answers, separated by semicolons. For example, the answer was cut off."`
	Incomplete task.Incomplete `json:"incomplete,omitempty" enum:"cut_off,filtered,empty" doc:"Set if the task is completed, but its answer is not complete. Do not use such an answer as a complete one."`
	Usage      Usage           `json:"usage" doc:"Tokens of all answers, including those that did not match their response_format."`
	Callback   *Callback       `json:"callback,omitempty"`

	RetriedAs string `json:"retried_as,omitempty" doc:"Id of the task that retries this failed one."`

	HasReport bool `json:"has_report,omitempty" doc:"The first answer is a report: see GET /v1/tasks/{id}/report."`

	Citations []task.Citation `json:"citations,omitempty" doc:"With a collection: the passages that support the answer."`

	Parent string       `json:"parent,omitempty" doc:"For a subtask: id of the task that submitted it."`
	Stages []task.Stage `json:"stages,omitempty" doc:"Progress of the subtasks of a report, a map or a loop."`
}

// Attempt is one try to run a task or one of its steps.
type Attempt = task.Attempt

// What package result defines.
type (
	Usage    = result.Usage
	Response = result.Response
	Result   = result.Result // a final task as one line of GET /v1/results
)

// ResultOf shows a final record.
func ResultOf(id string, r *task.Record) Result { return result.Of(id, r, false) }

// Callback is how far the callback of a final task came.
type Callback struct {
	State  task.CallbackState `json:"state" enum:"waiting,delivered,gave up"`
	Tries  int                `json:"tries"`
	NextAt *time.Time         `json:"next_at,omitempty"`
	Error  *task.Failure      `json:"error,omitempty" doc:"Error of the latest failed attempt."`
}

// TaskOf shows a record.
func TaskOf(id string, r *task.Record) *Task {
	v := ResultOf(id, r)
	t := &Task{State: v.State, CreatedAt: *v.CreatedAt, EndedAt: v.EndedAt, Answer: v.Answer, Reasoning: v.Reasoning, Response: v.Response,
		Answers: v.Answers, Error: v.Error, Warning: v.Warning, Incomplete: v.Incomplete, Usage: *v.Usage,
		Version: r.Version, UpdatedAt: r.UpdatedAt, Attempts: r.Attempts, Callback: callbackOf(r), RetriedAs: r.RetriedAs}
	if r.Spec != nil {
		t.Spec = *r.Spec
		p := task.Priority(r.Spec.PriorityOr())
		t.Priority = &p
	}
	t.ID, t.TraceID, t.Stages, t.HasReport = id, r.TraceID(), r.Stages, v.HasReport
	t.ID, t.TraceID, t.Stages = id, r.TraceID(), r.Stages
	t.Citations = v.Citations
	if r.Parent != nil {
		t.Parent = r.Parent.ID
	}
	if r.State == task.Pending && !r.AtOnce && r.NotBefore.After(r.UpdatedAt) {
		t.Waits = moment(r.NotBefore)
	}
	return t
}

// Brief is a task in a list: without its prompt, its answers and its history.
type Brief struct {
	ID        string            `json:"task_id"`
	Tenant    string            `json:"tenant,omitempty" doc:"Tenant of the task, if it is not your own."`
	State     task.State        `json:"state" enum:"pending,running,completed,failed,cancelled"`
	Version   uint64            `json:"version"`
	CreatedAt time.Time         `json:"created_at"`
	UpdatedAt time.Time         `json:"updated_at"`
	EndedAt   *time.Time        `json:"ended_at,omitempty"`
	Model     string            `json:"model,omitempty"`
	Priority  int               `json:"priority"`
	Attempt   uint32            `json:"attempt" doc:"Number of the latest attempt; 0 before the first."`
	Error     *task.Failure     `json:"error,omitempty"`
	Metadata  map[string]string `json:"metadata,omitempty"`
	RetryOf   string            `json:"retry_of,omitempty" doc:"Id of the failed task that this one retries."`
	RetriedAs string            `json:"retried_as,omitempty" doc:"Id of the task that retries this failed one."`
	Batch     string            `json:"batch_id,omitempty" doc:"Batch of the task, if it is a line of a batch."`
	CustomID  string            `json:"custom_id,omitempty" doc:"custom_id of the line, if the task is a line of a batch."`

	Prompt string `json:"prompt,omitempty" doc:"With excerpts: the first 200 characters of the prompt or of the last message."`
	Answer string `json:"answer,omitempty" doc:"With excerpts: the first 200 characters of the answer."`
}

// BriefOf shows a record in a list.
func BriefOf(id string, r *task.Record) Brief {
	v := result.Summary(id, r)
	b := Brief{ID: v.ID, State: v.State, CreatedAt: *v.CreatedAt, EndedAt: v.EndedAt, Model: v.Model, Attempt: v.Attempt, Error: v.Error,
		Metadata: v.Metadata, Batch: v.Batch, CustomID: v.CustomID, Version: r.Version, UpdatedAt: r.UpdatedAt, RetriedAs: r.RetriedAs}
	if r.Spec != nil {
		b.Priority, b.RetryOf = r.Spec.PriorityOr(), r.Spec.RetryOf
	}
	return b
}

// Explanation is all that happened to a task, and why it is not further.
type Explanation struct {
	ID        string         `json:"task_id"`
	Tenant    string         `json:"tenant,omitempty" doc:"Tenant of the task, if it is not your own."`
	State     task.State     `json:"state" enum:"pending,running,completed,failed,cancelled"`
	Model     string         `json:"model" doc:"Model in whose queue the task waits."`
	Priority  int            `json:"priority"`
	CreatedAt time.Time      `json:"created_at"`
	Now       time.Time      `json:"now" doc:"Time of this response, by the node's clock."`
	Why       explain.Why    `json:"why"`
	Events    []explain.Step `json:"events" nullable:"false"`
}

// List is one page of tasks.
type List struct {
	Tasks      []Brief `json:"tasks" nullable:"false"`
	NextCursor string  `json:"next_cursor,omitempty" doc:"Value of cursor for the next page. Missing on the last page."`
	Partial    bool    `json:"partial,omitempty" doc:"The search ended at a limit before the page was full: continue with next_cursor."`
	Searched   int     `json:"searched,omitempty" doc:"With a filter: number of tasks that the search looked at."`
}

// ResultFrom is the result of a final task as ResultOf shows it, but for what a Task does not tell: the batch that it is a line of, and the queue of one that
// names no model and got no answer.
func ResultFrom(t *Task) Result {
	v := Result{ID: t.ID, State: t.State, Answer: t.Answer, Answers: t.Answers, Response: t.Response, Error: t.Error, Model: t.Model,
		Usage: &t.Usage, CreatedAt: &t.CreatedAt, EndedAt: t.EndedAt, Metadata: t.Metadata,
		Reasoning: t.Reasoning, Warning: t.Warning, Incomplete: t.Incomplete, HasReport: t.HasReport, Citations: t.Citations}
	n := len(t.Attempts)
	if n == 0 {
		return v
	}
	last := &t.Attempts[n-1]
	v.Attempt, v.Engine, v.StartedAt = last.Number, last.Engine, moment(last.ClaimedAt)
	if a := last.Answer; a != nil {
		v.Finish, v.Model = a.FinishReason, cmp.Or(a.Model, v.Model)
		if !a.StartedAt.IsZero() {
			v.RunSeconds = a.EndedAt.Sub(a.StartedAt).Seconds()
		}
	}
	return v
}

// Event is one fact of a task's history with the version that it made.
type Event struct {
	Version uint64 `json:"version"`
	task.Fact
}

// History is a task's events.
type History struct {
	ID     string  `json:"task_id"`
	Events []Event `json:"events" nullable:"false"`
}

func callbackOf(r *task.Record) *Callback {
	if r.Callback == task.CallbackNone {
		return nil
	}
	return &Callback{State: r.Callback, Tries: r.CallbackTries, NextAt: moment(r.CallbackNext), Error: r.CallbackReason}
}

// moment leaves a zero time out of the JSON.
func moment(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	return &t
}
