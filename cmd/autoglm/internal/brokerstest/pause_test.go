package brokerstest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/broker/brokertest"
	"github.com/open-autoglm/autoglm/actors/quota"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

const (
	pauses  = 30 // more than the default delivery limit of RabbitMQ 4
	invalid = 2  // messages; the source gets two at a time, so each connection delivers both
)

// pauseCase is a topic of a source, and what its user may do at first.
type pauseCase struct {
	topic   string
	params  string // of the URL
	rights  brokertest.Rights
	prepare func() // creates the topic, unless the source does
}

// TestPausesAndMissingRight pauses a source that waits for a quota, and then one that may not write
// its dead letters. No message may be lost. Its users have only the documented rights.
func TestPausesAndMissingRight(t *testing.T) {
	if !brokertest.Real() {
		t.Skip("needs real servers: run make brokers")
	}
	for _, scheme := range []string{broker.AMQP, broker.Kafka, broker.RocketMQ} {
		t.Run(scheme, func(t *testing.T) {
			s := brokertest.Servers[scheme](t).(brokertest.Restricted)
			cases := []pauseCase{{topic: "existing", prepare: func() { s.Create("existing") }}}
			if rabbit, ok := s.(*brokertest.RabbitMQ); ok {
				cases = []pauseCase{
					{topic: "declared", params: "?queue_type=quorum", rights: brokertest.Rights{Missing: "declared"}, prepare: func() {}},
					{topic: "limited", prepare: func() { rabbit.CreateLimited("limited") }},
					// This user may publish, but not create the dead-letter queue.
					{topic: "renewed", rights: brokertest.Rights{DeadLetter: "renewed_dead"},
						prepare: func() { rabbit.CreateLimited("renewed") }},
				}
			}
			for _, c := range cases {
				t.Run(c.topic, func(t *testing.T) { pauseAndDeny(t, s, c, messages(t, 5000)) })
			}
		})
	}
}

func pauseAndDeny(t *testing.T, s brokertest.Restricted, c pauseCase, n int) {
	dead, out := c.topic+"_dead", c.topic+"_out"
	c.prepare()
	s.Create(out)
	c.rights.Source, c.rights.Group = c.topic, "autoglm"
	s.Grant(brokertest.SourceUser, c.rights)
	s.Grant(brokertest.SinkUser, brokertest.Rights{Sink: out})
	r := startNodes(t, s, 1)
	r.connect(brokertest.As(brokertest.SourceUser, s.URL(c.topic))+c.params, dead, brokertest.As(brokertest.SinkUser, s.URL(out)))
	r.source(func(in *wire.Source) bool { return in.Behind != nil })

	// One task that never starts fills the quota, so that the same messages wait at each pause.
	_, err := r.api.Submit(t.Context(), &task.Spec{Prompt: "later", NotBefore: new(time.Now().Add(24 * time.Hour))})
	require.NoError(t, err)
	r.otherTasks = 1
	require.NoError(t, r.api.SetQuota(t.Context(), quota.Terms{Tenant: tenant.Default, Hard: quota.Limits{Queued: 1}}))
	time.Sleep(6 * time.Second) // The first quota applies within five seconds.
	s.Send(c.topic, numbered("m%d", 0, n)...)
	t.Logf("after %d pauses: %s", pauses, r.pauseWhile("waiting"))
	require.NoError(t, r.api.DeleteQuota(t.Context(), tenant.Default))
	r.source(func(in *wire.Source) bool { return in.Error == nil && *in.Behind == 0 && in.Rate == 0 && in.Tasks > 0 })
	tasks, _ := r.reach(0, 0)
	require.Equal(t, n, tasks, "messages were lost")

	if c.rights.DeadLetter == "" {
		s.Create(dead)
	}
	s.Send(c.topic, numbered(`{"other":%d}`, 0, invalid)...)
	t.Logf("after %d more pauses: %s", pauses, r.pauseWhile("failing"))
	s.Create(dead)
	c.rights.DeadLetter = dead
	s.Grant(brokertest.SourceUser, c.rights)
	r.tell("pause")
	r.tell("resume")
	r.source(func(in *wire.Source) bool { return in.Error == nil && *in.Behind == 0 && in.Refused > 0 })

	duplicates, letters := r.verify(out, n), map[string]bool{}
	for _, m := range s.Read(dead) {
		letters[string(m.Body)] = true
	}
	require.Len(t, letters, invalid)
	t.Logf("%d messages, %[1]d tasks, %[1]d results, %d duplicates; %d invalid messages, %[3]d dead letters", n, duplicates, invalid)
}

func numbered(format string, from, to int) []broker.Record {
	var bodies []string
	for i := from; i < to; i++ {
		bodies = append(bodies, fmt.Sprintf(format, i))
	}
	return brokertest.Texts(bodies...)
}

// source waits for a state of the source.
func (r *run) source(ok func(*wire.Source) bool) (in *wire.Source) {
	r.t.Helper()
	r.until(func(c *assert.CollectT) {
		var err error
		in, err = r.api.Source(r.t.Context(), "in")
		require.NoError(c, err)
		require.True(c, ok(in), "%+v: %+v", in, in.Error)
	})
	return in
}

// pauseWhile pauses and resumes the source each time that it has the status. It returns the error.
func (r *run) pauseWhile(status string) string {
	has := func(in *wire.Source) bool { return in.Status == status }
	for range pauses {
		r.source(has)
		r.tell("pause")
		time.Sleep(300 * time.Millisecond) // The source disconnects, unless it keeps its messages.
		r.tell("resume")
	}
	e := r.source(has).Error
	return strings.Join([]string{status, e.Message, e.Remedy}, ": ")
}
