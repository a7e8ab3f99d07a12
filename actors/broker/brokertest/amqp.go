package brokertest

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/cluster/testenv"
)

// RabbitMQ is a server with its own Erlang port mapper. It has a second port with TLS, where clients need a certificate.
type RabbitMQ struct {
	process
	Certificates
	t             testing.TB
	dir, path     string
	erlang        string // folder with epmd and erl_call
	port, portTLS int
	portErlang    int

	mu   sync.Mutex
	conn *amqp.Connection
	read map[string][]broker.Message // by queue

	newest string // the queue that Create declared last
}

const rabbitConfig = `listeners.tcp.1 = 127.0.0.1:%d
listeners.ssl.1 = 127.0.0.1:%d
ssl_options.cacertfile = %s
ssl_options.certfile = %s
ssl_options.keyfile = %s
ssl_options.verify = verify_peer
ssl_options.fail_if_no_peer_cert = true
default_user = test
default_pass = %s
max_message_size = %d
distribution.listener.interface = 127.0.0.1
`

// NewRabbitMQ starts a server: that of Debian, or RabbitMQ 4 if Real is true.
func NewRabbitMQ(t testing.TB) *RabbitMQ {
	s := &RabbitMQ{t: t, dir: t.TempDir(), port: reserve(t), portTLS: reserve(t), Certificates: NewCertificates(t), read: map[string][]broker.Message{}}
	if s.portErlang = reserve(t); Real() {
		s.path = installed(t, rabbitmqRelease, "lib/rabbitmq/sbin/rabbitmq-server")
		s.erlang = installed(t, rabbitmqRelease, "lib/erlang/bin")
	} else {
		s.path = testenv.Installed(t, "/usr/lib/rabbitmq/bin/rabbitmq-server", "rabbitmq-server") // the script in PATH changes the user
		s.erlang = filepath.Dir(testenv.Installed(t, "epmd", "rabbitmq-server"))
	}
	config, mapperPort := filepath.Join(s.dir, "rabbitmq.conf"), strconv.Itoa(reserve(t))
	require.NoError(t, os.WriteFile(config, fmt.Appendf(nil, rabbitConfig, s.port, s.portTLS, s.CA, s.Cert, s.Key, Password, MessageMax), 0o600))
	var mapper process
	mapper.start(t, s.dir, filepath.Join(s.erlang, "epmd"), "-address", "127.0.0.1", "-port", mapperPort)
	t.Cleanup(mapper.kill)
	s.env = []string{
		"PATH=" + s.erlang + ":" + os.Getenv("PATH"), "HOME=" + s.dir, "LANG=C.UTF-8",
		"ERL_EPMD_PORT=" + mapperPort, "ERL_EPMD_ADDRESS=127.0.0.1",
		"ERL_FLAGS=-start_epmd false -kernel inet_dist_use_interface {127,0,0,1} +S 2 +sbwt none +sbwtdcpu none +sbwtdio none",
		"RABBITMQ_NODENAME=test@localhost", fmt.Sprint("RABBITMQ_DIST_PORT=", s.portErlang), "RABBITMQ_CONFIG_FILE=" + config,
		"RABBITMQ_CONF_ENV_FILE=" + s.dir + "/env", "RABBITMQ_ADVANCED_CONFIG_FILE=" + s.dir + "/advanced.config", "RABBITMQ_ENABLED_PLUGINS_FILE=" + s.dir + "/plugins",
		"RABBITMQ_MNESIA_BASE=" + s.dir + "/data", "RABBITMQ_LOG_BASE=" + s.dir, "RABBITMQ_LOGS=-",
		"RUNNING_UNDER_SYSTEMD=true", // the script then replaces itself with the server, so that Kill reaches it
	}
	t.Cleanup(s.kill)
	s.Start()
	return s
}

// URL is that of a queue.
func (s *RabbitMQ) URL(queue string) string {
	return fmt.Sprintf("amqp://test@127.0.0.1:%d/%s", s.port, queue)
}

// SecureURL is that of a queue with TLS.
func (s *RabbitMQ) SecureURL(queue string) string {
	return fmt.Sprintf("amqps://test@127.0.0.1:%d/%s", s.portTLS, queue)
}

// Start returns when the server answers.
func (s *RabbitMQ) Start() {
	s.start(s.t, s.dir, s.path)
	s.await(s.t, func() error {
		secure, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", s.portTLS)) // This port opens last.
		if err != nil {
			return err
		}
		_ = secure.Close()
		s.conn, err = amqp.Dial(fmt.Sprintf("amqp://test:%s@127.0.0.1:%d/?heartbeat=600", Password, s.port))
		return err
	})
}

// Kill ends the server with SIGKILL, after it has stored the queues of Create. RabbitMQ 3 confirms
// a durable queue before it is stored, and a crash in between loses the queue with its messages.
func (s *RabbitMQ) Kill() {
	s.mu.Lock()
	queue := s.newest
	s.mu.Unlock()
	stored := func() bool { return queue == "" || s.hasStored(queue) }
	require.Eventually(s.t, stored, startWithin, 20*time.Millisecond, "the queue %s is not on disk", queue)
	s.kill()
}

// hasStored reports whether the metadata files name the queue: those of Mnesia, or of Khepri.
// In Mnesia's log, the declaration counts only if the record of its commit follows.
func (s *RabbitMQ) hasStored(queue string) bool {
	for _, pattern := range []string{"*.LOG", "rabbit_durable_queue.*", "coordination/*/*.wal"} {
		files, _ := filepath.Glob(filepath.Join(s.dir, "data", "*", pattern))
		for _, file := range files {
			b, _ := os.ReadFile(file) // The server may have replaced the file.
			_, after, named := bytes.Cut(b, []byte(queue))
			if named && (pattern != "*.LOG" || bytes.Contains(after, []byte("committed"))) {
				return true
			}
		}
	}
	return false
}

// Disconnect closes the connections of a user.
func (s *RabbitMQ) Disconnect(user string) {
	s.evaluate(`[catch rabbit_networking:close_connection(P, "test") || P <- rabbit_networking:local_connections(),
		(catch rabbit_reader:info(P, [user])) =:= [{user, <<%q>>}]], ok`, user)
}

// evaluate runs Erlang code in the server that must return ok. rabbitmqctl needs seconds to start.
func (s *RabbitMQ) evaluate(format string, args ...any) {
	cookie, err := os.ReadFile(filepath.Join(s.dir, ".erlang.cookie"))
	require.NoError(s.t, err)
	addr := fmt.Sprint("127.0.0.1:", s.portErlang)
	call := exec.Command(filepath.Join(s.erlang, "erl_call"), "-address", addr, "-c", string(cookie), "-R", "-e")
	call.Stdin = strings.NewReader(fmt.Sprintf(format, args...) + ".\n")
	out, err := call.CombinedOutput()
	require.NoError(s.t, err, "%s", out)
	require.Equal(s.t, "{ok, ok}", strings.TrimSpace(string(out)))
}

// Channel opens a channel.
func (s *RabbitMQ) Channel() *amqp.Channel {
	ch, err := s.conn.Channel()
	require.NoError(s.t, err)
	return ch
}

// Create declares a durable classic queue.
func (s *RabbitMQ) Create(queue string) {
	ch := s.Channel()
	defer ch.Close()
	s.mu.Lock()
	defer s.mu.Unlock()
	_, err := ch.QueueDeclare(queue, true, false, false, false, nil)
	require.NoError(s.t, err)
	s.newest = queue
}

// CreateLimited declares a quorum queue that drops a message after 20 deliveries. That is the
// default of RabbitMQ 4, and RabbitMQ 3 gets it as an argument.
func (s *RabbitMQ) CreateLimited(queue string) {
	ch := s.Channel()
	defer ch.Close()
	args := amqp.Table{amqp.QueueTypeArg: amqp.QueueTypeQuorum}
	if !Real() {
		args["x-delivery-limit"] = 20
	}
	_, err := ch.QueueDeclare(queue, true, false, false, false, args)
	require.NoError(s.t, err)
}

// Send publishes persistent messages with a message_id. The headers of a request become its properties.
func (s *RabbitMQ) Send(queue string, all ...broker.Record) {
	ch := s.Channel()
	defer ch.Close()
	require.NoError(s.t, ch.Confirm(false))
	for part := range slices.Chunk(all, PlainBatch) {
		var confirms []*amqp.DeferredConfirmation
		for _, r := range part {
			m := amqp.Publishing{MessageId: rand.Text(), DeliveryMode: amqp.Persistent, Body: r.Body, Headers: amqp.Table{}}
			for _, h := range r.HeadersWithKey() {
				switch h.Name {
				case broker.HeaderReplyTo:
					m.ReplyTo = h.Value
				case broker.HeaderCorrelation:
					m.CorrelationId = h.Value
				default:
					m.Headers[h.Name] = h.Value
				}
			}
			c, err := ch.PublishWithDeferredConfirm("", queue, false, false, m)
			require.NoError(s.t, err)
			confirms = append(confirms, c)
		}
		for _, c := range confirms {
			require.True(s.t, c.Wait())
		}
	}
}

// Read takes the messages out of the queue and keeps them for the next call. A correlation_id becomes a header.
func (s *RabbitMQ) Read(queue string) []broker.Message {
	s.mu.Lock()
	defer s.mu.Unlock()
	ch := s.Channel()
	defer ch.Close()
	q, err := ch.QueueDeclarePassive(queue, true, false, false, false, nil)
	require.NoError(s.t, err)
	s.consume(queue, q.Messages, func(d *amqp.Delivery) {
		m := messageOf(d.Body, d.Headers)
		if d.CorrelationId != "" {
			m.Headers = append(m.Headers, broker.Header{Name: broker.HeaderCorrelation, Value: d.CorrelationId})
		}
		s.read[queue] = append(s.read[queue], m)
	})
	return slices.Clone(s.read[queue])
}

// Drain consumes with a prefetch limit and cumulative acknowledgements.
func (s *RabbitMQ) Drain(queue string, n int) { s.consume(queue, n, func(*amqp.Delivery) {}) }

func (s *RabbitMQ) consume(queue string, n int, each func(*amqp.Delivery)) {
	if n == 0 {
		return
	}
	ch := s.Channel()
	defer ch.Close()
	require.NoError(s.t, ch.Qos(2*PlainBatch, 0, false))
	deliveries, err := ch.Consume(queue, "", false, false, false, false, nil)
	require.NoError(s.t, err)
	for i := 1; i <= n; i++ {
		d := <-deliveries
		if each(&d); i%PlainBatch == 0 || i == n {
			require.NoError(s.t, d.Ack(true))
		}
	}
}
