package registry

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// nacos has a service, and an ephemeral instance of it for each node.
type nacos struct {
	*nacosConn

	putting sync.Mutex // one Put or Remove at a time
	put     url.Values // what names the instance that was put; nil: there is none
}

func openNacos(a Address) (*nacos, error) {
	if err := a.isService(); err != nil {
		return nil, err
	}
	c, err := newNacosConn(a)
	if err != nil {
		return nil, err
	}
	return &nacos{nacosConn: c}, nil
}

// Put registers the instance. Repeated, that also renews it.
func (n *nacos) Put(ctx context.Context, i Instance) error {
	n.putting.Lock()
	defer n.putting.Unlock()
	host, port := hostPortOf(i)
	id := url.Values{"serviceName": {n.a.Path}, "ip": {host}, "port": {strconv.Itoa(port)}, "ephemeral": {"true"}}
	meta, _ := json.Marshal(i.meta()) // texts only: it always can
	all := url.Values{"metadata": {string(meta)}}
	for k, v := range id {
		all[k] = v
	}
	n.put = id // also where the answer does not arrive
	return n.call(ctx, "registry.put", nacosRegister, all, nil)
}

// Remove deregisters the instance.
func (n *nacos) Remove(ctx context.Context) error {
	n.putting.Lock()
	defer n.putting.Unlock()
	if n.put == nil {
		return nil
	}
	if err := n.call(ctx, "registry.remove", nacosDeregister, n.put, nil); err != nil && fault.KindOf(err) != fault.NotFound {
		return err
	}
	n.put = nil
	return nil
}

type nacosHost struct {
	Healthy  bool              `json:"healthy"`
	Enabled  bool              `json:"enabled"`
	Metadata map[string]string `json:"metadata"`
}

// Instances returns those that are healthy and enabled.
func (n *nacos) Instances(ctx context.Context) ([]Instance, error) {
	var hosts nacosHosts
	if err := n.call(ctx, "registry.instances", nacosList, url.Values{"serviceName": {n.a.Path}}, &hosts); err != nil && fault.KindOf(err) != fault.NotFound {
		return nil, err
	}
	var all []Instance
	for _, h := range hosts[:min(len(hosts), instancesMax)] {
		if i, ok := instanceOf(h.Metadata); ok && h.Healthy && h.Enabled {
			all = append(all, i)
		}
	}
	slices.SortFunc(all, byName)
	return all, nil
}

// nacosHosts are a list in version 3 of the API, and a field of an object in version 1.
type nacosHosts []nacosHost

// UnmarshalJSON reads both.
func (h *nacosHosts) UnmarshalJSON(b []byte) error {
	if bytes.HasPrefix(bytes.TrimSpace(b), []byte("[")) {
		return json.Unmarshal(b, (*[]nacosHost)(h))
	}
	var of struct {
		Hosts []nacosHost `json:"hosts"`
	}
	err := json.Unmarshal(b, &of)
	*h = of.Hosts
	return err
}

// nacosText is the content of a document: a field of an object in version 3 of the API, and all of the answer in version 1.
type nacosText string

// UnmarshalJSON reads that of version 3.
func (t *nacosText) UnmarshalJSON(b []byte) error {
	var of struct {
		Content string `json:"content"`
	}
	err := json.Unmarshal(b, &of)
	*t = nacosText(of.Content)
	return err
}

// nacosOp is a request in both versions of the API: Nacos 3 has 3, Nacos 1 and 2 have 1.
type nacosOp struct {
	method, v3, v1 string
	group          string // name of the parameter with the group, in version 1
	space          string // name of the parameter with the namespace, in version 1
}

var (
	nacosRegister   = nacosOp{http.MethodPost, "/nacos/v3/client/ns/instance", "/nacos/v1/ns/instance", "groupName", "namespaceId"}
	nacosDeregister = nacosOp{http.MethodDelete, "/nacos/v3/client/ns/instance", "/nacos/v1/ns/instance", "groupName", "namespaceId"}
	nacosList       = nacosOp{http.MethodGet, "/nacos/v3/client/ns/instance/list", "/nacos/v1/ns/instance/list", "groupName", "namespaceId"}
	nacosConfig     = nacosOp{http.MethodGet, "/nacos/v3/client/cs/config", "/nacos/v1/cs/configs", "group", "tenant"}
	nacosLogin      = nacosOp{http.MethodPost, "/nacos/v3/auth/user/login", "/nacos/v1/auth/login", "", ""}
)

const (
	nacosAnswerMax  = 4 << 20                 // bytes
	nacosTokenShare = 0.8                     // of its lifetime, after which a token is renewed
	nacosNoConfig   = "config data not exist" // what version 1 says of a data id that does not exist
	nacosNotFound   = 20004                   // the code of version 3 for that, with status 200
)

// nacosConn speaks Nacos' HTTP API. docs/DEPENDENCIES.md says why the SDK is not used.
type nacosConn struct {
	a        Address
	password string
	scheme   string
	http     *http.Client

	mu     sync.Mutex
	first  int       // which server is asked first
	old    bool      // it has version 1 only
	token  string    // "": none
	expiry time.Time // of token
}

func newNacosConn(a Address) (*nacosConn, error) {
	secure, err := a.tls()
	if err != nil {
		return nil, err
	}
	password, err := a.secret("password")
	if err != nil {
		return nil, err
	}
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.TLSClientConfig = secure
	c := &nacosConn{a: a, password: password, scheme: "http://", http: &http.Client{Transport: t, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}}
	if secure != nil {
		c.scheme = "https://"
	}
	return c, nil
}

// errNoRoute is the answer of a server without this version of the API.
var errNoRoute = errors.New("the server does not have this API")

// call asks the servers one after the other until one answers, and decodes what it says into out unless nil.
func (c *nacosConn) call(ctx context.Context, op string, what nacosOp, params url.Values, out any) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	c.mu.Lock()
	defer c.mu.Unlock()
	var err error
	for range c.a.Hosts {
		if err = c.ask(ctx, what, params, out); err == nil || fault.KindOf(err) != fault.Unavailable || ctx.Err() != nil {
			break
		}
		c.first = (c.first + 1) % len(c.a.Hosts)
	}
	if f, ok := errors.AsType[*fault.Error](err); ok {
		f.Op = op
	}
	return err
}

// ask tries both versions of the API at one server, and logs in where that is needed.
func (c *nacosConn) ask(ctx context.Context, what nacosOp, params url.Values, out any) error {
	if c.password != "" && time.Now().After(c.expiry) {
		if err := c.login(ctx); err != nil {
			return err
		}
	}
	err := c.either(ctx, what, params, out)
	if fault.KindOf(err) == fault.Refused {
		c.expiry = time.Time{} // the token may be of a server that was set up anew
	}
	return err
}

func (c *nacosConn) either(ctx context.Context, what nacosOp, params url.Values, out any) error {
	err := c.send(ctx, what, params, out)
	if errors.Is(err, errNoRoute) {
		c.old = !c.old
		if err = c.send(ctx, what, params, out); errors.Is(err, errNoRoute) {
			return c.fail(fault.Unavailable, err).WithRemedy("check that a Nacos server of version 1, 2 or 3 has this address")
		}
	}
	return err
}

func (c *nacosConn) login(ctx context.Context) error {
	c.token = ""
	var answer struct {
		Token string  `json:"accessToken"`
		TTL   float64 `json:"tokenTtl"` // seconds
	}
	if err := c.either(ctx, nacosLogin, url.Values{"username": {c.a.option("user")}, "password": {c.password}}, &answer); err != nil {
		return err
	}
	c.token, c.expiry = answer.Token, time.Now().Add(time.Duration(answer.TTL*nacosTokenShare*float64(time.Second)))
	return nil
}

func (c *nacosConn) send(ctx context.Context, what nacosOp, params url.Values, out any) error {
	path, group, space := what.v3, "groupName", "namespaceId"
	if c.old {
		path, group, space = what.v1, what.group, what.space
	}
	all := url.Values{}
	for k, v := range params {
		all[k] = v
	}
	if what != nacosLogin {
		all.Set(group, cmp.Or(c.a.option("group"), "DEFAULT_GROUP"))
		if ns := c.a.option("namespace"); ns != "" {
			all.Set(space, ns)
		}
	}
	target, body := c.scheme+c.a.Hosts[c.first]+path, io.Reader(nil)
	if what.method == http.MethodPost {
		body = strings.NewReader(all.Encode())
	} else {
		target += "?" + all.Encode()
	}
	req, err := http.NewRequestWithContext(ctx, what.method, target, body)
	if err != nil {
		return c.fail(fault.Invalid, err)
	}
	req.Header.Set("User-Agent", "autoglm")
	if body != nil {
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	if c.token != "" {
		req.Header.Set("Authorization", "Bearer "+c.token)
		req.Header.Set("accessToken", c.token)
	}
	resp, err := c.http.Do(req)
	if err != nil {
		if ue, ok := errors.AsType[*url.Error](err); ok {
			err = ue.Err // without the URL, which may be long
		}
		return c.fail(fault.Unavailable, err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(io.LimitReader(resp.Body, nacosAnswerMax))
	if err != nil {
		return c.fail(fault.Unavailable, err)
	}
	return c.read(resp.StatusCode, b, out)
}

// read decodes an answer. Version 3 wraps all in {code, message, data}; version 1 has the data itself, but texts for errors.
func (c *nacosConn) read(status int, b []byte, out any) error {
	var wrapped struct {
		Code    *int            `json:"code"`
		Message string          `json:"message"`
		Data    json.RawMessage `json:"data"`
	}
	isWrapped := !c.old && json.Unmarshal(b, &wrapped) == nil && wrapped.Code != nil
	text := cmp.Or(wrapped.Message, strings.TrimSpace(string(b[:min(len(b), 200)])))
	switch {
	case status == http.StatusNotFound && !isWrapped && text != nacosNoConfig, status == http.StatusGone:
		return errNoRoute
	case status == http.StatusNotFound, isWrapped && *wrapped.Code == nacosNotFound:
		return c.fail(fault.NotFound, errors.New(text))
	case status == http.StatusUnauthorized, status == http.StatusForbidden:
		return c.fail(fault.Refused, errors.New(text)).WithRemedy("name a user with the rights in docs/discovery.md: %s", secretsOf(Nacos))
	case status != http.StatusOK || isWrapped && *wrapped.Code != 0:
		return c.fail(fault.Unavailable, errors.New(text))
	case out == nil:
		return nil
	}
	if isWrapped && wrapped.Data != nil {
		b = wrapped.Data
	}
	if text, ok := out.(*nacosText); ok && c.old {
		*text = nacosText(b)
		return nil
	}
	if err := json.Unmarshal(b, out); err != nil {
		return c.fail(fault.Unavailable, err)
	}
	return nil
}

func (c *nacosConn) fail(kind fault.Kind, err error) *fault.Error {
	return fault.New(kind, "registry", c.a.String(), "%w", err)
}

// Close ends idle connections.
func (c *nacosConn) Close() { c.http.CloseIdleConnections() }

// String is the address.
func (c *nacosConn) String() string { return c.a.String() }
