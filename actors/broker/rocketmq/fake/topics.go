package fake

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/apache/rocketmq-client-go/v2/primitive"

	"github.com/open-autoglm/autoglm/actors/broker/rocketmq"
)

// The default limits of a real broker for one pull.
const (
	pullCountMax = 32
	pullBytesMax = 256 << 10
)

// topic has the queues of each broker.
type topic [][]*queue

type queue struct {
	topic    string
	id       int
	first    int64         // offset of messages[0]
	messages [][]byte      // in the format of the commit log
	changed  chan struct{} // closed and replaced to wake pulls
}

func (q *queue) end() int64 { return q.first + int64(len(q.messages)) }

func (q *queue) wake() {
	close(q.changed)
	q.changed = make(chan struct{})
}

// CreateTopic creates a topic with this number of queues on each broker, or adds queues to it.
func (c *Cluster) CreateTopic(name string, queues int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.create(name, queues)
}

func (c *Cluster) create(name string, queues int) {
	if c.topics[name] == nil {
		c.topics[name] = make(topic, len(c.Brokers))
	}
	t := c.topics[name]
	for b := range t {
		for id := len(t[b]); id < queues; id++ {
			t[b] = append(t[b], &queue{topic: name, id: id, changed: make(chan struct{})})
		}
	}
}

// DeleteTopic deletes a topic with its offsets.
func (c *Cluster) DeleteTopic(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, q := range slices.Concat(c.topics[name]...) {
		q.wake()
	}
	delete(c.topics, name)
}

// Trim deletes all messages of a topic, as their expiry does.
func (c *Cluster) Trim(name string) {
	c.each(name, func(q *queue) { q.first, q.messages = q.end(), nil })
}

// Truncate keeps the first n messages of each queue, as a power failure with ASYNC_FLUSH can.
func (c *Cluster) Truncate(name string, n int) {
	c.each(name, func(q *queue) { q.messages = q.messages[:min(n, len(q.messages))] })
}

// Messages returns the content of a topic, queue by queue. The official client decodes it.
func (c *Cluster) Messages(name string) []*primitive.MessageExt {
	var stored [][]byte
	c.each(name, func(q *queue) { stored = append(stored, q.messages...) })
	return primitive.DecodeMessage(slices.Concat(stored...))
}

// Append stores messages in the queues of an existing topic in turn, without a client.
func (c *Cluster) Append(name string, all ...*primitive.Message) {
	c.mu.Lock()
	defer c.mu.Unlock()
	queues := slices.Concat(c.topics[name]...)
	for i, m := range all {
		c.store(queues[i%len(queues)], 0, m.Body, m.MarshallProperties())
	}
}

func (c *Cluster) each(name string, do func(*queue)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, q := range slices.Concat(c.topics[name]...) {
		do(q)
	}
}

func (c *Cluster) queue(name string, broker int, id int64) *queue {
	if t := c.topics[name]; t != nil && id >= 0 && id < int64(len(t[broker])) {
		return t[broker][id]
	}
	return nil
}

func noQueue() *rocketmq.Command {
	return failure(rocketmq.NoTopic, "the topic or queue does not exist")
}

// route writes the ids of brokers without quotes, as a real name server does.
func (c *Cluster) route(name string) *rocketmq.Command {
	if c.topics[name] == nil {
		return noQueue()
	}
	var brokers, queues []string
	for b, all := range c.topics[name] {
		brokers = append(brokers, fmt.Sprintf(`{"brokerAddrs":{0:%q},"brokerName":"broker-%c","cluster":"fake"}`, c.Brokers[b], 'a'+b))
		queues = append(queues, fmt.Sprintf(`{"brokerName":"broker-%c","perm":6,"readQueueNums":%d,"writeQueueNums":%[2]d}`, 'a'+b, len(all)))
	}
	return &rocketmq.Command{Body: fmt.Appendf(nil, `{"brokerDatas":[%s],"queueDatas":[%s]}`, strings.Join(brokers, ","), strings.Join(queues, ","))}
}

func (c *Cluster) send(s *session, r *rocketmq.Command) *rocketmq.Command {
	batch := r.Code == rocketmq.ReqSendBatch
	name, id, queues := r.Fields["topic"], number(r, "queueId"), number(r, "defaultTopicQueueNums")
	if batch {
		name, id, queues = r.Fields["b"], number(r, "e"), number(r, "d")
	}
	if c.topics[name] == nil && !c.NoAutoCreate {
		c.create(name, int(queues))
	}
	q := c.queue(name, s.broker, id)
	switch {
	case q == nil:
		return noQueue()
	case batch && len(r.Body) > c.MessageMax:
		return failure(rocketmq.SystemError, "message body size exceeded")
	case len(r.Body) > c.MessageMax || len(r.Fields["properties"]) > math.MaxInt16:
		return failure(rocketmq.MessageIllegal, "the length of the body or of the properties is above the limit")
	}
	response := &rocketmq.Command{Fields: rocketmq.Fields{"msgId": fmt.Sprintf("%032X", c.logSize), "queueId": fmt.Sprint(id), "queueOffset": fmt.Sprint(q.end())}}
	if c.NoReplica { // The broker stores the message, and its response has no remark.
		response.Code = rocketmq.NoReplica
	}
	if !batch {
		c.store(q, number(r, "sysFlag"), r.Body, r.Fields["properties"])
		return response
	}
	for rest := r.Body; len(rest) > 0; { // size, magic, checksum, flag, length and body, length and properties
		size, bodyEnd := binary.BigEndian.Uint32(rest), 20+binary.BigEndian.Uint32(rest[16:])
		c.store(q, 0, rest[20:bodyEnd], string(rest[bodyEnd+2:size]))
		rest = rest[size:]
	}
	return response
}

func (c *Cluster) store(q *queue, flags int64, body []byte, properties string) {
	const fixed, host = 91, 0x7f000001 << 32
	size, now := fixed+len(body)+len(q.topic)+len(properties), time.Now().UnixMilli()
	b := make([]byte, 0, size)
	put := func(width int, values ...int64) {
		for _, v := range values {
			for i := width - 1; i >= 0; i-- {
				b = append(b, byte(v>>(8*i)))
			}
		}
	}
	put(4, int64(size), rocketmq.Magic, int64(crc32.ChecksumIEEE(body)&math.MaxInt32), int64(q.id), 0)
	put(8, q.end(), c.logSize)
	put(4, flags)
	put(8, now, host, now, host) // of the producer, and of the broker
	put(4, 0)                    // deliveries
	put(8, 0)                    // transaction
	put(4, int64(len(body)))
	b = append(b, body...)
	put(1, int64(len(q.topic)))
	b = append(b, q.topic...)
	put(2, int64(len(properties)))
	q.messages = append(q.messages, append(b, properties...))
	c.logSize += int64(size)
	q.wake()
}

// pull releases the lock while it waits for a message.
func (c *Cluster) pull(ctx context.Context, s *session, r *rocketmq.Command) *rocketmq.Command {
	const mayWait = 2
	name, id, next := r.Fields["topic"], number(r, "queueId"), number(r, "queueOffset")
	if q := c.queue(name, s.broker, id); q != nil && next == q.end() && number(r, "sysFlag")&mayWait != 0 {
		changed := q.changed
		c.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		case <-time.After(time.Duration(number(r, "suspendTimeoutMillis")) * time.Millisecond):
		}
		c.mu.Lock()
	}
	q := c.queue(name, s.broker, id)
	response := &rocketmq.Command{}
	switch {
	case q == nil:
		return noQueue()
	case next < q.first || next > q.end():
		response.Code, next = rocketmq.OffsetMoved, min(max(next, q.first), q.end())
	case next == q.end():
		response.Code = rocketmq.NoNewMessage
	default:
		for i, m := range q.messages[next-q.first:] {
			if i > 0 && (int64(i) >= min(number(r, "maxMsgNums"), pullCountMax) || len(response.Body)+len(m) > pullBytesMax) {
				break
			}
			response.Body, next = append(response.Body, m...), next+1
		}
	}
	response.Fields = rocketmq.Fields{"nextBeginOffset": fmt.Sprint(next), "minOffset": fmt.Sprint(q.first), "maxOffset": fmt.Sprint(q.end()), "suggestWhichBrokerId": "0"}
	return response
}
