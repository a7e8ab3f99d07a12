package batch

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"strings"

	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/actors/format/textio"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Limits of one line.
const (
	LineMax     = task.RequestMax + 64<<10 // bytes, its newline aside
	CustomIDMax = 512                      // bytes
)

// EndpointTasks makes the lines of a batch tasks in this system's own form, with several steps perhaps.
const EndpointTasks = "/v1/tasks"

// DefaultWindow is the completion window of batches that need not name one.
const DefaultWindow = "7d"

// CanonicalEndpoint returns OpenAI's name for an endpoint that Z.ai's guides write with /v4.
func CanonicalEndpoint(endpoint string) string {
	if rest, ok := strings.CutPrefix(endpoint, "/v4/"); ok {
		return "/v1/" + rest
	}
	return endpoint
}

// Line is one line of an input: a request.
type Line struct {
	CustomID string            `json:"custom_id"`
	Method   string            `json:"method"`
	URL      string            `json:"url"`
	Body     json.RawMessage   `json:"body"`
	Priority *task.Priority    `json:"priority"` // these three are no part of OpenAI's API
	Retry    *task.Retry       `json:"retry"`
	Metadata map[string]string `json:"metadata"`

	task  *task.Spec // without an id
	model string
}

// Codes of Problems.
const (
	codeJSON     = "invalid_json_line"
	codeMissing  = "missing_required_parameter"
	codeInvalid  = "invalid_request"
	codeURL      = "url_mismatch"
	codeMethod   = "invalid_method"
	codeModel    = "model_mismatch"
	codeNoModel  = "model_not_found"
	codeTwice    = "duplicate_custom_id"
	codeEmpty    = "empty_file"
	codeTooLarge = "line_too_large"
	codeInput    = "invalid_input_file"
)

// decode reads one line without its newline and checks what needs no other line. work is that of its templates, see task.Effort. It is pure.
func decode(b []byte, endpoint string) (l Line, work int, p *Problem) {
	if l, p = parseLine(b, endpoint); p == nil {
		var err error
		if work, err = l.task.Check(); err != nil {
			p = inBody(err)
		} else if l.model == "" && endpoint != EndpointTasks {
			p = &Problem{Code: codeMissing, Param: "body.model", Message: "Missing required parameter: 'body.model'."}
		}
	}
	return l, work, p
}

// parseLine is decode of a line that was checked before: its task is not checked again.
func parseLine(b []byte, endpoint string) (l Line, p *Problem) {
	bad := func(code, param, format string, args ...any) (Line, *Problem) {
		return Line{}, &Problem{Code: code, Param: param, Message: fmt.Sprintf(format, args...)}
	}
	b = textio.TrimMark(b) // where files were put one after the other, any line may begin with a mark
	if wrong := parse.NotUTF8(b); wrong != nil {
		return bad(codeJSON, "", "This line is not parseable as valid JSON: %s", fault.Sentence(wrong))
	}
	if err := parse.Entries(b, reflect.TypeFor[Line](), task.EntriesMax); err != nil {
		return bad(codeTooLarge, "", "%s", fault.Sentence(err))
	}
	err := json.Unmarshal(b, &l)
	if wrong, _ := errors.AsType[*json.SyntaxError](err); err != nil && wrong == nil {
		if mended := parse.Mend(b, reflect.TypeFor[Line]()); mended != nil {
			l = Line{}
			err = json.Unmarshal(mended, &l)
		}
	}
	if err != nil {
		if broken := parse.Broken(b, err); broken != nil {
			return bad(codeJSON, "", "This line is not parseable as valid JSON: %s", fault.Sentence(broken))
		}
		if e, ok := errors.AsType[*fault.Error](parse.Explain(b, Line{}, "")); ok && e.Key != "" {
			if _, own := errors.AsType[*fault.Error](err); own { // of a field that reads itself
				return bad(codeInvalid, e.Key, "%s", fault.Sentence(e))
			}
			return bad(codeJSON, "", "%s", fault.Sentence(e))
		}
		return bad(codeJSON, "", "This line is not a JSON object.")
	}
	body := bytes.TrimSpace(l.Body)
	switch {
	case len(bytes.TrimSpace(b)) == 0 || bytes.TrimSpace(b)[0] != '{':
		return bad(codeJSON, "", "This line is not a JSON object.")
	case l.CustomID == "":
		return bad(codeMissing, "custom_id", "Missing required parameter: 'custom_id'.")
	case len(l.CustomID) > CustomIDMax:
		return bad(codeInvalid, "custom_id", "'custom_id' has %d bytes, the limit is %d.", len(l.CustomID), CustomIDMax)
	case l.Method == "":
		return bad(codeMissing, "method", "Missing required parameter: 'method'.")
	case l.Method != http.MethodPost:
		return bad(codeMethod, "method", "'method' is %.20q: only POST is possible.", l.Method)
	case l.URL == "":
		return bad(codeMissing, "url", "Missing required parameter: 'url'.")
	case CanonicalEndpoint(l.URL) != endpoint:
		return bad(codeURL, "url", "The URL provided for this request, %.100q, does not match the batch endpoint, %q.", l.URL, endpoint)
	case len(body) == 0 || bytes.Equal(body, []byte("null")):
		return bad(codeMissing, "body", "Missing required parameter: 'body'.")
	case body[0] != '{':
		return bad(codeInvalid, "body", "'body' is not a JSON object.")
	}
	l.URL, l.Body = endpoint, body
	if l.task, err = l.spec(); err != nil {
		return Line{}, inBody(err)
	}
	l.model = l.task.ModelOr("")
	return l, nil
}

// misspelt refuses names that differ from a field's in upper and lower case only. It is asked as a batch is judged, and never after: lines that were taken
// by a program from before this rule are run.
func (l *Line) misspelt() *Problem {
	if l.URL != EndpointTasks {
		return nil
	}
	if _, err := task.ReadSpec(l.Body); err != nil {
		return inBody(err)
	}
	return nil
}

// inBody is what is wrong with a line's task or request.
func inBody(err error) *Problem {
	param := "body"
	if e, ok := errors.AsType[*fault.Error](err); ok && e.Key != "" && e.Key != "request" && e.Key != "body" {
		param += "." + strings.TrimPrefix(strings.TrimPrefix(e.Key, "request."), "body.")
	}
	return &Problem{Code: codeOf(err), Param: param, Message: strings.ReplaceAll(fault.Sentence(err), "'request.", "'")}
}

func codeOf(err error) string {
	if fault.KindOf(err) == fault.TooLarge {
		return codeTooLarge
	}
	return codeInvalid
}

// spec makes the task of the line.
func (l *Line) spec() (s *task.Spec, err error) {
	s = &task.Spec{}
	if l.URL == EndpointTasks {
		if err := parse.Entries(l.Body, reflect.TypeFor[task.Spec](), task.EntriesMax); err != nil {
			return nil, err
		}
		dec := json.NewDecoder(bytes.NewReader(l.Body))
		dec.DisallowUnknownFields()           // a person wrote it: it may be misspelt
		if err := dec.Decode(s); err != nil { // or a value is written in another usual way
			if s, err = task.ReadSpec(l.Body); err != nil {
				return nil, err
			}
		}
		if s.ID != "" {
			return nil, fault.New(fault.Invalid, "bulk.line", "body.task_id", "is the batch's to give: leave it out")
		}
		if string(s.Request) == "null" {
			s.Request = nil
		}
	} else {
		s.Endpoint, s.Request = l.URL, l.Body
	}
	if l.Priority != nil {
		s.Priority = l.Priority
	}
	if l.Retry != nil {
		s.Retry = l.Retry
	}
	if len(l.Metadata) > 0 {
		s.Metadata = l.Metadata
	}
	return s, nil
}
