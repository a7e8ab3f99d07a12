package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/nats-io/nkeys"

	"github.com/open-autoglm/autoglm/actors/broker"
)

const (
	natsWithin      = 15 * time.Second // for a login, a write, or an answer of the server
	natsCloseWithin = 2 * time.Second
)

// natsLink is a connection to one of the servers in a URL. It does not reconnect, so it never uses servers that a cluster advertises.
type natsLink struct {
	conn    *nats.Conn
	js      jetstream.JetStream
	subject string
	alive   context.Context // ends with the connection
}

type natsDialer func(network, address string) (net.Conn, error)

func (d natsDialer) Dial(network, address string) (net.Conn, error) { return d(network, address) }

func connectNATS(ctx context.Context, e endpoint, name, password string) (*natsLink, error) {
	l := &natsLink{subject: e.Topic}
	login, err := natsLogin(e.Address, password)
	if err != nil {
		return nil, unavailable("nats.connect", e.Topic, errors.New("the password is not a valid NKey seed or credentials file")).WithRemedy("check the password and the parameter auth")
	}
	alive, end := context.WithCancel(context.Background())
	options := []nats.Option{
		login, nats.Name(name), nats.NoReconnect(), nats.IgnoreDiscoveredServers(), nats.Timeout(natsWithin), nats.FlusherTimeout(natsWithin), nats.PingInterval(natsWithin),
		nats.SkipHostLookup(), // the allow list has names
		nats.SetCustomDialer(natsDialer(func(network, address string) (net.Conn, error) { return e.policy.Dial(ctx, network, address) })),
		nats.PermissionErrOnSubscribe(true),
		nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}), // the default prints them; failed reports them
		nats.ClosedHandler(func(*nats.Conn) { end() }),
	}
	if e.secure != nil {
		options = append(options, nats.Secure(e.secure)) // TLS starts after the server's greeting
	}
	if l.conn, err = nats.Connect("nats://"+strings.Join(e.Hosts, ",nats://"), options...); err == nil {
		l.js, err = jetstream.New(l.conn, jetstream.WithPublishAsyncTimeout(natsWithin))
	}
	if l.alive = alive; err != nil {
		end()
		return nil, l.failed("nats.connect", err)
	}
	return l, nil
}

// natsLogin uses the password as the URL says.
func natsLogin(a *broker.Address, password string) (nats.Option, error) {
	auth := a.Params.Get("auth")
	switch {
	case a.User != "":
		return nats.UserInfo(a.User, password), nil
	case auth == "" || auth == "token":
		return nats.Token(password), nil
	}
	pair, err := nkeys.ParseDecoratedUserNKey([]byte(password))
	if err != nil {
		return nil, err
	}
	if auth == "creds" {
		return nats.UserJWT(func() (string, error) { return nkeys.ParseDecoratedJWT([]byte(password)) }, pair.Sign), nil
	}
	public, err := pair.PublicKey()
	return nats.Nkey(public, pair.Sign), err
}

// flush returns when the server has read everything that was sent.
func (l *natsLink) flush(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, natsWithin)
	defer cancel()
	return l.conn.FlushWithContext(ctx)
}

// Reply publishes answers. A stream stores those whose subjects it has.
func (l *natsLink) Reply(ctx context.Context, all []broker.Reply) error {
	var refused oversized
	out := make([]*nats.Msg, len(all))
	for i, r := range all {
		if out[i] = natsMsg(r.To.Topic, r.Record); r.To.Correlation != "" {
			out[i].Header.Set(broker.HeaderCorrelation, r.To.Correlation)
		}
		if !l.fits(out[i]) {
			refused.add(r.Record)
		}
	}
	if err := refused.err(); err != nil {
		return err
	}
	return l.failed("nats.reply", l.publish(ctx, out))
}

func (l *natsLink) fits(m *nats.Msg) bool {
	return int64(m.Size()-len(m.Subject)) <= l.conn.MaxPayload()
}

// publish sends messages without JetStream.
func (l *natsLink) publish(ctx context.Context, all []*nats.Msg) error {
	for _, m := range all {
		if err := l.conn.PublishMsg(m); err != nil {
			return err
		}
	}
	return l.flush(ctx)
}

func (l *natsLink) Close() error {
	defer l.conn.Close()
	defer l.js.CleanupPublisher()
	return l.conn.FlushTimeout(natsCloseWithin)
}

func natsMsg(subject string, r broker.Record) *nats.Msg {
	m := &nats.Msg{Subject: subject, Data: r.Body, Header: nats.Header{}}
	for _, h := range r.HeadersWithKey() {
		m.Header.Add(h.Name, h.Value)
	}
	if r.ID != "" {
		m.Header.Set(jetstream.MsgIDHeader, r.ID)
	}
	return m
}

// natsMessage reads a message. Its answer goes to the subject in its header, or else to inbox.
func natsMessage(raw *nats.Msg, inbox string) broker.Message {
	m := broker.Message{ID: raw.Header.Get(jetstream.MsgIDHeader), Body: raw.Data, Raw: raw}
	for _, name := range slices.Sorted(maps.Keys(raw.Header)) {
		for _, value := range raw.Header[name] {
			m.Headers = append(m.Headers, broker.Header{Name: name, Value: value})
		}
	}
	m.Key, _ = m.Header(broker.HeaderKey)
	if subject, ok := m.Header(broker.HeaderReplyTo); ok {
		inbox = subject
	}
	switch correlation, _ := m.Header(broker.HeaderCorrelation); {
	case inbox == "":
	case broker.CheckSubject(inbox) != nil:
		m.Unread = fmt.Sprint("the reply address ", broker.CheckSubject(inbox))
	case len(inbox) > broker.ReplyToMax || len(correlation) > broker.ReplyToMax:
		m.Unread = fmt.Sprintf("the reply address or the correlation id has more than %d bytes", broker.ReplyToMax)
	default:
		m.ReplyTo = broker.ReplyTo{Topic: inbox, Correlation: correlation}
	}
	return m
}

// denied returns the server's refusal of a subscription, or of a request for messages. The server
// reports these apart from any call. It ignores a refused reply, whose sender chose the subject.
func (l *natsLink) denied() error {
	last := l.conn.LastError()
	if !errors.Is(last, nats.ErrPermissionViolation) {
		return nil
	}
	if text := last.Error(); strings.Contains(text, "for Subscription to") || strings.Contains(text, `for Publish to "$JS.`) {
		return l.failed("nats.read", errors.New("the source receives no messages"))
	}
	return nil
}

// failed says what to do about an error; nil for nil.
func (l *natsLink) failed(op string, err error) error {
	if err == nil {
		return nil
	}
	if last := l.conn.LastError(); errors.Is(last, nats.ErrPermissionViolation) { // the server does not answer a forbidden request
		return unavailable(op, l.subject, fmt.Errorf("%w: %w", err, last)).WithRemedy("give the user the permissions in docs/brokers/nats.md")
	}
	f := unavailable(op, l.subject, err)
	switch {
	case errors.Is(err, nats.ErrNoServers):
		return f.WithRemedy("%s", remedyNetwork)
	case errors.Is(err, nats.ErrAuthorization), errors.Is(err, nats.ErrAuthExpired):
		return f.WithRemedy("check the user in the URL and the password")
	case errors.Is(err, jetstream.ErrStreamNotFound), errors.Is(err, jetstream.ErrNoStreamResponse):
		return f.WithRemedy("create a stream with this subject: nats stream add; a source reads plain requests with ?jetstream=false")
	case errors.Is(err, jetstream.ErrJetStreamNotEnabled), errors.Is(err, jetstream.ErrJetStreamNotEnabledForAccount), errors.Is(err, nats.ErrNoResponders):
		return f.WithRemedy("check that JetStream is enabled for the server and the account")
	}
	return f
}
