package engine

import (
	"context"
	"encoding/json"
	"time"

	"github.com/open-autoglm/autoglm/actors/task"
)

// Engine answers one conversation at a time; an inference actor calls it from as
// many goroutines as its concurrency limit allows. Implementations: HTTP (any
// OpenAI-compatible URL, glm-worker's unix socket too) and Echo (in process, for
// benchmarks and tests).
type Engine interface {
	// Name is short and unique on this node: "embedded-0", "echo", "vllm.internal:8000".
	Name() string

	// Models lists what the engine serves now; nil when it cannot be asked (then
	// a fault tells why). An engine that serves whatever it is asked for returns ["*"].
	Models(ctx context.Context) ([]string, error)

	// Do answers one request. Errors carry a fault.Kind: Timeout and Unavailable (the
	// engine or its connection died), Overloaded (429, 503: slow down), Invalid, TooLarge,
	// NotFound, Refused (will fail the same way again).
	Do(ctx context.Context, r *Request) (*Response, error)
}

// Known is what an engine serves as far as that is sure without asking it; nil: it must be asked.
func Known(e Engine) []string {
	if k, ok := e.(interface{ Known() []string }); ok {
		return k.Known()
	}
	return nil
}

// keeps is how many prompts an engine's prefix cache holds; 0 where it has room for many, or does not say.
func keeps(e Engine) int {
	if k, ok := e.(interface{ Keeps() int }); ok {
		return k.Keeps()
	}
	return 0
}

// Message is one turn, as in the OpenAI chat API: the task's own.
type Message = task.Message

// Request is what an engine is asked.
type Request struct {
	Model       string
	Messages    []Message
	MaxTokens   int      // 0: the engine's own limit
	Temperature *float64 // nil: 0, or what the engine's settings say
	TopP        *float64
	Seed        *int64
	Stop        []string
	Format      json.RawMessage // OpenAI response_format, or nil
	Key         string          // "task/attempt", of a second run "task/attempt.2", sent as X-Request-Id: for the engine's logs
	Trace       string          // W3C traceparent, sent as it is; "": none
	TraceState  string          // W3C tracestate beside it
	Baggage     string          // W3C baggage of the client

	ReasoningEffort string                     // one of task.ReasoningEfforts; "": what the engine's settings say
	Params          map[string]json.RawMessage // further fields of the request; read only
	Timed           bool                       // The caller limits the time of the request, so HTTPTimeout does not apply.
	Choices         task.Choices               // fields of the answer that need log-probabilities

	// Of a whole OpenAI request, in place of the messages and all settings: where it goes, and what is sent, with Model in it
	// already. Raw nil: chat.
	Endpoint string
	Raw      json.RawMessage

	Tool *task.Call // in place of all but Model and Trace: what package tool runs

	// Defaults.prepare sets these two.
	defaults Defaults
	format   outputFormat
}

// Response is what an engine said.
type Response struct {
	Text         string
	Reasoning    string // the thinking of the model, which is not in Text
	FinishReason string // stop, length, …
	Model        string
	PromptTokens int
	OutputTokens int
	RetryAfter   time.Duration // with an Overloaded error only, as the engine asked

	Status int             // of a Raw request; 200
	Raw    json.RawMessage // the whole answer to it, on one line; Text is empty then

	Details  json.RawMessage // of a flow; see task.Answer
	Identity string          // of a flow: those of the models that answered its subtasks

	Warning   string // what may be wrong with the answer
	Truncated bool   // the engine read less than the whole prompt

	cached   int // of PromptTokens, or beside them: engines differ
	thoughts int // of OutputTokens: those of reasoning, which may not be in the answer

	described []Message // the messages as sent, if they had the description of a response_format

	confidence map[string]float64 // in the fields of Request.Choices
}
