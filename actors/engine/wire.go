package engine

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// chatRequest is what goes out. Only what was asked for is sent, and params: engines differ in what they
// know, and most refuse what they do not.
type chatRequest struct {
	Model            string          `json:"model,omitempty"`
	Messages         []Message       `json:"messages"`
	MaxTokens        int             `json:"max_tokens,omitempty"`
	CompletionTokens int             `json:"max_completion_tokens,omitempty"`
	Temperature      *float64        `json:"temperature,omitempty"`
	TopP             *float64        `json:"top_p,omitempty"`
	Seed             *int64          `json:"seed,omitempty"`
	Stop             []string        `json:"stop,omitempty"`
	Format           json.RawMessage `json:"response_format,omitempty"`
	Stream           *bool           `json:"stream,omitempty"`
}

// encodeChat writes r as JSON. < > & stay as they are: escaping them only costs bytes.
func encodeChat(buf *bytes.Buffer, r *Request, p params) error {
	enc := json.NewEncoder(buf)
	enc.SetEscapeHTML(false)
	q := chatRequest{Model: r.Model, MaxTokens: r.MaxTokens, Temperature: r.Temperature, TopP: r.TopP, Seed: r.Seed, Stop: r.Stop}
	q.Format, q.Messages = p.applyFormat(r)
	if q.Temperature == nil {
		q.Temperature = p.temperature
	}
	if p.maxTokens == MaxCompletionTokens {
		q.MaxTokens, q.CompletionTokens = 0, r.MaxTokens
	}
	if !p.noStream {
		q.Stream = new(bool)
	}
	further := p.withLogprobs(furtherFields(r, p.refusedSpellings.sent(r)), r)
	for name, value := range further {
		switch name { // the params of a step replace these fields of its task
		case "top_p":
			q.TopP = nil
		case "seed":
			q.Seed = nil
		case "stop":
			q.Stop = nil
		}
		if string(bytes.TrimSpace(value)) == "null" {
			delete(further, name)
		}
	}
	if err := enc.Encode(&q); err != nil || len(further) == 0 {
		return err
	}
	// Join the two objects: remove the end of the first one, and make the start of the second a
	// comma.
	end := buf.Len() - len("}\n")
	buf.Truncate(end)
	if err := enc.Encode(further); err != nil {
		return err
	}
	buf.Bytes()[end] = ','
	return nil
}

// chatResponse is what of an answer is used. Only the choices and their content are read strictly.
type chatResponse struct {
	Model   lenient[string] `json:"model"`
	Choices []struct {
		FinishReason reason          `json:"finish_reason"`
		Logprobs     json.RawMessage `json:"logprobs"`
		Message      struct {
			task.Reply
			Refusal   lenient[string]            `json:"refusal"`
			ToolCalls lenient[[]json.RawMessage] `json:"tool_calls"`
		} `json:"message"`
	} `json:"choices"`
	Usage lenient[usage]  `json:"usage"`
	Error json.RawMessage `json:"error"` // some gateways send it with status 200
}

// usage is what an answer took, in the words of all endpoints.
type usage struct {
	Prompt  count `json:"prompt_tokens"`
	Output  count `json:"completion_tokens"`
	In      count `json:"input_tokens"` // of responses
	Out     count `json:"output_tokens"`
	Details lenient[struct {
		Cached count `json:"cached_tokens"`
	}] `json:"prompt_tokens_details"`
	Thoughts lenient[thoughts] `json:"completion_tokens_details"`
	Thinking lenient[thoughts] `json:"output_tokens_details"` // of responses
}

type thoughts struct {
	Tokens count `json:"reasoning_tokens"`
}

func (u usage) prompt() int { return int(max(u.Prompt, u.In)) }
func (u usage) output() int { return int(max(u.Output, u.Out)) }

// into writes to an answer what the engine counted.
func (u usage) into(res *Response) *Response {
	res.PromptTokens, res.OutputTokens = u.prompt(), u.output()
	res.cached, res.thoughts = int(u.Details.V.Cached), int(max(u.Thoughts.V.Tokens, u.Thinking.V.Tokens))
	return res
}

// decodeChat turns the body of a 200 into a Response, or says what it lacks. An empty text is an
// answer, unless something else than the model ended it; a missing one is not.
func decodeChat(name string, r *Request, body []byte) (*Response, error) {
	var a chatResponse
	if err := json.Unmarshal(body, &a); err != nil {
		return nil, notOurAPI(name, "chat completion", err)
	}
	if saysError(a.Error) {
		return nil, errorInAnswer(name, body)
	}
	if len(a.Choices) == 0 {
		return nil, without(name, "choices", body)
	}
	c := &a.Choices[0]
	m, end := &c.Message, finishOf(string(c.FinishReason))
	// A model may copy a closing tag from its prompt. Then the tag does not end any thinking.
	mentioned := slices.ContainsFunc(r.Messages, func(m Message) bool { return strings.Contains(m.Content, task.ThinkClose) })
	answer, thinking := m.Split(end == finishCut, !mentioned || strings.Contains(m.Content.Text, "\n"+task.ThinkClose+"\n"))
	switch {
	case end == finishBroken:
		return nil, brokenOff(name, "finish_reason "+string(c.FinishReason))
	case answer != "":
	case m.Refusal.V != "":
		return nil, fault.New(fault.Refused, "infer.http", name, "the model refused to answer: %s", Shorten(m.Refusal.V))
	case end == finishHeld:
		return nil, fault.New(fault.Refused, "infer.http", name, "the engine's content filter blocked the answer")
	case end == finishCut && (thinking != "" || a.Usage.V.Thoughts.V.Tokens > 0):
		return nil, fault.New(fault.Invalid, "infer.http", name,
			"the answer reached its length limit before any content: the model was still thinking").
			WithRemedy("raise max_tokens, or set reasoning_effort to none or low")
	case end == finishCut:
		return nil, fault.New(fault.Invalid, "infer.http", name, "the answer reached its length limit before any content").
			WithRemedy("raise max_tokens")
	case len(m.ToolCalls.V) > 0:
		return nil, fault.New(fault.Invalid, "infer.http", name, "the model called a tool instead of answering")
	case !m.Content.Set || thinking != "" && c.FinishReason == "":
		return nil, fault.New(fault.Malformed, "infer.http", name, "the engine answered with content null (finish_reason %q)", c.FinishReason)
	}
	res := a.Usage.V.into(&Response{Text: answer, Reasoning: thinking, FinishReason: string(c.FinishReason),
		Model: cmp.Or(a.Model.V, r.Model)})
	res.confidence = confidences(answer, c.Logprobs, r.Choices)
	warn(r, res) // by what the engine counted
	boundUsage(r, res, len(body), 1)
	return res, nil
}

// without is the error of an answer that lacks what it should have. Some gateways say why with status 200 in words of their own.
func without(name, what string, body []byte) error {
	if e := decodeError(body); e.message != "" {
		return fault.New(fault.Malformed, "infer.http", name, "the response of the engine has no %s: %s", what, e.message)
	}
	return fault.New(fault.Malformed, "infer.http", name, "the response of the engine has no %s", what)
}

func decodeModels(name string, body []byte) ([]string, error) {
	var list struct {
		Data []struct {
			ID lenient[string] `json:"id"`
		} `json:"data"`
	}
	if err := json.Unmarshal(body, &list); err != nil {
		return nil, notOurAPI(name, "list of models", err)
	}
	models := make([]string, 0, len(list.Data))
	for _, m := range list.Data {
		if m.ID.V != "" && !slices.Contains(models, m.ID.V) {
			models = append(models, m.ID.V)
		}
	}
	if len(models) == 0 {
		return nil, fault.New(fault.Unavailable, "infer.http", name, "the engine's list of models is empty")
	}
	return models, nil
}

// The dialects of /tokenize, in the order in which they are tried.
const (
	tokenizeMessages int32 = iota // vLLM, SGLang, glm-worker: {"model", "messages"} → {"count"}
	tokenizeContent               // llama-server: {"content"} → {"tokens"}; it ignores messages, and so counts 0
	noTokenize
)

func encodeTokenize(buf *bytes.Buffer, model string, ms []Message, dialect int32) error {
	enc := json.NewEncoder(buf)
	enc.SetEscapeHTML(false)
	if dialect == tokenizeMessages {
		return enc.Encode(chatRequest{Model: model, Messages: ms})
	}
	var text strings.Builder
	for _, m := range ms {
		text.WriteString(m.Content)
		text.WriteByte('\n')
	}
	return enc.Encode(map[string]string{"content": text.String()})
}

func decodeTokenize(name string, body []byte) (int, error) {
	var a struct {
		Count  int               `json:"count"`
		Tokens []json.RawMessage `json:"tokens"`
	}
	if err := json.Unmarshal(body, &a); err != nil {
		return 0, fault.New(fault.Malformed, "infer.tokenize", name, "the response is not a token count: %w", err)
	}
	if n := max(a.Count, len(a.Tokens)); n > 0 {
		return n, nil
	}
	return 0, fault.New(fault.Malformed, "infer.tokenize", name, "the response has neither count nor tokens")
}

// notOurAPI is for a 200 that makes no sense: most often a base URL that leads to a web page. It
// is Unavailable, not Invalid, because no task is to blame for it.
func notOurAPI(name, what string, err error) *fault.Error {
	return fault.New(fault.Unavailable, "infer.http", name, "the engine's response is not a valid %s: %w", what, err).
		WithRemedy("check that the engine's URL is that of an OpenAI-compatible API")
}

// messageMax is how much of an engine's own words goes into an error, in bytes.
const messageMax = 500

// Shorten cuts text from outside, at a rune's edge, and keeps it on one line.
func Shorten(s string) string {
	s = strings.Join(strings.Fields(strings.ToValidUTF8(s, "?")), " ")
	if len(s) <= messageMax {
		return s
	}
	return strings.ToValidUTF8(s[:messageMax], "") + "…"
}

// engineError is the message and code that an error body holds, and the parameter that it is about.
type engineError struct{ message, code, param string }

// decodeError reads the shapes that engines use: OpenAI's {"error":{"message","code","type"}},
// {"error":"text"}, vLLM's older {"object":"error","message"}, FastAPI's and problem+json's
// {"detail"}, and {"msg"}. Anything else is quoted as it is.
func decodeError(body []byte) engineError {
	var doc struct {
		Error   any `json:"error"`
		Message any `json:"message"`
		Detail  any `json:"detail"`
		Msg     any `json:"msg"`
		Code    any `json:"code"`
		Type    any `json:"type"`
	}
	if json.Unmarshal(body, &doc) != nil {
		return engineError{message: Shorten(string(body[:min(len(body), 4*messageMax)]))}
	}
	e := engineError{code: text(doc.Code) + " " + text(doc.Type)}
	switch v := doc.Error.(type) {
	case map[string]any:
		e = engineError{text(v["message"]), text(v["code"]) + " " + text(v["type"]), text(v["param"])}
	case nil:
	default:
		e.message = text(v)
	}
	for _, other := range []any{doc.Message, doc.Detail, doc.Msg} {
		if e.message == "" {
			e.message = text(other)
		}
	}
	e.message = Shorten(e.message)
	return e
}

// decodeErrorField reads an error object, or its text.
func decodeErrorField(raw json.RawMessage) engineError {
	return decodeError(append(append([]byte(`{"error":`), raw...), '}'))
}

// text makes a JSON value readable; nil is "".
func text(v any) string {
	switch v := v.(type) {
	case nil:
		return ""
	case string:
		return v
	case float64:
		return fmt.Sprintf("%g", v)
	}
	b, err := json.Marshal(v)
	if err != nil {
		return fmt.Sprint(v)
	}
	return string(b)
}
