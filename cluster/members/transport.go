package members

import (
	"log/slog"
	"net"
	"sync"

	"github.com/hashicorp/memberlist"

	"github.com/open-autoglm/autoglm/cluster/connlimit"
)

// bindTries is for port 0: the port that is free for TCP may be in use for UDP.
const bindTries = 10

// transport is memberlist's transport with a limit of incoming TCP connections. Those of peers last
// for one exchange, so the oldest ones are those of strangers.
type transport struct {
	*memberlist.NetTransport
	streams chan net.Conn
	done    chan struct{}
	once    sync.Once
	wg      sync.WaitGroup
}

// create starts memberlist with a transport.
func create(c *memberlist.Config, log *slog.Logger) (*memberlist.Memberlist, error) {
	bind := &memberlist.NetTransportConfig{BindAddrs: []string{c.BindAddr}, BindPort: c.BindPort, Logger: c.Logger}
	inner, err := memberlist.NewNetTransport(bind)
	for try := 1; err != nil && c.BindPort == 0 && try < bindTries; try++ {
		inner, err = memberlist.NewNetTransport(bind)
	}
	if err != nil {
		return nil, err
	}
	if c.BindPort == 0 {
		c.BindPort = inner.GetAutoBindPort()
		c.AdvertisePort = c.BindPort
	}
	t := &transport{NetTransport: inner, streams: make(chan net.Conn), done: make(chan struct{})}
	t.wg.Go(func() { t.forward(connlimit.New("gossip", connlimit.ClusterPortMax, log)) })
	c.Transport = t
	list, err := memberlist.Create(c)
	if err != nil {
		_ = t.Shutdown() // The error of Create is the cause.
	}
	return list, err
}

// StreamCh is part of memberlist.Transport.
func (t *transport) StreamCh() <-chan net.Conn { return t.streams }

// Shutdown is part of memberlist.Transport. It is safe to call twice.
func (t *transport) Shutdown() (err error) {
	t.once.Do(func() {
		close(t.done)
		var closed sync.WaitGroup
		stopped := make(chan struct{})
		closed.Go(func() { // The listener cannot stop while it waits to hand over a connection.
			for {
				select {
				case c := <-t.NetTransport.StreamCh():
					_ = c.Close()
				case <-stopped:
					return
				}
			}
		})
		err = t.NetTransport.Shutdown()
		close(stopped)
		closed.Wait()
		t.wg.Wait()
	})
	return err
}

// forward hands the accepted connections to memberlist until Shutdown.
func (t *transport) forward(table *connlimit.Table) {
	for {
		select {
		case raw := <-t.NetTransport.StreamCh():
			c := table.Add(raw)
			if c == nil {
				continue
			}
			select {
			case t.streams <- c:
			case <-t.done:
				_ = c.Close()
			}
		case <-t.done:
			return
		}
	}
}
