package brokertest

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/open-autoglm/autoglm/actors/broker"
)

const (
	// KafkaPartitions is the number of partitions of a topic.
	KafkaPartitions = 4
	kafkaUser       = "autoglm"
	kafkaWithin     = 5 * time.Minute // one method
)

// kafkaClients has the methods that work with kfake and with a real server.
type kafkaClients struct {
	Hosts []string

	t      testing.TB
	secure *tls.Config
}

// Kafka is a kfake cluster of two brokers with its data in a folder.
type Kafka struct {
	kafkaClients
	Cluster *kfake.Cluster // Start replaces it

	opts       []kfake.Opt
	disconnect context.CancelFunc
}

// NewKafka starts a cluster.
func NewKafka(t testing.TB, opts ...kfake.Opt) *Kafka { return NewKafkaTLS(t, nil, opts...) }

// NewKafkaTLS starts a cluster whose options include kfake.TLS.
func NewKafkaTLS(t testing.TB, client *tls.Config, opts ...kfake.Opt) *Kafka {
	s := &Kafka{kafkaClients: kafkaClients{t: t, secure: client}, opts: append([]kfake.Opt{
		kfake.Ports(reserve(t), reserve(t)), kfake.DataDir(t.TempDir()), kfake.DefaultNumPartitions(KafkaPartitions),
		kfake.EnableSASL(), kfake.Superuser("PLAIN", kafkaUser, Password),
		kfake.EnableACLs(), kfake.User("PLAIN", SourceUser, Password), kfake.User("PLAIN", SinkUser, Password),
		kfake.User("PLAIN", OtherUser, Password),
		kfake.BrokerConfigs(map[string]string{"message.max.bytes": strconv.Itoa(MessageMax)}),
	}, opts...)}
	s.Start()
	s.Hosts = s.Cluster.ListenAddrs()
	t.Cleanup(s.Kill)
	return s
}

// URL has the first broker, which advertises the other one.
func (s *kafkaClients) URL(topic string) string {
	scheme := broker.Kafka
	if s.secure != nil {
		scheme += "s"
	}
	return fmt.Sprintf("%s://%s@%s/%s", scheme, kafkaUser, s.Hosts[0], topic)
}

// Start loads the data and listens.
func (s *Kafka) Start() {
	ctx, cancel := context.WithCancel(context.Background())
	s.disconnect = cancel
	var err error
	s.Cluster, err = kfake.NewCluster(append(slices.Clip(s.opts), kfake.ListenFn(func(network, addr string) (net.Listener, error) {
		l, err := net.Listen(network, addr)
		return kafkaListener{l, ctx}, err
	}))...)
	require.NoError(s.t, err)
}

// Kill closes the connections first, so that requests in progress can take effect without a response.
func (s *Kafka) Kill() {
	s.disconnect()
	s.Cluster.Close()
}

// kafkaListener closes its connections when a context ends.
type kafkaListener struct {
	net.Listener
	ctx context.Context
}

func (l kafkaListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err == nil {
		context.AfterFunc(l.ctx, func() { _ = c.Close() })
	}
	return c, err
}

// With calls use with a client that has all rights.
func (s *kafkaClients) With(use func(context.Context, *kgo.Client), opts ...kgo.Opt) {
	cl, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(s.Hosts...), kgo.SASL(plain.Auth{User: kafkaUser, Pass: Password}.AsMechanism()), kgo.DialTLSConfig(s.secure),
		kgo.DisableClientMetrics(), kgo.MetadataMinAge(100 * time.Millisecond), kgo.FetchMaxWait(100 * time.Millisecond),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ProducerBatchMaxBytes(MessageMax),
	}, opts...)...)
	require.NoError(s.t, err)
	defer cl.Close()
	ctx, cancel := context.WithTimeout(context.Background(), kafkaWithin)
	defer cancel()
	use(ctx, cl)
}

// Create creates a topic with KafkaPartitions.
func (s *kafkaClients) Create(topic string) {
	s.With(func(ctx context.Context, cl *kgo.Client) {
		if _, err := kadm.NewClient(cl).CreateTopic(ctx, KafkaPartitions, 1, nil, topic); !errors.Is(err, kerr.TopicAlreadyExists) {
			require.NoError(s.t, err)
		}
	})
}

// Send writes to the partitions in turn.
func (s *kafkaClients) Send(topic string, all ...broker.Record) {
	s.With(func(ctx context.Context, cl *kgo.Client) {
		for batch := range slices.Chunk(all, PlainBatch) {
			records := make([]*kgo.Record, len(batch))
			for i, r := range batch {
				records[i] = &kgo.Record{Topic: topic, Value: r.Body}
				if r.Key != "" {
					records[i].Key = []byte(r.Key)
				}
				for _, h := range r.Headers {
					records[i].Headers = append(records[i].Headers, kgo.RecordHeader{Key: h.Name, Value: []byte(h.Value)})
				}
			}
			require.NoError(s.t, cl.ProduceSync(ctx, records...).FirstErr())
		}
	}, kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
}

// Read returns the committed messages, with PARTITION-OFFSET as their positions.
func (s *kafkaClients) Read(topic string) (all []broker.Message) {
	s.With(func(ctx context.Context, cl *kgo.Client) {
		listed, err := kadm.NewClient(cl).ListCommittedOffsets(ctx, topic)
		require.NoError(s.t, err)
		ends := map[int32]int64{}
		for p, o := range listed[topic] {
			if o.Offset > 0 {
				ends[p] = o.Offset
			}
		}
		for len(ends) > 0 {
			fetches := cl.PollFetches(ctx)
			require.NoError(s.t, fetches.Err())
			for r := range fetches.RecordsAll() {
				if r.Offset+1 >= ends[r.Partition] {
					delete(ends, r.Partition)
				}
				m := broker.Message{Position: fmt.Sprint(r.Partition, "-", r.Offset), Key: string(r.Key), Body: r.Value}
				for _, h := range r.Headers {
					m.Headers = append(m.Headers, broker.Header{Name: h.Key, Value: string(h.Value)})
				}
				if !r.Attrs.IsControl() {
					all = append(all, m)
				}
			}
		}
	}, kgo.ConsumeTopics(topic), kgo.KeepControlRecords())
	return all
}

// Lead calls during while a plain consumer of a user is the first member of a group.
func (s *kafkaClients) Lead(user, topic, group string, during func()) {
	assigned, lead := context.WithTimeout(context.Background(), kafkaWithin)
	defer lead()
	cl, err := kgo.NewClient(kgo.SeedBrokers(s.Hosts...), kgo.SASL(plain.Auth{User: user, Pass: Password}.AsMechanism()),
		kgo.DisableClientMetrics(), kgo.ConsumeTopics(topic), kgo.ConsumerGroup(group), kgo.Balancers(kgo.RangeBalancer()),
		kgo.HeartbeatInterval(200*time.Millisecond),
		kgo.OnPartitionsAssigned(func(context.Context, *kgo.Client, map[string][]int32) { lead() }))
	require.NoError(s.t, err)
	defer cl.Close()
	<-assigned.Done()
	require.ErrorIs(s.t, assigned.Err(), context.Canceled)
	during()
}

// Drain commits after each poll.
func (s *kafkaClients) Drain(topic string, n int) {
	s.With(func(ctx context.Context, cl *kgo.Client) {
		for n > 0 {
			fetches := cl.PollRecords(ctx, min(n, PlainBatch))
			require.NoError(s.t, fetches.Err())
			require.NoError(s.t, cl.CommitUncommittedOffsets(ctx))
			n -= fetches.NumRecords()
		}
	}, kgo.ConsumeTopics(topic), kgo.ConsumerGroup("plain-"+topic), kgo.DisableAutoCommit())
}
