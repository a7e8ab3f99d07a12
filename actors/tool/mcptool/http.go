package mcptool

import (
	"bytes"
	"context"
	"io"
	"mime"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/open-autoglm/autoglm/actors/outbound/backoff"
	"github.com/open-autoglm/autoglm/actors/tool"
)

const redirectsMax = 5

// newHTTPTransport returns the transport of one session. release closes its idle connections.
func newHTTPTransport(config *tool.MCPServer) (_ mcp.Transport, release func()) {
	base := &http.Transport{Proxy: http.ProxyFromEnvironment, ForceAttemptHTTP2: true,
		MaxIdleConnsPerHost: slots, IdleConnTimeout: time.Minute, MaxResponseHeaderBytes: 1 << 20}
	client := &http.Client{Transport: roundTripper{base, config.Headers}, CheckRedirect: checkRedirect}
	return &mcp.StreamableClientTransport{Endpoint: config.URL, HTTPClient: client, DisableStandaloneSSE: true}, base.CloseIdleConnections
}

// checkRedirect keeps the headers and the arguments at the configured scheme, host and port.
func checkRedirect(next *http.Request, via []*http.Request) error {
	first := via[0]
	if len(via) > redirectsMax || next.URL.Scheme != first.URL.Scheme || next.URL.Host != first.URL.Host || next.Method != first.Method {
		return errRedirect
	}
	return nil
}

// exchange carries facts about HTTP responses past the SDK, whose errors do not have them.
type exchange struct {
	response atomic.Pointer[httpResponse]
	abort    context.CancelCauseFunc // ends the request
}

type httpResponse struct {
	status         int
	retryAfter     time.Duration
	sessionExpired bool // The server does not know the session of the request.
}

type exchangeKey struct{}

func withExchange(ctx context.Context) (context.Context, *exchange) {
	ctx, cancel := context.WithCancelCause(ctx)
	e := &exchange{abort: cancel}
	return context.WithValue(ctx, exchangeKey{}, e), e
}

// last returns the response to the last POST. Its status is 0 if there was none.
func (e *exchange) last() httpResponse {
	if r := e.response.Load(); r != nil {
		return *r
	}
	return httpResponse{}
}

// roundTripper adds the operator's headers, limits the size of responses, and fills the exchange.
type roundTripper struct {
	base    http.RoundTripper
	headers map[string]string
}

// RoundTrip implements http.RoundTripper.
func (t roundTripper) RoundTrip(req *http.Request) (*http.Response, error) {
	req = req.Clone(req.Context())
	req.Header.Set("User-Agent", "autoglm")
	for name, value := range t.headers {
		req.Header.Set(name, value)
	}
	e, known := req.Context().Value(exchangeKey{}).(*exchange)
	if !known {
		e = &exchange{abort: func(error) {}}
	}
	resp, err := t.base.RoundTrip(req)
	if req.Method == http.MethodPost {
		e.response.Store(summarize(req, resp))
	}
	if err != nil {
		return nil, err
	}
	resp.Body = &limitedBody{ReadCloser: resp.Body, left: messageMax, abort: e.abort}
	if mediaType, _, _ := mime.ParseMediaType(resp.Header.Get("Content-Type")); mediaType == "text/event-stream" {
		return resp, nil
	}
	// If the SDK failed to read the body, it would fail all other calls of the session too.
	stream := resp.Body
	defer stream.Close()
	body, err := io.ReadAll(stream)
	if err != nil {
		return nil, err
	}
	resp.Body = io.NopCloser(bytes.NewReader(body))
	return resp, nil
}

func summarize(req *http.Request, resp *http.Response) *httpResponse {
	if resp == nil {
		return nil
	}
	// The specification has 404 for an unknown session, but many servers answer 400.
	unknown := resp.StatusCode == http.StatusNotFound || resp.StatusCode == http.StatusBadRequest
	return &httpResponse{status: resp.StatusCode, retryAfter: backoff.RetryAfter(resp.Header, time.Now()),
		sessionExpired: unknown && req.Header.Get("Mcp-Session-Id") != ""}
}

// limitedBody aborts its request when the response has too many bytes.
type limitedBody struct {
	io.ReadCloser
	left  int
	abort context.CancelCauseFunc
}

func (b *limitedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if b.left -= n; b.left < 0 {
		b.abort(errTooLarge)
		return 0, errTooLarge
	}
	return n, err
}
