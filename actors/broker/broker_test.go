package broker

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/outbound/credentials"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func TestAddresses(t *testing.T) {
	for raw, want := range map[string]Address{
		"amqps://u@a,[::1]:2/q?vhost=v": {Scheme: AMQP, TLS: true, Hosts: []string{"a:5671", "[::1]:2"}, User: "u", Topic: "q"},
		"NATS://a:1,b/x.*.>":            {Scheme: NATS, Hosts: []string{"a:1", "b:4222"}, Topic: "x.*.>"},
		"redis://h/orders":              {Scheme: Redis, Hosts: []string{"h:6379"}, Topic: "orders"},
		"redis://u@h:1/a:b/c?db=2":      {Scheme: Redis, Hosts: []string{"h:1"}, User: "u", Topic: "a:b/c"},
		"rediss://[::1]/a%23b%20?ca=ca": {Scheme: Redis, TLS: true, Hosts: []string{"[::1]:6379"}, Topic: "a#b "},
	} {
		a, err := ParseAddress(raw, "test")
		require.NoError(t, err, raw)
		a.Params = nil
		require.Equal(t, want, *a, raw)
	}
	for _, raw := range []string{"", "orders", "http://h/x", "redis://h", "redis://h/", "redis:///x", "redis://h/a%00", "redis://h/x#y", "redis://h/x?dbb=1", "redis://h/x?db=1&db=2", "redis://h/x?db=",
		"redis://a,b/x", "redis://h:0/x", "redis://h:70000/x", "redis://h/x?db=one", "redis://h/x?db=1;body=b", "rediss://h/x?ca=../f", "amqp://a,/q", "amqp://h/q?sasl=external",
		"amqp://u:hunter2/@h/q", "nats://h/a..b", "nats://h/a%20b", "nats://h/>.a", "nats://h/$JS.x", "nats://u@h/a?auth=nkey",
		"redis://h/x?ca=f", "rediss://h/x?cert=f", "redis://u:hunter2@h/x", "redis://h/x?password=hunter2"} {
		_, err := ParseAddress(raw, "test")
		require.Equal(t, fault.Invalid, fault.KindOf(err), raw)
		require.NotContains(t, err.Error(), "hunter2")
	}
}

// TestPolicy: hosts, passwords and certificates are checked when a source is created.
func TestPolicy(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, errors.Join(os.WriteFile(filepath.Join(dir, "ca"), []byte("no certificate"), 0o600), os.WriteFile(filepath.Join(dir, "open"), []byte("x"), 0o600), os.Chmod(filepath.Join(dir, "open"), 0o644)))
	p := Policy{credentials.Policy{Use: credentials.Brokers, Allow: []string{"h", "other:1"}, SecretsDir: dir, Env: func(name string) (string, bool) { return "x", name == "BROKER_SET" }}}
	for _, c := range []struct{ url, env, file, remedy string }{
		{url: "redis://h:7/x", env: "BROKER_SET"},
		{url: "redis://other:1/x"},
		{url: "nats://h,other:2/x", remedy: "broker.allow"},
		{url: "redis://other:2/x", remedy: "broker.allow"},
		{url: "redis://h/x", env: "BROKER_UNSET", remedy: "all nodes"},
		{url: "redis://h/x", file: "open", remedy: "chmod 600"},
		{url: "redis://h/x", file: "none", remedy: "copy it"},
		{url: "rediss://h/x"},
		{url: "rediss://h/x?ca=ca", remedy: "PEM"},
		{url: "rediss://h/x?ca=none", remedy: "copy it"},
		{url: "rediss://h/x?cert=ca&key=ca", remedy: "PEM"},
	} {
		a, err := ParseAddress(c.url, "test")
		require.NoError(t, err)
		err = p.Check(a, c.env, c.file)
		if c.remedy == "" {
			require.NoError(t, err, c.url)
			continue
		}
		require.Equal(t, fault.Refused, fault.KindOf(err), "%+v: %v", c, err)
		require.Contains(t, fault.RemedyOf(err), c.remedy, "%+v", c)
	}
	own, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer own.Close()
	_, err = p.Dial(t.Context(), "tcp", own.Addr().String())
	require.Equal(t, fault.Refused, fault.KindOf(err), "a broker may name hosts that are not allowed")
}

func TestSettingsOfSources(t *testing.T) {
	for _, c := range []struct {
		url     string
		reading Reading
		want    string
	}{
		{"amqp://h/q", Reading{FromEnd: true}, "purge"},
		{"amqp://h/q?exchange=e", Reading{}, "only for sinks"},
		{"nats://h/a", Reading{Group: "a.b"}, "dot"},
		{"nats://h/a.>", Reading{DeadLetter: "a.b.dead"}, "own dead letters"},
		{"nats://h/a.*", Reading{DeadLetter: "a.dead"}, "own dead letters"},
		{"nats://h/a", Reading{DeadLetter: "b.*"}, "wildcard"},
	} {
		a, err := ParseAddress(c.url, "test")
		require.NoError(t, err)
		require.ErrorContains(t, a.CheckSource("test", c.reading), c.want)
		a.Params = nil
		require.NoError(t, a.CheckSource("test", Reading{Group: "g", DeadLetter: a.DeadLetter()}), "the defaults of %s", c.url)
	}
}
