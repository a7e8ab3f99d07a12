package registry

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/consul/api"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/open-autoglm/autoglm/node/registry/registrytest"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// The rows of the table of rights in docs/discovery.md.
const (
	forNodes    = "nodes"
	forClients  = "clients"
	forSettings = "`config.source`"
)

// documentedRights returns the rights that docs/discovery.md lists for a purpose and a scheme.
func documentedRights(t *testing.T, purpose, scheme string) (rights []string) {
	page, err := os.ReadFile("../../docs/discovery.md")
	require.NoError(t, err)
	row := regexp.MustCompile(`(?m)^\| ` + regexp.QuoteMeta(purpose) + ` \|(.+?)\|(.+?)\|`).FindStringSubmatch(string(page))
	require.NotNil(t, row, purpose)
	for _, code := range regexp.MustCompile("`(.+?)`").FindAllStringSubmatch(row[map[string]int{Etcd: 1, Consul: 2}[scheme]], -1) {
		rights = append(rights, code[1])
	}
	require.NotEmpty(t, rights)
	return rights
}

func mustOpen(t *testing.T, address string) Registry {
	r, err := Open(address)
	require.NoError(t, err)
	t.Cleanup(r.Close)
	return r
}

func readSource(t *testing.T, address string) (map[string]string, error) {
	s, err := OpenSource(address)
	require.NoError(t, err)
	return s.Read(t.Context())
}

// withConsul runs a test against the fake and against a real agent, so that the two agree. The
// function grant returns the options of an address for a new token with the given rules.
func withConsul(t *testing.T, test func(t *testing.T, base string, admin *api.Client, grant func(rules ...string) string)) {
	const root = "management-token"
	run := func(t *testing.T, addr string) {
		admin, err := api.NewClient(&api.Config{Address: addr, Token: root})
		require.NoError(t, err)
		count := 0
		test(t, "consul://"+addr, admin, func(rules ...string) string {
			count++
			name := fmt.Sprint("REGISTRY_TEST_", count)
			_, _, err := admin.ACL().PolicyCreate(&api.ACLPolicy{Name: name, Rules: strings.Join(rules, "\n")}, nil)
			require.NoError(t, err)
			token, _, err := admin.ACL().TokenCreate(&api.ACLToken{Policies: []*api.ACLTokenPolicyLink{{Name: name}}}, nil)
			require.NoError(t, err)
			t.Setenv(name, token.SecretID)
			return "?token_env=" + name
		})
	}
	t.Run("fake", func(t *testing.T) {
		c := registrytest.StartConsul(t)
		c.Token = root
		run(t, c.Addr)
	})
	t.Run("real", func(t *testing.T) { run(t, registrytest.StartRealConsul(t, root)) })
}

// lists waits until a registry lists the given nodes. An agent updates the catalog asynchronously.
func lists(t *testing.T, r Registry, want ...Instance) {
	t.Helper()
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		got, err := r.Instances(t.Context())
		require.NoError(c, err)
		require.Equal(c, want, got)
	}, time.Minute, 10*time.Millisecond)
}

// TestConsulRights checks that the documented rights suffice, and that a missing one is named.
func TestConsulRights(t *testing.T) {
	withConsul(t, func(t *testing.T, base string, admin *api.Client, grant func(...string) string) {
		ctx, service := t.Context(), base+"/autoglm"
		rules := documentedRights(t, forClients, Consul)
		self, client := mustOpen(t, service+grant(documentedRights(t, forNodes, Consul)...)), mustOpen(t, service+grant(rules...))
		lists(t, client)
		require.NoError(t, self.Put(ctx, node("a")))
		lists(t, self, node("a"))
		lists(t, client, node("a"))
		require.Equal(t, fault.Refused, fault.KindOf(client.Put(ctx, node("b"))))
		for i, rule := range rules {
			for _, options := range []string{grant(slices.Delete(slices.Clone(rules), i, i+1)...), ""} {
				_, err := Servers(ctx, service+options)
				require.Equal(t, fault.Refused, fault.KindOf(err), "%v", err)
				require.Contains(t, fault.RemedyOf(err), rule)
			}
		}
		require.NoError(t, self.Remove(ctx))
		lists(t, client)

		source, rules := base+"/autoglm/config", documentedRights(t, forSettings, Consul)
		reader := source + grant(rules...)
		_, err := readSource(t, reader)
		require.Equal(t, fault.NotFound, fault.KindOf(err), "%v", err)
		for key, value := range map[string]string{"autoglm/config": "log.level: debug", "autoglm/config/drain": "5s"} {
			_, err = admin.KV().Put(&api.KVPair{Key: key, Value: []byte(value)}, nil)
			require.NoError(t, err)
		}
		values, err := readSource(t, reader)
		require.NoError(t, err)
		require.Equal(t, map[string]string{"log.level": "debug", "drain": "5s"}, values)
		_, err = readSource(t, source+grant(documentedRights(t, forNodes, Consul)...))
		require.Equal(t, fault.Refused, fault.KindOf(err), "%v", err)
		require.Contains(t, fault.RemedyOf(err), strings.Join(rules, " and "))
	})
}

// TestConsulMaintenance checks that a node in maintenance mode is not listed, alive or dead.
func TestConsulMaintenance(t *testing.T) {
	withConsul(t, func(t *testing.T, base string, admin *api.Client, grant func(...string) string) {
		address := base + "/autoglm" + grant(documentedRights(t, forNodes, Consul)...)
		a, b := mustOpen(t, address), mustOpen(t, address)
		require.NoError(t, a.Put(t.Context(), node("a")))
		lists(t, a, node("a"))
		require.NoError(t, admin.Agent().EnableServiceMaintenance("autoglm-a", ""))
		require.NoError(t, admin.Agent().UpdateTTL("autoglm:autoglm-a", "expired", api.HealthCritical))
		lists(t, a)

		changed := node("a")
		changed.Role = Coordinator
		require.NoError(t, a.Put(t.Context(), changed))
		require.NoError(t, b.Put(t.Context(), node("b")))
		lists(t, a, node("b")) // the new registration has not ended the maintenance
		require.NoError(t, admin.Agent().DisableServiceMaintenance("autoglm-a"))
		lists(t, a, changed, node("b"))
	})
}

// recordingWatcher records whether the server accepts each watch.
type recordingWatcher struct {
	clientv3.Watcher
	answers chan clientv3.WatchResponse
}

func (w recordingWatcher) Watch(ctx context.Context, key string, opts ...clientv3.OpOption) clientv3.WatchChan {
	// The copy outlives the caller's watch, so the result does not depend on the caller's timeout.
	copied := w.Watcher.Watch(context.WithoutCancel(ctx), key, append(slices.Clone(opts), clientv3.WithCreatedNotify())...)
	w.answers <- <-copied
	return w.Watcher.Watch(ctx, key, opts...)
}

// TestEtcdRights checks that the documented rights suffice, also for the watches of a source.
func TestEtcdRights(t *testing.T) {
	if testing.Short() {
		t.Skip("starts etcd")
	}
	e, ctx := registrytest.StartEtcd(t), t.Context()
	e.Put("autoglm/config", "log.level: debug", "autoglm/config/drain", "5s")
	t.Setenv("REGISTRY_TEST_SECRET", "s3cret")
	addUser := func(name string, rights ...string) string {
		_, err := e.Client.UserAdd(ctx, name, "s3cret")
		require.NoError(t, err)
		_, err = e.Client.RoleAdd(ctx, name)
		require.NoError(t, err)
		_, err = e.Client.UserGrantRole(ctx, name, name)
		require.NoError(t, err)
		for _, right := range rights {
			args, end := strings.Fields(right), ""
			kind, err := clientv3.StrToPermissionType(args[0])
			require.NoError(t, err)
			if slices.Contains(args, "--prefix") {
				end = clientv3.GetPrefixRangeEnd(args[1])
			}
			_, err = e.Client.RoleGrantPermission(ctx, name, args[1], end, kind)
			require.NoError(t, err)
		}
		return "?password_env=REGISTRY_TEST_SECRET&user=" + name
	}
	addUser("root")
	asNode, asClient := addUser("node", documentedRights(t, forNodes, Etcd)...), addUser("client", documentedRights(t, forClients, Etcd)...)
	asReader := addUser("reader", documentedRights(t, forSettings, Etcd)...)
	_, err := e.Client.AuthEnable(ctx)
	require.NoError(t, err)
	nodes, source := "etcd://"+e.Addr+"/autoglm/nodes", "etcd://"+e.Addr+"/autoglm/config"

	self, client := mustOpen(t, nodes+asNode), mustOpen(t, nodes+asClient)
	require.NoError(t, self.Put(ctx, node("a")))
	require.NoError(t, self.Put(ctx, node("a")))
	lists(t, client, node("a"))
	require.NoError(t, self.Remove(ctx))
	lists(t, client)
	_, err = Servers(ctx, nodes+asReader)
	require.Equal(t, fault.Refused, fault.KindOf(err), "%v", err)
	_, err = readSource(t, source+asNode)
	require.Equal(t, fault.Refused, fault.KindOf(err), "%v", err)
	require.Contains(t, fault.RemedyOf(err), "read the key autoglm/config and the prefix autoglm/config/")

	a, err := Parse(source + asReader)
	require.NoError(t, err)
	r, err := openEtcdSource(a)
	require.NoError(t, err)
	defer r.Close()
	entries, _, err := r.read(ctx)
	require.NoError(t, err)
	require.Equal(t, map[string]string{"": "log.level: debug", "drain": "5s"}, entries)
	watches := recordingWatcher{r.open.Watcher, make(chan clientv3.WatchResponse, 10)}
	r.open.Watcher = watches
	r.revision = 1 // before the keys were written, so the watches have events at once
	r.wait(ctx, r.open)
	close(watches.answers)
	require.NotEmpty(t, watches.answers)
	for answer := range watches.answers {
		require.NoError(t, answer.Err())
		require.True(t, answer.Created && !answer.Canceled, "etcd accepts the watch")
	}
}
