package client

import (
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/broker/brokertest"
	"github.com/open-autoglm/autoglm/actors/outbound/credentials"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// TestRedisOverTLS: with an authority of one's own and a certificate of the client.
func TestRedisOverTLS(t *testing.T) {
	files := brokertest.NewCertificates(t)
	policy := brokertest.Policy(files.SecretsDir)
	address := func(url string) *broker.Address {
		a, err := broker.ParseAddress(url, "test")
		require.NoError(t, err)
		return a
	}
	const params = brokertest.TLSParams
	secure, err := policy.TLS(address("rediss://127.0.0.1/x" + params))
	require.NoError(t, err)
	s := brokertest.NewRedisTLS(t, secure, files.Cert, files.Key, files.CA)
	s.Send("in", brokertest.Texts("hello")...)
	g := Group{Name: "g", Member: "m", Password: brokertest.Password}
	c, err := Consume(t.Context(), policy, address(s.URL("in")+params), g)
	require.NoError(t, err)
	defer c.Close()
	got, err := c.Fetch(t.Context(), 10)
	require.NoError(t, err)
	require.Len(t, got, 1)
	require.Equal(t, "hello", string(got[0].Body))

	_, err = Consume(t.Context(), policy, address(s.URL("in")), g)
	require.ErrorContains(t, err, "certificate", "of an unknown authority")
	require.Contains(t, fault.RemedyOf(err), "parameter ca")
	g.Password = "wrong"
	_, err = Consume(t.Context(), policy, address(s.URL("in")+params), g)
	require.Equal(t, fault.Unavailable, fault.KindOf(err))
	require.Contains(t, fault.RemedyOf(err), "password")
	_, err = Consume(t.Context(), broker.Policy{Policy: credentials.Policy{Use: credentials.Brokers}}, address(s.URL("in")), g)
	require.Equal(t, fault.Refused, fault.KindOf(err))
}

func TestRedisEntries(t *testing.T) {
	for _, c := range []struct {
		fields  map[string]any
		body    string
		headers int
	}{
		{map[string]any{"body": "x", "a": "1"}, "x", 1},
		{map[string]any{"b": "<1>", "a": `"`, "traceparent": "t", "Autoglm-Priority": "1"}, `{"a":"\"","b":"<1>"}`, 2},
		{map[string]any{}, "{}", 0},
	} {
		m := messageOf(redis.XMessage{ID: "1-0", Values: c.fields}, "body")
		require.Equal(t, c.body, string(m.Body))
		require.Len(t, m.Headers, c.headers)
	}
	require.NotZero(t, messageOf(redis.XMessage{ID: "1-0"}, "body").Lost)
	require.NotEmpty(t, messageOf(redis.XMessage{Values: map[string]any{"a": "\xff"}}, "body").Unread)
}
