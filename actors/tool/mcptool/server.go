package mcptool

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/open-autoglm/autoglm/actors/tool"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	// messageMax limits one message of a server, in bytes. It is above task.ToolOutputMax, because
	// a result may repeat its text as structured content, and may have images.
	messageMax = 8 << 20

	connectTimeout = 2 * time.Minute  // A launcher like npx may have to download the server.
	reconnectPause = time.Second      // after a failure to connect
	pingTimeout    = 30 * time.Second // after which a child process counts as hung

	// statelessProtocol is the first version of MCP in which a tool can ask for its arguments in
	// HTTP headers.
	statelessProtocol = "2026-07-28"
)

// server is one configured server with its current session. It is safe for concurrent use.
type server struct {
	name        string
	config      *tool.MCPServer
	secrets     redactor
	log         *slog.Logger
	pingTimeout time.Duration

	ctx      context.Context // ends with close
	cancel   context.CancelFunc
	sessions sync.WaitGroup // the goroutines of run

	mu      sync.Mutex
	current *session // nil before the first call
}

// session is one connection to a server. For a command, it is also one child process.
type session struct {
	ctx context.Context // ends when the session must not get new calls
	end context.CancelFunc

	ready  chan struct{} // closed when the fields below are set
	client *mcp.ClientSession
	child  *child // nil for a URL
	err    error  // why there is no client

	ping sync.Mutex // held while a ping is in progress
}

func newServer(name string, config *tool.MCPServer, log *slog.Logger) *server {
	s := &server{name: name, config: config, secrets: newRedactor(config), log: log.With("mcp_server", name), pingTimeout: pingTimeout}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// close returns when all sessions and child processes have ended.
func (s *server) close() {
	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()
	s.sessions.Wait()
}

// session returns the current session, and connects if there is none. Concurrent callers wait for
// the same connection, which does not depend on their contexts.
func (s *server) session(ctx context.Context) (*session, error) {
	s.mu.Lock()
	if s.ctx.Err() != nil {
		s.mu.Unlock()
		return nil, s.fault(fault.Unavailable, "the node is stopping")
	}
	if s.current == nil || s.current.ctx.Err() != nil {
		next := &session{ready: make(chan struct{})}
		next.ctx, next.end = context.WithCancel(s.ctx)
		s.current = next
		s.sessions.Go(func() { s.run(next) })
	}
	c := s.current
	s.mu.Unlock()
	select {
	case <-c.ready:
	case <-ctx.Done():
	}
	select {
	case <-c.ready:
		return c, c.err
	default:
		return nil, s.classify(ctx.Err(), nil)
	}
}

// run connects a session, and releases its resources when it ends.
func (s *server) run(c *session) {
	defer c.end()
	release, err := s.connect(c)
	c.err = err
	close(c.ready)
	if err != nil {
		release()
		if c.ctx.Err() == nil {
			s.log.Warn("cannot connect to MCP server", "error", fault.Shown(err))
		}
		select { // Until then, calls get the same error.
		case <-time.After(reconnectPause):
		case <-c.ctx.Done():
		}
		return
	}
	go func() {
		_ = c.client.Wait() // The calls in progress report the error.
		c.end()
	}()
	<-c.ctx.Done()
	if c.child != nil { // Close waits for the calls in progress, which end with the process.
		c.child.stop()
	}
	_ = c.client.Close()
	release()
}

// connect sets the client and the child of a session. The caller calls release also after an error.
func (s *server) connect(c *session) (release func(), err error) {
	ctx, cancel := context.WithTimeout(c.ctx, connectTimeout)
	defer cancel()
	ctx, exchange := withExchange(ctx)
	defer exchange.abort(nil)

	var transport mcp.Transport
	if s.config.URL != "" {
		transport, release = newHTTPTransport(s.config)
	} else {
		if c.child, err = startChild(s); err != nil {
			return func() {}, s.fault(fault.Unavailable, "the MCP server cannot be started: %s", err).
				WithRemedy("ask the operator to check tools.mcp_servers.%s.command", s.name)
		}
		transport, release = c.child.transport(), func() { c.child.stop() }
	}
	// Without these options, the SDK would offer roots.
	options := &mcp.ClientOptions{Capabilities: &mcp.ClientCapabilities{}, MultiRoundTrip: &mcp.MultiRoundTripOptions{Disabled: true}}
	c.client, err = mcp.NewClient(&mcp.Implementation{Name: "autoglm", Version: "1"}, options).Connect(ctx, transport, nil)
	if err != nil {
		return release, s.failure(ctx, c, err, exchange)
	}
	if c.child == nil && c.client.InitializeResult().ProtocolVersion >= statelessProtocol {
		_, _ = listTools(ctx, c.client) // The SDK learns the headers from the list. Most tools need none.
	}
	return release, nil
}

// request sends a request in the current session. If the server has forgotten that session, it has
// not run the request, which is then sent in a new session.
func request[T any](ctx context.Context, s *server, send func(context.Context, *mcp.ClientSession) (T, error)) (T, error) {
	result, expired, err := requestOnce(ctx, s, send)
	if expired {
		result, _, err = requestOnce(ctx, s, send)
	}
	return result, err
}

func requestOnce[T any](ctx context.Context, s *server, send func(context.Context, *mcp.ClientSession) (T, error)) (T, bool, error) {
	var none T
	c, err := s.session(ctx)
	if err != nil {
		return none, false, err
	}
	ctx, exchange := withExchange(ctx)
	defer exchange.abort(nil)
	result, err := abandonable(ctx, func() (T, error) { return send(ctx, c.client) })
	if err == nil {
		return result, false, nil
	}
	expired := exchange.last().sessionExpired
	if expired || errors.Is(err, mcp.ErrConnectionClosed) {
		c.end()
	}
	if c.child != nil && ctx.Err() != nil {
		go s.endIfHung(c)
	}
	return none, expired, s.failure(ctx, c, err, exchange)
}

// failure returns the error of a step for a failed request. It ends a session that has lost its
// child process.
func (s *server) failure(ctx context.Context, c *session, err error, e *exchange) error {
	switch {
	case ctx.Err() != nil:
		return s.classify(context.Cause(ctx), nil)
	case c.child != nil && c.child.disconnected.Load():
		if c.client != nil { // After a failure to connect, run ends the session later.
			c.end()
		}
		return s.fault(fault.Unavailable, "the process of the MCP server ended: %s", c.child.stop()).
			WithRemedy("see the log of the node for its standard error")
	}
	response := e.last()
	return s.classify(err, &response)
}

// endIfHung ends a session whose child process does not answer a ping. An error is also an answer.
func (s *server) endIfHung(c *session) {
	if !c.ping.TryLock() {
		return
	}
	defer c.ping.Unlock()
	ctx, cancel := context.WithTimeout(c.ctx, s.pingTimeout)
	defer cancel()
	_, _ = abandonable(ctx, func() (any, error) { return nil, c.client.Ping(ctx, nil) })
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		s.log.Warn("MCP server does not answer; it is stopped, and started again for the next call", "waited", s.pingTimeout)
		c.end()
	}
}

// abandonable returns the result of f, or the error of ctx if that ends first. The SDK ignores the
// context while it writes to a process that does not read. Such a write ends with the session.
func abandonable[T any](ctx context.Context, f func() (T, error)) (T, error) {
	var result, none T
	done := make(chan error, 1)
	go func() {
		var err error
		result, err = f()
		done <- err
	}()
	select {
	case err := <-done:
		return result, err
	case <-ctx.Done():
		return none, ctx.Err()
	}
}
