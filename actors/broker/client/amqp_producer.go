package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/open-autoglm/autoglm/actors/broker"
)

// confirmMax is how many messages wait for the broker's confirmation at once.
const confirmMax = 1000

var (
	errUnroutable = errors.New("no queue receives the message")
	errRejected   = errors.New("the broker rejected a message")
)

// amqpPublisher publishes with confirmations. It has its own connection, because a broker that is short of memory stops reading from
// connections that publish. It connects when it is used, and again after an error.
type amqpPublisher struct {
	endpoint
	name, password string
	optional       bool // messages that no queue accepts are dropped

	link     *amqpLink // nil: not connected
	returned chan amqp.Return
}

// publishing is a message with its routing key.
type publishing struct {
	key    string
	stored bool // a queue has it
	amqp.Publishing
}

func produceAMQP(_ context.Context, e endpoint, w Writer) (broker.Producer, error) {
	return &amqpPublisher{endpoint: e, name: w.Name, password: w.Password}, nil
}

// Send publishes to the queue of the address, or to its exchange.
func (p *amqpPublisher) Send(ctx context.Context, b broker.Batch) error {
	queue := p.Topic
	if p.Params.Has("exchange") {
		queue = ""
	}
	all := make([]publishing, len(b.Records))
	for i, r := range b.Records {
		all[i] = publishingOf(cmp.Or(queue, broker.Line(r.Key, broker.AMQPNameMax), p.Topic), r)
	}
	err := p.publish(ctx, queue, all)
	if err == nil {
		return nil
	}
	partial := &broker.PartialError{Err: amqpTooLarge(err, b.Records)}
	for _, m := range all {
		if m.stored {
			partial.Stored = append(partial.Stored, m.MessageId)
		}
	}
	return amqpError("amqp.write", p.Topic, partial)
}

func publishingOf(key string, r broker.Record) publishing {
	m := publishing{key: key, Publishing: amqp.Publishing{MessageId: r.ID, DeliveryMode: amqp.Persistent, Body: r.Body, Headers: amqp.Table{}}}
	for _, h := range r.HeadersWithKey() {
		if h.Name == broker.HeaderContentType {
			m.ContentType = h.Value
		} else {
			m.Headers[h.Name] = h.Value
		}
	}
	return m
}

// publish returns when the broker has confirmed all messages. A queue that is named is created if it does not exist.
func (p *amqpPublisher) publish(ctx context.Context, queue string, all []publishing) (err error) {
	fresh := p.link == nil || p.link.channel.IsClosed()
	if fresh {
		_ = p.Close()
		if p.link, err = connectAMQP(ctx, p.endpoint, p.name, p.password); err != nil {
			return err
		}
	}
	defer p.link.abortWith(ctx)()
	if fresh {
		p.returned = p.link.channel.NotifyReturn(make(chan amqp.Return, confirmMax))
		if err = p.link.channel.Confirm(false); err == nil && queue != "" {
			err = p.link.ensureQueue(queue, p.Params.Get("queue_type"))
		}
	}
	for part := range slices.Chunk(all, confirmMax) {
		if err == nil {
			err = p.confirmed(ctx, part)
		}
	}
	if err = p.link.cause(err); err != nil {
		_ = p.Close()
	}
	return err
}

func (p *amqpPublisher) confirmed(ctx context.Context, all []publishing) (err error) {
	confirms := make([]*amqp.DeferredConfirmation, len(all))
	for i, m := range all {
		if confirms[i], err = p.link.channel.PublishWithDeferredConfirm(p.Params.Get("exchange"), m.key, !p.optional, false, m.Publishing); err != nil {
			return err
		}
	}
	accepted, returned := make([]bool, len(all)), map[string]bool{} // by index, and by id
	for i, c := range confirms {
		stored, ended := c.WaitContext(ctx)
		if ended != nil || !stored && p.link.channel.IsClosed() {
			return cmp.Or(ended, error(amqp.ErrClosed))
		}
		if accepted[i] = stored || p.optional; !accepted[i] {
			err = errRejected
		}
	}
	for len(p.returned) > 0 { // the broker returns a message before it confirms it
		r := <-p.returned
		returned[r.MessageId], err = true, fmt.Errorf("%w with the routing key %q", errUnroutable, r.RoutingKey)
	}
	for i := range all {
		all[i].stored = accepted[i] && !returned[all[i].MessageId]
	}
	return err
}

func (p *amqpPublisher) Close() (err error) {
	if p.link != nil {
		err, p.link = p.link.close(), nil
	}
	return err
}

var amqpSizeReason = regexp.MustCompile(`message size \d+ is larger than (?:configured )?max size (\d+)`)

// amqpBodyMax returns the limit of bodies if err says that a message exceeds it.
func amqpBodyMax(err error) (limit int, exceeded bool) {
	if e, ok := errors.AsType[*amqp.Error](err); ok {
		if m := amqpSizeReason.FindStringSubmatch(e.Reason); m != nil {
			limit, err = strconv.Atoi(m[1])
			return limit, err == nil
		}
	}
	return 0, false
}

// amqpTooLarge turns an error about the size of records into a *broker.TooLargeError.
func amqpTooLarge(err error, all []broker.Record) error {
	limit, exceeded := amqpBodyMax(err)
	var refused oversized
	for _, r := range all {
		if exceeded && len(r.Body) > limit {
			refused.add(r)
		}
	}
	return cmp.Or(refused.err(), err)
}
