package engine

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// An engine may lack an endpoint that it was expected to have. It is asked once, and then not for a while:
//
//	404, 501 ─► another engine serves it ─► this one offers it no more, and the request goes there at no cost of a try
//	        └─► none does ─► the request fails with the engine's words, and so do later ones, without asking it
const (
	endpointAgain = 5 * time.Minute  // an engine is asked again after this, and after it could not be reached
	endpointLook  = 10 * time.Second // between looks whether others still serve what one of them lacks
)

// noEndpoint is the error of an engine that lacks an endpoint.
type noEndpoint struct {
	endpoint string
	err      error
}

func (e *noEndpoint) Error() string { return e.err.Error() }
func (e *noEndpoint) Unwrap() error { return e.err }

// endpointForm is what engines say that have a path for an endpoint, and no such model.
var endpointForm = regexp.MustCompile(`(?i)not support (embeddings|completions|the \w+ endpoint)|not support (the )?[\w ]+ api\b|not appear to be an embedding model|start it with(out)? .?--embedding`)

// lacksEndpoint tells whether an answer means that the engine lacks the endpoint of a whole request. A 404 may also be about a model, or a response that the request names.
func lacksEndpoint(status int, e engineError, r *Request) bool {
	if r == nil || r.Raw == nil {
		return false
	}
	switch status {
	case http.StatusNotImplemented, http.StatusMethodNotAllowed:
		return true
	case http.StatusNotFound:
		about := strings.ToLower(e.code + " " + e.message)
		return r.Endpoint != task.EndpointChat && !strings.Contains(about, "model") && !strings.Contains(about, "response")
	case http.StatusBadRequest, http.StatusInternalServerError:
		return endpointForm.MatchString(e.message)
	}
	return false
}

// endpointBook remembers which endpoints an engine lacks, and what it said. It is safe for many goroutines.
type endpointBook struct {
	mu    sync.Mutex
	known map[string]lackedEndpoint
}

type lackedEndpoint struct {
	err   error
	until time.Time
}

// lacks returns what the engine said of an endpoint that it lacks; nil: ask it.
func (b *endpointBook) lacks(endpoint string, now time.Time) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if l, ok := b.known[endpoint]; ok && now.Before(l.until) {
		return l.err
	}
	return nil
}

func (b *endpointBook) learn(endpoint string, err error, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.known == nil {
		b.known = map[string]lackedEndpoint{}
	}
	b.known[endpoint] = lackedEndpoint{err, now.Add(endpointAgain)}
}

// forget is for an engine that may be another one when it is back.
func (b *endpointBook) forget() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.known = nil
}

// lacker is an engine that remembers which endpoints it lacks.
type lacker interface{ Lacks(endpoint string) bool }

func lacks(e Engine, endpoint string) bool {
	l, ok := e.(lacker)
	return ok && l.Lacks(endpoint)
}

// passOn has other engines answer what this one lacks the endpoint for, and returns the error for the task; where there are none it is the engine's own.
func (w *Worker) passOn(self *actor.PID, root *actor.RootContext, r *run, e *noEndpoint, err error) error {
	if !w.Elsewhere(w.Engine.Name(), r.Work) {
		return err
	}
	if w.Status.withdraw(e.endpoint) {
		root.Send(self, Resync{})
		var look func()
		look = func() {
			if w.ctx.Err() == nil && lacks(w.Engine, e.endpoint) && w.Elsewhere(w.Engine.Name(), r.Work) {
				time.AfterFunc(endpointLook, look)
				return
			}
			w.Status.restore(e.endpoint)
			root.Send(self, Resync{})
		}
		time.AfterFunc(endpointLook, look)
	}
	return &task.Refusing{Err: fault.New(fault.Unavailable, "infer.worker", w.Engine.Name(), "another engine serves %s: %w", e.endpoint, e.err)}
}

// withdraw takes an endpoint from what an engine serves, and tells whether it was there.
func (s *Status) withdraw(endpoint string) (was bool) {
	s.set(func(s *EngineState) {
		if was = slices.Contains(s.Endpoints, endpoint); was {
			s.Endpoints = slices.DeleteFunc(slices.Clone(s.Endpoints), func(x string) bool { return x == endpoint }) // readers have the old one
		}
	})
	return was
}

func (s *Status) restore(endpoint string) {
	s.set(func(s *EngineState) {
		if !slices.Contains(s.Endpoints, endpoint) {
			s.Endpoints = append(slices.Clone(s.Endpoints), endpoint)
		}
	})
}
