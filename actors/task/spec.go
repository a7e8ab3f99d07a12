package task

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/actors/outbound/egress"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Limits of one task as submitted. A client gets the name of the limit it broke.
const (
	IDMax        = 256     // bytes of task_id
	PromptMax    = 1 << 20 // bytes of prompt, system, messages and steps together
	MessagesMax  = 256     // messages of one conversation
	StepsMax     = 64      // follow-up prompts
	URLMax       = 4096    // bytes
	MetadataMax  = 32      // pairs
	MetaKeyMax   = 64      // bytes
	MetaValueMax = 512     // bytes
	SchemaMax    = 64 << 10
	StopMax      = 4 // stop strings, as in the OpenAI API
	AttemptsMax  = 100
	PriorityMax  = 9 // 0 runs first
)

// Spec is a task as its client describes it. It is journaled once and never changes. rowWriter writes each field.
type Spec struct {
	ID          string            `json:"task_id,omitempty" doc:"Your id for the task, which must be unique. Empty: a new UUIDv7. Submitting the same id and body again creates no second task." maxLength:"256"`
	Prompt      string            `json:"prompt,omitempty" doc:"A single user message. Set one of prompt, messages and request."`
	Messages    []Message         `json:"messages,omitempty" doc:"A conversation in the format of OpenAI's chat API."`
	Endpoint    string            `json:"endpoint,omitempty" doc:"API path for request, like \"/v1/embeddings\". Empty: \"/v1/chat/completions\"." enum:"/v1/chat/completions,/v1/completions,/v1/embeddings,/v1/responses"`
	Request     json.RawMessage   `json:"request,omitempty" doc:"Complete body of a request in OpenAI's format, instead of prompt and messages. It is sent to the engine unchanged, except for the name of the model."`
	System      string            `json:"system,omitempty" doc:"System message, sent before prompt."`
	Steps       Steps             `json:"steps,omitempty" doc:"Follow-up questions. Each is a user message, or an object with a template, and is sent after the answer to the previous one. After a crash, the task continues after the last completed step. If all steps are objects, prompt is optional."`
	Model       string            `json:"model,omitempty" doc:"Name of the model. Empty: the node's default model."`
	MaxTokens   int               `json:"max_tokens,omitempty" doc:"Maximum number of tokens of an answer. 0: the engine decides." minimum:"0"`
	Temperature *float64          `json:"temperature,omitempty" doc:"Sampling temperature. 0 (the default): the most likely answer." minimum:"0" maximum:"2"`
	TopP        *float64          `json:"top_p,omitempty" minimum:"0" maximum:"1"`
	Seed        *int64            `json:"seed,omitempty"`
	Stop        []string          `json:"stop,omitempty" maxItems:"4"`
	Format      json.RawMessage   `json:"response_format,omitempty" doc:"Required format of the answer, as in OpenAI's API: {\"type\":\"json_schema\",\"json_schema\":{\"name\":...,\"schema\":{...}}}, {\"type\":\"json_object\"} or {\"type\":\"text\"}."`
	Repair      *int              `json:"repair,omitempty" doc:"How often the engine may correct an answer that does not match response_format before the attempt counts as failed. Default: 1." minimum:"0" maximum:"5"`
	DataURL     string            `json:"data_url,omitempty" doc:"http(s) or file URL of text, CSV or JSON. The data is appended to the prompt, or used by steps. It is downloaded for each attempt that needs it."`
	CallbackURL string            `json:"callback_url,omitempty" doc:"URL that receives a signed POST request (Standard Webhooks) when the task has ended."`
	Priority    *Priority         `json:"priority,omitempty" doc:"Priority: 0 runs first, 9 last. high is 2, normal 5 (the default), low 8." minimum:"0" maximum:"9"`
	Timeout     Duration          `json:"timeout,omitempty" doc:"Time limit of one attempt, like \"90s\". Empty: the attempt continues while its engine makes progress, unless the node sets task.timeout."`
	Deadline    *time.Time        `json:"deadline,omitempty" doc:"The task fails if it has not ended by this time."`
	NotBefore   *time.Time        `json:"not_before,omitempty" doc:"The task does not start before this time."`
	Retry       *Retry            `json:"retry,omitempty"`
	Metadata    map[string]string `json:"metadata,omitempty" doc:"Your own data. It is returned with the task and can be used as a filter."`
	RetryOf     string            `json:"retry_of,omitempty" doc:"Id of the failed task that this one retries. POST /v1/dead/retry sets it." maxLength:"256"`

	ReasoningEffort string                     `json:"reasoning_effort,omitempty" doc:"How much the model thinks before it answers; none switches thinking off. Empty: the engine's default." enum:"none,minimal,low,medium,high,xhigh,max"`
	Params          map[string]json.RawMessage `json:"params,omitempty" doc:"Further fields of the request to the engine, like {\"top_k\":20}. null removes a default of the engine's settings."`

	Checks *Checks `json:"checks,omitempty" doc:"Conditions that the last answer must meet. An answer that does not is repaired."`

	Confidence Choices `json:"confidence,omitempty" doc:"Fields of the last answer with their choices. Each gets a field NAME_confidence."`

	Report *Report `json:"report,omitempty" doc:"Answer the prompt with a report about tables, in which every number is computed."`

	Collection string `json:"collection,omitempty" doc:"Answer the prompt from the documents of this collection, with citations."`
}

// Message is one turn of a conversation.
type Message struct {
	Role    string `json:"role" enum:"system,user,assistant"`
	Content string `json:"content"`
}

// Retry says how often and how slowly failed attempts are repeated.
type Retry struct {
	Attempts   int      `json:"attempts,omitempty" doc:"Maximum number of attempts, including the first. 0: the node's default." minimum:"0" maximum:"100"`
	BackoffMin Duration `json:"backoff_min,omitempty" doc:"Delay after the first failure. It doubles after each failure, with jitter."`
	BackoffMax Duration `json:"backoff_max,omitempty" doc:"Maximum delay between attempts."`
}

// PriorityOr returns the priority, or PriorityDefault when the client gave none.
func (s *Spec) PriorityOr() int {
	if s.Priority == nil {
		return PriorityDefault
	}
	return int(*s.Priority)
}

// Bytes is what the task keeps of its client's words, for quotas.
func (s *Spec) Bytes() int {
	n := len(s.Prompt) + len(s.System) + len(s.Request) + len(s.Format) + paramsSize(s.Params) + s.Report.size()
	n += s.Checks.size() + s.Confidence.size()
	for _, m := range s.Messages {
		n += len(m.Content)
	}
	for i := range s.Steps {
		n += s.Steps[i].size()
	}
	for k, v := range s.Metadata {
		n += len(k) + len(v)
	}
	return n
}

// PriorityDefault is the priority of a task that names none.
const PriorityDefault = 5

// Validate checks every bound that needs nothing but the Spec itself, and returns
// an Invalid or TooLarge fault that names the field and the remedy.
func (s *Spec) Validate() error {
	_, err := s.Check()
	return err
}

// Check is Validate, and says how much work the task's templates were: see Effort.
func (s *Spec) Check() (work int, err error) {
	if err := s.checkFields(); err != nil {
		return 0, err
	}
	return s.checkTemplates()
}

// checkFields is Validate without the templates.
func (s *Spec) checkFields() error {
	bad := func(field, format string, args ...any) error {
		return fault.New(fault.Invalid, "task.validate", field, format, args...)
	}
	if string(s.Request) == "null" { // as programs write a field that they leave out
		s.Request = nil
	}
	if len(s.ID) > IDMax {
		return bad("task_id", "has %d bytes, the limit is %d", len(s.ID), IDMax)
	}
	if s.ID == "." || s.ID == ".." {
		return bad("task_id", "is %q, which cannot be used in a URL: use another id", s.ID)
	}
	if !utf8.ValidString(s.ID) || strings.ContainsFunc(s.ID, func(r rune) bool { return r < ' ' || r == '/' || r == 0x7f }) {
		return bad("task_id", "must be UTF-8 text without control characters and without a slash")
	}
	if err := checkModelName(s.Model, "model"); err != nil {
		return err
	}
	if len(s.RetryOf) > IDMax || !utf8.ValidString(s.RetryOf) {
		return bad("retry_of", "must be UTF-8 text of at most %d bytes", IDMax)
	}
	switch {
	case !s.asksFirst() && (len(s.Steps) == 0 || s.Steps[0].plain()):
		return bad("prompt", "is missing: set prompt, messages or request, or use steps that are objects")
	case len(s.Request) > 0 && (s.Prompt != "" || len(s.Messages) > 0):
		return bad("request", "cannot be combined with prompt and messages: use only one of them")
	case s.Prompt != "" && len(s.Messages) > 0:
		return bad("prompt", "and messages cannot be combined: use only one of them")
	case s.System != "" && len(s.Messages) > 0:
		return bad("system", "works only with prompt: with messages, use a first message with the role \"system\"")
	case len(s.Messages) > MessagesMax:
		return bad("messages", "has %d entries, the limit is %d", len(s.Messages), MessagesMax)
	case len(s.Steps) > StepsMax:
		return bad("steps", "has %d entries, the limit is %d", len(s.Steps), StepsMax)
	}
	size := len(s.Prompt) + len(s.System) + s.Report.size() + s.Checks.size()
	for i, m := range s.Messages {
		if m.Role != "system" && m.Role != "user" && m.Role != "assistant" {
			return bad(fmt.Sprintf("messages[%d].role", i), "is %q: use system, user or assistant", m.Role)
		}
		size += len(m.Content)
	}
	if len(s.Messages) > 0 && size == 0 {
		return bad("messages", "are empty: no message has content")
	}
	for i := range s.Steps {
		size += s.Steps[i].size()
	}
	if size > PromptMax {
		return fault.New(fault.TooLarge, "task.validate", "prompt", "has %d bytes, including system, messages and steps; the limit is %d: use data_url for long input", size, PromptMax)
	}
	switch {
	case s.MaxTokens < 0:
		return bad("max_tokens", "is %d: it cannot be negative", s.MaxTokens)
	case s.Temperature != nil && !(*s.Temperature >= 0 && *s.Temperature <= 2):
		return bad("temperature", "is %g: use 0 to 2", *s.Temperature)
	case s.TopP != nil && !(*s.TopP > 0 && *s.TopP <= 1):
		return bad("top_p", "is %g: use more than 0 and at most 1", *s.TopP)
	case len(s.Stop) > StopMax:
		return bad("stop", "has %d strings, the limit is %d", len(s.Stop), StopMax)
	case s.Priority != nil && !s.Priority.Valid():
		return s.Priority.Check()
	case s.Timeout < 0:
		return bad("timeout", "is negative")
	case s.Deadline != nil && s.NotBefore != nil && !s.Deadline.After(*s.NotBefore):
		return bad("deadline", "is not after not_before: the task could never run")
	case len(s.Metadata) > MetadataMax:
		return bad("metadata", "has %d pairs, the limit is %d", len(s.Metadata), MetadataMax)
	case len(s.Format) > SchemaMax:
		return bad("response_format", "has %d bytes, the limit is %d", len(s.Format), SchemaMax)
	}
	for k, v := range s.Metadata {
		if k == "" || len(k) > MetaKeyMax || len(v) > MetaValueMax {
			return bad("metadata", "key %.20q: keys have 1 to %d bytes, values at most %d", k, MetaKeyMax, MetaValueMax)
		}
	}
	if r := s.Retry; r != nil {
		if r.Attempts < 0 || r.Attempts > AttemptsMax {
			return bad("retry.attempts", "is %d: use 1 to %d", r.Attempts, AttemptsMax)
		}
		if r.BackoffMin < 0 || r.BackoffMax < 0 || (r.BackoffMax > 0 && r.BackoffMin > r.BackoffMax) {
			return bad("retry.backoff_min", "must be positive and at most backoff_max")
		}
	}
	if err := s.checkParams(); err != nil {
		return err
	}
	if err := checkURL(s.CallbackURL, "callback_url", "http", "https"); err != nil {
		return err
	}
	if err := checkURL(s.DataURL, "data_url", "http", "https", "file"); err != nil {
		return err
	}
	if err := validateFormat(s.Format, "response_format"); err != nil {
		return err
	}
	if err := s.validateSteps(); err != nil {
		return err
	}
	if err := s.validateDataTools(); err != nil {
		return err
	}
	if err := s.validateQuestion(); err != nil {
		return err
	}
	if err := cmp.Or(s.validateChecks(), s.validateConfidence()); err != nil {
		return err
	}
	if err := s.validateReport(); err != nil {
		return err
	}
	return s.validateRequest()
}

// MayRead refuses a data_url that is not for the tenant of a task: the files of a node are the operator's.
func (s *Spec) MayRead(whose string) error { return MayReadURL(s.DataURL, "data_url", whose) }

func checkURL(raw, field string, schemes ...string) error {
	if raw == "" {
		return nil
	}
	if len(raw) > URLMax {
		return fault.New(fault.Invalid, "task.validate", field, "has %d bytes, the limit is %d", len(raw), URLMax)
	}
	u, _, err := egress.ParseURL(raw)
	if err != nil {
		return fault.New(fault.Invalid, "task.validate", field, "%w", err)
	}
	for _, s := range schemes {
		if u.Scheme != s || s != "file" && u.Host == "" {
			continue
		}
		if s != "file" {
			if err := egress.CheckURL(u, "task.validate"); err != nil { // it would be refused each time that it is tried
				return fault.New(fault.Invalid, "task.validate", field, "cannot be used: %s", fault.Plain(err)).WithRemedy("%s", fault.RemedyOf(err))
			}
		}
		return nil
	}
	for i, s := range schemes {
		schemes[i] = s + "://"
	}
	return fault.New(fault.Invalid, "task.validate", field, "is %.100q: start it with %s", raw, strings.Join(schemes, " or "))
}

// Duration is a time.Duration written as "90s", "1h30m" or "7d"; a JSON number is seconds.
type Duration time.Duration

// MarshalText writes Go's notation.
func (d Duration) MarshalText() ([]byte, error) { return []byte(time.Duration(d).String()), nil }

// UnmarshalText reads what parse.Duration does.
func (d *Duration) UnmarshalText(b []byte) error {
	v, err := parse.Duration(string(b))
	if err != nil {
		return fault.New(fault.Invalid, "task.duration", "", "is %.40q: %v", b, err)
	}
	*d = Duration(v)
	return nil
}

// UnmarshalJSON also takes a number of seconds, in quotes or not.
func (d *Duration) UnmarshalJSON(b []byte) error {
	var sec float64
	if json.Unmarshal(b, &sec) == nil {
		if sec < 0 || sec > 1e9 {
			return fault.New(fault.Invalid, "task.duration", "", "is %v: use 0 to 1e9 seconds", sec)
		}
		*d = Duration(sec * float64(time.Second))
		return nil
	}
	var s string
	if err := json.Unmarshal(b, &s); err != nil {
		return fault.New(fault.Invalid, "task.duration", "", "is %.40s: use a duration like \"90s\"", b)
	}
	if _, err := strconv.ParseFloat(s, 64); err == nil {
		return d.UnmarshalJSON([]byte(s))
	}
	return d.UnmarshalText([]byte(s))
}
