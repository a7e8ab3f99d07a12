package brokertest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const kafkaConfig = `process.roles=broker,controller
node.id=1
controller.quorum.voters=1@%[2]s
listeners=CLIENT://%[1]s,CONTROLLER://%[2]s
advertised.listeners=CLIENT://%[1]s
listener.security.protocol.map=CLIENT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT
controller.listener.names=CONTROLLER
inter.broker.listener.name=CLIENT
sasl.enabled.mechanisms=PLAIN
sasl.mechanism.inter.broker.protocol=PLAIN
listener.name.client.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
  username="%[3]s" password="%[4]s" user_%[3]s="%[4]s" user_%[5]s="%[4]s" user_%[6]s="%[4]s" user_%[7]s="%[4]s";
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:%[3]s;User:ANONYMOUS
log.dirs=data
message.max.bytes=%[8]d
num.partitions=%[9]d
group.initial.rebalance.delay.ms=0
offsets.topic.num.partitions=2
offsets.topic.replication.factor=1
transaction.state.log.num.partitions=2
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
`

// RealKafka is one process of Apache Kafka that is broker and controller.
type RealKafka struct {
	kafkaClients
	server process
	dir    string
}

// NewRealKafka starts a server. It needs make brokers.
func NewRealKafka(t testing.TB) *RealKafka {
	addr := func() string { return fmt.Sprint("127.0.0.1:", reserve(t)) }
	s := &RealKafka{kafkaClients: kafkaClients{t: t, Hosts: []string{addr()}}, dir: t.TempDir()}
	config := fmt.Appendf(nil, kafkaConfig, s.Hosts[0], addr(), kafkaUser, Password, SourceUser, SinkUser, OtherUser,
		MessageMax, KafkaPartitions)
	require.NoError(t, os.WriteFile(filepath.Join(s.dir, "server.properties"), config, 0o600))
	format := exec.Command("java", javaArguments(t, kafkaRelease, s.dir,
		"kafka.tools.StorageTool", "format", "-t", "YXV0b2dsbS10ZXN0LTAwMQ", "-c", "server.properties")...)
	format.Dir = s.dir
	out, err := format.CombinedOutput()
	require.NoError(t, err, "%s", out)
	t.Cleanup(s.Kill)
	s.Start()
	return s
}

// Start returns when the coordinator of groups answers.
func (s *RealKafka) Start() {
	s.server.start(s.t, s.dir, "java", javaArguments(s.t, kafkaRelease, s.dir, "kafka.Kafka", "server.properties")...)
	s.server.await(s.t, func() (err error) {
		s.With(func(ctx context.Context, cl *kgo.Client) {
			// The first request for a group creates the topic of the offsets.
			if _, err = kadm.NewClient(cl).FetchOffsets(ctx, "ready"); errors.Is(err, kerr.GroupIDNotFound) {
				err = nil
			}
		}, kgo.RequestRetries(0))
		return err
	})
}

// Kill ends the server with SIGKILL.
func (s *RealKafka) Kill() { s.server.kill() }
