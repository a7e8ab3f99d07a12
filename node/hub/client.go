package hub

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"time"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	listingBytesMax = 32 << 20 // of one answer of a hub's API
	redirectsMax    = 10
	triesMax        = 4 // in a row without a new byte
	stallDefault    = time.Minute
)

// errStalled ends a request on which nothing arrives.
var errStalled = errors.New("no data arrived in time")

// listing is one state of a repository.
type listing struct {
	commit string // empty if the hub names none
	files  []file
	url    func(file) string
}

// client sends the requests for one model.
type client struct {
	ref   reference
	token string
	http  *http.Client
	stall time.Duration
	pause time.Duration // before the second try; it doubles with each further one
}

func newClient(r reference, pause time.Duration) *client {
	c := &client{ref: r, token: huggingFaceToken(), stall: stallDefault, pause: pause}
	if r.origin == modelScope {
		c.token = os.Getenv("MODELSCOPE_API_TOKEN")
	}
	if seconds, err := strconv.ParseUint(os.Getenv("HF_HUB_DOWNLOAD_TIMEOUT"), 10, 31); err == nil && seconds > 0 {
		c.stall = time.Duration(seconds) * time.Second
	}
	c.http = &http.Client{Transport: c, CheckRedirect: func(next *http.Request, via []*http.Request) error {
		if len(via) >= redirectsMax {
			return fmt.Errorf("more than %d redirects", redirectsMax)
		}
		if via[0].URL.Scheme == "https" && next.URL.Scheme != "https" {
			return errors.New("a redirect leads from HTTPS to an unencrypted address")
		}
		return nil
	}}
	return c
}

// RoundTrip adds the token to requests for the hub itself, and to no others. Go's own rule for
// redirects would also send it to subdomains and other ports. The default transport uses the
// proxies of the environment.
func (c *client) RoundTrip(req *http.Request) (*http.Response, error) {
	req = req.Clone(req.Context())
	req.Header.Set("User-Agent", "autoglm")
	hub, err := url.Parse(c.ref.origin.endpoint())
	if err == nil && c.token != "" && req.URL.Scheme == hub.Scheme && req.URL.Host == hub.Host {
		req.Header.Set("Authorization", "Bearer "+c.token)
		if c.ref.origin == modelScope { // older routes read the token from this cookie
			req.AddCookie(&http.Cookie{Name: "m_session_id", Value: c.token})
		}
	}
	return http.DefaultTransport.RoundTrip(req)
}

func (c *client) list(ctx context.Context) (listing, error) {
	if c.ref.origin == modelScope {
		return c.listModelScope(ctx)
	}
	return c.listHuggingFace(ctx)
}

// getJSON decodes an answer of the hub's API and returns its headers.
func (c *client) getJSON(ctx context.Context, address string, v any) (header http.Header, err error) {
	err = c.retry(ctx, func() (bool, error) {
		return false, c.get(ctx, address, 0, func(_ int, h http.Header, body io.Reader) error {
			data, err := io.ReadAll(io.LimitReader(body, listingBytesMax))
			if err != nil {
				return err
			}
			if header = h; json.Unmarshal(data, v) != nil {
				return c.malformed()
			}
			return nil
		})
	})
	return header, err
}

// retry repeats try while it fails with fault.Unavailable. A try that made progress is not counted.
func (c *client) retry(ctx context.Context, try func() (progressed bool, err error)) error {
	for failures := 0; ; {
		progressed, err := try()
		if failures++; progressed {
			failures = 1
		}
		if fault.KindOf(err) != fault.Unavailable || failures == triesMax {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(c.pause << (failures - 1)):
		}
	}
}

// get requests the bytes from offset on, and calls read with a successful response. Errors of the
// network, also those of body, have the kind fault.Unavailable.
func (c *client) get(parent context.Context, address string, offset int64,
	read func(status int, header http.Header, body io.Reader) error) error {
	ctx, cancel := context.WithCancelCause(parent)
	defer cancel(nil)
	watchdog := time.AfterFunc(c.stall, func() { cancel(errStalled) })
	defer watchdog.Stop()
	networkError := func(err error) error {
		if parent.Err() != nil {
			return parent.Err()
		}
		return c.unreachable(err)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return failure(fault.Invalid, c.ref, "the address of the hub is not valid").
			WithRemedy("correct HF_ENDPOINT or MODELSCOPE_ENDPOINT")
	}
	if offset > 0 {
		req.Header.Set("Range", fmt.Sprintf("bytes=%d-", offset))
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return networkError(errors.Unwrap(err)) // without the URL, which may be signed
	}
	body := resp.Body
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK && resp.StatusCode != http.StatusPartialContent {
		return c.statusError(resp.StatusCode, resp.Header.Get("X-Error-Code"))
	}
	return read(resp.StatusCode, resp.Header, readerFunc(func(p []byte) (int, error) {
		watchdog.Reset(c.stall)
		n, err := body.Read(p)
		watchdog.Stop() // a slow disk is not the fault of the hub
		if err != nil && !errors.Is(err, io.EOF) {
			err = networkError(err)
		}
		return n, err
	}))
}

// statusError explains a refusal. Hugging Face answers 401 for a repository that does not exist, so
// that private ones cannot be told from missing ones.
func (c *client) statusError(status int, code string) error {
	tokenVariable := "HF_TOKEN"
	if c.ref.origin == modelScope {
		tokenVariable = "MODELSCOPE_API_TOKEN"
	}
	switch {
	case code == "GatedRepo":
		return failure(fault.Refused, c.ref, "the repository is gated").
			WithRemedy("accept its terms at https://huggingface.co/%s, and set HF_TOKEN to a token of that account", c.ref.repo)
	case code == "RevisionNotFound":
		return failure(fault.NotFound, c.ref, "the repository has no such revision").WithRemedy("name an existing branch, tag or commit")
	case status == http.StatusUnauthorized || status == http.StatusForbidden || status == http.StatusNotFound:
		return failure(fault.NotFound, c.ref, "%s has no such model, or denies access to it (HTTP %d)", c.host(), status).
			WithRemedy("check the name; a private or gated repository needs a valid %s; autoglm model pull recommends models",
				tokenVariable)
	case status == http.StatusTooManyRequests:
		return failure(fault.Unavailable, c.ref, "%s limits the rate of requests", c.host()).
			WithRemedy("try again in a few minutes, or set %s for a higher limit", tokenVariable)
	case status >= http.StatusInternalServerError || status == http.StatusRequestTimeout:
		return c.unreachable(fmt.Errorf("HTTP %d", status))
	}
	return failure(fault.Malformed, c.ref, "%s answered with HTTP %d", c.host(), status).WithRemedy(checkEndpoint)
}

const checkEndpoint = "check HF_ENDPOINT or MODELSCOPE_ENDPOINT, and the proxy"

func (c *client) malformed() error {
	return failure(fault.Malformed, c.ref, "%s does not answer like a model hub", c.host()).WithRemedy(checkEndpoint)
}

func (c *client) unreachable(cause error) error {
	remedy := "run the command again, which resumes a download; check the network and HTTPS_PROXY"
	if c.ref.origin == huggingFace {
		remedy += "; without access to Hugging Face, set HF_ENDPOINT to a mirror or name the model as modelscope.cn/models/OWNER/REPO"
	}
	return failure(fault.Unavailable, c.ref, "cannot download from %s: %s", c.host(), cause.Error()).WithRemedy("%s", remedy)
}

// host names the hub in messages, without the password that an endpoint may contain.
func (c *client) host() string {
	if u, err := url.Parse(c.ref.origin.endpoint()); err == nil {
		return u.Host
	}
	return "the hub"
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }
