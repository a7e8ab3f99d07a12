package client

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net"
	"strconv"
	"strings"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

const (
	amqpHeartbeat   = 10 * time.Second
	amqpOpenWithin  = 20 * time.Second // for one host, so that there is time for the next one
	amqpCloseWithin = 2 * time.Second
)

// amqpLink is a connection with one channel.
type amqpLink struct {
	socket  net.Conn
	conn    *amqp.Connection
	channel *amqp.Channel
	closed  chan *amqp.Error // why the channel was closed
}

// connectAMQP uses the first host that works.
func connectAMQP(ctx context.Context, e endpoint, name, password string) (_ *amqpLink, err error) {
	for _, host := range e.Hosts {
		var login amqp.Authentication = &amqp.PlainAuth{Username: cmp.Or(e.User, "guest"), Password: cmp.Or(password, "guest")}
		if e.Params.Get("sasl") == "external" {
			login = &amqp.ExternalAuth{}
		}
		l := &amqpLink{}
		if err = l.open(ctx, e, host, amqp.Config{
			SASL: []amqp.Authentication{login}, Vhost: cmp.Or(e.Params.Get("vhost"), "/"), Heartbeat: amqpHeartbeat, Locale: "en_US",
			Properties: amqp.Table{"product": "autoglm", "connection_name": name},
		}); err == nil {
			return l, nil
		}
	}
	return nil, err
}

func (l *amqpLink) open(ctx context.Context, e endpoint, host string, config amqp.Config) (err error) {
	ctx, cancel := context.WithTimeout(ctx, amqpOpenWithin)
	defer cancel()
	if l.socket, err = e.dial(ctx, "tcp", host); err != nil {
		return err
	}
	defer l.abortWith(ctx)()
	if l.conn, err = amqp.Open(l.socket, config); err == nil {
		l.channel, err = l.conn.Channel()
	}
	if err != nil {
		_ = l.socket.Close()
		return cmp.Or(ctx.Err(), err)
	}
	l.closed = l.channel.NotifyClose(make(chan *amqp.Error, 1))
	return nil
}

// abortWith closes the socket when ctx ends before stop is called. The calls of the library cannot be cancelled otherwise.
func (l *amqpLink) abortWith(ctx context.Context) (stop func() bool) {
	return context.AfterFunc(ctx, func() { _ = l.socket.Close() })
}

// ensureQueue creates a durable queue if there is none. An existing queue keeps its arguments.
func (l *amqpLink) ensureQueue(name, queueType string) error {
	err := l.onNewChannel(func(ch *amqp.Channel) (amqp.Queue, error) {
		return ch.QueueDeclarePassive(name, true, false, false, false, nil)
	})
	if hasAMQPCode(err, amqp.AccessRefused) {
		// From RabbitMQ 4.2.6 on, the check needs a right on the queue, which a publisher may lack.
		// If the queue is missing, the broker returns the messages.
		return nil
	}
	if !hasAMQPCode(err, amqp.NotFound) {
		return err
	}
	version, _ := l.conn.Properties["version"].(string)
	for _, args := range amqpQueueArguments(version, queueType) {
		err = l.onNewChannel(func(ch *amqp.Channel) (amqp.Queue, error) {
			return ch.QueueDeclare(name, true, false, false, false, args)
		})
		if !hasAMQPCode(err, amqp.PreconditionFailed) {
			break
		}
	}
	return err
}

// amqpQueueArguments returns the arguments for a new queue, in the order in which they are tried.
// RabbitMQ 4 gives quorum queues a delivery limit, which -1 switches off. RabbitMQ 3 has no default
// limit and does not know that value. The default queue type of a server may refuse the argument.
func amqpQueueArguments(serverVersion, queueType string) []amqp.Table {
	plain := amqp.Table{}
	if queueType != "" {
		plain[amqp.QueueTypeArg] = queueType
	}
	first, _, _ := strings.Cut(serverVersion, ".")
	if major, _ := strconv.Atoi(first); major < 4 || queueType == amqp.QueueTypeClassic {
		return []amqp.Table{plain}
	}
	unlimited := maps.Clone(plain)
	unlimited["x-delivery-limit"] = int32(-1)
	return []amqp.Table{unlimited, plain}
}

// onNewChannel gives a declaration its own channel, because the broker closes it after a refusal.
func (l *amqpLink) onNewChannel(declare func(*amqp.Channel) (amqp.Queue, error)) error {
	ch, err := l.conn.Channel()
	if err != nil {
		return err
	}
	defer ch.Close()
	_, err = declare(ch)
	return err
}

func hasAMQPCode(err error, code int) bool {
	e, ok := errors.AsType[*amqp.Error](err)
	return ok && e.Code == code
}

// cause returns the broker's reason if it has closed the channel, otherwise err.
func (l *amqpLink) cause(err error) error {
	if err == nil || !l.channel.IsClosed() {
		return err
	}
	select {
	case reason := <-l.closed:
		if reason != nil {
			return reason
		}
	case <-time.After(amqpCloseWithin):
	}
	return err
}

func (l *amqpLink) close() error {
	ctx, cancel := context.WithTimeout(context.Background(), amqpCloseWithin)
	defer cancel()
	l.abortWith(ctx)
	return errors.Join(l.channel.Close(), l.conn.Close()) // closing the channel waits for its acknowledgements
}

// amqpError says what to do about an error; nil for nil.
func amqpError(op, queue string, err error) error {
	if err == nil {
		return nil
	}
	f := unavailable(op, queue, err)
	switch e, ok := errors.AsType[*amqp.Error](err); {
	case errors.Is(err, errUnroutable):
		return f.WithRemedy("create the queue; with an exchange, bind a queue for this routing key, or set an alternate exchange")
	case errors.Is(err, errRejected):
		return f.WithRemedy("check whether the queue has reached its length limit")
	case !ok:
	case e.Code == amqp.AccessRefused && strings.Contains(e.Reason, "access to"):
		return f.WithRemedy("give the user the permissions in docs/brokers/rabbitmq.md")
	case e.Code == amqp.AccessRefused || e.Code == amqp.NotAllowed:
		return f.WithRemedy("check the user and the vhost in the URL, the password, and the permissions of the user")
	case e.Code == amqp.NotFound:
		return f.WithRemedy("create the exchange or the queue, or correct the URL")
	}
	return f
}
