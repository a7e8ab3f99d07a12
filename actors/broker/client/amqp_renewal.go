package client

import (
	"context"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// A quorum queue drops a message that is returned to it more often than its delivery limit, which
// is 20 by default from RabbitMQ 4 on. AMQP can neither read nor change the limit of a queue. The
// consumer therefore renews such a message: it publishes a copy, then acknowledges the original.
const (
	amqpRenewAt       = 5 // earlier deliveries of a message
	amqpRenewWithin   = 15 * time.Second
	amqpRenewAgain    = time.Minute // after a failure
	amqpDeliveryCount = "x-delivery-count"
)

// amqpRenewal is the state of the renewals of one consumer.
type amqpRenewal struct {
	out     amqpPublisher
	atRisk  map[uint64]bool // tags of the unacknowledged deliveries that need a renewal
	failure error           // of the latest attempt that failed
	retryAt time.Time
}

func amqpNeedsRenewal(d *amqp.Delivery) bool {
	if !d.Redelivered { // On a first delivery, the header is from the publisher.
		return false
	}
	count, _ := strconv.Atoi(amqpText(d.Headers[amqpDeliveryCount]))
	return count >= amqpRenewAt
}

// Protect implements broker.DeliveryLimited. It includes the messages that were sent ahead.
func (c *amqpConsumer) Protect(ctx context.Context) error {
	// The prefetch limit bounds the deliveries. Fetch and Hold report a closed channel.
	if c.receive(ctx, math.MaxInt, amqpLinger) == nil {
		_ = c.renew(ctx)
	}
	if len(c.renewal.atRisk) == 0 {
		return nil
	}
	cause := c.renewal.failure
	if cause == nil {
		cause = amqp.ErrClosed
	}
	return fault.New(fault.Unavailable, "amqp.read", "", "messages were delivered more than %d times, and RabbitMQ drops them "+
		"if the queue has a delivery limit (default: 20); the source could not publish them again: %w", amqpRenewAt, cause).
		WithRemedy("give the queue a policy with delivery-limit -1, or allow the user to write to amq.default")
}

// renew replaces the deliveries in left that are at risk. Those whose copies are refused stay in
// left, because a task or a dead letter also saves them. Only a failed acknowledgement is an error.
func (c *amqpConsumer) renew(ctx context.Context) error {
	r := &c.renewal
	if len(r.atRisk) == 0 || time.Now().Before(r.retryAt) {
		return nil
	}
	var originals []*amqp.Delivery
	var copies []publishing
	for _, d := range c.left {
		if r.atRisk[d.DeliveryTag] {
			originals, copies = append(originals, d), append(copies, publishing{key: c.queue, Publishing: amqpRenewed(d)})
		}
	}
	if len(copies) == 0 {
		return nil
	}
	sending, cancel := context.WithTimeout(ctx, amqpRenewWithin)
	defer cancel()
	if err := r.out.publish(sending, "", copies); err != nil {
		r.failure, r.retryAt = err, time.Now().Add(amqpRenewAgain)
	}
	var done []broker.Message
	replaced := map[*amqp.Delivery]bool{}
	for i, d := range originals {
		if copies[i].stored {
			done, replaced[d] = append(done, broker.Message{Raw: d}), true
		}
	}
	c.left = slices.DeleteFunc(c.left, func(d *amqp.Delivery) bool { return replaced[d] })
	c.fetched += uint64(len(done))
	return c.Ack(ctx, done)
}

// amqpRenewed returns a copy that gets the same task id as the original.
func amqpRenewed(d *amqp.Delivery) amqp.Publishing {
	headers := maps.Clone(d.Headers)
	delete(headers, amqpDeliveryCount)
	delete(headers, "x-acquired-count")
	headers[broker.HeaderRedelivered] = "true"
	m := amqpCopy(d, headers)
	m.Expiration = d.Expiration
	return m
}
