package engine

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/actors/outbound/backoff"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// RetryAfterOf returns the pause that the engine asked for, 0 when it asked for none, and never
// more than backoff.RetryAfterMax.
func RetryAfterOf(err error) time.Duration { return backoff.AskedBy(err) }

// statusKind is the policy for a status other than 200; context length is looked at before it.
func statusKind(status int) fault.Kind {
	switch status {
	case http.StatusTooManyRequests, http.StatusServiceUnavailable, http.StatusPaymentRequired, statusOverloaded:
		return fault.Overloaded
	case http.StatusRequestTimeout:
		return fault.Timeout
	case http.StatusRequestEntityTooLarge:
		return fault.TooLarge
	case http.StatusUnauthorized, http.StatusForbidden:
		return fault.Refused
	case http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusNotImplemented:
		return fault.NotFound
	}
	if status >= 400 && status < 500 {
		return fault.Invalid
	}
	return fault.Unavailable // 5xx, and what no engine should send
}

// brokenGateways is how often a gateway may say at one step that nobody is behind it before that costs the task a try each time: with the longest backoff
// that is ten minutes. The task itself may be what ends the server.
const brokenGateways = 10

// refusesAll tells whether a status is about the engine and no single task: its key, or that it has not got the model. That of a response may be about one
// that the request names.
func refusesAll(kind fault.Kind, r *Request) bool {
	return r != nil && (kind == fault.Refused || kind == fault.NotFound && r.Endpoint != task.EndpointResponses)
}

// kindOf is the policy for a status with what was said. Only llama-server's 500 may be about the request: it has no other status for some of that.
func kindOf(status int, e engineError) fault.Kind {
	kind := statusKind(status)
	if status == http.StatusTooManyRequests && e.isOverRate() {
		return fault.TooLarge
	}
	switch mine := kind == fault.Invalid || status == http.StatusInternalServerError; {
	case kind == fault.Invalid && e.noModel():
		return fault.NotFound
	case mine && e.isFull():
		return fault.Overloaded
	case mine && e.isTooLong():
		return fault.TooLarge
	case mine && e.isOfMedia():
		return fault.Invalid
	}
	return kind
}

// noModel tells whether an engine says with another status than 404 that it has not got the model, as Z.ai and DeepSeek do.
func (e engineError) noModel() bool {
	codes := strings.Fields(strings.ToLower(e.code))
	return slices.Contains(codes, "model_not_found") || slices.Contains(codes, "1211") || strings.EqualFold(e.message, "Model Not Exist")
}

// mediaForm is what engines say of images, sound or video that their model does not read.
var mediaForm = regexp.MustCompile(`(?i)(image|audio|video|multimodal|vision)\b.*\bnot support|not support\w*\b.*\b(image|audio|video|multimodal|vision)|required for image input`)

func (e engineError) isOfMedia() bool { return mediaForm.MatchString(e.message) }

// statusFault is of an answer with another status than 200. r is nil for a probe.
func statusFault(name string, r *Request, resp *http.Response, body []byte, now time.Time) error {
	e := decodeError(body)
	kind := kindOf(resp.StatusCode, e)
	msg := e.message
	if msg == "" {
		msg = "no message"
	}
	err := fault.New(kind, "infer.http", name, "the engine answered %d: %s", resp.StatusCode, msg)
	switch {
	case e.noCredit(resp.StatusCode):
		kind, err = fault.Overloaded, noCreditFault(name, err.Err)
	case lacksEndpoint(resp.StatusCode, e, r):
		err.Kind = fault.NotFound
		return &noEndpoint{r.Endpoint, err.WithRemedy("use an engine that supports %s, and remove it from the endpoints of this one", r.Endpoint)}
	case kind == fault.Refused:
		err = err.WithRemedy("check the engine's API key")
	case kind == fault.NotFound:
		err = err.WithRemedy("check the model's name and the engine's URL")
	case kind == fault.TooLarge && strings.Contains(e.message, "physical batch size"):
		err = err.WithRemedy("shorten the input, or start llama-server with a larger --ubatch-size")
	case kind == fault.TooLarge && e.isOverRate():
		err = err.WithRemedy("shorten the prompt, lower max_tokens, or raise the account's limit of tokens per minute")
	case kind == fault.TooLarge && r != nil && r.MaxTokens > RoughTokensOf(r.Messages):
		err = err.WithRemedy("lower max_tokens, which is %d and counts too, or use a model with a longer context", r.MaxTokens)
	case kind == fault.TooLarge:
		err = err.WithRemedy("shorten the prompt, or split long data into parts (a step with map, docs/steps.md), or use a model with a longer context")
	case resp.StatusCode/100 == 3:
		err = err.WithRemedy("use the engine's final URL (%s): redirects are not followed", Shorten(resp.Header.Get("Location")))
	}
	if refusesAll(kind, r) {
		err.Kind = fault.Unavailable
		if resp.StatusCode != http.StatusForbidden { // some say that of what a prompt has in it
			return &task.Refusing{Err: err}
		}
	}
	if resp.StatusCode == http.StatusBadGateway && r != nil {
		return &task.Refusing{Err: err, Always: true, Most: brokenGateways}
	}
	if kind == fault.Overloaded && e.isFull() {
		return &task.Refusing{Err: err.WithRemedy("start llama-server with a larger --ctx-size, or with fewer slots"), Always: true, Most: brokenAnswers}
	}
	if kind == fault.Overloaded {
		return backoff.Asked(err, backoff.RetryAfter(resp.Header, now))
	}
	return err
}

// errorInAnswer is for an error object that came with status 200.
func errorInAnswer(name string, body []byte) error {
	e := decodeError(body)
	err := fault.New(fault.Unavailable, "infer.http", name, "the engine answered with status 200 and an error: %s", e.message)
	switch status := e.status(); {
	case e.isTooLong(), e.isOverRate():
		err.Kind = fault.TooLarge
	case e.noCredit(status):
		return noCreditFault(name, err.Err)
	case statusKind(status) == fault.Overloaded:
		err.Kind = fault.Overloaded
	}
	return err
}

// transportFault classes what happened below HTTP. The outcome of the request is unknown.
func (h *HTTP) transportFault(ctx context.Context, err error) error {
	var ue *url.Error
	if errors.As(err, &ue) {
		err = ue.Err // its text repeats the URL; the engine's name says enough
	}
	if cause := ctx.Err(); cause != nil {
		return ctxFault(cause, "infer.http", h.o.Name)
	}
	var ne net.Error
	if errors.Is(err, os.ErrDeadlineExceeded) || (errors.As(err, &ne) && ne.Timeout()) {
		return fault.New(fault.Timeout, "infer.http", h.o.Name, "%w", err)
	}
	h.forget()
	f := fault.New(fault.Unavailable, "infer.http", h.o.Name, "%w", err)
	f = h.withRemedy(f, err)
	if unconnected(err) {
		return &task.Refusing{Err: f, Always: true}
	}
	return f
}

// unconnected tells whether there was no connection, so that nothing was asked.
func unconnected(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	return untrusted || ok && (op.Op == "dial" || op.Op == "proxyconnect")
}

// withRemedy adds what a person can do about a connection that could not be made.
func (h *HTTP) withRemedy(f *fault.Error, err error) *fault.Error {
	var dns *net.DNSError
	var cert *tls.CertificateVerificationError
	switch {
	case errors.As(err, &dns):
		f = f.WithRemedy("check the host name in the engine's URL")
	case errors.As(err, &cert):
		f = f.WithRemedy("check the engine's certificate, or trust its issuer on this machine")
	}
	return f
}
