package task

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// ToolHTTP is the name of the kind HTTPTool, and the model of its queue.
const ToolHTTP = "http"

// Limits of HTTP tools.
const (
	ToolHeadersMax = 32
	HeaderNameMax  = 64   // bytes
	HeaderValueMax = 1024 // bytes
	RetryOnMax     = 16   // statuses
)

var httpKind = ToolKind{
	Name:   ToolHTTP,
	New:    func() Tool { return new(HTTPTool) },
	Title:  func(string) string { return "HTTP tools" },
	Remedy: func([]string) string { return "set tools.http_concurrency on a node" },
}

// HTTPTool is a request that a step makes instead of asking an engine.
type HTTPTool struct {
	Method  string            `json:"method,omitempty" enum:"GET,POST,PUT,PATCH,DELETE" doc:"HTTP method. Default: POST with a body, GET without one."`
	URL     string            `json:"url" doc:"URL. After the host, it may contain templates."`
	Headers map[string]string `json:"headers,omitempty" doc:"HTTP headers, without templates. Do not use secrets: the headers are stored with the task."`
	Body    json.RawMessage   `json:"body,omitempty" doc:"Body of the request. A string is a template for the complete body. In other JSON, each string is a template."`
	Timeout Duration          `json:"timeout,omitempty" doc:"Time limit, instead of that of the task."`
	RetryOn []int             `json:"retry_on,omitempty" doc:"Status codes from 400 that are retried instead of failing the task, like 404." maxItems:"16"`
}

// Kind implements Tool.
func (*HTTPTool) Kind() string { return ToolHTTP }

// Queue implements Tool. All requests share one queue.
func (*HTTPTool) Queue() (target, field string) { return "", "" }

// TimeLimit implements Tool.
func (h *HTTPTool) TimeLimit() time.Duration { return time.Duration(h.Timeout) }

// Size implements Tool.
func (h *HTTPTool) Size() int {
	n := len(h.URL) + len(h.Body)
	for k, v := range h.Headers {
		n += len(k) + len(v)
	}
	return n
}

// Render implements Tool.
func (h *HTTPTool) Render(r Renderer) Call {
	c := Call{Method: h.method(), URL: r.Text("url", h.URL), Headers: h.Headers, RetryOn: h.RetryOn}
	c.Input, c.InputJSON = r.JSON("body", h.Body)
	return c
}

// methods are those of HTTP tools.
var methods = []string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete}

func (h *HTTPTool) method() string {
	switch {
	case h.Method != "":
		return h.Method
	case len(h.Body) > 0:
		return http.MethodPost
	}
	return http.MethodGet
}

// oursOnly are headers that are not a step's to set.
var oursOnly = []string{"Host", "Content-Length", "Transfer-Encoding", "Connection", "Keep-Alive", "Te", "Trailer", "Upgrade", "Expect", "Accept-Encoding", "Idempotency-Key", "Traceparent", "Tracestate"}

// secret are headers that hold nothing but secrets.
var secret = []string{"Authorization", "Proxy-Authorization", "Cookie"}

// Validate implements Tool.
func (h *HTTPTool) Validate(field string) error {
	bad := func(sub, format string, args ...any) *fault.Error { return InvalidField(field+sub, format, args...) }
	if h.Method != "" && !slices.Contains(methods, h.Method) {
		return bad(".method", "is %.20q: use one of %s", h.Method, strings.Join(methods, ", "))
	}
	if len(h.Body) > 0 && h.method() == http.MethodGet {
		return bad(".body", "cannot be used with the method GET")
	}
	if err := checkToolURL(h.URL); err != nil {
		return bad(".url", "%w", err)
	}
	if len(h.Headers) > ToolHeadersMax {
		return bad(".headers", "has %d entries, the limit is %d", len(h.Headers), ToolHeadersMax)
	}
	for k, v := range h.Headers {
		switch name := http.CanonicalHeaderKey(k); {
		case !headerName(k) || len(v) > HeaderValueMax || strings.ContainsFunc(v, func(r rune) bool { return r < ' ' || r > '~' }):
			return bad(".headers", "%.80q: use names of at most %d letters, digits and -, "+
				"and values of at most %d printable ASCII characters", k, HeaderNameMax, HeaderValueMax)
		case slices.Contains(oursOnly, name):
			return bad(".headers", "%s cannot be set by a task", name)
		case slices.Contains(secret, name):
			return bad(".headers", "%s may contain a secret, which everybody who can read the task would see", name).
				WithRemedy("use your own proxy, which adds the header")
		}
	}
	if len(h.RetryOn) > RetryOnMax || slices.ContainsFunc(h.RetryOn, func(n int) bool { return n < 400 || n > 599 }) {
		return bad(".retry_on", "can have at most %d status codes from 400 to 599", RetryOnMax)
	}
	return nil
}

func headerName(s string) bool {
	return s != "" && len(s) <= HeaderNameMax && !strings.ContainsFunc(s, func(r rune) bool { return r != '-' && !wordly(r) })
}

// checkToolURL wants scheme and host to stand there as they are: no answer of a model may choose whom the node talks to.
func checkToolURL(text string) error {
	fixed, _, open := strings.Cut(text, "{{")
	u, err := url.Parse(fixed)
	switch {
	case len(text) > URLMax:
		return fmt.Errorf("has %d bytes, the limit is %d", len(text), URLMax)
	case err != nil:
		return errors.New("is not a valid URL")
	case u.Scheme != "http" && u.Scheme != "https" || u.Host == "":
		return errors.New("must start with http:// or https:// and a host without a template")
	case u.User != nil:
		return errors.New("contains a user or a password, which would be stored with the task")
	case open && u.Path == "":
		return errors.New("has a template in its host: put a / before the template")
	}
	return nil
}
