package feedactor_test

import (
	"sync/atomic"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/broker/brokertest"
	"github.com/open-autoglm/autoglm/actors/entity/resource/resourceactor"
	"github.com/open-autoglm/autoglm/actors/feed"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// pauses is more than the delivery limit of the queues.
const pauses = 30

// limit moves the fixture to a quorum queue with a delivery limit, and to a user with these rights.
func (f *fixture) limit(deadLetters bool) {
	f.topic += "-quorum"
	f.def.URL = f.server.URL(f.topic)
	f.server.(*brokertest.RabbitMQ).CreateLimited(f.topic)
	f.server.Create(f.def.DeadLetter)
	f.allowDeadLetters(deadLetters)
}

func (f *fixture) allowDeadLetters(allowed bool) {
	r := brokertest.Rights{Source: f.topic}
	if allowed {
		r.DeadLetter = f.def.DeadLetter
	}
	f.grant(f.topic, r)
}

// useUpQuota makes the cluster refuse tasks until the returned function is called.
func (f *fixture) useUpQuota() (raise func()) {
	var raised atomic.Bool
	f.fail = func(int) (before, after error) {
		if !raised.Load() {
			before = fault.New(fault.Overloaded, "test", "", "the quota is used up")
		}
		return before, nil
	}
	return func() { raised.Store(true) }
}

// pauseOften pauses a source that shows an error, and returns the last error. Each pause lasts
// until the source has disconnected, unless it cannot renew its messages.
func (f *fixture) pauseOften(text string) feed.State {
	for range pauses {
		f.failing(text)
		f.say("s", resourceactor.Pause{})
		require.Eventually(f.t, func() bool { return f.connected.Load() == 0 || f.atRisk.Load() }, within, 5*time.Millisecond)
		if f.atRisk.Load() {
			time.Sleep(20 * time.Millisecond) // A source that disconnects by mistake does it now.
		}
		f.say("s", resourceactor.Resume{})
	}
	return f.failing(text)
}

func amqpRenewsMessages(t *testing.T, f *fixture) {
	f.limit(true)
	raise := f.useUpQuota()
	f.send("a", "b")
	f.create(f.def)
	require.NotContains(t, f.pauseOften("quota").Error.Message, "delivery limit")
	raise()
	f.has(2)
	f.settled()
	once(t, f.yard, []string{"a", "b"})
}

// amqpHoldsMessages has a user that may not publish, so that the source cannot renew messages.
func amqpHoldsMessages(t *testing.T, f *fixture) {
	f.limit(false)
	raise := f.useUpQuota()
	f.send("a", "b")
	f.create(f.def)
	s := f.pauseOften("quota")
	require.Contains(t, s.Error.Remedy, "delivery-limit -1")
	require.Equal(t, fault.Overloaded.String(), s.Error.Kind)
	raise()
	f.has(2)
	f.settled()
	once(t, f.yard, []string{"a", "b"})
}

func amqpHoldsDeadLetters(t *testing.T, f *fixture) {
	f.limit(false)
	f.send("{}", `{"a":1}`)
	f.create(f.def)
	require.Contains(t, f.pauseOften("permissions").Error.Remedy, "delivery-limit -1")
	f.allowDeadLetters(true)
	f.retry()
	f.until("s", func(s feed.State) bool { return s.Invalid == 2 })
	f.read(f.def.DeadLetter, 2)
}

// amqpWaitsWithoutChannel takes the channel away from a waiting source, as consumer_timeout does.
// The source must not fetch the message again, because that would use up a delivery.
func amqpWaitsWithoutChannel(t *testing.T, f *fixture) {
	f.limit(false)
	raise := f.useUpQuota()
	f.send("a")
	ch := f.channel()
	for returned := 0; returned < 5; {
		d, ok, err := ch.Get(f.topic, false)
		require.NoError(t, err)
		if ok {
			require.NoError(t, d.Reject(true))
			returned++
		}
	}
	f.create(f.def)
	f.failing("delivery limit")
	f.server.(*brokertest.RabbitMQ).Disconnect(f.topic)
	var d amqp.Delivery
	tries := f.failing("quota").Tries
	f.until("s", func(s feed.State) bool { return s.Tries > tries+2 })
	require.Eventually(t, func() (ok bool) { d, ok, _ = ch.Get(f.topic, false); return ok }, within, 10*time.Millisecond)
	require.EqualValues(t, 6, d.Headers["x-delivery-count"])
	require.NoError(t, d.Reject(true))
	raise()
	f.settled()
	once(t, f.yard, []string{"a"})
}
