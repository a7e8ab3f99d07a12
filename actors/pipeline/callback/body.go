package callback

import (
	"bytes"
	"encoding/json"
	"time"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/task/result"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// message is the body of a callback, in the form that Standard Webhooks recommends.
type message struct {
	Type      string    `json:"type"`      // task.completed, task.failed, task.cancelled
	Timestamp time.Time `json:"timestamp"` // when the task became final
	Data      data      `json:"data"`
}

type data struct {
	TaskID       string            `json:"task_id"`
	Tenant       string            `json:"tenant,omitempty"` // whose task it is; absent: the default tenant's
	State        task.State        `json:"state"`
	Version      uint64            `json:"version"` // in which the task became final
	Answer       *string           `json:"answer,omitempty"`
	Reasoning    string            `json:"reasoning,omitempty"`
	Warning      string            `json:"warning,omitempty"`
	Incomplete   task.Incomplete   `json:"incomplete,omitempty"`
	HasReport    bool              `json:"has_report,omitempty"`
	Status       int               `json:"status_code,omitempty"` // of the engine's answer to a request
	Response     json.RawMessage   `json:"response,omitempty"`    // that answer
	FinishReason string            `json:"finish_reason,omitempty"`
	Model        string            `json:"model,omitempty"`
	PromptTokens int               `json:"prompt_tokens,omitempty"` // of all steps
	OutputTokens int               `json:"completion_tokens,omitempty"`
	DataSHA256   string            `json:"data_sha256,omitempty"`
	Error        *task.Failure     `json:"error,omitempty"`
	Attempts     uint32            `json:"attempts"`
	CreatedAt    time.Time         `json:"created_at"`
	EndedAt      time.Time         `json:"ended_at"`
	Metadata     map[string]string `json:"metadata,omitempty"`
	Citations    []task.Citation   `json:"citations,omitempty"`
}

// TenantField returns the field "tenant" of a webhook about the entity with this qualified id. It
// is empty for the default tenant.
func TenantField(id string) string {
	if name := tenant.Of(id); name != tenant.Default {
		return name
	}
	return ""
}

// EventBody builds the body of a webhook in the format of OpenAI's events.
func EventBody(id, eventType string, at time.Time, data any) ([]byte, error) {
	return json.Marshal(struct {
		ID        string `json:"id"`
		Object    string `json:"object"`
		CreatedAt int64  `json:"created_at"`
		Type      string `json:"type"`
		Data      any    `json:"data"`
	}{id, "event", at.Unix(), eventType, data})
}

// Body builds what is posted for a final task. It is pure, and the same at every try: what later
// facts change (tries of the callback, and the version they bring) is left out.
func Body(id string, r task.Record) ([]byte, error) {
	if !r.State.Final() {
		return nil, fault.New(fault.Invalid, "callback.body", id, "the task is %v, not final", r.State)
	}
	v := result.Of(tenant.Bare(id), &r, false)
	d := data{TaskID: v.ID, Tenant: TenantField(id), State: v.State, Version: r.Version - uint64(r.CallbackTries), Attempts: v.Attempt,
		FinishReason: v.Finish, CreatedAt: v.CreatedAt.UTC(), EndedAt: r.EndedAt.UTC(), Metadata: v.Metadata, HasReport: v.HasReport,
		// A callback does not count the tokens of answers that did not match their response_format.
		PromptTokens: v.Usage.PromptTokens - r.Lost.Prompt, OutputTokens: v.Usage.CompletionTokens - r.Lost.Output}
	d.Citations = v.Citations
	var last task.Answer
	if n := len(r.Answers); n > 0 {
		last = r.Answers[n-1]
	}
	d.Model, d.DataSHA256 = last.Model, last.DataSHA256 // A callback has only the model that the engine named.
	switch v.State {
	case task.Completed:
		d.Answer, d.Reasoning, d.Warning, d.Incomplete = &v.Answer, v.Reasoning, v.Warning, v.Incomplete
		d.Status, d.Response = last.Status, last.Body
	case task.Failed:
		d.Error = r.Error // Unlike v.Error, it contains the engine's response.
	}
	b, err := json.Marshal(message{Type: "task." + r.State.String(), Timestamp: d.EndedAt, Data: d})
	return bytes.ToValidUTF8(b, []byte("\uFFFD")), err // an engine's response is there as it was
}
