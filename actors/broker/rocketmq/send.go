package rocketmq

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/apache/rocketmq-client-go/v2/primitive"
)

const (
	producerGroup = "autoglm"
	batchBytes    = 512 << 10            // of one request with several messages
	bodyMax       = 15 << 20             // bytes; a server closes the connection at a frame of 16 MiB
	propertiesMax = math.MaxInt16 - 1024 // bytes; the broker adds properties
)

// ErrTooLarge is the error for a message that exceeds a limit of the protocol or of the broker.
var ErrTooLarge = errors.New("the message is too large for RocketMQ")

// Outgoing is a message to send.
type Outgoing struct {
	Body       []byte
	Properties map[string]string
}

// Send appends messages to a queue in their order. It returns how many of them the broker has confirmed. ErrTooLarge is about the next one.
// If IsUnreplicated is true for the error, the master has stored all messages.
func (c *Client) Send(ctx context.Context, q Queue, all []Outgoing) (sent int, err error) {
	var unreplicated error
	for limit := batchBytes; sent < len(all); {
		body, n := encodeBatch(all[sent:], limit)
		if n > 1 {
			if err = c.sendBatch(ctx, q, body); exceedsLimit(err) {
				limit = len(body) / 2
				continue
			}
		} else {
			n, err = 1, c.sendOne(ctx, q, all[sent])
		}
		if IsUnreplicated(err) {
			unreplicated = err
		} else if err != nil {
			return sent, err
		}
		sent += n
	}
	return sent, unreplicated
}

// encodeBatch encodes the first n messages, up to limit bytes.
func encodeBatch(all []Outgoing, limit int) (body []byte, n int) {
	for _, o := range all {
		m, size := o.message()
		if size > propertiesMax || len(body)+len(o.Body)+size > limit {
			break
		}
		body, n = append(body, m.Marshal()...), n+1
	}
	return body, n
}

func (c *Client) sendBatch(ctx context.Context, q Queue, body []byte) error {
	// The fields are those of sendOne, with short names.
	_, err := c.call(ctx, q.Addr, &Command{Code: ReqSendBatch, Body: body, Fields: Fields{
		"a": producerGroup, "b": q.Topic, "c": DefaultTopic, "d": strconv.Itoa(defaultQueues), "e": strconv.Itoa(q.ID),
		"f": "0", "g": strconv.FormatInt(time.Now().UnixMilli(), 10), "h": "0", "i": "", "j": "0", "k": "false", "m": "true", "n": q.Broker,
	}})
	return err
}

func (c *Client) sendOne(ctx context.Context, q Queue, o Outgoing) error {
	m, size := o.message()
	if size > propertiesMax || len(o.Body) > bodyMax {
		return fmt.Errorf("%w: its body has %d bytes and its properties have %d", ErrTooLarge, len(o.Body), size)
	}
	request := q.request(ReqSend, Fields{
		"producerGroup": producerGroup, "defaultTopic": DefaultTopic, "defaultTopicQueueNums": strconv.Itoa(defaultQueues),
		"sysFlag": "0", "bornTimestamp": strconv.FormatInt(time.Now().UnixMilli(), 10), "flag": "0",
		"properties": m.MarshallProperties(), "reconsumeTimes": "0", "unitMode": "false", "batch": "false",
	})
	request.Body = o.Body
	_, err := c.call(ctx, q.Addr, request)
	if exceedsLimit(err) {
		return fmt.Errorf("%w: %w", ErrTooLarge, err)
	}
	return err
}

// exceedsLimit recognizes the responses to a message and to a batch above maxMessageSize. Both codes also have other causes.
func exceedsLimit(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && (e.Code == MessageIllegal && strings.Contains(e.Remark, "length") || e.Code == SystemError && strings.Contains(e.Remark, "size exceeded"))
}

// message returns the message for the library's encoder, and the bytes of its properties.
func (o Outgoing) message() (m *primitive.Message, size int) {
	m = &primitive.Message{Body: o.Body}
	for name, value := range o.Properties {
		name, value = propertyText(name), propertyText(value)
		m.WithProperty(name, value)
		size += len(name) + len(value) + 2
	}
	return m, size
}

// propertyText replaces invalid UTF-8 and the two separators of properties, for which the protocol has no escape.
func propertyText(s string) string {
	return strings.Map(func(r rune) rune {
		if r == 1 || r == 2 {
			return '\ufffd'
		}
		return r
	}, s)
}
