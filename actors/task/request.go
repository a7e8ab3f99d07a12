package task

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// The endpoints of OpenAI's API that a request may be for.
const (
	EndpointChat        = "/v1/chat/completions"
	EndpointCompletions = "/v1/completions"
	EndpointEmbeddings  = "/v1/embeddings"
	EndpointResponses   = "/v1/responses"
)

// Endpoints returns all of them.
func Endpoints() []string {
	return []string{EndpointChat, EndpointCompletions, EndpointEmbeddings, EndpointResponses}
}

// RequestMax bounds a request's body, in bytes: images travel in it. A record with it must fit in WorkMax.
const RequestMax = 4 << 20

// EndpointOr is what an engine is asked by: a request's endpoint, chat for all other tasks.
func (s *Spec) EndpointOr() string {
	if s.Endpoint == "" {
		return EndpointChat
	}
	return s.Endpoint
}

// ModelOr is whose queue the task waits in: the spec's model, else its request's, else def.
func (s *Spec) ModelOr(def string) string {
	if s.Model != "" {
		return s.Model
	}
	if len(s.Request) > 0 {
		if m, err := RequestModel(s.Request); err == nil && m != "" {
			return m
		}
	}
	return def
}

// FormatOr is the form that the answer was promised in: the spec's, or that of a request to the chat endpoint. Of a
// request only what can be checked counts: what else an engine knows is between the client and the engine.
func (s *Spec) FormatOr() json.RawMessage {
	if len(s.Request) == 0 || s.EndpointOr() != EndpointChat {
		return s.Format
	}
	var f struct {
		Type string `json:"type"`
	}
	fields, err := RequestFields(s.Request)
	if err != nil {
		return nil
	}
	raw := fields["response_format"]
	if json.Unmarshal(raw, &f) != nil || f.Type != "json_object" && f.Type != "json_schema" {
		return nil
	}
	return raw
}

// RequestModel returns the model that a request's body names, "" when it names none.
func RequestModel(body json.RawMessage) (string, error) {
	fields, err := RequestFields(body)
	if err != nil {
		return "", err
	}
	raw, ok := fields["model"]
	if !ok || string(raw) == "null" {
		return "", nil
	}
	var m string
	if err := json.Unmarshal(raw, &m); err != nil {
		return "", fault.New(fault.Invalid, "task.validate", "request.model", "is not a string")
	}
	return m, nil
}

// RequestFields reads a body's top level, if the body is within the limits. Names count as they are written: a map has no opinion about upper case.
func RequestFields(body json.RawMessage) (map[string]json.RawMessage, error) {
	if len(body) > RequestMax {
		return nil, fault.New(fault.TooLarge, "task.validate", "request", "has %d bytes, the limit is %d", len(body), RequestMax)
	}
	if parse.Entries(body, reflect.TypeFor[map[string]json.RawMessage](), EntriesMax) != nil {
		return nil, fault.New(fault.TooLarge, "task.validate", "request", "has more than %d fields", EntriesMax)
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(body, &fields); err != nil || fields == nil {
		return nil, fault.New(fault.Invalid, "task.validate", "request", "is not a JSON object")
	}
	return fields, nil
}

// validateRequest checks what needs no engine: the engine judges the rest.
func (s *Spec) validateRequest() error {
	bad := func(field, format string, args ...any) *fault.Error {
		return fault.New(fault.Invalid, "task.validate", field, format, args...)
	}
	if len(s.Request) == 0 {
		if s.Endpoint != "" {
			return bad("endpoint", "works only with request").WithRemedy("put the body into request, or remove endpoint")
		}
		return nil
	}
	if !slices.Contains(Endpoints(), s.EndpointOr()) {
		return bad("endpoint", "is %q: use one of %s", s.Endpoint, strings.Join(Endpoints(), ", "))
	}
	fields, err := RequestFields(s.Request)
	if err != nil {
		return err
	}
	for field, given := range map[string]bool{"system": s.System != "", "steps": len(s.Steps) > 0, "data_url": s.DataURL != "", "max_tokens": s.MaxTokens != 0,
		"temperature": s.Temperature != nil, "top_p": s.TopP != nil, "seed": s.Seed != nil, "stop": len(s.Stop) > 0,
		"response_format": len(s.Format) > 0, "repair": s.Repair != nil,
		"reasoning_effort": s.ReasoningEffort != "", "params": len(s.Params) > 0} {
		if given {
			return bad(field, "cannot be combined with request: set it in the request itself")
		}
	}
	if !utf8.Valid(s.Request) {
		return bad("request", "is not UTF-8")
	}
	for name, v := range fields {
		if strings.EqualFold(name, "stream") && string(v) != "false" && string(v) != "null" { // some engines are not strict about case
			return bad("request.stream", "is %s: streaming is not supported for tasks", v).WithRemedy("remove it")
		}
	}
	m, err := RequestModel(s.Request)
	if err != nil {
		return err
	}
	if err := checkModelName(m, "request.model"); err != nil {
		return err
	}
	form := s.FormatOr()
	if len(form) > SchemaMax {
		return bad("request.response_format", "has %d bytes, the limit is %d", len(form), SchemaMax)
	}
	return validateFormat(form, "response_format")
}

func checkModelName(name, field string) error {
	if len(name) > IDMax || !utf8.ValidString(name) || strings.ContainsFunc(name, func(r rune) bool { return r < ' ' || r == 0x7f }) {
		return fault.New(fault.Invalid, "task.validate", field, "must be at most %d bytes of UTF-8 text without control characters", IDMax)
	}
	return nil
}

// RequestFor returns body as it goes to an engine that calls the model so: as it is, but for "model".
func RequestFor(body json.RawMessage, model string) (json.RawMessage, error) {
	name, err := json.Marshal(model)
	if err != nil {
		return nil, err
	}
	return WithField(body, "model", name)
}

// Content returns the text of an answer without the thinking, also of an answer that is a whole
// body. It returns "" if there is no text, as for embeddings.
func (a *Answer) Content() string {
	answer, _ := a.split()
	return answer
}

// split returns the text and the thinking of an answer. Of a whole body it reads the first choice.
func (a *Answer) split() (answer, thinking string) {
	if len(a.Body) == 0 {
		return a.Text, a.Reasoning
	}
	replies := a.replies()
	if len(replies) == 0 {
		return "", ""
	}
	return replies[0].Split(IncompleteOf(a.FinishReason) == CutOff, true)
}

// Contents returns the texts of an answer as the client gets them: one, unless a request asked for
// several. A choice without content, such as a tool call or a refusal, is left out.
func (a *Answer) Contents() (texts []string) {
	if len(a.Body) == 0 {
		return []string{a.Text}
	}
	for _, m := range a.replies() {
		texts = append(texts, m.Content.Text)
	}
	return texts
}

// replies reads the messages with content from a whole body of any endpoint.
func (a *Answer) replies() (all []Reply) {
	var body struct {
		Choices []struct {
			Text    *string `json:"text"`
			Message Reply   `json:"message"`
		} `json:"choices"`
		Output []struct {
			Type    string        `json:"type"`
			Content []contentPart `json:"content"`
		} `json:"output"`
	}
	if json.Unmarshal(a.Body, &body) != nil {
		return nil
	}
	for _, c := range body.Choices {
		switch {
		case c.Message.Content.Set:
			all = append(all, c.Message)
		case c.Text != nil:
			all = append(all, Reply{Content: Content{Text: *c.Text}})
		}
	}
	var parts []contentPart
	for _, o := range body.Output {
		for _, p := range o.Content {
			if o.Type == "reasoning" {
				p.Type = o.Type
			}
			parts = append(parts, p)
		}
	}
	if len(body.Output) > 0 {
		text, thinking := joinParts(parts)
		all = append(all, Reply{Content: Content{Text: text, Thinking: thinking}})
	}
	return all
}
