package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/redis/go-redis/v9"

	"github.com/open-autoglm/autoglm/actors/broker"
)

const (
	redisWithin = 30 * time.Second // for one command
	claimIdle   = 5 * time.Minute  // after which a message of another member is taken over; members that live call Hold more often
	claimWait   = time.Minute      // between two looks for such messages
	noEntry     = "0-0"            // before all entries
)

// stream is a consumer of a Redis stream.
type stream struct {
	db    *redis.Client
	name  string
	body  string
	group Group

	own     string    // the last entry that was read of those that this member has not acknowledged; "": there are no more
	claim   string    // cursor among the messages of all members
	claimAt time.Time // when to look there again
	checked bool      // for trimmed entries
	held    []string  // fetched and not acknowledged
}

// noLog drops what the library logs: it returns the same as errors.
type noLog struct{}

func (noLog) Printf(context.Context, string, ...any) {}

var quiet = sync.OnceFunc(func() { redis.SetLogger(noLog{}) })

func connectRedis(e endpoint, password string) *redis.Client {
	quiet()
	return redis.NewClient(&redis.Options{
		Addr: e.Hosts[0], Username: e.User, Password: password, DB: e.Number("db"), Protocol: 2, DisableIdentity: true,
		ContextTimeoutEnabled: true, ReadTimeout: redisWithin, PoolSize: 1, Dialer: e.dial, DialerRetries: 1,
		MaxRetries: -1, // the caller opens another client and repeats what is missing
	})
}

func consumeRedis(ctx context.Context, e endpoint, g Group) (broker.Consumer, error) {
	s := &stream{db: connectRedis(e, g.Password), name: e.Topic, group: g, own: noEntry, claim: noEntry, body: broker.RedisBody(e.Address)}
	start := noEntry
	if g.FromEnd && !g.Joined {
		start = "$"
	}
	if err := s.db.XGroupCreateMkStream(ctx, s.name, g.Name, start).Err(); err != nil && !redis.HasErrorPrefix(err, "BUSYGROUP") {
		_ = s.Close()
		return nil, s.failed(err)
	}
	return s, nil
}

// Fetch returns first what this member has not acknowledged, then what others left, then new messages.
func (s *stream) Fetch(ctx context.Context, n int) (all []broker.Message, err error) {
	if s.own != "" {
		if all, err = s.read(ctx, s.own, n, -1); len(all) > 0 || err != nil {
			return all, err
		}
		s.own = ""
	}
	if !time.Now().Before(s.claimAt) {
		if all, err = s.take(ctx, n); len(all) > 0 || err != nil || s.own != "" {
			return all, err
		}
	}
	if !s.checked {
		if all, err = s.trimmed(ctx); len(all) > 0 || err != nil {
			return all, err
		}
	}
	return s.read(ctx, ">", n, broker.FetchWait)
}

func (s *stream) read(ctx context.Context, from string, n int, wait time.Duration) ([]broker.Message, error) {
	found, err := s.db.XReadGroup(ctx, &redis.XReadGroupArgs{Group: s.group.Name, Consumer: s.group.Member, Streams: []string{s.name, from}, Count: int64(n), Block: wait}).Result()
	if errors.Is(err, redis.Nil) {
		return nil, nil
	}
	if err != nil {
		return nil, s.failed(err)
	}
	if len(found) == 0 || len(found[0].Messages) == 0 {
		return nil, nil
	}
	entries := found[0].Messages
	if s.own != "" {
		s.own = entries[len(entries)-1].ID
	}
	return s.messages(entries), nil
}

// take claims messages of members that have not been heard of for claimIdle.
func (s *stream) take(ctx context.Context, n int) ([]broker.Message, error) {
	// The client's own method leaves out the ids of deleted entries, which Redis 7 adds.
	reply, err := s.db.Do(ctx, "XAUTOCLAIM", s.name, s.group.Name, s.group.Member, claimIdle.Milliseconds(), s.claim, "COUNT", n, "JUSTID").Slice()
	if err != nil {
		return nil, s.failed(err)
	}
	next, claimed, deleted := claims(reply)
	if s.claim = next; next == noEntry || next == "" {
		s.claim, s.claimAt = noEntry, time.Now().Add(claimWait)
	}
	var all []broker.Message
	for _, id := range deleted {
		all = append(all, broker.Message{Position: id, Lost: 1})
	}
	if len(claimed) > 0 {
		s.own = noEntry // they belong to this member now, and are read as such
	}
	return all, nil
}

// claims takes the answer of XAUTOCLAIM apart: a cursor, and the ids of claimed and of deleted entries.
func claims(reply []any) (next string, claimed, deleted []string) {
	ids := func(at int) (all []string) {
		if at >= len(reply) {
			return nil
		}
		list, _ := reply[at].([]any)
		for _, v := range list {
			if id, ok := v.(string); ok {
				all = append(all, id)
			}
		}
		return all
	}
	if len(reply) > 0 {
		next, _ = reply[0].(string)
	}
	return next, ids(1), ids(2)
}

func (s *stream) messages(entries []redis.XMessage) []broker.Message {
	all := make([]broker.Message, len(entries))
	for i, e := range entries {
		all[i] = messageOf(e, s.body)
		s.held = append(s.held, e.ID)
	}
	return all
}

// messageOf reads an entry: its field body is the content and the others are headers. Without that field, the entry is an object of texts.
func messageOf(e redis.XMessage, body string) broker.Message {
	m := broker.Message{Position: e.ID, Raw: e.Values}
	if e.Values == nil {
		m.Lost = 1
		return m
	}
	content, has := e.Values[body].(string)
	object := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(e.Values)) {
		value, _ := e.Values[name].(string)
		switch {
		case has && name == body:
		case has || broker.IsOwnHeader(name):
			m.Headers = append(m.Headers, broker.Header{Name: name, Value: value})
		case !utf8.ValidString(name) || !utf8.ValidString(value):
			m.Unread = "a field of the message is not UTF-8 text"
		default:
			object[name] = value
		}
	}
	m.Key, _ = m.Header(broker.HeaderKey)
	if has {
		m.Body = []byte(content)
		return m
	}
	var text bytes.Buffer
	enc := json.NewEncoder(&text)
	enc.SetEscapeHTML(false) // people and models read it
	if enc.Encode(object) == nil {
		m.Body = bytes.TrimSpace(text.Bytes())
	}
	return m
}

// Ack removes messages from the group's list of pending ones.
func (s *stream) Ack(ctx context.Context, done []broker.Message) error {
	ids := make([]string, len(done))
	for i := range done {
		ids[i] = done[i].Position
	}
	if err := s.db.XAck(ctx, s.name, s.group.Name, ids...).Err(); err != nil {
		return s.failed(err)
	}
	if len(done) >= len(s.held) {
		s.held = s.held[:0]
		return nil
	}
	acked := map[string]bool{}
	for _, id := range ids {
		acked[id] = true
	}
	s.held = slices.DeleteFunc(s.held, func(id string) bool { return acked[id] })
	return nil
}

// DeadLetter adds the entries to another stream.
func (s *stream) DeadLetter(ctx context.Context, topic, source string, all []broker.Refused) error {
	_, err := s.db.Pipelined(ctx, func(p redis.Pipeliner) error {
		for _, r := range all {
			fields, _ := r.Message.Raw.(map[string]any)
			fields = maps.Clone(fields)
			for _, h := range r.Notes(source) {
				fields[h.Name] = h.Value
			}
			var values []any
			for _, name := range slices.Sorted(maps.Keys(fields)) {
				values = append(values, name, fields[name])
			}
			p.XAdd(ctx, &redis.XAddArgs{Stream: topic, Values: values})
		}
		return nil
	})
	if err != nil {
		return s.failed(err)
	}
	return nil
}

// Hold resets the idle time of the fetched messages, so that no other member takes them.
func (s *stream) Hold(ctx context.Context) error {
	if s.checked = false; len(s.held) == 0 {
		return nil
	}
	if err := s.db.XClaimJustID(ctx, &redis.XClaimArgs{Stream: s.name, Group: s.group.Name, Consumer: s.group.Member, Messages: s.held}).Err(); err != nil {
		return s.failed(err)
	}
	return nil
}

// Close closes the connection.
func (s *stream) Close() error { return s.db.Close() }

func (s *stream) failed(err error) error { return redisError("redis.read", s.name, err) }

// redisError says what to do about an error of the server.
func redisError(op, stream string, err error) error {
	f := unavailable(op, stream, err)
	for prefix, remedy := range map[string]string{
		"WRONGPASS":  "check the user in the URL and the password",
		"NOAUTH":     "set the password with password_env or password_file",
		"NOPERM":     "allow the user the commands and keys in docs/brokers/redis.md",
		"EXECABORT":  "allow the user the commands and keys in docs/brokers/redis.md", // The cause is not in the reply.
		"FENCED":     "after a restore from a backup, delete the sink and create it again",
		"READONLY":   "use the address of the primary server",
		"WRONGTYPE":  "use the name of a stream: this key has another type",
		"MOVED":      "use the node of the Redis Cluster that has this stream",
		"OOM":        "the server has no memory left: delete entries, for example with XTRIM",
		"AUTH":       "remove password_env or password_file: the server has no password",
		"DB index":   "check the parameter db of the URL",
		"invalid DB": "check the parameter db of the URL",
	} {
		if redis.HasErrorPrefix(err, prefix) {
			return f.WithRemedy("%s", remedy)
		}
	}
	return f
}
