package client

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/open-autoglm/autoglm/actors/broker/rocketmq"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// rocketmqParallel bounds the concurrent requests of one call, except pulls.
const rocketmqParallel = 16

// rocketmqRights are the permissions that an operation needs.
var rocketmqRights = map[string]string{
	"rocketmq.read": "Sub and Get on the topic, and Sub on the group",
	opRocketMQWrite: "Pub on the topic",
}

func newRocketMQ(e endpoint, secret string) *rocketmq.Client {
	return &rocketmq.Client{
		NameServers: e.Hosts, AccessKey: e.User, SecretKey: secret,
		Dial: func(ctx context.Context, hostport string) (net.Conn, error) { return e.dial(ctx, "tcp", hostport) },
	}
}

// rocketmqEach calls do for all items concurrently, and returns the first error.
func rocketmqEach[T any](items []T, do func(T) error) error {
	var g errgroup.Group
	g.SetLimit(rocketmqParallel)
	for _, item := range items {
		g.Go(func() error { return do(item) })
	}
	return g.Wait()
}

// rocketmqFailed adds a remedy to an error. It returns nil for nil.
func rocketmqFailed(op, topic string, err error) error {
	if _, known := errors.AsType[*fault.Error](err); known || err == nil {
		return err
	}
	f := unavailable(op, topic, err)
	switch {
	case rocketmq.HasCode(err, rocketmq.NoPermission), strings.Contains(err.Error(), "AclException"): // RocketMQ 4 has no code for it
		return f.WithRemedy("check the access key in the URL, the secret key (the password), and their permissions: %s", rocketmqRights[op])
	case rocketmq.IsUnreplicated(err):
		return f.WithRemedy("start the replica of the broker, or set brokerRole=ASYNC_MASTER; the stored messages are not sent again")
	case rocketmq.HasCode(err, rocketmq.FlushTimeout):
		return f.WithRemedy("check the disk of the broker, or raise its syncFlushTimeout")
	case rocketmq.HasCode(err, rocketmq.NoTopic):
		return f.WithRemedy("create the topic with mqadmin updateTopic, or check its name")
	case rocketmq.HasCode(err, rocketmq.NoGroup):
		return f.WithRemedy("create the consumer group with mqadmin updateSubGroup")
	case rocketmq.HasCode(err, rocketmq.NotSupported), errors.Is(err, rocketmq.ErrProtocol), errors.Is(err, io.EOF):
		return f.WithRemedy("if this repeats, check that the URL has a name server, and whether it needs rocketmqs://")
	}
	return f
}
