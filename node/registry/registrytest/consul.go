package registrytest

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// Consul is a fake of a Consul agent: the routes for services, their checks and the KV store, as its HTTP API documents them.
type Consul struct {
	Addr  string // host:port
	Token string // has all rights, and switches ACLs on; "": requests need no token

	mu       sync.Mutex
	index    uint64
	changed  chan struct{}
	services map[string]*consulService // by id
	kv       map[string]consulPair
	policies map[string]string // rules by name; a token has the name of its policy
}

type consulService struct {
	ID, Name, Address string
	Port              int
	Tags              []string
	Meta              map[string]string
	Check             struct{ CheckID, Status, TTL, DeregisterCriticalServiceAfter string }

	maintenance bool
}

type consulPair struct {
	Key         string
	Value       []byte
	ModifyIndex uint64
}

// StartConsul starts one on loopback.
func StartConsul(t testing.TB) *Consul {
	c := &Consul{index: 1, changed: make(chan struct{}), services: map[string]*consulService{}, kv: map[string]consulPair{}}
	c.policies = map[string]string{}
	mux := http.NewServeMux()
	mux.HandleFunc("PUT /v1/acl/policy", c.createPolicy)
	mux.HandleFunc("PUT /v1/acl/token", c.createToken)
	mux.HandleFunc("GET /v1/catalog/nodes", c.nodes)
	mux.HandleFunc("GET /v1/config/service-defaults/{name}", c.serviceDefaults)
	mux.HandleFunc("PUT /v1/agent/service/maintenance/{id}", c.setMaintenance)
	mux.HandleFunc("PUT /v1/kv/{key...}", c.put)
	mux.HandleFunc("PUT /v1/agent/service/register", c.register)
	mux.HandleFunc("PUT /v1/agent/service/deregister/{id}", c.deregister)
	mux.HandleFunc("PUT /v1/agent/check/update/{id}", c.renew)
	mux.HandleFunc("GET /v1/health/service/{name}", c.health)
	mux.HandleFunc("GET /v1/kv/{key...}", c.list)
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	c.Addr = s.Listener.Addr().String()
	return c
}

func (c *Consul) register(w http.ResponseWriter, r *http.Request) {
	var s consulService
	if err := json.NewDecoder(r.Body).Decode(&s); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.refuses(w, r, "service", s.Name, "write") {
		return
	}
	if old := c.services[s.ID]; old != nil && !r.URL.Query().Has("replace-existing-checks") {
		s.maintenance = old.maintenance
	}
	c.services[s.ID] = &s
}

func (c *Consul) setMaintenance(_ http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.services[r.PathValue("id")]; s != nil {
		s.maintenance = r.URL.Query().Get("enable") == "true"
	}
}

func (c *Consul) nodes(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := []map[string]string{}
	if c.allows(r, "node", consulNode, "read") {
		all = append(all, map[string]string{"Node": consulNode})
	}
	_ = json.NewEncoder(w).Encode(all)
}

func (c *Consul) serviceDefaults(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.refuses(w, r, "service", r.PathValue("name"), "read") {
		http.Error(w, "Config entry not found", http.StatusNotFound)
	}
}

func (c *Consul) deregister(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.services[r.PathValue("id")] == nil {
		http.Error(w, "Unknown service ID", http.StatusNotFound)
		return
	}
	delete(c.services, r.PathValue("id"))
}

func (c *Consul) renew(w http.ResponseWriter, r *http.Request) {
	var u struct{ Status string }
	if err := json.NewDecoder(r.Body).Decode(&u); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.services {
		if s.Check.CheckID == r.PathValue("id") {
			s.Check.Status = u.Status
			return
		}
	}
	http.Error(w, "Unknown check ID", http.StatusNotFound)
}

func (c *Consul) health(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := []map[string]any{}
	for _, s := range c.services {
		if s.Name == r.PathValue("name") && c.allows(r, "service", s.Name, "read") && c.allows(r, "node", consulNode, "read") {
			checks := []map[string]any{{"CheckID": s.Check.CheckID, "Status": s.Check.Status}}
			if s.maintenance {
				checks = append(checks, map[string]any{"CheckID": "_service_maintenance:" + s.ID, "Status": "critical"})
			}
			all = append(all, map[string]any{"Service": map[string]any{"ID": s.ID, "Service": s.Name, "Address": s.Address, "Port": s.Port, "Tags": s.Tags, "Meta": s.Meta},
				"Checks": checks})
		}
	}
	_ = json.NewEncoder(w).Encode(all)
}

// Expire has the checks of all services fail, as after their TTL.
func (c *Consul) Expire() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.services {
		s.Check.Status = "critical"
	}
}

// Forget removes all services, as a restart of an agent without data does.
func (c *Consul) Forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.services)
}

// Status returns the state of the check, and the tags, of a service by its id.
func (c *Consul) Status(id string) (status string, tags []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.services[id]; s != nil {
		return s.Check.Status, s.Tags
	}
	return "", nil
}

// Put writes a key; Delete removes it.
func (c *Consul) Put(key, value string) {
	c.change(func() { c.kv[key] = consulPair{key, []byte(value), c.index} })
}

func (c *Consul) put(w http.ResponseWriter, r *http.Request) {
	value, _ := io.ReadAll(r.Body)
	c.Put(r.PathValue("key"), string(value))
	_ = json.NewEncoder(w).Encode(true)
}

// Delete removes a key.
func (c *Consul) Delete(key string) { c.change(func() { delete(c.kv, key) }) }

func (c *Consul) change(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.index++
	f()
	close(c.changed)
	c.changed = make(chan struct{})
}

// list is a blocking query. It leaves out the keys that the token may not read, but refuses a
// request for a single one of them.
func (c *Consul) list(w http.ResponseWriter, r *http.Request) {
	after, _ := strconv.ParseUint(r.URL.Query().Get("index"), 10, 64)
	wait, _ := time.ParseDuration(r.URL.Query().Get("wait"))
	until := time.After(wait)
	path, recurse := r.PathValue("key"), r.URL.Query().Has("recurse")
	for {
		c.mu.Lock()
		if !recurse && c.refuses(w, r, "key", path, "read") {
			c.mu.Unlock()
			return
		}
		index, changed := c.index, c.changed
		pairs := []consulPair{}
		for key, p := range c.kv {
			if (key == path || recurse && strings.HasPrefix(key, path)) && c.allows(r, "key", key, "read") {
				pairs = append(pairs, p)
			}
		}
		c.mu.Unlock()
		if after >= index {
			select {
			case <-changed:
				continue
			case <-until:
			case <-r.Context().Done():
				return
			}
		}
		slices.SortFunc(pairs, func(a, b consulPair) int { return strings.Compare(a.Key, b.Key) })
		w.Header().Set("X-Consul-Index", strconv.FormatUint(index, 10))
		if len(pairs) == 0 {
			w.WriteHeader(http.StatusNotFound)
			return
		}
		_ = json.NewEncoder(w).Encode(pairs)
		return
	}
}
