// Package result computes what became of a task. All shapes that clients read take their values
// from here:
//
//	task.Record ──► Summary ──► wire.Brief
//	                   └──► Of ──► Result ──► wire.Task · flat.Row · the body of a callback
//
// To add a field, declare it in Result and compute it in Summary or Of. TestShapesHaveAllFields
// then names each shape that must copy the field or list it as left out.
package result

import (
	"bytes"
	"cmp"
	"encoding/json"
	"time"

	"github.com/open-autoglm/autoglm/actors/format/textio"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
)

// Result is a final task.
type Result struct {
	ID         string            `json:"task_id,omitempty"`
	State      task.State        `json:"state,omitempty" enum:"completed,failed,cancelled"`
	Batch      string            `json:"batch_id,omitempty" doc:"Batch of the task, if it is a line of a batch."`
	CustomID   string            `json:"custom_id,omitempty" doc:"custom_id of the line, if the task is a line of a batch."`
	Prompt     string            `json:"prompt,omitempty" doc:"With ?prompt=true: the prompt, or the messages or the request as JSON."`
	Answer     string            `json:"answer,omitempty"`
	Reasoning  string            `json:"reasoning,omitempty" doc:"The thinking of the model before the last answer."`
	Answers    []string          `json:"answers,omitempty" doc:"One answer for each step, for tasks with steps."`
	Response   *Response         `json:"response,omitempty" doc:"The engine's complete response to a request, also if it is an error."`
	Error      *task.Failure     `json:"error,omitempty"`
	Model      string            `json:"model,omitempty" doc:"Name of the model as reported by the engine, or as submitted."`
	Finish     string            `json:"finish_reason,omitempty"`
	Warning    string            `json:"warning,omitempty" doc:"Possible problems with the answers, separated by semicolons. For example, the answer was cut off."`
	Incomplete task.Incomplete   `json:"incomplete,omitempty" enum:"cut_off,filtered,empty" doc:"Set if the task is completed, but its answer is not complete. Do not use such an answer as a complete one."`
	HasReport  bool              `json:"has_report,omitempty" doc:"The first answer is a report: see GET /v1/tasks/{id}/report."`
	Engine     string            `json:"engine,omitempty" doc:"Engine of the latest attempt."`
	Attempt    uint32            `json:"attempt,omitempty" doc:"Number of attempts."`
	Usage      *Usage            `json:"usage,omitempty"`
	CreatedAt  *time.Time        `json:"created_at,omitempty"`
	StartedAt  *time.Time        `json:"started_at,omitempty" doc:"Start time of the latest attempt."`
	EndedAt    *time.Time        `json:"ended_at,omitempty"`
	RunSeconds float64           `json:"run_seconds,omitempty" doc:"Time in the engine for the last step, in seconds."`
	Metadata   map[string]string `json:"metadata,omitempty"`
	RetriedAs  string            `json:"retried_as,omitempty" doc:"Only in the output of autoglm submit --wait: id of the task that retried this failed one and has this result."`
	Cursor     string            `json:"cursor,omitempty" doc:"Only on some lines: a later request can continue here. A line with only a cursor is a sign of life."`

	Citations []task.Citation `json:"citations,omitempty" doc:"With a collection: the passages that support the answer."`
}

// Summary returns the fields that do not depend on the answers, so it is cheap enough for lists.
// Model is the model of the task's queue. The task may be in any state.
func Summary(id string, r *task.Record) Result {
	created := r.CreatedAt
	v := Result{ID: id, State: r.State, Error: withoutBody(r.Error), Attempt: r.Attempt, CreatedAt: &created, EndedAt: moment(r.EndedAt)}
	if r.Spec != nil {
		v.Model, v.Metadata = cmp.Or(r.Model, r.Spec.Model), r.Spec.Metadata
	}
	if r.Line != nil {
		v.Batch, v.CustomID = tenant.Bare(r.Line.Batch), r.Line.CustomID
	}
	if n := len(r.Attempts); n > 0 {
		v.Engine, v.StartedAt = r.Attempts[n-1].Engine, moment(r.Attempts[n-1].ClaimedAt)
	}
	return v
}

// Of adds the answers to the Summary, and the prompt if prompt is set. It reads nothing that the
// events of a callback change, so a final task gives the same result whenever it is read.
func Of(id string, r *task.Record, prompt bool) Result {
	v, usage := Summary(id, r), usageOf(r)
	v.Answer, v.Answers, v.Response, v.Usage = r.Text(), answersOf(r), responseOf(r), &usage
	if prompt && r.Spec != nil {
		v.Prompt = asked(r.Spec)
	}
	if n := len(r.Answers); n > 0 {
		a := &r.Answers[n-1]
		v.Finish, v.Warning = a.FinishReason, r.Warning()
		v.Reasoning, v.Incomplete = r.Reasoning(), r.Incomplete()
		if !a.StartedAt.IsZero() {
			v.RunSeconds = a.EndedAt.Sub(a.StartedAt).Seconds()
		}
	}
	v.Model, v.HasReport, v.Citations = r.ResultModel(), ReportOf(r) != nil, r.Citations()
	return v
}

// ReportOf returns the JSON of the task's report.Document, or nil if the task has none so far.
func ReportOf(r *task.Record) json.RawMessage {
	if r.Spec == nil || !r.IsReport() || len(r.Answers) == 0 || len(r.Answers[0].Details) == 0 {
		return nil
	}
	return r.Answers[0].Details
}

// Complete reports whether the task is completed with an answer that is neither cut off nor empty.
// Only such an answer may be reused. Complete also reads finish_reason, because nodes of earlier
// versions do not set Incomplete.
func (r *Result) Complete() bool {
	return r.State == task.Completed && r.Incomplete == "" && task.IncompleteOf(r.Finish) == ""
}

// Line is the result as JSON that is one line for every reader.
func (r *Result) Line() ([]byte, error) {
	b, err := json.Marshal(r)
	return textio.Escape(b), err
}

// Usage counts tokens as the engine counted them.
type Usage struct {
	PromptTokens     int     `json:"prompt_tokens"`
	CompletionTokens int     `json:"completion_tokens"`
	TotalTokens      int     `json:"total_tokens"`
	Cost             float64 `json:"cost,omitempty" doc:"Cost of all answers, including rejected ones, if their engines have a price in one currency."`
	Currency         string  `json:"currency,omitempty" doc:"Currency of cost, if the price names one."`

	// Costs is a pointer, so that a Usage can be compared with ==.
	Costs *task.Costs `json:"costs,omitempty" doc:"Instead of cost, if the engines have prices in different currencies."`
}

// Response is what an engine answered to a request, as it answered it, in UTF-8.
type Response struct {
	Status int             `json:"status_code"`
	Body   json.RawMessage `json:"body"`
}

// responseOf returns what the engine answered to a request; nil where there is nothing.
func responseOf(r *task.Record) *Response {
	if n := len(r.Answers); n > 0 && r.Answers[n-1].Body != nil {
		return &Response{r.Answers[n-1].Status, bytes.ToValidUTF8(r.Answers[n-1].Body, []byte("\uFFFD"))}
	}
	if r.Error != nil && r.Error.Status != 0 {
		return &Response{r.Error.Status, r.Error.Body}
	}
	return nil
}

// withoutBody leaves out what Response has.
func withoutBody(f *task.Failure) *task.Failure {
	if f == nil || f.Body == nil {
		return f
	}
	short := *f
	short.Body = nil
	return &short
}

// answersOf returns the text of each finished step, for a task with steps.
func answersOf(r *task.Record) []string {
	if r.Spec == nil || len(r.Spec.Steps) == 0 {
		return nil
	}
	done := r.Results()
	texts := make([]string, len(done))
	for i, a := range done {
		texts[i] = a.Text
	}
	return texts
}

// usageOf adds up the answers.
func usageOf(r *task.Record) Usage {
	n, costs := r.Tokens(), r.Costs()
	u := Usage{PromptTokens: n.Prompt, CompletionTokens: n.Output, TotalTokens: n.Prompt + n.Output,
		Cost: costs.Single().Nanos.Float(), Currency: costs.Single().Currency}
	if len(costs) > 1 {
		u.Costs = new(costs)
	}
	return u
}

// asked is what a task was asked: its prompt, or its messages, its request or, where there is nothing else, its steps as JSON.
func asked(s *task.Spec) string {
	switch {
	case s.Prompt != "":
		return s.Prompt
	case len(s.Request) > 0:
		return string(s.Request)
	case len(s.Messages) > 0:
		b, _ := json.Marshal(s.Messages) // strings encode
		return string(b)
	case len(s.Steps) > 0:
		b, _ := json.Marshal(s.Steps)
		return string(b)
	}
	return ""
}

// moment leaves a zero time out of the JSON.
func moment(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	return &t
}
