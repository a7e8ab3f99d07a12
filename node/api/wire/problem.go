package wire

import (
	"errors"
	"net/http"
	"strconv"
	"time"

	"github.com/open-autoglm/autoglm/actors/outbound/backoff"
	"github.com/open-autoglm/autoglm/actors/quota"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// ProblemType is the media type of a Problem.
const ProblemType = "application/problem+json"

// problemURN starts every Problem.Type; the name of its kind follows.
const problemURN = "urn:autoglm:problem:"

// Problem is how the API refuses, after RFC 9457, with what a person needs to go on.
type Problem struct {
	Type      string    `json:"type" doc:"urn:autoglm:problem: followed by the kind."`
	Title     string    `json:"title" doc:"Description of the kind."`
	Status    int       `json:"status" doc:"The HTTP status."`
	Detail    string    `json:"detail" doc:"What went wrong with this request."`
	Kind      string    `json:"kind" enum:"unknown,invalid,not_found,conflict,fenced,unavailable,overloaded,no_space,too_large,timeout,corrupt,refused,malformed" doc:"Kind of error, for programs to react to."`
	Key       string    `json:"key,omitempty" doc:"Name of the field, task or file with the problem."`
	Remedy    string    `json:"remedy,omitempty" doc:"How to solve the problem."`
	Limit     string    `json:"limit,omitempty" doc:"Name of the limit that was reached."`
	RequestID string    `json:"request_id,omitempty" doc:"Id of this request in the node's log."`
	Errors    []Problem `json:"errors,omitempty" doc:"One problem for each rejected part; at most 100."`

	Over  string `json:"over,omitempty" enum:"queue,reject" doc:"Set if the tenant's quota is full. queue: new tasks should wait; reject: they are refused."`
	After int    `json:"retry_after,omitempty" doc:"With over: number of seconds to wait before a new attempt."`

	RetryAfter time.Duration `json:"-"` // sent as a header when positive
}

// kinds is the one table from a fault's Kind to what HTTP calls it.
var kinds = map[fault.Kind]struct {
	status int
	title  string
	retry  time.Duration // Retry-After; 0 for kinds that stay wrong
}{
	fault.Unknown:     {http.StatusInternalServerError, "Internal error", 0},
	fault.Invalid:     {http.StatusUnprocessableEntity, "Invalid input", 0},
	fault.NotFound:    {http.StatusNotFound, "Not found", 0},
	fault.Conflict:    {http.StatusConflict, "Conflict", 0},
	fault.Fenced:      {http.StatusServiceUnavailable, "Ownership has changed", time.Second},
	fault.Unavailable: {http.StatusServiceUnavailable, "Temporarily unavailable", time.Second},
	fault.Overloaded:  {http.StatusTooManyRequests, "Too many requests", 2 * time.Second},
	fault.NoSpace:     {http.StatusInsufficientStorage, "Not enough disk space", 30 * time.Second},
	fault.TooLarge:    {http.StatusRequestEntityTooLarge, "Too large", 0},
	fault.Timeout:     {http.StatusGatewayTimeout, "Timeout", time.Second},
	fault.Corrupt:     {http.StatusInternalServerError, "Corrupt data", 0},
	fault.Refused:     {http.StatusForbidden, "Refused", 0},
	fault.Malformed:   {http.StatusBadGateway, "Malformed response from the engine", time.Second},
}

// StatusOf returns the HTTP status of a kind.
func StatusOf(k fault.Kind) int { return kinds[k].status }

// KindOfStatus guesses the kind of an answer that is no Problem, as a proxy may send.
func KindOfStatus(status int) fault.Kind {
	switch {
	case status == http.StatusBadRequest:
		return fault.Invalid
	case status == http.StatusRequestTimeout:
		return fault.Timeout
	case status == http.StatusBadGateway || status == http.StatusServiceUnavailable:
		return fault.Unavailable
	}
	for k, v := range kinds {
		if v.status == status && k != fault.Fenced && k != fault.Corrupt {
			return k
		}
	}
	return fault.Unknown
}

// KindNamed is the inverse of fault.Kind.String; an unknown name gives fault.Unknown.
func KindNamed(name string) fault.Kind { return fault.KindNamed(name) }

// ProblemOf describes err to a client. An err that is a *Problem, or wraps one, stays as it is.
func ProblemOf(err error) *Problem {
	var p *Problem
	if errors.As(err, &p) {
		return p
	}
	kind := fault.KindOf(err)
	k := kinds[kind]
	p = &Problem{Type: problemURN + kind.String(), Title: k.title, Status: k.status, Detail: fault.Plain(err), // ops are for logs
		Kind: kind.String(), Remedy: fault.RemedyOf(err), RetryAfter: k.retry}
	if d := backoff.AskedBy(err); d > 0 {
		p.RetryAfter = d
	}
	var f *fault.Error
	if errors.As(err, &f) {
		p.Key = f.Key
	}
	if full, ok := errors.AsType[*quota.Full](err); ok {
		p.Over, p.After = quota.Reject, int(p.RetryAfter.Round(time.Second)/time.Second)
		if full.Waits {
			p.Over = quota.Queue
		}
		if full.Limit != "" {
			p.Limit = "quota." + full.Limit
		}
	}
	return p
}

// NewProblem makes a Problem that no fault stands behind: HTTP's own trouble, with its
// own status.
func NewProblem(status int, kind fault.Kind, key, detail string) *Problem {
	return &Problem{Type: problemURN + kind.String(), Title: http.StatusText(status), Status: status, Detail: detail,
		Kind: kind.String(), Key: key}
}

// Error makes a Problem an error; its text is Detail, with the remedy in brackets.
func (p *Problem) Error() string {
	s := p.Detail
	if s == "" {
		s = p.Title
	}
	if p.Remedy != "" {
		s += " (" + p.Remedy + ")"
	}
	return s
}

// Fault turns a received Problem into a fault, with op naming the client's step.
func (p *Problem) Fault(op string) *fault.Error {
	return &fault.Error{Op: op, Kind: KindNamed(p.Kind), Remedy: p.Remedy, Err: errors.New(p.Detail)}
}

// With returns a copy of p with a limit's name and a remedy.
func (p *Problem) With(limit, remedy string) *Problem {
	c := *p
	c.Limit, c.Remedy = limit, remedy
	return &c
}

// GetStatus, GetHeaders and ContentType are what huma asks of an error.
func (p *Problem) GetStatus() int { return p.Status }

// GetHeaders returns Retry-After for the kinds that may pass.
func (p *Problem) GetHeaders() http.Header {
	h := http.Header{}
	if p.RetryAfter > 0 {
		h.Set("Retry-After", strconv.Itoa(int(p.RetryAfter.Round(time.Second)/time.Second)))
	}
	return h
}

// ContentType replaces plain JSON's media type.
func (p *Problem) ContentType(string) string { return ProblemType }
