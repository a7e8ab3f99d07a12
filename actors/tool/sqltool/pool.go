package sqltool

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/actors/tool"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

var (
	// errStopped tells a query that its session ended before its turn. It needs a new one.
	errStopped = errors.New("the session has ended")

	// errDuplicate ends a session whose download shows that another one has the same tables.
	errDuplicate = errors.New("the tables are loaded already")

	errClosed = tool.Fault(fault.Unavailable, "", "the node is stopping")
)

// pool holds the sessions of a node, and decides when they end.
type pool struct {
	limits limits
	ended  sync.WaitGroup

	mu       sync.Mutex
	sessions []*session // the most recently released is the last
	started  int        // sessions so far
	closed   bool
}

func newPool(l limits) *pool { return &pool{limits: l} }

// keyOf identifies the tables of a tenant. Without all hashes, their content is not known yet, so
// only the attempts of the same step get the same key.
func keyOf(tenantName, step string, sources []source) string {
	tables := make([]task.Table, len(sources))
	for i, s := range sources {
		tables[i] = s.Table
	}
	if !slices.ContainsFunc(tables, func(t task.Table) bool { return t.SHA256 == "" }) {
		step = ""
	}
	key, _ := json.Marshal([]any{tenantName, step, tables}) // These types have a JSON form.
	return string(key)
}

// acquire returns a session that has loaded the sources, for the tenant of ctx.
func (p *pool) acquire(ctx context.Context, step string, sources []source) (*session, error) {
	for {
		s, err := p.join(tenant.From(ctx), step, sources)
		if err != nil {
			return nil, err
		}
		select {
		case <-s.loaded:
			if err = s.err; err == nil {
				return s, nil
			}
		case <-ctx.Done():
			err = tool.Fault(fault.Timeout, "", "the tables are still being loaded: %w", ctx.Err()).
				WithRemedy("if all attempts fail, give the step a longer timeout")
		}
		p.release(s)
		if !errors.Is(err, errDuplicate) {
			return nil, err
		}
		sources = s.sources
	}
}

// join becomes a user of the session for the sources, and starts it if necessary.
func (p *pool) join(tenantName, step string, sources []source) (*session, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil, errClosed
	}
	key := keyOf(tenantName, step, sources)
	s := p.lookup(key)
	if s == nil {
		s = newSession(tenantName, key, sources, &p.limits)
		p.started++
		s.number, p.sessions = p.started, append(p.sessions, s)
		p.ended.Go(func() { p.run(s) })
	}
	s.users++
	return s, nil
}

// find becomes a user of the session with a key. It returns nil unless that has loaded its tables.
func (p *pool) find(key string) *session {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.lookup(key)
	if s == nil || s.bytes == 0 {
		return nil
	}
	s.users++
	return s
}

func (p *pool) lookup(key string) *session {
	if i := slices.IndexFunc(p.sessions, func(s *session) bool { return s.key == key }); i >= 0 {
		return p.sessions[i]
	}
	return nil
}

// run loads the tables of a session, and waits for the end of its child.
func (p *pool) run(s *session) {
	var bytes int64
	err := s.download()
	if err == nil {
		err = p.rekey(s)
	}
	if err == nil {
		bytes, err = s.load()
	}
	p.mu.Lock()
	if s.err, s.bytes = err, bytes; err != nil {
		p.remove(s)
	}
	p.trim()
	p.mu.Unlock()
	close(s.loaded)
	s.wait()
}

// rekey gives a session the key with the hashes of its download.
func (p *pool) rekey(s *session) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	key := keyOf(tenant.From(s.ctx), "", s.sources)
	if other := p.lookup(key); other != nil && other != s {
		return errDuplicate
	}
	s.key = key
	return nil
}

// query runs a query when the earlier ones of the session are done.
func (p *pool) query(ctx context.Context, s *session, q *queryRequest) (string, error) {
	late := func() error {
		return tool.Fault(fault.Timeout, "", "the query did not end in time: %w", ctx.Err()).
			WithRemedy("if all attempts fail, give the step a longer timeout")
	}
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return "", late()
	}
	if ctx.Err() != nil {
		return "", late()
	}
	if s.ctx.Err() != nil {
		return "", errStopped
	}
	keep := context.AfterFunc(ctx, func() { p.end(s) })
	answer, err := s.query(q)
	if !keep() {
		err = late()
	}
	if err != nil {
		p.end(s)
		return "", err
	}
	return answer.Output, answer.Err.Err()
}

// release ends a use of a session.
func (p *pool) release(s *session) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s.users--
	i := slices.Index(p.sessions, s)
	if i < 0 || s.users > 0 {
		return
	}
	p.sessions = append(slices.Delete(p.sessions, i, i+1), s)
	if s.idle == nil {
		s.idle = time.AfterFunc(p.limits.IdleTime, func() { p.expire(s) })
	}
	s.idle.Reset(p.limits.IdleTime)
	p.trim()
}

func (p *pool) expire(s *session) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s.users == 0 {
		p.remove(s)
	}
}

// trim ends the unused sessions beyond the limits, the least recently used first. The size of a
// session that is still loading is unknown, so only one is kept. That is the oldest, so that steps
// whose attempts time out in turn cannot keep each other from loading.
func (p *pool) trim() {
	loading := slices.DeleteFunc(slices.Clone(p.sessions), func(s *session) bool { return s.users > 0 || s.bytes > 0 })
	slices.SortFunc(loading, func(a, b *session) int { return a.number - b.number })
	for _, s := range loading[min(1, len(loading)):] {
		p.remove(s)
	}
	count, bytes := 0, int64(0)
	for _, s := range slices.Backward(slices.Clone(p.sessions)) {
		if s.users > 0 {
			continue
		}
		if count, bytes = count+1, bytes+s.bytes; count > p.limits.IdleSessions || bytes > p.limits.IdleBytes {
			p.remove(s)
		}
	}
}

func (p *pool) end(s *session) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.remove(s)
}

// remove ends a session. The caller holds mu.
func (p *pool) remove(s *session) {
	p.sessions = slices.DeleteFunc(p.sessions, func(other *session) bool { return other == s })
	if s.cancel(); s.idle != nil {
		s.idle.Stop()
	}
}

func (p *pool) close() {
	p.mu.Lock()
	for p.closed = true; len(p.sessions) > 0; {
		p.remove(p.sessions[0])
	}
	p.mu.Unlock()
	p.ended.Wait()
}
