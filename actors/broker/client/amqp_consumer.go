package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/open-autoglm/autoglm/actors/broker"
)

const (
	amqpLinger     = 2 * time.Millisecond // that a Fetch waits for one more message
	amqpHeadersMax = 32 << 10             // bytes of the headers that a dead letter keeps; with the notes they must fit into one frame
)

// amqpConsumer reads a queue of RabbitMQ.
type amqpConsumer struct {
	link          *amqpLink
	queue, group  string
	dead, replies amqpPublisher

	size       int // of the fetches that the subscription is for; 0: there is none
	deliveries <-chan amqp.Delivery
	left       []*amqp.Delivery // received and not fetched yet
	renewal    amqpRenewal

	fetched, acked uint64 // numbers of messages; acked <= fetched
	highest        uint64 // acknowledged delivery tag; tags count from 1, so acked <= highest
}

func consumeAMQP(ctx context.Context, e endpoint, g Group) (broker.Consumer, error) {
	link, err := connectAMQP(ctx, e, g.Member, g.Password)
	if err != nil {
		return nil, amqpError("amqp.read", e.Topic, err)
	}
	defer link.abortWith(ctx)()
	out := amqpPublisher{endpoint: e, name: g.Member, password: g.Password}
	c := &amqpConsumer{link: link, queue: e.Topic, group: g.Name, dead: out, replies: out}
	c.replies.optional = true
	c.renewal = amqpRenewal{out: out, atRisk: map[uint64]bool{}}
	if err := c.failed(link.ensureQueue(e.Topic, e.Params.Get("queue_type"))); err != nil {
		_ = c.Close()
		return nil, err
	}
	return c, nil
}

func (c *amqpConsumer) Fetch(ctx context.Context, n int) (all []broker.Message, err error) {
	err = c.Hold(ctx)
	if err == nil && len(c.left) == 0 && (n > c.size || n < c.size/2) {
		err = c.failed(c.subscribe(ctx, n))
	}
	if err == nil {
		err = c.failed(c.receive(ctx, n, broker.FetchWait))
	}
	if err == nil {
		err = c.renew(ctx)
	}
	if err != nil {
		return nil, err
	}
	n = min(n, len(c.left))
	for _, d := range c.left[:n] {
		all = append(all, amqpMessage(d))
	}
	c.left, c.fetched = slices.Delete(c.left, 0, n), c.fetched+uint64(n)
	return all, nil
}

// receive fills left with up to n deliveries. It waits only for the first one.
func (c *amqpConsumer) receive(ctx context.Context, n int, wait time.Duration) error {
	if len(c.left) > 0 {
		wait = amqpLinger
	}
	timer := time.NewTimer(wait)
	defer timer.Stop()
	for len(c.left) < n {
		select {
		case d, open := <-c.deliveries:
			if !open {
				return errors.New("the broker cancelled the consumer, for example because the queue was deleted")
			}
			c.keep(&d)
			timer.Reset(amqpLinger)
		case <-timer.C:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

func (c *amqpConsumer) keep(d *amqp.Delivery) {
	if c.left = append(c.left, d); amqpNeedsRenewal(d) {
		c.renewal.atRisk[d.DeliveryTag] = true
	}
}

// subscribe lets the broker send two fetches ahead, which bounds the memory. A prefetch limit applies only to new subscriptions.
// The old one ends last, because an auto-delete queue is deleted with its last consumer.
func (c *amqpConsumer) subscribe(ctx context.Context, size int) error {
	defer c.link.abortWith(ctx)()
	if err := c.link.channel.Qos(2*size, 0, false); err != nil {
		return err
	}
	next, err := c.link.channel.Consume(c.queue, fmt.Sprint(c.group, "-", size), false, false, false, false, nil)
	if err != nil {
		return err
	}
	if c.size > 0 {
		if err := c.link.channel.Cancel(fmt.Sprint(c.group, "-", c.size), false); err != nil {
			return err
		}
		for d := range c.deliveries {
			c.keep(&d)
		}
	}
	c.size, c.deliveries = size, next
	return nil
}

// amqpMessage reads a delivery. A queue has no positions, so only a message_id identifies a message.
func amqpMessage(d *amqp.Delivery) broker.Message {
	m := broker.Message{Position: d.MessageId, ID: d.MessageId, Body: d.Body, Redelivered: d.Redelivered, Raw: d}
	for _, name := range slices.Sorted(maps.Keys(d.Headers)) {
		if v := d.Headers[name]; v != nil {
			m.Headers = append(m.Headers, broker.Header{Name: name, Value: amqpText(v)})
		}
	}
	m.Key, _ = m.Header(broker.HeaderKey)
	if _, renewed := d.Headers[broker.HeaderRedelivered]; renewed {
		m.Redelivered = true
	}
	if d.ReplyTo != "" {
		m.ReplyTo = broker.ReplyTo{Topic: d.ReplyTo, Correlation: d.CorrelationId}
	}
	return m
}

// amqpText returns a typed value of a header as text.
func amqpText(value any) string {
	switch v := value.(type) {
	case []byte:
		return string(v)
	case time.Time:
		return v.UTC().Format(time.RFC3339)
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64)
	}
	return fmt.Sprint(value)
}

func (c *amqpConsumer) Ack(ctx context.Context, done []broker.Message) error {
	defer c.link.abortWith(ctx)()
	var last uint64
	for i := range done {
		tag := done[i].Raw.(*amqp.Delivery).DeliveryTag
		last = max(last, tag)
		delete(c.renewal.atRisk, tag)
	}
	c.acked, c.highest = c.acked+uint64(len(done)), max(c.highest, last)
	if last > 0 && c.acked == c.highest { // no earlier message is open, so one frame is enough
		return c.failed(c.link.channel.Ack(last, true))
	}
	for i := range done {
		if err := done[i].Raw.(*amqp.Delivery).Ack(false); err != nil {
			return c.failed(err)
		}
	}
	return nil
}

func (c *amqpConsumer) DeadLetter(ctx context.Context, queue, source string, refused []broker.Refused) error {
	all := make([]publishing, len(refused))
	for i, r := range refused {
		all[i] = publishing{key: queue, Publishing: amqpDeadLetter(r, source)}
	}
	err := c.dead.publish(ctx, queue, all)
	if limit, exceeded := amqpBodyMax(err); exceeded { // the limit was lowered after the messages were published
		for i, m := range all {
			if len(m.Body) > limit {
				all[i].Body, m.Headers[broker.HeaderTruncated] = m.Body[:limit], strconv.Itoa(len(m.Body))
			}
		}
		err = c.dead.publish(ctx, queue, all)
	}
	return amqpError("amqp.write", queue, err)
}

// amqpDeadLetter copies a message without what would make the broker route it elsewhere, expire it or refuse it.
func amqpDeadLetter(r broker.Refused, source string) amqp.Publishing {
	d, headers := r.Message.Raw.(*amqp.Delivery), amqp.Table{}
	if amqpSize(d.Headers) <= amqpHeadersMax && d.Headers.Validate() == nil {
		maps.Copy(headers, d.Headers)
	} else {
		headers[broker.HeaderTruncated] = strconv.Itoa(len(d.Body))
	}
	for _, h := range r.Notes(source) {
		headers[h.Name] = h.Value
	}
	return amqpCopy(d, headers)
}

// amqpCopy returns a persistent copy with other headers. It has no expiration, no further routing
// keys, and no user id, which the broker accepts only from that user.
func amqpCopy(d *amqp.Delivery, headers amqp.Table) amqp.Publishing {
	delete(headers, "CC")
	return amqp.Publishing{
		Headers: headers, Body: d.Body, DeliveryMode: amqp.Persistent, ContentType: d.ContentType, ContentEncoding: d.ContentEncoding,
		Priority: d.Priority, CorrelationId: d.CorrelationId, ReplyTo: d.ReplyTo, MessageId: d.MessageId, Timestamp: d.Timestamp,
		Type: d.Type, AppId: d.AppId,
	}
}

// amqpSize is an upper bound of the encoded size of a header's value.
func amqpSize(value any) int {
	n := 16 // lengths, the type, and a number
	switch v := value.(type) {
	case amqp.Table:
		for name, field := range v {
			n += len(name) + amqpSize(field)
		}
	case []any:
		for _, field := range v {
			n += amqpSize(field)
		}
	case string, []byte:
		n += len(amqpText(v))
	}
	return n
}

func (c *amqpConsumer) Reply(ctx context.Context, replies []broker.Reply) error {
	all, records := make([]publishing, len(replies)), make([]broker.Record, len(replies))
	for i, r := range replies {
		all[i], records[i] = publishingOf(r.To.Topic, r.Record), r.Record
		all[i].CorrelationId = r.To.Correlation
	}
	err := c.replies.publish(ctx, "", all)
	if isInternalError(err) {
		err = c.replyOneByOne(ctx, all)
	}
	return amqpError("amqp.reply", c.queue, amqpTooLarge(err, records))
}

// replyOneByOne drops replies to malformed direct reply-to addresses, for which RabbitMQ closes the connection. They would block all others.
func (c *amqpConsumer) replyOneByOne(ctx context.Context, all []publishing) error {
	for i, m := range all {
		err := c.replies.publish(ctx, "", all[i:i+1])
		if malformed := isInternalError(err) && strings.HasPrefix(m.key, "amq.rabbitmq.reply-to."); err != nil && !malformed {
			return err
		}
	}
	return nil
}

func isInternalError(err error) bool { return hasAMQPCode(err, amqp.InternalError) }

// Hold only checks the channel: messages stay with it until the broker closes it after its consumer_timeout.
func (c *amqpConsumer) Hold(context.Context) error {
	if c.link.channel.IsClosed() {
		return c.failed(amqp.ErrClosed)
	}
	return nil
}

// Behind does not include the messages that the broker has sent ahead.
func (c *amqpConsumer) Behind(ctx context.Context) (int64, error) {
	defer c.link.abortWith(ctx)()
	q, err := c.link.channel.QueueDeclarePassive(c.queue, true, false, false, false, nil)
	return int64(q.Messages+len(c.left)) + int64(c.fetched-c.acked), c.failed(err)
}

func (c *amqpConsumer) Close() error {
	return errors.Join(c.link.close(), c.dead.Close(), c.replies.Close(), c.renewal.out.Close())
}

func (c *amqpConsumer) failed(err error) error {
	return amqpError("amqp.read", c.queue, c.link.cause(err))
}
