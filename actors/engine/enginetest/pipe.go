package enginetest

import (
	"context"
	"net"
	"net/http"
	"os"
	"sync"
	"syscall"
)

// pipes serve an engine over connections in memory: sockets do not work in a synctest bubble.
type pipes struct {
	open   sync.Once
	close  sync.Once
	server *http.Server
	accept chan net.Conn
	closed chan struct{}
}

// Dial connects to the engine in memory, as engine.HTTPOptions.Dial wants it. An engine that is down refuses.
// The first call starts a server, which Close ends.
func (e *Engine) Dial(ctx context.Context) (net.Conn, error) {
	refused := &net.OpError{Op: "dial", Net: "pipe", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	if e.profile.down(e.State()) {
		return nil, refused
	}
	p := &e.pipes
	p.open.Do(func() { p.start(e) })
	ours, theirs := net.Pipe()
	select {
	case p.accept <- theirs:
		return ours, nil
	case <-p.closed:
		return nil, refused
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Close ends the server that Dial started, with all connections. It is safe to call twice.
func (e *Engine) Close() {
	p := &e.pipes
	p.open.Do(func() { p.start(e) })
	_ = p.server.Close()
}

func (p *pipes) start(h http.Handler) {
	p.accept, p.closed, p.server = make(chan net.Conn), make(chan struct{}), &http.Server{Handler: h}
	go func() { _ = p.server.Serve(listener{p}) }()
}

// listener gives the server the far ends of the pipes.
type listener struct{ *pipes }

func (l listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.accept:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l listener) Close() error {
	l.close.Do(func() { close(l.closed) })
	return nil
}

func (l listener) Addr() net.Addr { return &net.UnixAddr{Name: "memory", Net: "pipe"} }
