package registry

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/consul/api"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// consulForget is how long Consul keeps an entry after Lifetime; it accepts no less.
const consulForget = time.Minute

// consul has a service, an instance of it for each node, and a check of that which the node renews.
type consul struct {
	a      Address
	client *api.Client
	http   *http.Transport

	putting sync.Mutex // one Put or Remove at a time
	put     Instance   // as Consul has it; zero: nothing
	id      string     // of the service instance
}

func openConsul(a Address) (*consul, error) {
	if err := a.isService(); err != nil {
		return nil, err
	}
	client, t, err := consulClient(a)
	if err != nil {
		return nil, err
	}
	return &consul{a: a, client: client, http: t}, nil
}

func consulClient(a Address) (*api.Client, *http.Transport, error) {
	secure, err := a.tls()
	if err != nil {
		return nil, nil, err
	}
	token, err := a.secret("token")
	if err != nil {
		return nil, nil, err
	}
	scheme := "http"
	if secure != nil {
		scheme = "https"
	}
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.TLSClientConfig = secure
	client, err := api.NewClient(&api.Config{Address: a.Hosts[0], Scheme: scheme, Datacenter: a.option("dc"), Token: token, HttpClient: &http.Client{Transport: t}})
	if err != nil {
		return nil, nil, fault.New(fault.Invalid, "registry.open", a.String(), "%w", err)
	}
	return client, t, nil
}

// Put renews the check, and registers the service where Consul does not have it as it is.
func (c *consul) Put(ctx context.Context, i Instance) error {
	c.putting.Lock()
	defer c.putting.Unlock()
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	status := api.HealthPassing
	if i.Health != Ready {
		status = api.HealthWarning
	}
	renew := func() error {
		return c.client.Agent().UpdateTTLOpts("autoglm:"+c.id, i.Health, status, (&api.QueryOptions{}).WithContext(ctx))
	}
	if c.put == i {
		err := renew()
		if err == nil || !errors.As(err, new(api.StatusError)) {
			return c.failed("registry.put", err)
		}
		c.put = Instance{} // the agent was restarted, say, and knows nothing of it
	}
	host, port := hostPortOf(i)
	c.id = c.a.Path + "-" + i.Name
	err := c.client.Agent().ServiceRegisterOpts(&api.AgentServiceRegistration{ID: c.id, Name: c.a.Path, Address: host, Port: port, Tags: []string{i.Role, i.Health}, Meta: i.meta(),
		Check: &api.AgentServiceCheck{CheckID: "autoglm:" + c.id, Name: "Open-AutoGLM node " + i.Name, TTL: Lifetime.String(), Status: status, DeregisterCriticalServiceAfter: consulForget.String()},
	}, api.ServiceRegisterOpts{}.WithContext(ctx)) // ReplaceExistingChecks would end the maintenance mode
	if err == nil {
		err = renew()
	}
	if err == nil {
		c.put = i
	}
	return c.failed("registry.put", err)
}

// hostPortOf is the address of the API, which Consul's and Nacos' own clients see.
func hostPortOf(i Instance) (host string, port int) {
	addr := i.Gossip
	if u, err := url.Parse(i.API); err == nil && u.Host != "" {
		addr = u.Host
	}
	host, p, _ := net.SplitHostPort(addr)
	port, _ = strconv.Atoi(p)
	return host, port
}

// Remove deregisters the service of this node.
func (c *consul) Remove(ctx context.Context) error {
	c.putting.Lock()
	defer c.putting.Unlock()
	if c.id == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	err := c.client.Agent().ServiceDeregisterOpts(url.PathEscape(c.id), (&api.QueryOptions{}).WithContext(ctx))
	var status api.StatusError
	if errors.As(err, &status) && status.Code == http.StatusNotFound {
		err = nil
	}
	if err == nil {
		c.put, c.id = Instance{}, ""
	}
	return c.failed("registry.remove", err)
}

// Instances returns the nodes without a critical check. The check of a node is critical when it has
// expired, and the maintenance mode adds a critical check.
func (c *consul) Instances(ctx context.Context) ([]Instance, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	query := (&api.QueryOptions{}).WithContext(ctx)
	entries, _, err := c.client.Health().Service(c.a.Path, "", false, query)
	if err != nil {
		return nil, c.failed("registry.instances", err)
	}
	if len(entries) == 0 {
		return nil, c.checkListRights(query)
	}
	critical := func(check *api.HealthCheck) bool { return check.Status == api.HealthCritical }
	var all []Instance
	for _, e := range entries[:min(len(entries), instancesMax)] {
		if i, ok := instanceOf(e.Service.Meta); ok && !slices.ContainsFunc(e.Checks, critical) {
			all = append(all, i)
		}
	}
	slices.SortFunc(all, byName)
	return all, nil
}

// checkListRights returns an error if the token may not list the service. Consul removes from a
// list what a token may not read. Only some versions report that, and not to anonymous clients.
func (c *consul) checkListRights(query *api.QueryOptions) error {
	const op = "registry.instances"
	var missing []string
	// Consul refuses this request without the right to the service, also if there is no such entry.
	if _, _, err := c.client.ConfigEntries().Get(api.ServiceDefaults, c.a.Path, query); consulForbids(err) {
		missing = append(missing, consulReadRule("service", c.a.Path))
	}
	nodes, _, err := c.client.Catalog().Nodes(query)
	if err != nil {
		return c.failed(op, err)
	}
	if len(nodes) == 0 { // the catalog always contains Consul's own servers
		missing = append(missing, consulReadRule("node_prefix", ""))
	}
	if len(missing) > 0 {
		return consulLacks(op, c.a, "list the service", missing...)
	}
	return nil
}

func byName(a, b Instance) int { return cmp.Compare(a.Name, b.Name) }

// Close ends idle connections.
func (c *consul) Close() { c.http.CloseIdleConnections() }

// String is the address.
func (c *consul) String() string { return c.a.String() }

func (c *consul) failed(op string, err error) error { return consulFailed(op, c.a, err) }

func consulFailed(op string, a Address, err error) error {
	if status, ok := errors.AsType[api.StatusError](err); ok && consulForbids(err) {
		return fault.New(fault.Refused, op, a.String(), "%s", strings.TrimSpace(status.Body)).
			WithRemedy("name a token with the rights in docs/discovery.md: %s", secretsOf(Consul))
	}
	return unavailable(op, a, err)
}

func consulForbids(err error) bool {
	status, ok := errors.AsType[api.StatusError](err)
	return ok && status.Code == http.StatusForbidden
}

func consulReadRule(resource, name string) string {
	return resource + " " + strconv.Quote(name) + ` { policy = "read" }`
}

// consulLacks is the error for a token whose policy lacks the given rules.
func consulLacks(op string, a Address, action string, rules ...string) error {
	return fault.New(fault.Refused, op, a.String(), "the token lacks the right to %s", action).
		WithRemedy("add %s to its policy, or name another token with token_env or token_file", strings.Join(rules, " and "))
}
