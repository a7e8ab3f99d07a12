package brokertest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/broker/rocketmq"
)

// Codes of requests of an administrator.
const (
	reqCreateTopic = 17
	reqConnections = 203
	reqCreateUser  = 3001
	reqGetUser     = 3004
	reqCreateACL   = 3006 // adds to an existing list
)

const rocketmqConfig = `brokerName=broker-a
brokerIP1=127.0.0.1
brokerIP2=127.0.0.1
namesrvAddr=%s
listenPort=%d
haListenPort=%d
brokerRole=%s
flushDiskType=SYNC_FLUSH
syncFlushTimeout=60000
brokerFastFailureEnable=false
mappedFileSizeCommitLog=67108864
diskMaxUsedSpaceRatio=95
maxMessageSize=%d
timerWheelEnable=false
authenticationEnabled=true
authenticationMetadataProvider=org.apache.rocketmq.auth.authentication.provider.LocalAuthenticationMetadataProvider
authorizationEnabled=true
authorizationMetadataProvider=org.apache.rocketmq.auth.authorization.provider.LocalAuthorizationMetadataProvider
initAuthenticationUser={"username":"%s","password":"%s"}
`

// RealRocketMQ is a name server and a broker of Apache RocketMQ. Release 5 has ACL 2.0.
type RealRocketMQ struct {
	rocketmqClients
	names, broker      process
	release, dir, addr string
}

// NewRealRocketMQ starts RocketMQ 5. It needs make brokers.
func NewRealRocketMQ(t testing.TB) *RealRocketMQ {
	return newRealRocketMQ(t, rocketmq5Release, "ASYNC_MASTER")
}

// NewRealRocketMQWithoutReplica starts a SYNC_MASTER of RocketMQ 4 that has no replica.
func NewRealRocketMQWithoutReplica(t testing.TB) *RealRocketMQ {
	return newRealRocketMQ(t, rocketmq4Release, "SYNC_MASTER")
}

func newRealRocketMQ(t testing.TB, release, role string) *RealRocketMQ {
	requireOnlyLoopback(t)
	// The broker also listens two ports below its own. Nothing else in this network uses that port,
	// because the kernel chooses the reserved ports from a higher range.
	const port = 10911
	namesPort := reserve(t)
	s := &RealRocketMQ{release: release, dir: t.TempDir(), addr: fmt.Sprint("127.0.0.1:", port)}
	s.rocketmqClients = newRocketMQClients(t, broker.RocketMQ, fmt.Sprint("127.0.0.1:", namesPort))
	require.NoError(t, os.Mkdir(filepath.Join(s.dir, "conf"), 0o700))
	for name, text := range map[string]string{
		"namesrv.conf":             fmt.Sprintf("listenPort=%d\n", namesPort),
		"broker.conf":              fmt.Sprintf(rocketmqConfig, s.nameServer, port, port+1, role, MessageMax, rocketmqAdmin, Password),
		"conf/logback_namesrv.xml": `<configuration><root level="OFF"/></configuration>`, // Release 4 needs both files.
		"conf/logback_broker.xml":  `<configuration><root level="OFF"/></configuration>`,
	} {
		require.NoError(t, os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600))
	}
	s.names.env = append(os.Environ(), "ROCKETMQ_HOME="+s.dir)
	s.broker.env = s.names.env
	t.Cleanup(s.Kill)
	s.Start()
	return s
}

// Start returns when the broker has registered at the name server.
func (s *RealRocketMQ) Start() {
	java := func(p *process, class, config string) {
		// The broker would refuse messages if the disk of the test is 90 % full.
		const fullDisk = "-Drocketmq.broker.diskSpaceWarningLevelRatio=0.99"
		p.start(s.t, s.dir, "java", javaArguments(s.t, s.release, s.dir, fullDisk, "org.apache.rocketmq."+class, "-c", config)...)
	}
	java(&s.names, "namesrv.NamesrvStartup", "namesrv.conf")
	s.names.await(s.t, func() error {
		if err := s.route(rocketmq.DefaultTopic); !rocketmq.HasCode(err, rocketmq.NoTopic) {
			return err
		}
		return nil
	})
	java(&s.broker, "broker.BrokerStartup", "broker.conf")
	s.broker.await(s.t, func() error { return s.route(rocketmq.DefaultTopic) })
}

// Kill ends both processes with SIGKILL.
func (s *RealRocketMQ) Kill() {
	s.broker.kill()
	s.names.kill()
}

// Create creates a topic with four queues.
func (s *RealRocketMQ) Create(topic string) {
	queues := strconv.Itoa(2 * rocketmqQueues)
	s.admin(reqCreateTopic, nil, rocketmq.Fields{
		"topic": topic, "defaultTopic": rocketmq.DefaultTopic, "readQueueNums": queues, "writeQueueNums": queues,
		"perm": "6", "topicFilterType": "SINGLE_TAG", "topicSysFlag": "0", "order": "false",
	})
	s.broker.await(s.t, func() error { return s.route(topic) })
}

// Read pulls all queues of a topic. The official client decodes the messages.
func (s *RealRocketMQ) Read(topic string) (all []broker.Message) {
	for queue := range 2 * rocketmqQueues {
		for offset := "0"; ; {
			r, err := s.call(s.addr, rocketmq.ReqPull, nil, rocketmq.Fields{
				"consumerGroup": "plain", "topic": topic, "queueId": strconv.Itoa(queue), "queueOffset": offset, "maxMsgNums": "32",
				"sysFlag": "4", "commitOffset": "0", "suspendTimeoutMillis": "0", "subscription": "*", "subVersion": "0",
			})
			if rocketmq.HasCode(err, rocketmq.NoNewMessage) {
				break
			}
			require.NoError(s.t, err)
			all, offset = append(all, rocketmqMessages(primitive.DecodeMessage(r.Body))...), r.Fields["nextBeginOffset"]
		}
	}
	return all
}

// Grant implements Restricted.
func (s *RealRocketMQ) Grant(user string, r Rights) {
	type object = map[string]any
	if known, err := s.call(s.addr, reqGetUser, nil, rocketmq.Fields{"username": user}); err != nil || len(known.Body) == 0 {
		s.admin(reqCreateUser, object{"password": Password, "userType": "Normal"}, rocketmq.Fields{"username": user})
	}
	var entries []object
	for resource, actions := range rocketmqACL(r) {
		entries = append(entries, object{"resource": resource, "actions": actions, "decision": "Allow"})
	}
	subject := "User:" + user
	s.admin(reqCreateACL, object{"subject": subject, "policies": []object{{"entries": entries}}}, rocketmq.Fields{"subject": subject})
}

// Subscriptions returns the topics that the broker has registered for a group.
func (s *RealRocketMQ) Subscriptions(group string) []string {
	var list struct{ SubscriptionTable map[string]any }
	require.NoError(s.t, json.Unmarshal(s.admin(reqConnections, nil, rocketmq.Fields{"consumerGroup": group}).Body, &list))
	return slices.Sorted(maps.Keys(list.SubscriptionTable))
}

func (s *RealRocketMQ) route(topic string) error {
	_, err := s.call(s.nameServer, rocketmq.ReqRoute, nil, rocketmq.Fields{"topic": topic})
	return err
}

func (s *RealRocketMQ) admin(code int, body any, fields rocketmq.Fields) *rocketmq.Command {
	r, err := s.call(s.addr, code, body, fields)
	require.NoError(s.t, err)
	return r
}

// call sends one request as the administrator.
func (s *RealRocketMQ) call(addr string, code int, body any, fields rocketmq.Fields) (r *rocketmq.Command, err error) {
	request := &rocketmq.Command{Code: code, Language: "GO", Version: rocketmq.Version4, Fields: fields}
	if body != nil {
		request.Body, err = json.Marshal(body)
		require.NoError(s.t, err)
	}
	fields["AccessKey"] = rocketmqAdmin
	fields["Signature"] = request.Signature(Password)
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	if err := cmp.Or(conn.SetDeadline(time.Now().Add(startWithin)), request.Write(conn)); err != nil {
		return nil, err
	}
	if r, err = rocketmq.ReadCommand(conn); err == nil && r.Code != rocketmq.Success {
		err = &rocketmq.Error{Code: r.Code, Remark: r.Remark}
	}
	return r, err
}
