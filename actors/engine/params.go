package engine

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"log/slog"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Some engines refuse a parameter that no task asked for, or call it otherwise. Then the same request goes out again at once in their way, and when that is
// answered, all later ones for the model do:
//
//	params of the model ─► request ─► 400 "temperature …" ─► without it ─► 200 ─► remembered, until the engine cannot be reached
//
// What the task itself set stays: its engine's refusal is the task's error. The reasoning effort
// and the response_format have several forms, of which the engine must accept one: see effort.go
// and format.go.

// The settings of params.
const (
	TemperatureDefault  = "default" // 0, and none at an engine that refuses it; the same as ""
	TemperatureOmit     = "omit"
	MaxTokens           = "max_tokens"
	MaxCompletionTokens = "max_completion_tokens"
)

// ParseTemperature reads the setting of what is sent for tasks that set no temperature; nil: nothing.
func ParseTemperature(s string) (*float64, error) {
	switch s {
	case "", TemperatureDefault:
		return new(float64), nil
	case TemperatureOmit:
		return nil, nil
	}
	t, err := strconv.ParseFloat(s, 64)
	if err != nil || !(t >= 0 && t <= 2) {
		return nil, fault.New(fault.Invalid, "infer.http", "temperature", "is %q", s).WithRemedy("use a number from 0 to 2, %s or %s", TemperatureDefault, TemperatureOmit)
	}
	return &t, nil
}

// params are what a request has beside what was asked for, and the names of what was.
type params struct {
	temperature *float64 // of tasks that set none; nil: not sent
	maxTokens   string   // the name of max_tokens; "": as it is
	noStream    bool     // "stream": false is not sent
	renamed     bool     // the engine did not know the other name

	refusedSpellings refusedSpellings // of the reasoning effort
	refusedFormats   formats          // types of response_format that the model does not support
	provenFormats    formats          // types with which the model has answered
	refusedForSchema formats          // types that the engine refused for the response_format of this request
	needsJSONWord    bool             // json_object needs the word JSON in the messages
	noSystem         bool             // the chat template refuses system messages
	logprobsRefusals int              // position in alternativesAsked
}

// refusedForm is how engines say that they do not know a parameter.
var refusedForm = regexp.MustCompile(`unsupported|not support|unrecogni[sz]ed|unknown|unexpected|extra|not permitted|not allowed|deprecated`)

// after returns the params to ask again with when an engine refused a request for one of them.
func (p params) after(status int, e engineError, r *Request) (next params, again bool) {
	refused := status == http.StatusBadRequest || status == http.StatusForbidden || status == http.StatusUnprocessableEntity
	if refused && p.asksLogprobs(r) && logprobsRefusal.MatchString(strings.ToLower(e.param+" "+e.message)) {
		p.logprobsRefusals++
		return p, true
	}
	if status != http.StatusBadRequest && status != http.StatusUnprocessableEntity && status != http.StatusInternalServerError || e.isTooLong() {
		return p, false
	}
	about := strings.ToLower(e.param + " " + e.message)
	if next, ok := p.afterFormat(about, r); ok {
		return next, true
	}
	if next, ok := p.refusedSpellings.after(about, r); ok {
		p.refusedSpellings = next
		return p, true
	}
	now, other := cmp.Or(p.maxTokens, MaxTokens), MaxCompletionTokens
	if now == other {
		other = MaxTokens
	}
	switch unknown := refusedForm.MatchString(about); {
	case r.Raw == nil && r.Temperature == nil && p.temperature != nil && strings.Contains(about, "temperature"):
		p.temperature = nil
	case unknown && !p.renamed && strings.Contains(about, now):
		p.maxTokens, p.renamed = other, true
	case unknown && !p.noStream && strings.Contains(about, "stream"):
		p.noStream = true
	default:
		return p, false
	}
	return p, true
}

// encode writes a request with the params.
func (p params) encode(buf *bytes.Buffer, r *Request) error {
	if r.Raw == nil {
		return encodeChat(buf, r, p)
	}
	body, err := r.Raw, error(nil)
	if r.Endpoint != task.EndpointEmbeddings && !p.noStream {
		body, err = task.WithField(body, "stream", []byte("false"))
	}
	if err == nil && r.Endpoint == task.EndpointChat && p.maxTokens != "" {
		other := MaxCompletionTokens
		if p.maxTokens == other {
			other = MaxTokens
		}
		body, err = task.RenameField(body, other, p.maxTokens)
	}
	buf.Write(body)
	return err
}

// paramsMax is how many models' params are remembered: an engine may take any name.
const paramsMax = 256

// paramBook has the params of an engine's models. It is safe for many goroutines.
type paramBook struct {
	first   params // of a model that is not in it
	mu      sync.Mutex
	known   map[string]params
	schemas map[schemaKey]formats // params.refusedForSchema; at most paramsMax entries
}

// schemaKey identifies a response_format for a model.
type schemaKey struct {
	model  string
	format [sha256.Size]byte
}

func schemaKeyOf(r *Request) schemaKey { return schemaKey{r.Model, sha256.Sum256(r.Format)} }

// of returns the params for a request.
func (b *paramBook) of(r *Request) params {
	b.mu.Lock()
	defer b.mu.Unlock()
	p, ok := b.known[r.Model]
	if !ok {
		p = b.first
	}
	if len(b.schemas) > 0 && len(r.Format) > 0 {
		p.refusedForSchema = b.schemas[schemaKeyOf(r)]
	}
	return p
}

// learn remembers the params with which the engine answered a request. It reports whether they are
// new.
func (b *paramBook) learn(r *Request, p params) (changed bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if p.refusedForSchema != 0 {
		if b.schemas == nil || len(b.schemas) >= paramsMax {
			b.schemas = map[schemaKey]formats{}
		}
		key := schemaKeyOf(r)
		changed = b.schemas[key] != p.refusedForSchema
		b.schemas[key], p.refusedForSchema = p.refusedForSchema, 0
	}
	if old, ok := b.known[r.Model]; ok && old == p {
		return changed
	}
	if b.known == nil || len(b.known) >= paramsMax {
		b.known = map[string]params{}
	}
	b.known[r.Model] = p
	return true
}

// forget is for an engine that may be another one when it is back.
func (b *paramBook) forget() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.known, b.schemas = nil, nil
}

// LogValue tells what an engine is sent.
func (p params) LogValue() slog.Value {
	sent := map[string]any{"temperature": TemperatureOmit, "max_tokens": cmp.Or(p.maxTokens, MaxTokens), "stream": !p.noStream}
	if p.temperature != nil {
		sent["temperature"] = *p.temperature
	}
	b, _ := json.Marshal(sent) // numbers and strings encode
	return slog.StringValue(string(b))
}
