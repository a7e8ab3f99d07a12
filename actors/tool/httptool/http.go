package httptool

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/outbound/backoff"
	"github.com/open-autoglm/autoglm/actors/outbound/egress"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tool"
	"github.com/open-autoglm/autoglm/cluster/trace"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	redirectsMax = 5
	saidMax      = 300 // bytes that are shown of what a server said in an error
	userAgent    = "autoglm"
)

func init() {
	tool.Register(tool.Kind{
		ToolKind: task.ToolKind{Name: task.ToolHTTP},
		Slots:    func(s tool.Settings) int { return max(s.HTTPConcurrency, 1) },
		Open: func(h *tool.Host) (tool.Runner, error) {
			if h.Settings().HTTPConcurrency == 0 {
				return nil, nil
			}
			return NewHTTP(h.Settings().Egress), nil
		},
	})
}

// refused makes the error of a call.
var refused = tool.Fault

// KeyHeader carries the same value at each attempt of a step, so that the far side can know that it did it already.
const KeyHeader = "Idempotency-Key"

// HTTP makes the requests of steps. It is safe for many goroutines.
type HTTP struct {
	client *http.Client
	tr     *http.Transport
}

// NewHTTP reaches what the policy lets it. Close lets its idle connections go.
func NewHTTP(p egress.Policy) *HTTP {
	tr := p.Transport()
	return &HTTP{tr: tr, client: &http.Client{Transport: tr, CheckRedirect: checkRedirect}}
}

// Models is one: whoever reaches one address reaches all.
func (h *HTTP) Models(context.Context) ([]string, error) { return []string{task.ToolHTTP}, nil }

// Close drops idle connections. Requests under way go on.
func (h *HTTP) Close() { h.tr.CloseIdleConnections() }

// Do makes one request; its answer's body is the output.
func (h *HTTP) Do(ctx context.Context, r *engine.Request) (*engine.Response, error) {
	c := r.Tool
	u, err := url.Parse(c.URL)
	if err != nil {
		return nil, refused(fault.Invalid, "http", "the URL from the template is not valid").WithRemedy("use urlquery for inserted values")
	}
	if err := egress.CheckURL(u, "tool.http"); err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, c.Method, u.String(), bytes.NewReader(c.Input))
	if err != nil {
		return nil, refused(fault.Invalid, u.Host, "%w", err)
	}
	req.Header.Set("User-Agent", userAgent)
	if len(c.Input) > 0 {
		req.Header.Set("Content-Type", "text/plain; charset=utf-8")
		if c.InputJSON {
			req.Header.Set("Content-Type", "application/json")
		}
	}
	for k, v := range c.Headers {
		req.Header.Set(k, v)
	}
	req.Header.Set(KeyHeader, c.Key)
	if r.Trace != "" {
		req.Header.Set(trace.Header, r.Trace)
	}
	resp, err := h.client.Do(req)
	if err != nil {
		return nil, sendFault(ctx, u, err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, task.ToolOutputMax+1))
	if err != nil {
		return nil, sendFault(ctx, u, err)
	}
	if err := statusFault(c, u, resp, body); err != nil {
		return nil, err
	}
	if len(body) > task.ToolOutputMax {
		return nil, tool.TooLong(u.Host)
	}
	if !utf8.Valid(body) {
		return nil, refused(fault.Invalid, u.Host, "the tool's response is not UTF-8 text")
	}
	return &engine.Response{Text: string(body), FinishReason: "stop", Model: u.Host}, nil
}

// checkRedirect judges each hop's URL; its address is judged by the dialer. What the step sends in headers is for its own host only.
func checkRedirect(req *http.Request, via []*http.Request) error {
	first := via[0]
	switch {
	case len(via) > redirectsMax:
		return refused(fault.Refused, first.URL.Host, "the tool redirects more than %d times", redirectsMax)
	case via[len(via)-1].URL.Scheme == "https" && req.URL.Scheme == "http":
		return refused(fault.Refused, first.URL.Host, "the tool redirects from https to http")
	}
	if req.URL.Host != first.URL.Host {
		if req.Body != nil && req.Body != http.NoBody { // 307 and 308 send it again
			return refused(fault.Refused, first.URL.Host, "the tool redirects to another host, %s, which would receive the body", req.URL.Host).WithRemedy("if that is intended, use that host in the step's url")
		}
		req.Header.Del("Referer") // it has the whole URL, which an answer may have made
		for k := range first.Header {
			if !slices.Contains([]string{"User-Agent", "Content-Type", KeyHeader}, k) {
				req.Header.Del(k)
			}
		}
	}
	return egress.CheckURL(req.URL, "tool.http")
}

// sendFault classes what kept an answer from coming. Whether the tool has done its work nobody knows then.
func sendFault(ctx context.Context, u *url.URL, err error) error {
	if f, ok := errors.AsType[*fault.Error](err); ok {
		return f // a redirect's
	}
	var ue *url.Error
	var ne net.Error
	if egress.Refused(err) {
		if op, ok := errors.AsType[*net.OpError](err); ok {
			err = op.Err // the outer layers name an internal address
		}
		return refused(fault.Refused, u.Host, "the address is not allowed: %w", err).WithRemedy("if this address is intended, add its network to tools.allowed_nets on all nodes")
	}
	if errors.As(err, &ue) {
		err = ue.Err // its text repeats the URL, which an answer may have made
	}
	if ctx.Err() == context.DeadlineExceeded || errors.As(err, &ne) && ne.Timeout() {
		return refused(fault.Timeout, u.Host, "the tool did not respond in time")
	}
	return refused(fault.Unavailable, u.Host, "the tool is unreachable: %w", err)
}

// statusFault is nil for 2xx alone.
func statusFault(c *task.Call, u *url.URL, resp *http.Response, body []byte) error {
	s := resp.StatusCode
	kind := fault.Unavailable // 5xx
	switch {
	case s >= 200 && s < 300:
		return nil
	case s == http.StatusTooManyRequests || s == http.StatusServiceUnavailable:
		kind = fault.Overloaded
	case s == http.StatusRequestTimeout:
		kind = fault.Timeout
	case slices.Contains(c.RetryOn, s):
	case s == http.StatusUnauthorized || s == http.StatusForbidden:
		kind = fault.Refused
	case s == http.StatusNotFound || s == http.StatusGone:
		kind = fault.NotFound
	case s == http.StatusRequestEntityTooLarge:
		kind = fault.TooLarge
	case s < 500:
		kind = fault.Invalid
	}
	said := ""
	if t := strings.TrimSpace(strings.ToValidUTF8(string(body[:min(len(body), saidMax)]), "")); t != "" {
		said = ": " + t
	}
	err := refused(kind, u.Host, "%w", fmt.Errorf("the tool answered %d%s", s, said))
	if kind == fault.Overloaded {
		return backoff.Asked(err, backoff.RetryAfter(resp.Header, time.Now()))
	}
	return err
}
