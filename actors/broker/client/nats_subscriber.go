package client

import (
	"context"
	"errors"

	"github.com/nats-io/nats.go"

	"github.com/open-autoglm/autoglm/actors/broker"
)

// Limits of the messages that wait in a subscription. The library drops further ones.
const (
	natsBufferMessages = 65_536
	natsBufferBytes    = 64 << 20
)

// natsSubscriber reads a subject without JetStream, in a queue group. The server delivers each message at most once.
type natsSubscriber struct {
	*natsLink
	sub     *nats.Subscription
	held    int // fetched and not acknowledged
	dropped int // messages that were reported as lost
}

func subscribeNATS(ctx context.Context, l *natsLink, g Group) (broker.Consumer, error) {
	sub, err := l.conn.QueueSubscribeSync(l.subject, g.Name)
	if err != nil {
		return nil, err
	}
	return &natsSubscriber{natsLink: l, sub: sub}, errors.Join(sub.SetPendingLimits(natsBufferMessages, natsBufferBytes), l.flush(ctx))
}

func (s *natsSubscriber) Fetch(ctx context.Context, n int) (all []broker.Message, _ error) {
	if dropped, _ := s.sub.Dropped(); dropped > s.dropped {
		all, s.dropped = []broker.Message{{Lost: uint64(dropped - s.dropped)}}, dropped
	}
	ctx, cancel := context.WithTimeout(ctx, broker.FetchWait)
	defer cancel()
	for len(all) < n {
		if waiting, _, _ := s.sub.Pending(); waiting <= 0 && len(all) > 0 {
			break
		}
		raw, err := s.sub.NextMsgWithContext(ctx)
		if err != nil {
			if len(all) > 0 || ctx.Err() != nil || errors.Is(err, nats.ErrSlowConsumer) {
				break
			}
			return nil, s.failed("nats.read", err)
		}
		m := natsMessage(raw, raw.Reply)
		m.Position = m.ID
		all = append(all, m)
	}
	if s.held = len(all); len(all) == 0 {
		return nil, s.denied()
	}
	return all, nil
}

// DeadLetter publishes to whoever listens.
func (s *natsSubscriber) DeadLetter(ctx context.Context, subject, source string, refused []broker.Refused) error {
	all := make([]*nats.Msg, len(refused))
	for i, r := range refused {
		letter := natsDeadLetter(r, source)
		for first := true; !s.fits(natsMsg(subject, letter)) && (first || len(letter.Body) > 0); first = false {
			halve(&letter, r, source)
		}
		all[i] = natsMsg(subject, letter)
	}
	return s.failed("nats.write", s.publish(ctx, all))
}

func (s *natsSubscriber) Behind(context.Context) (int64, error) {
	waiting, _, err := s.sub.Pending()
	return int64(waiting), s.failed("nats.read", err)
}

// Ack only counts: the server keeps no messages.
func (s *natsSubscriber) Ack(_ context.Context, done []broker.Message) error {
	s.held -= len(done)
	return nil
}

func (s *natsSubscriber) Unacknowledged() uint64 {
	waiting, _, _ := s.sub.Pending() // -1 after the connection was closed
	return uint64(s.held + max(0, waiting))
}

// Hold does nothing: the server keeps no messages.
func (*natsSubscriber) Hold(context.Context) error { return nil }
