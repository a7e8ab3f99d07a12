package callback

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"sync/atomic"
	"time"

	webhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/open-autoglm/autoglm/actors/outbound/backoff"
	"github.com/open-autoglm/autoglm/actors/outbound/egress"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/cluster/trace"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Options of a Poster. Secret is needed.
type Options struct {
	Secret    string        // "whsec_" and base64 of 24 to 64 bytes; each tenant's is made of it
	Timeout   time.Duration // of one try; Timeout when 0
	Egress    egress.Policy // which addresses beside the public internet
	UserAgent string        // "Open-AutoGLM" when empty
}

// Limits of one try.
const (
	Timeout  = 20 * time.Second
	drainMax = 64 << 10 // bytes of the receiver's answer that are read, and dropped, to keep its connection
)

// Delivery is one try of one callback.
type Delivery struct {
	URL       string
	ID        string    // the same at every try: see Of
	Timestamp time.Time // of this try: receivers refuse what is older than minutes
	Body      []byte    // the same at every try
	Trace     string    // W3C traceparent; "": none
	Tenant    string    // whose secret signs it; "": the operator's
}

// Poster posts for any number of goroutines.
type Poster struct {
	o       Options
	client  *http.Client
	timeout atomic.Int64 // see SetTimeout
}

// New checks the secret. Close drops idle connections.
func New(o Options) (*Poster, error) {
	if _, err := parseSecret(o.Secret); err != nil {
		return nil, fault.New(fault.Invalid, "callback.new", "", "secret: %w", err)
	}
	if o.Timeout < 0 {
		return nil, fault.New(fault.Invalid, "callback.new", "", "timeout %v cannot be negative", o.Timeout)
	}
	if o.Timeout == 0 {
		o.Timeout = Timeout
	}
	if o.UserAgent == "" {
		o.UserAgent = "Open-AutoGLM"
	}
	noRedirect := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	p := &Poster{o: o, client: &http.Client{Transport: o.Egress.Transport(), CheckRedirect: noRedirect}}
	p.SetTimeout(o.Timeout)
	return p, nil
}

// SetTimeout replaces Options.Timeout for the next tries.
func (p *Poster) SetTimeout(d time.Duration) { p.timeout.Store(int64(d)) }

// OfTasks returns what posts the callback of a task, by its id.
func (p *Poster) OfTasks(now func() time.Time) func(ctx context.Context, id string, r *task.Record) error {
	return func(ctx context.Context, id string, r *task.Record) error {
		d, err := Of(id, r, now())
		if err != nil {
			return err
		}
		return p.Post(ctx, d)
	}
}

// Close drops idle connections. Tries under way go on.
func (p *Poster) Close() { p.client.CloseIdleConnections() }

// Secret is what a tenant's callbacks are signed with, and what its receivers verify them by.
func (p *Poster) Secret(whose string) (string, error) { return TenantSecret(p.o.Secret, whose) }

// sign signs with the secret of the delivery's tenant.
func (p *Poster) sign(d *Delivery) (string, error) {
	secret, err := p.Secret(cmp.Or(d.Tenant, tenant.Default))
	if err != nil {
		return "", err
	}
	signer, err := webhooks.NewWebhook(secret)
	if err != nil {
		return "", err
	}
	return signer.Sign(d.ID, d.Timestamp, d.Body)
}

// Admit refuses a callback_url whose host is an address that Post may not dial. It decides by the address alone: nothing is resolved or dialled.
func (p *Poster) Admit(raw string) error {
	u, err := url.Parse(raw)
	if err != nil {
		return nil // Post has its say
	}
	if err := p.o.Egress.Admit(u); err != nil {
		return addressFault(u, err)
	}
	return nil
}

func addressFault(u *url.URL, err error) error {
	return fault.New(fault.Refused, "callback.post", u.Redacted(), "the address is not allowed: %w", err).
		WithRemedy("if this address is intended, add its network to callback.allowed_nets on all nodes")
}

// Post makes one try. nil means acknowledged (2xx). An error is worth another try unless Final
// says otherwise; backoff.AskedBy gives the pause that the receiver asked for.
func (p *Poster) Post(ctx context.Context, d Delivery) error {
	u, err := url.Parse(d.URL)
	if err != nil {
		return fault.New(fault.Refused, "callback.post", d.ID, "callback_url is not a valid URL")
	}
	fail := func(kind fault.Kind, format string, args ...any) *fault.Error {
		return fault.New(kind, "callback.post", u.Redacted(), format, args...)
	}
	if err := egress.CheckURL(u, "callback.post"); err != nil {
		return fail(fault.Refused, "%w", err)
	}
	signature, err := p.sign(&d)
	if err != nil {
		return fail(fault.Invalid, "cannot sign: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, time.Duration(p.timeout.Load()))
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, d.URL, bytes.NewReader(d.Body))
	if err != nil {
		return fail(fault.Refused, "%w", err)
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("User-Agent", p.o.UserAgent)
	req.Header.Set(webhooks.HeaderWebhookID, d.ID)
	req.Header.Set(webhooks.HeaderWebhookTimestamp, strconv.FormatInt(d.Timestamp.Unix(), 10))
	req.Header.Set(webhooks.HeaderWebhookSignature, signature)
	if d.Trace != "" {
		req.Header.Set(trace.Header, d.Trace)
	}
	resp, err := p.client.Do(req)
	if err != nil {
		return sendFault(ctx, u, fail, err)
	}
	defer resp.Body.Close()
	_, _ = io.CopyN(io.Discard, resp.Body, drainMax) // its end, or a break: the status is all that counts
	if resp.StatusCode/100 == 2 {
		return nil
	}
	f := fail(statusKind(resp.StatusCode), "the receiver answered %s", resp.Status)
	if resp.StatusCode/100 == 3 {
		f = f.WithRemedy("use the final URL: redirects are not followed")
	}
	return backoff.Asked(f, backoff.RetryAfter(resp.Header, time.Now()))
}

// statusKind keeps Refused for 410 alone, so that Final can read it off the kind.
func statusKind(status int) fault.Kind {
	switch status {
	case http.StatusGone:
		return fault.Refused
	case http.StatusNotFound:
		return fault.NotFound
	case http.StatusRequestTimeout:
		return fault.Timeout
	case http.StatusRequestEntityTooLarge:
		return fault.TooLarge
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		return fault.Overloaded
	}
	if status >= 500 {
		return fault.Unavailable
	}
	return fault.Invalid
}

func sendFault(ctx context.Context, u *url.URL, fail func(fault.Kind, string, ...any) *fault.Error, err error) error {
	var op *net.OpError
	if egress.Refused(err) && errors.As(err, &op) {
		return addressFault(u, op.Err)
	}
	var ue *url.Error
	if errors.As(err, &ue) {
		err = ue.Err
	}
	var ne net.Error
	if ctx.Err() == context.DeadlineExceeded || (errors.As(err, &ne) && ne.Timeout()) {
		return fail(fault.Timeout, "%w", err)
	}
	return fail(fault.Unavailable, "%w", err)
}

// Final tells whether no further try makes sense: the receiver is gone (410), or the node's policy
// forbids the address.
func Final(err error) bool { return fault.KindOf(err) == fault.Refused }

// Of is a try, at a time, of the callback of a final task. Only Timestamp differs between tries.
func Of(id string, r *task.Record, at time.Time) (Delivery, error) {
	body, err := Body(id, *r)
	if err != nil {
		return Delivery{}, err
	}
	return Delivery{URL: r.Spec.CallbackURL, ID: messageOf(id, r), Timestamp: at, Body: body, Trace: r.Trace, Tenant: tenant.Of(id)}, nil
}

// messageOf is the webhook-id of a task's callback. The id of a task that was deleted may be used again, so the time of the submit is part of it;
// a task of an old journal keeps the id that its first tries had.
func messageOf(id string, r *task.Record) string {
	if !r.Dated {
		return MessageID(id)
	}
	return MessageID(id + "\x00" + strconv.FormatInt(r.CreatedAt.UnixMicro(), 10))
}

// MessageID makes a webhook-id, plain ASCII, of what identifies a callback.
func MessageID(of string) string {
	sum := sha256.Sum256([]byte(of))
	return "msg_" + hex.EncodeToString(sum[:16])
}
