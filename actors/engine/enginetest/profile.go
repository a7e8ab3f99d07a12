package enginetest

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"
)

// Profile is how one kind of engine speaks. It is data: a test takes one of the functions in profiles.go and changes fields of what it returns.
type Profile struct {
	Name   string
	Base   string            // path of its API: "/v1"
	Key    string            // the bearer token that it wants; "": none
	Header map[string]string // headers without which it answers nothing

	Health Probe // GET /health, beside the version of Base
	List   Probe // GET Base/models
	Models []Model

	Context  int       // tokens that fit
	Truncate bool      // a longer prompt is shortened without a word
	AnyModel bool      // it answers whatever model it is asked for
	Vision   bool      // it takes images
	Stream   bool      // it streams unless "stream" is false
	Refuses  []Refusal // parameters
	AtOnce   int       // requests; one more is refused as Overloaded. 0: no bound

	Latency    time.Duration // of an answer; refusals come at once
	Tokenize   Dialect       // of POST /tokenize
	Embeddings Embeddings

	Count   func(int) json.RawMessage // writes the numbers of usage; nil: as JSON's integers
	Thought string                    // the field of a message that has the model's thoughts
	NoText  any                       // content of a message without text: "" or nil
	Filter  string                    // finish_reason of the content filter
	Cut     string                    // finish_reason of an answer that the engine broke off; "": it breaks the connection
	Extra   map[string]any            // fields of an answer beside OpenAI's
	Card    map[string]any            // fields of each listed model beside OpenAI's

	Errors map[Condition]Failure
	Codes  map[string]Failure // further errors, see State.Code
	Shape  func(Failure) any  // the body of an error; nil: OpenAI's
}

// Probe is how an engine answers a GET.
type Probe struct {
	Status int           // 0: 200
	Body   string        // of Health
	Delay  time.Duration // before the answer
	Open   bool          // no key is needed
}

// Model is one that an engine lists.
type Model struct {
	ID       string
	Modified time.Time // Ollama lists the newest first
}

// Refusal is a parameter that an engine does not take.
type Refusal struct {
	Param   string // field of the request
	Value   string // as JSON; "": whatever it is
	Message string
}

// Refusals of OpenAI's reasoning models.
var (
	NoZeroTemperature = Refusal{"temperature", "0", "Unsupported value: 'temperature' does not support 0 with this model. Only the default (1) value is supported."}
	NoMaxTokens       = Refusal{"max_tokens", "", "Unsupported parameter: 'max_tokens' is not supported with this model. Use 'max_completion_tokens' instead."}
)

// Dialect is what POST /tokenize understands.
type Dialect uint8

// Dialects of /tokenize.
const (
	NoTokenize       Dialect = iota // there is no such path
	TokenizeMessages                // {"messages"} → {"count", "tokens"}
	TokenizeContent                 // {"content"} → {"tokens"}
)

// Embeddings say what /embeddings does.
type Embeddings struct {
	Served   bool
	InputMax int // tokens of one input; 0: no bound
}

// Failure is an error as an engine words it. Message may hold {model}, {tokens} (of the prompt), {max} (max_tokens), {context}, {batch} and {until}.
type Failure struct {
	Status  int    // 0: the connection breaks
	Message string // "": no body
	Type    string
	Code    any
	Param   string
	More    map[string]string // further fields: JSON, with the same names
	Body    string            // in place of all but Status
}

// Decimal writes 12 as 12.0, and Quoted as "12".
func Decimal(n int) json.RawMessage { return fmt.Appendf(nil, "%d.0", n) }

// Quoted writes a number as a string.
func Quoted(n int) json.RawMessage { return fmt.Appendf(nil, `"%d"`, n) }

// failure is what the engine says of a condition.
func (p *Profile) failure(s State) Failure {
	f, ok := p.Codes[s.Code]
	if !ok {
		f, ok = p.Errors[s.Is]
	}
	if !ok {
		f = Failure{Status: statuses[s.Is], Message: s.Is.String()}
	}
	if s.Status != 0 {
		f.Status = s.Status
	}
	return f
}

// down tells whether an engine takes no connections.
func (p *Profile) down(s State) bool {
	return s.Is == Restarting || s.Is == Starting && p.failure(s).Status == 0
}

// body renders an error; words replaces the names in its message.
func (p *Profile) body(f Failure, words *strings.Replacer) []byte {
	if f.Body != "" || f.Message == "" {
		return []byte(f.Body)
	}
	f.Message = words.Replace(f.Message)
	f.More = maps.Clone(f.More)
	for k, v := range f.More {
		f.More[k] = words.Replace(v)
	}
	if p.Shape == nil {
		return encode(nested(f))
	}
	return encode(p.Shape(f))
}

// nested is OpenAI's shape: {"error": {"message", "type", "param", "code"}}.
func nested(f Failure) any {
	text := func(s string) any {
		if s == "" {
			return nil
		}
		return s
	}
	e := map[string]any{"message": f.Message, "type": text(f.Type), "param": text(f.Param), "code": f.Code}
	for k, v := range f.More {
		e[k] = json.RawMessage(v)
	}
	return map[string]any{"error": e}
}

// root is where what has no version lives: Base without it.
func (p *Profile) root() string { return p.Base[:strings.LastIndexByte(p.Base, '/')] }

func (p *Profile) serves(model string) bool {
	return p.AnyModel || slices.ContainsFunc(p.Models, func(m Model) bool { return m.ID == model })
}

// missing tells which header of Header a request has not got.
func (p *Profile) missing(h http.Header) bool {
	for name, value := range p.Header {
		if h.Get(name) != value {
			return true
		}
	}
	return false
}

func encode(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err) // a profile with a value that is no JSON
	}
	return b
}
