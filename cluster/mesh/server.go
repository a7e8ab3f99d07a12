package mesh

import (
	"net"
	"reflect"

	"github.com/asynkron/protoactor-go/remote"
	"google.golang.org/grpc"
)

// acceptOn answers peers on l with the reader of protoactor's remote, and stops remote's server.
//
// The server of remote opens its own listener, and accepts connections faster than a handshake can
// refuse them: a flood would use up the descriptors of the process. Remote has no option for a
// listener, so acceptOn reads two of its private fields. The version of protoactor is pinned, and
// every test of this package fails if they change.
func (m *Mesh) acceptOn(l net.Listener) {
	private := func(name string) any {
		field := reflect.ValueOf(m.remote).Elem().FieldByName(name)
		return reflect.NewAt(field.Type().Elem(), field.UnsafePointer()).Interface()
	}
	private("s").(*grpc.Server).Stop()
	m.listener, m.server = l, grpc.NewServer(m.serverOptions()...)
	remote.RegisterRemotingServer(m.server, private("edpReader").(remote.RemotingServer))
	m.work.Go(func() { _ = m.server.Serve(limitedListener{l, m.links}) }) // It ends with Stop.
}

func (m *Mesh) serverOptions() []grpc.ServerOption {
	return append(m.links.serverOptions(), m.guard.options()...)
}

// limitedListener counts each connection as unproven before it accepts the next one.
type limitedListener struct {
	net.Listener
	links *links
}

// Accept returns the TCP connection itself, because gRPC sets socket options only on that type.
func (l limitedListener) Accept() (net.Conn, error) {
	for {
		raw, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if counted := l.links.unproven.Add(raw); counted != nil {
			l.links.counted.Store(raw, counted)
			return raw, nil
		}
	}
}
