package engine

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/actors/format/jsonschema"
	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/actors/metrics"
	"github.com/open-autoglm/autoglm/actors/outbound/fetch"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// schemasMax bounds the compiled schemas kept, in their Size together: some 60 MB. Past it all are dropped at once.
const schemasMax = 200_000

// Runner does the parts of one attempt: Prepare fetches the data, Ask asks the
// engine, Check holds the answer against its promised form. They are apart because
// only Ask says something about the engine, and only Ask needs its slot. It is safe
// for many goroutines.
type Runner struct {
	Fetch   func(ctx context.Context, url string) (fetch.Data, error)
	DataMax func() int64 // bytes that Fetch gives at most; nil: fetch.SizeMax
	Learn   func(model string, ms []Message, promptTokens, outputTokens int)
	Meter   *metrics.Meter
	Now     func() time.Time

	mu      sync.Mutex
	schemas map[schemaUse]*jsonschema.Schema
	size    int // of schemas; <= schemasMax but for the newest
	kept    keptData
}

// Prepare makes the request of one attempt: the conversation, with the data of its
// data_url. models is what the engine serves. Errors are of the task or its data,
// never of the engine.
func (r *Runner) Prepare(ctx context.Context, models []string, w *task.Work) (*Request, task.Answer, error) {
	spec := w.Record.Spec
	a := task.Answer{}
	if len(spec.Request) > 0 {
		q := &Request{Model: modelOf(w.Record.Model, models), Endpoint: spec.EndpointOr(), Key: keyOf(w), Trace: w.Record.Trace, TraceState: w.Record.TraceState, Baggage: w.Record.Baggage}
		var err error
		q.Raw, err = task.RequestFor(spec.Request, q.Model)
		return q, a, err
	}
	ask, err := w.Record.Ask(nil)
	if needs := errors.Is(err, task.ErrNeedsData); err != nil && !needs {
		return nil, a, err
	} else if needs || spec.DataURL != "" && ask.DataAt >= 0 {
		d, err := r.data(ctx, w)
		if err != nil {
			return nil, a, err
		}
		a.DataSHA256, a.DataBytes = d.SHA256, d.Bytes
		if ask, err = w.Record.Ask(&d.Text); err != nil {
			return nil, a, err
		}
		if ask.DataAt >= 0 {
			ask.Messages[ask.DataAt].Content = fetch.Compose(ask.Messages[ask.DataAt].Content, d)
		}
	}
	a.Part = ask.Part
	model := modelOf(w.Record.Lane().Model, models)
	if ask.Tool != nil {
		ask.Tool.Key, ask.Tool.Tenant = task.ToolKey(w.ID, ask.Tool.Question), tenant.Of(w.ID)
		if flow := ask.Tool.Flow; flow != nil {
			flow.Work, flow.DataSHA256 = w, a.DataSHA256
		}
		return &Request{Model: model, Tool: ask.Tool, Trace: w.Record.Trace}, a, nil
	}
	return &Request{
		Model: model, Messages: ask.Messages, MaxTokens: ask.MaxTokens, Temperature: ask.Temperature, TopP: spec.TopP,
		Seed: spec.Seed, Stop: spec.Stop, Format: ask.Format, Key: keyOf(w), Trace: w.Record.Trace, TraceState: w.Record.TraceState, Baggage: w.Record.Baggage,
		ReasoningEffort: ask.ReasoningEffort, Params: ask.Params, Choices: w.Record.Choices(),
	}, a, nil
}

// keyOf names a run for the engine's logs.
func keyOf(w *task.Work) string {
	if w.IsSecond() {
		return fmt.Sprintf("%s/%d.2", w.ID, w.Attempt)
	}
	return fmt.Sprintf("%s/%d", w.ID, w.Attempt)
}

// Ask puts a prepared request to the engine and fills the answer in. Errors are the
// engine's.
func (r *Runner) Ask(ctx context.Context, e Engine, q *Request, w *task.Work, a *task.Answer) error {
	a.StartedAt = r.Now()
	if !w.IsSecond() {
		waited := a.StartedAt.Sub(w.Record.NotBefore)
		r.Meter.Observe(metrics.PhaseQueue, waited)
		if w.Attempt == 1 {
			r.Meter.Tenants.Started(tenant.Of(w.ID), waited)
		}
	}
	res, err := e.Do(ctx, q)
	switch {
	case err != nil && q.Tool != nil:
		return err // it names the tool
	case err != nil:
		return fmt.Errorf("engine %s: %w", e.Name(), err)
	}
	a.EndedAt = r.Now()
	r.Meter.Observe(metrics.PhaseRun, a.EndedAt.Sub(a.StartedAt))
	a.Status, a.Body, a.Reasoning, a.Details = res.Status, res.Raw, res.Reasoning, res.Details
	a.Text, a.FinishReason, a.Model, a.PromptTokens, a.OutputTokens = res.Text, res.FinishReason, res.Model, res.PromptTokens, res.OutputTokens
	a.Identity = res.Identity
	a.Confidence = res.confidence
	if a.Warning = res.Warning; res.Truncated {
		r.Meter.Truncated.WithLabelValues(e.Name()).Inc()
	}
	if r.Learn != nil && q.Tool == nil {
		counted := q.Messages
		if res.described != nil {
			counted = res.described
		}
		r.Learn(w.Record.Lane().Model, counted, res.PromptTokens, res.OutputTokens)
	}
	return nil
}

// modelOf names the model to an engine that serves these.
func modelOf(queue string, models []string) string {
	if queue == task.AnyModel && len(models) > 0 && models[0] != "*" && !slices.Contains(models, queue) {
		return models[0]
	}
	return queue
}

// Check holds an answer against the promised form. An engine that cannot keep to a
// form may do so at another try, so the kind is Malformed, which is retried. Check
// replaces an answer that has its JSON in a Markdown code block with that JSON.
func (r *Runner) Check(format json.RawMessage, a *task.Answer) error {
	if len(format) == 0 || stopped(a.Body) {
		return nil
	}
	form, object, err := r.schema(schemaUse{string(format), len(a.Body) > 0})
	if err != nil || form == nil && !object {
		return err
	}
	a.Text = unfenced(a.Text)
	bad := func(text string, err error) error {
		cut := finishOf(a.FinishReason) == finishCut
		short := cut && unfinished(strings.TrimPrefix(strings.TrimSpace(text), "```json"))
		if short {
			err = fmt.Errorf("it ended after %d tokens because of the length limit; the prompt had %d tokens", a.OutputTokens, a.PromptTokens)
		}
		f := fault.New(fault.Malformed, "infer.check", "", "the answer does not match response_format: %w", err)
		broken := &task.BrokenForm{Text: text, Cut: cut, PromptTokens: a.PromptTokens, OutputTokens: a.OutputTokens}
		broken.Err = f.WithRemedy("use an engine with structured output, or a simpler schema")
		switch {
		case short: // by max_tokens, or by the end of the context: engines say the same of both
			broken.Err = f.WithRemedy("raise max_tokens. If prompt and answer fill the engine's context, shorten the prompt or use a longer context")
		case broken.Cut:
			broken.Err = f.WithRemedy("raise max_tokens: the answer was truncated")
		}
		return broken
	}
	switch text, err := broken(form, a.Contents()); {
	case errors.Is(err, jsonschema.ErrTooMuch): // the engine has nothing to repair
		return fault.New(fault.Malformed, "infer.check", "", "the answer cannot be checked: %w", err).
			WithRemedy("use a simpler response_format, with fewer alternatives and smaller patterns, or ask for a shorter answer")
	case err != nil:
		return bad(text, err)
	}
	return nil
}

// stopped tells whether a whole answer has a choice that something else than the model ended, as max_tokens does. Its client gets it as it is: so it would from
// OpenAI, and another try would end there, too.
func stopped(body json.RawMessage) bool {
	var a struct {
		Choices []rawChoice `json:"choices"`
	}
	return len(body) > 0 && json.Unmarshal(body, &a) == nil &&
		slices.ContainsFunc(a.Choices, func(c rawChoice) bool { return finishOf(string(c.FinishReason)) != finishDone })
}

// unfinished tells whether text is the beginning of some JSON.
func unfinished(text string) bool {
	err := json.NewDecoder(strings.NewReader(text)).Decode(new(json.RawMessage))
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// broken returns the first text that does not keep to the form, and why; without a schema each must be a JSON object.
func broken(form *jsonschema.Schema, texts []string) (string, error) {
	if form == nil {
		for _, text := range texts {
			if err := isObject(text); err != nil {
				return text, err
			}
		}
		return "", nil
	}
	err := form.Check(texts...)
	m, ok := errors.AsType[*jsonschema.Mismatch](err)
	if !ok {
		return "", err
	}
	if syntax := parse.Broken([]byte(m.Text), m.Err); syntax != nil {
		return m.Text, errors.New(fault.Plain(syntax))
	}
	return m.Text, jsonschema.Words(m.Err)
}

func isObject(text string) error {
	var raw json.RawMessage
	err := json.Unmarshal([]byte(text), &raw)
	if syntax := parse.Broken([]byte(text), err); syntax != nil {
		return errors.New(fault.Plain(syntax))
	}
	if err == nil && !strings.HasPrefix(strings.TrimSpace(text), "{") {
		err = errors.New("it is not a JSON object")
	}
	return err
}

// schemaUse identifies a compiled schema. For a whole request, the keyword "format" is only an
// annotation, as in the standard. For other tasks it is checked.
type schemaUse struct {
	format       string // the response_format
	wholeRequest bool
}

func (r *Runner) schema(use schemaUse) (s *jsonschema.Schema, object bool, err error) {
	r.mu.Lock()
	s, ok := r.schemas[use]
	r.mu.Unlock()
	if ok && s != nil {
		return s, false, nil
	}
	var options []jsonschema.Option
	if !use.wholeRequest {
		options = append(options, jsonschema.AssertFormats)
	}
	f, s, err := task.CompileFormat(json.RawMessage(use.format), options...)
	if err != nil || s == nil {
		return nil, f.Type == "json_object", err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.schemas == nil || r.size+s.Size() > schemasMax {
		r.schemas, r.size = map[schemaUse]*jsonschema.Schema{}, 0
	}
	r.size += s.Size()
	r.schemas[use] = s
	return s, false, nil
}
