package fetch

import (
	"context"
	"errors"
	"fmt"
	"mime"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/actors/outbound/backoff"
	"github.com/open-autoglm/autoglm/actors/outbound/egress"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// checkRedirect judges each hop's URL; its address is judged by the dialer.
func (f *Fetcher) checkRedirect(req *http.Request, via []*http.Request) error {
	if most := max(0, f.limits.Load().RedirectsMax); len(via) > most {
		return fault.New(fault.Refused, "source.fetch", via[0].URL.Redacted(), "more than redirects_max = %d redirects", most)
	}
	if via[len(via)-1].URL.Scheme == "https" && req.URL.Scheme == "http" {
		return fault.New(fault.Refused, "source.fetch", via[0].URL.Redacted(), "https redirects to http")
	}
	return egress.CheckURL(req.URL, "source.fetch")
}

// request returns a response whose body has the data. The caller closes the body.
func (f *Fetcher) request(ctx context.Context, u *url.URL) (*http.Response, error) {
	if err := egress.CheckURL(u, "source.fetch"); err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return nil, fault.New(fault.Invalid, "source.fetch", u.Redacted(), "%w", err)
	}
	req.Header.Set("User-Agent", f.o.UserAgent)
	req.Header.Set("Accept", "text/csv, application/json, application/x-ndjson, text/*;q=0.9, */*;q=0.1")
	resp, err := f.client.Do(req)
	if err != nil {
		return nil, f.sendFault(ctx, u, err)
	}
	err = statusFault(u, resp)
	if enc := resp.Header.Get("Content-Encoding"); err == nil && enc != "" && !strings.EqualFold(enc, "identity") {
		err = fault.New(fault.Invalid, "source.fetch", u.Redacted(), "the server used the content encoding %q, which was not requested",
			enc)
	}
	if err != nil {
		resp.Body.Close()
		return nil, err
	}
	return resp, nil
}

func (f *Fetcher) get(ctx context.Context, u *url.URL) (body, error) {
	resp, err := f.request(ctx, u)
	if err != nil {
		return body{}, err
	}
	defer resp.Body.Close()
	if resp.ContentLength > f.SizeMax() {
		return body{}, f.readFault(ctx, u, errTooLarge)
	}
	var b body
	if ct := resp.Header.Get("Content-Type"); ct != "" {
		mt, params, err := mime.ParseMediaType(ct)
		if err != nil && !errors.Is(err, mime.ErrInvalidMediaParameter) {
			return body{}, fault.New(fault.Invalid, "source.fetch", u.Redacted(), "content type %q: %w", ct, err)
		}
		b.mediaType, b.charset = mt, params["charset"]
	}
	if err := acceptable(b.mediaType); err != nil { // before a film is read to its end
		return body{}, fault.New(fault.Invalid, "source.fetch", u.Redacted(), "%w", err)
	}
	if b.bytes, err = readAll(ctx, resp.Body, f.SizeMax()); err != nil {
		return body{}, f.readFault(ctx, u, err)
	}
	return b, nil
}

// sendFault classes what kept an answer from coming.
func (f *Fetcher) sendFault(ctx context.Context, u *url.URL, err error) error {
	var ours *fault.Error
	var ue *url.Error
	var ne net.Error
	switch {
	case errors.As(err, &ours):
		return ours // a redirect's
	case egress.Refused(err):
		return addressFault(u, innermost(err))
	case errors.As(err, &ue):
		err = ue.Err
	}
	if ctx.Err() == context.DeadlineExceeded || (errors.As(err, &ne) && ne.Timeout()) {
		return fault.New(fault.Timeout, "source.fetch", u.Redacted(), "%w", err)
	}
	return fault.New(fault.Unavailable, "source.fetch", u.Redacted(), "%w", err)
}

func addressFault(u *url.URL, err error) error {
	return fault.New(fault.Refused, "source.fetch", u.Redacted(), "the address is not allowed: %w", err).
		WithRemedy("if this address is intended, add its network to source.allowed_nets on all nodes")
}

// innermost drops the dialer's layers: they name an internal address several times.
func innermost(err error) error {
	var op *net.OpError
	if errors.As(err, &op) {
		return op.Err
	}
	return err
}

// statusFault is nil for 200 alone: every other status comes without the data that was asked for.
func statusFault(u *url.URL, resp *http.Response) error {
	kind := fault.Unavailable
	switch s := resp.StatusCode; {
	case s == http.StatusOK:
		return nil
	case s == http.StatusNotFound || s == http.StatusGone:
		kind = fault.NotFound
	case s == http.StatusUnauthorized || s == http.StatusForbidden:
		kind = fault.Refused
	case s == http.StatusTooManyRequests:
		kind = fault.Overloaded
	case s == http.StatusRequestTimeout:
		kind = fault.Timeout
	case s < 500:
		kind = fault.Invalid
	}
	err := fault.New(kind, "source.fetch", u.Redacted(), "%w", fmt.Errorf("the server answered %s", resp.Status))
	return backoff.Asked(err, backoff.RetryAfter(resp.Header, time.Now()))
}
