package enginetest

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"
)

// Engine is a fake engine. It is safe for many goroutines.
type Engine struct {
	profile Profile
	now     func() time.Time
	pipes   pipes

	mu    sync.Mutex
	state State
	only  map[string]State // by prompt
	cut   chan struct{}    // closed when a restart ends what is under way
	busy  int              // requests for answers under way
	most  int              // of busy, ever
	calls []Call
}

// Call is one request for an answer (chat or embeddings), in the order in which they ended.
type Call struct {
	Prompt     string
	By         string // X-Request-Id: the client sends the task and its attempt
	Key        string // its bearer token
	Begun, End time.Time
	Status     int    // 0: the connection was broken, by either side
	Finish     string // finish_reason of an answer
}

// New returns a healthy engine. now nil is time.Now; waits are by the real clock, or that of a synctest bubble.
func New(p Profile, now func() time.Time) *Engine {
	if now == nil {
		now = time.Now
	}
	if p.Base == "" {
		p.Base = "/v1"
	}
	return &Engine{profile: p, now: now, only: map[string]State{}, cut: make(chan struct{})}
}

// Start serves the engine on loopback until the test ends, and returns the URL of its API.
func (e *Engine) Start(t testing.TB) (url string) {
	s := httptest.NewServer(e)
	t.Cleanup(s.Close)
	return s.URL + e.profile.Base
}

// Profile is how the engine speaks.
func (e *Engine) Profile() Profile { return e.profile }

// Set changes how the engine behaves. Restarting also ends what is under way.
func (e *Engine) Set(s State) {
	e.mu.Lock()
	e.state = s
	cut := e.cut
	if s.Is == Restarting {
		e.cut = make(chan struct{})
	}
	e.mu.Unlock()
	if s.Is == Restarting {
		close(cut)
	}
}

// SetFor changes how the engine treats one prompt while it is healthy itself.
func (e *Engine) SetFor(prompt string, s State) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.only[prompt] = s
}

// State is how the engine behaves now.
func (e *Engine) State() State {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.stateFor("")
}

// stateFor needs the lock.
func (e *Engine) stateFor(prompt string) State {
	now := e.now()
	for _, s := range []State{e.state, e.only[prompt]} {
		if s.Is != Healthy && (s.Until.IsZero() || now.Before(s.Until)) {
			return s
		}
	}
	return State{}
}

// Calls returns all requests for answers that have ended.
func (e *Engine) Calls() []Call {
	e.mu.Lock()
	defer e.mu.Unlock()
	return append([]Call(nil), e.calls...)
}

// Asked is how often a prompt came.
func (e *Engine) Asked(prompt string) (n int) {
	for _, c := range e.Calls() {
		if c.Prompt == prompt {
			n++
		}
	}
	return n
}

// Most is the largest number of requests for answers that were under way at once.
func (e *Engine) Most() int {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.most
}

// ServeHTTP answers one request.
func (e *Engine) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		panic(http.ErrAbortHandler) // the client is gone
	}
	a := e.route(r, body)
	if !wait(r, a.delay, nil) || a.status == 0 {
		panic(http.ErrAbortHandler)
	}
	for name, value := range a.header {
		w.Header().Set(name, value)
	}
	w.WriteHeader(a.status)
	_, _ = w.Write(a.body)
}

// reply is an answer that is not sent yet.
type reply struct {
	status int // 0: the connection breaks
	header map[string]string
	body   []byte
	delay  time.Duration
	finish string
}

func (e *Engine) route(r *http.Request, body []byte) reply {
	p := &e.profile
	s := e.State()
	if p.down(s) {
		return reply{}
	}
	if p.missing(r.Header) {
		return e.refuse(State{Is: NoHeader}, request{})
	}
	path := r.Method + " " + r.URL.Path
	switch path {
	case "GET " + p.root() + "/health":
		return e.probe(r, s, p.Health, []byte(p.Health.Body))
	case "GET " + p.Base + "/models":
		return e.probe(r, s, p.List, p.list())
	}
	if s.Is == Starting {
		return e.refuse(s, request{})
	}
	answer := e.chat
	switch path {
	case "POST " + p.Base + "/chat/completions":
	case "POST " + p.Base + "/embeddings":
		answer = e.embed
	case "POST " + p.root() + "/tokenize":
		return e.tokenize(body)
	default:
		return e.refuse(State{Is: NotFound}, request{})
	}
	q, err := parse(body)
	if err != nil {
		return e.refuse(State{Is: BadParameter}, q)
	}
	return e.count(r, &q, answer)
}

// probe answers a GET. An engine that starts, or refuses the key, says so here too.
func (e *Engine) probe(r *http.Request, s State, p Probe, body []byte) reply {
	switch {
	case s.Is == Starting:
		return e.refuse(s, request{})
	case !p.Open && (s.Is == KeyExpired || !e.knows(r)):
		return e.refuse(State{Is: KeyExpired, Status: s.Status}, request{})
	case p.Status == http.StatusNotFound:
		return e.refuse(State{Is: NotFound}, request{})
	case p.Status == 0:
		p.Status = http.StatusOK
	}
	return reply{status: p.Status, body: body, delay: p.Delay}
}

// knows tells whether a request has the key.
func (e *Engine) knows(r *http.Request) bool {
	return e.profile.Key == "" || bearer(r) == e.profile.Key
}

func bearer(r *http.Request) string {
	return strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
}

// count runs one request for an answer and remembers it.
func (e *Engine) count(r *http.Request, q *request, answer func(*http.Request, *request, State) reply) reply {
	e.mu.Lock()
	s := e.stateFor(q.prompt)
	e.busy++
	e.most = max(e.most, e.busy)
	if most := e.profile.AtOnce; most > 0 && e.busy > most && s.Is == Healthy {
		s = State{Is: Overloaded}
	}
	c := Call{Prompt: q.prompt, By: r.Header.Get("X-Request-Id"), Key: bearer(r), Begun: e.now()}
	e.mu.Unlock()
	if !e.knows(r) {
		s = State{Is: KeyExpired}
	}
	a := answer(r, q, s)
	e.mu.Lock()
	defer e.mu.Unlock()
	e.busy--
	c.End, c.Status, c.Finish = e.now(), a.status, a.finish
	e.calls = append(e.calls, c)
	return a
}

// wait returns false when the request's client is gone or cut is closed before d is over.
func wait(r *http.Request, d time.Duration, cut <-chan struct{}) bool {
	if d <= 0 {
		return true
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-cut:
	case <-r.Context().Done():
	}
	return false
}
