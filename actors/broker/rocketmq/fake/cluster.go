package fake

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"maps"
	"net"
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/actors/broker/rocketmq"
)

// Config describes a cluster.
type Config struct {
	NameServer           string   // address to listen on
	Brokers              []string // addresses to listen on
	AccessKey, SecretKey string   // "": no ACL
	TLS                  *tls.Config
	NoAutoCreate         bool // autoCreateTopicEnable=false
	Release4             bool // answer as RocketMQ 4 does
	NoReplica            bool // a SYNC_MASTER without its replica
	MessageMax           int  // maxMessageSize; default 4 MiB
}

// Cluster is a name server with its brokers.
type Cluster struct {
	Config
	stop    context.CancelFunc
	running sync.WaitGroup

	mu       sync.Mutex
	topics   map[string]topic
	offsets  map[offsetKey]int64
	saved    map[offsetKey]int64 // the offsets that survive Kill
	savedAt  time.Time
	sessions map[*session]bool
	failures map[int]int // code of the next response, by the code of a request
	logSize  int64       // bytes of all messages so far

	acls          map[string]map[string][]string // by access key
	subscriptions map[string][]string            // topics by group
}

// nameServer is the index of the server that is not a broker.
const nameServer = -1

// session is a connection of a client.
type session struct {
	socket  net.Conn
	broker  int
	writing sync.Mutex

	client string // guarded by Cluster.mu, like groups
	groups []string
}

// New returns a cluster that is not started.
func New(config Config) *Cluster {
	if config.MessageMax == 0 {
		config.MessageMax = 4 << 20
	}
	c := &Cluster{Config: config, stop: func() {}, topics: map[string]topic{}, offsets: map[offsetKey]int64{}, sessions: map[*session]bool{}, failures: map[int]int{}}
	c.acls, c.subscriptions = map[string]map[string][]string{}, map[string][]string{}
	if !config.NoAutoCreate {
		c.CreateTopic(rocketmq.DefaultTopic, 8)
	}
	return c
}

// Start listens on all addresses.
func (c *Cluster) Start() error {
	var ctx context.Context
	ctx, c.stop = context.WithCancel(context.Background())
	c.SaveOffsets()
	for i, addr := range append([]string{c.NameServer}, c.Brokers...) {
		l, err := net.Listen("tcp", addr)
		if err != nil {
			c.Kill()
			return err
		}
		c.running.Go(func() {
			<-ctx.Done()
			_ = l.Close()
		})
		c.running.Go(func() {
			for socket, err := l.Accept(); err == nil; socket, err = l.Accept() {
				c.running.Go(func() { c.serve(ctx, socket, nameServer+i) })
			}
		})
	}
	return nil
}

// Kill closes all sockets and drops the offsets that are not saved.
func (c *Cluster) Kill() {
	c.stop()
	c.running.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.offsets)
	maps.Copy(c.offsets, c.saved)
}

// FailNext answers the next request of a kind with an error code.
func (c *Cluster) FailNext(request, response int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failures[request] = response
}

func (c *Cluster) serve(ctx context.Context, socket net.Conn, broker int) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = socket.Close() })
	s := &session{socket: socket, broker: broker}
	if c.TLS != nil {
		s.socket = tls.Server(socket, c.TLS)
	}
	c.mu.Lock()
	c.sessions[s] = true
	c.mu.Unlock()
	defer c.leave(s)
	for r := bufio.NewReader(s.socket); ; {
		request, err := rocketmq.ReadCommand(r)
		if err != nil {
			return
		}
		if request.Flag&rocketmq.FlagResponse != 0 {
			continue
		}
		c.running.Go(func() {
			response := c.handle(ctx, s, request)
			if request.Flag&rocketmq.FlagOneWay == 0 && ctx.Err() == nil {
				response.Opaque, response.Flag = request.Opaque, rocketmq.FlagResponse
				c.write(s, response)
			}
		})
	}
}

func (c *Cluster) write(s *session, command *rocketmq.Command) {
	command.Language, command.Version = "JAVA", rocketmq.Version5
	if c.Release4 {
		command.Version = rocketmq.Version4
	}
	s.writing.Lock()
	defer s.writing.Unlock()
	_ = command.Write(s.socket) // serve notices a broken connection
}

// required are the fields without which a real broker refuses a request.
var required = map[int][]string{
	rocketmq.ReqSend:      {"producerGroup", "topic", "defaultTopic", "defaultTopicQueueNums", "queueId", "sysFlag", "bornTimestamp", "flag"},
	rocketmq.ReqSendBatch: {"a", "b", "c", "d", "e", "f", "g", "h"},
	rocketmq.ReqPull:      {"consumerGroup", "topic", "queueId", "queueOffset", "maxMsgNums", "sysFlag", "commitOffset", "suspendTimeoutMillis", "subVersion"},
	rocketmq.ReqOffset:    {"consumerGroup", "topic", "queueId"},
	rocketmq.ReqCommit:    {"consumerGroup", "topic", "queueId", "commitOffset"},
}

func (c *Cluster) handle(ctx context.Context, s *session, r *rocketmq.Command) *rocketmq.Command {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s.broker != nameServer && c.AccessKey != "" {
		if refusal := c.refuse(r); refusal != nil {
			return refusal
		}
	}
	for _, name := range required[r.Code] {
		if r.Fields[name] == "" {
			return failure(rocketmq.SystemError, "the field %s is missing", name)
		}
	}
	if code, ok := c.failures[r.Code]; ok {
		delete(c.failures, r.Code)
		return failure(code, "injected failure")
	}
	if (s.broker == nameServer) != (r.Code == rocketmq.ReqRoute) {
		return failure(rocketmq.NotSupported, "request %d is for another kind of server", r.Code)
	}
	switch r.Code {
	case rocketmq.ReqRoute:
		return c.route(r.Fields["topic"])
	case rocketmq.ReqSend, rocketmq.ReqSendBatch:
		return c.send(s, r)
	case rocketmq.ReqPull:
		return c.pull(ctx, s, r)
	case rocketmq.ReqMinOffset, rocketmq.ReqMaxOffset, rocketmq.ReqOffset, rocketmq.ReqCommit:
		return c.offset(s, r)
	case rocketmq.ReqHeartbeat:
		return c.heartbeat(s, r)
	case rocketmq.ReqMembers:
		return c.listMembers(s, r.Fields["consumerGroup"])
	}
	return failure(rocketmq.NotSupported, "request %d is not implemented", r.Code)
}

func failure(code int, format string, args ...any) *rocketmq.Command {
	return &rocketmq.Command{Code: code, Remark: fmt.Sprintf(format, args...)}
}

// number returns a field, or 0 if it is missing.
func number(r *rocketmq.Command, name string) int64 {
	n, _ := r.Number(name)
	return n
}
