package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/open-autoglm/autoglm/actors/broker"
)

const (
	natsAckWait    = 3 * broker.HoldEvery // after which the messages of a failed node are delivered again
	natsPendingMax = 10_000               // unacknowledged messages; those of a failed node must not block the next one
)

// natsConsumer reads a subject through a durable pull consumer of JetStream.
type natsConsumer struct {
	*natsLink
	durable  jetstream.Consumer
	pull     *nats.Subscription
	replicas int                // of the stream
	held     map[*nats.Msg]bool // fetched and not acknowledged
}

func consumeNATS(ctx context.Context, e endpoint, g Group) (c broker.Consumer, _ error) {
	l, err := connectNATS(ctx, e, g.Member, g.Password)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, natsWithin)
	defer cancel()
	if e.Params.Get("jetstream") == "false" {
		c, err = subscribeNATS(ctx, l, g)
	} else {
		c, err = joinJetStream(ctx, l, g)
	}
	if err = l.failed("nats.read", err); err != nil {
		_ = l.Close()
	}
	return c, err
}

func joinJetStream(ctx context.Context, l *natsLink, g Group) (broker.Consumer, error) {
	name, err := l.js.StreamNameBySubject(ctx, l.subject)
	if err != nil {
		return nil, err
	}
	s, err := l.js.Stream(ctx, name)
	if err != nil {
		return nil, err
	}
	c := &natsConsumer{natsLink: l, replicas: s.CachedInfo().Config.Replicas, held: map[*nats.Msg]bool{}}
	if c.durable, err = s.Consumer(ctx, g.Name); errors.Is(err, jetstream.ErrConsumerNotFound) {
		config := jetstream.ConsumerConfig{Durable: g.Name, FilterSubject: l.subject, AckPolicy: jetstream.AckExplicitPolicy, AckWait: natsAckWait, MaxAckPending: natsPendingMax}
		if g.FromEnd && !g.Joined {
			config.DeliverPolicy = jetstream.DeliverNewPolicy
		}
		c.durable, err = s.CreateConsumer(ctx, config)
	}
	if err != nil {
		return nil, err
	}
	config := c.durable.CachedInfo().Config
	if err := checkDurable(config, s.CachedInfo().Config.Subjects, l.subject); err != nil {
		return nil, err
	}
	// Fetch of this older interface returns as soon as there are messages, and keeps those that arrive late for the next call.
	older, err := l.conn.JetStream(nats.MaxWait(natsWithin))
	if err != nil {
		return nil, err
	}
	if c.pull, err = older.PullSubscribe(config.FilterSubject, g.Name, nats.Bind(name, g.Name)); err != nil {
		return nil, err
	}
	return c, c.pull.SetPendingLimits(-1, -1) // the size of a fetch is the limit
}

// checkDurable refuses an existing consumer that reads other messages, or that could lose some.
func checkDurable(c jetstream.ConsumerConfig, streamSubjects []string, subject string) error {
	reads := streamSubjects
	if c.FilterSubject != "" {
		reads = []string{c.FilterSubject}
	} else if len(c.FilterSubjects) > 0 {
		reads = c.FilterSubjects
	}
	switch {
	case !slices.Equal(reads, []string{subject}):
		return fmt.Errorf("the consumer %s exists and reads %q: create the source with another --group", c.Name, reads)
	case c.AckPolicy != jetstream.AckExplicitPolicy || c.MaxDeliver > 0 || c.HeadersOnly:
		return fmt.Errorf("the consumer %s needs explicit acknowledgements, unlimited deliveries and bodies: change it, or create the source with another --group", c.Name)
	}
	return nil
}

// Fetch is not cancelled, because the messages of a cancelled request would wait for natsAckWait. It ends after FetchWait.
func (c *natsConsumer) Fetch(_ context.Context, n int) ([]broker.Message, error) {
	if limit := c.durable.CachedInfo().Config.MaxRequestBatch; limit > 0 {
		n = min(n, limit)
	}
	got, err := c.pull.Fetch(n, nats.MaxWait(broker.FetchWait))
	if err != nil && !errors.Is(err, nats.ErrTimeout) && !errors.Is(err, context.DeadlineExceeded) {
		return nil, c.failed("nats.read", err)
	}
	if len(got) == 0 {
		return nil, c.denied()
	}
	all := make([]broker.Message, len(got))
	for i, raw := range got {
		meta, err := raw.Metadata()
		if err != nil {
			return nil, c.failed("nats.read", err)
		}
		all[i], c.held[raw] = natsMessage(raw, ""), true
		all[i].Position, all[i].Stamp = strconv.FormatUint(meta.Sequence.Stream, 10), meta.Timestamp.UTC().Format(time.RFC3339Nano)
	}
	return all, nil
}

// Ack waits for the confirmation of the last message.
func (c *natsConsumer) Ack(ctx context.Context, done []broker.Message) (err error) {
	for i := 0; i < len(done) && err == nil; i++ {
		raw := done[i].Raw.(*nats.Msg)
		if delete(c.held, raw); i < len(done)-1 {
			err = raw.Ack()
		} else {
			err = raw.AckSync(nats.Context(ctx))
		}
	}
	return c.failed("nats.read", err)
}

// DeadLetter creates a stream for the subject if there is none.
func (c *natsConsumer) DeadLetter(ctx context.Context, subject, source string, refused []broker.Refused) error {
	_, err := c.js.StreamNameBySubject(ctx, subject)
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		_, err = c.js.CreateStream(ctx, jetstream.StreamConfig{Name: "autoglm-dead-" + source + "-" + broker.Digest(subject)[:8], Subjects: []string{subject}, Replicas: c.replicas})
	}
	all := make([]broker.Record, len(refused))
	for i, r := range refused {
		all[i] = natsDeadLetter(r, source)
		all[i].ID = broker.Digest(subject, source, r.Message.Position, r.Message.Stamp)
	}
	for again := err == nil; again; {
		err, again = c.store(ctx, subject, all), false
		large, ok := errors.AsType[*broker.TooLargeError](err)
		for i := range all {
			if size := all[i].Size(); ok && size >= large.Size {
				halve(&all[i], refused[i], source)
				again = again || all[i].Size() < size
			}
		}
	}
	return c.failed("nats.write", err)
}

// natsDeadLetter copies a message without the headers that are instructions for the server, or that the library refuses.
func natsDeadLetter(r broker.Refused, source string) broker.Record {
	return broker.Record{Body: r.Message.Body, Headers: slices.DeleteFunc(r.Headers(source), func(h broker.Header) bool {
		return broker.IsNATSHeader(h.Name) || !broker.IsHeaderName(h.Name)
	})}
}

// halve shortens a dead letter that is too large. It keeps the notes and the first half of the body.
func halve(letter *broker.Record, r broker.Refused, source string) {
	letter.Headers = append(r.Notes(source), broker.Header{Name: broker.HeaderTruncated, Value: strconv.Itoa(len(r.Message.Body))})
	letter.Body = letter.Body[:len(letter.Body)/2]
}

func (c *natsConsumer) Hold(context.Context) error {
	for raw := range c.held {
		if err := raw.InProgress(); err != nil {
			return c.failed("nats.read", err)
		}
	}
	return nil
}

func (c *natsConsumer) Behind(ctx context.Context) (int64, error) {
	info, err := c.durable.Info(ctx)
	if err != nil {
		return 0, c.failed("nats.read", err)
	}
	return int64(info.NumPending) + int64(info.NumAckPending), nil
}

// Close returns the fetched messages to the server, so that the next node gets them at once.
func (c *natsConsumer) Close() error {
	_ = c.pull.Unsubscribe() // after an error, the server waits for natsAckWait
	for raw := range c.held {
		_ = raw.Nak()
	}
	return c.natsLink.Close()
}
