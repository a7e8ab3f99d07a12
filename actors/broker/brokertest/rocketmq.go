package brokertest

import (
	"context"
	"crypto/rand"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
	"github.com/apache/rocketmq-client-go/v2/rlog"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/broker/rocketmq/fake"
)

const (
	rocketmqQueues = 2 // of a topic, on each broker
	rocketmqAdmin  = "autoglm"
)

// rocketmqClients has the methods that work with the fake and with a real server.
type rocketmqClients struct {
	t                  testing.TB
	scheme, nameServer string
}

func newRocketMQClients(t testing.TB, scheme, nameServer string) rocketmqClients {
	quietRocketMQ()
	return rocketmqClients{t, scheme, nameServer}
}

// RocketMQ is a fake cluster with a name server and two brokers. Send and Drain use the official client.
type RocketMQ struct {
	*fake.Cluster
	rocketmqClients
}

var quietRocketMQ = sync.OnceFunc(func() { rlog.SetLogLevel("fatal") })

// NewRocketMQ starts a cluster.
func NewRocketMQ(t testing.TB) *RocketMQ { return NewRocketMQWith(t, fake.Config{}) }

// NewRocketMQWith starts a cluster. It sets the addresses, the keys and the size limit of the configuration.
func NewRocketMQWith(t testing.TB, config fake.Config) *RocketMQ {
	addr := func() string { return fmt.Sprint("127.0.0.1:", reserve(t)) }
	config.NameServer, config.Brokers = addr(), []string{addr(), addr()}
	config.AccessKey, config.SecretKey, config.MessageMax = rocketmqAdmin, Password, MessageMax
	scheme := broker.RocketMQ
	if config.TLS != nil {
		scheme += "s"
	}
	s := &RocketMQ{fake.New(config), newRocketMQClients(t, scheme, config.NameServer)}
	s.Start()
	t.Cleanup(s.Kill)
	return s
}

// URL has the name server.
func (s *rocketmqClients) URL(topic string) string {
	return fmt.Sprintf("%s://%s@%s/%s", s.scheme, rocketmqAdmin, s.nameServer, topic)
}

// Start listens again.
func (s *RocketMQ) Start() { require.NoError(s.t, s.Cluster.Start()) }

// Create creates a topic with four queues in total.
func (s *RocketMQ) Create(topic string) { s.CreateTopic(topic, rocketmqQueues) }

func (s *rocketmqClients) credentials() primitive.Credentials {
	return primitive.Credentials{AccessKey: rocketmqAdmin, SecretKey: Password}
}

// Send writes each batch to the next queue. Without a name server, the client would ask a public host for one.
func (s *rocketmqClients) Send(topic string, all ...broker.Record) {
	p, err := producer.NewDefaultProducer(producer.WithNameServer([]string{s.nameServer}), producer.WithCredentials(s.credentials()),
		producer.WithInstanceName(rand.Text()), producer.WithRetry(0), producer.WithSendMsgTimeout(startWithin))
	require.NoError(s.t, err)
	require.NoError(s.t, p.Start())
	defer func() { require.NoError(s.t, p.Shutdown()) }()
	var batch []*primitive.Message
	size := 0
	for i, r := range all {
		m := primitive.NewMessage(topic, r.Body).WithKeys([]string{r.Key})
		m.WithProperty(primitive.PropertyUniqueClientMessageIdKeyIndex, primitive.CreateUniqID())
		for _, h := range r.Headers {
			m.WithProperty(h.Name, h.Value)
		}
		batch, size = append(batch, m), size+r.Size()
		if len(batch) == PlainBatch || i+1 == len(all) || size+all[i+1].Size() > MessageMax/2 {
			_, err := p.SendSync(context.Background(), batch...)
			require.NoError(s.t, err)
			batch, size = nil, 0
		}
	}
}

// Read returns the stored messages. Their headers include the system properties.
func (s *RocketMQ) Read(topic string) []broker.Message { return rocketmqMessages(s.Messages(topic)) }

func rocketmqMessages(decoded []*primitive.MessageExt) (all []broker.Message) {
	for _, stored := range decoded {
		m := broker.Message{Key: stored.GetKeys(), Body: stored.Body}
		for name, value := range stored.GetProperties() {
			m.Headers = append(m.Headers, broker.Header{Name: name, Value: value})
		}
		all = append(all, m)
	}
	return all
}

// Drain uses a push consumer, which commits in the background.
func (s *rocketmqClients) Drain(topic string, n int) {
	c, err := consumer.NewPushConsumer(consumer.WithNameServer([]string{s.nameServer}), consumer.WithCredentials(s.credentials()),
		consumer.WithInstance(rand.Text()), consumer.WithGroupName("plain-"+topic), consumer.WithConsumeFromWhere(consumer.ConsumeFromFirstOffset),
		consumer.WithPullBatchSize(PlainBatch), consumer.WithConsumeMessageBatchMaxSize(PlainBatch))
	require.NoError(s.t, err)
	ctx, cancel := context.WithTimeout(context.Background(), 5*startWithin)
	defer cancel()
	var count atomic.Int64
	require.NoError(s.t, c.Subscribe(topic, consumer.MessageSelector{}, func(_ context.Context, all ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
		if count.Add(int64(len(all))) >= int64(n) {
			cancel()
		}
		return consumer.ConsumeSuccess, nil
	}))
	require.NoError(s.t, c.Start())
	<-ctx.Done()
	require.NoError(s.t, c.Shutdown())
	require.GreaterOrEqual(s.t, count.Load(), int64(n))
}
