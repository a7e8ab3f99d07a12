package brokertest

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"sync"
	"testing"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/outbound/credentials"
)

// Server is a broker that requires Password. Its methods fail the test after an error.
type Server interface {
	// URL returns the address of a topic, with the user.
	URL(topic string) string
	// Create creates a topic if it does not exist.
	Create(topic string)
	// Send stores records with a plain loop of the broker's own client, PlainBatch at a time. It uses their keys, headers and bodies.
	Send(topic string, all ...broker.Record)
	// Read returns the keys, headers and bodies of all committed messages of a topic, also those that it returned before.
	Read(topic string) []broker.Message
	// Drain reads and acknowledges n messages with a plain loop of the broker's own client, PlainBatch at a time.
	Drain(topic string, n int)
	// Kill ends the server as a crash does.
	Kill()
	// Start starts it again with the same ports and all confirmed data, and returns when it answers.
	Start()
}

const (
	// PlainBatch is how many messages the plain loops confirm or acknowledge together.
	PlainBatch = 200
	// MessageMax is the size limit of servers that have one, in bytes.
	MessageMax = 1 << 20
)

// Servers start a server of each broker, by scheme.
var Servers = map[string]func(testing.TB) Server{
	broker.Kafka: func(t testing.TB) Server {
		if Real() {
			return NewRealKafka(t)
		}
		return NewKafka(t)
	},
	broker.RocketMQ: func(t testing.TB) Server {
		if Real() {
			return NewRealRocketMQ(t)
		}
		return NewRocketMQ(t)
	},
	broker.Redis: func(t testing.TB) Server { return NewRedis(t) },
	broker.AMQP:  func(t testing.TB) Server { return NewRabbitMQ(t) },
	broker.NATS:  func(t testing.TB) Server { return NewNATS(t) },
}

// Together runs subtests at the same time, each with its own fixture. They mostly wait, so -parallel does not limit them.
func Together[F any](t *testing.T, all map[string]func(*testing.T, F), fixture func(t *testing.T, name string) F) {
	var group sync.WaitGroup
	for name, test := range all {
		group.Go(func() { t.Run(name, func(t *testing.T) { test(t, fixture(t, name)) }) })
	}
	group.Wait()
}

// Policy allows connections to loopback.
func Policy(secretsDir string) broker.Policy {
	return broker.Policy{Policy: credentials.Policy{Use: credentials.Brokers, Allow: []string{"127.0.0.1"}, SecretsDir: secretsDir}}
}

// Noise returns a text of n bytes that compression hardly shortens.
func Noise(n int) string {
	b := make([]byte, n)
	_, _ = rand.Read(b) // never fails
	return base64.RawURLEncoding.EncodeToString(b)[:n]
}

// Texts returns a record for each body.
func Texts(bodies ...string) []broker.Record {
	all := make([]broker.Record, len(bodies))
	for i, b := range bodies {
		all[i].Body = []byte(b)
	}
	return all
}

// messageOf returns a message of a broker that has the key in a header.
func messageOf(body []byte, headers map[string]any) broker.Message {
	m := broker.Message{Body: body}
	for name, value := range headers {
		m.Headers = append(m.Headers, broker.Header{Name: name, Value: fmt.Sprint(value)})
	}
	m.Key, _ = m.Header(broker.HeaderKey)
	return m
}
