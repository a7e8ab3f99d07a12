package engines

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"

	"github.com/open-autoglm/autoglm/actors"
	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/engine/process"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/node/api/status"
	"github.com/open-autoglm/autoglm/node/config"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	concurrencyDefault = 16   // of an engine behind a URL
	concurrencyTrusted = 64   // of an engine behind a URL, more at once is looked into: it may only wait inside it
	echoConcurrency    = 1024 // the echo engine answers at once: many under way hide the commits
)

// instance is one engine of the table: an engine behind a URL, or the processes of an embedded one or of a command.
type instance struct {
	pool    *process.Pool // nil: it has no processes here
	engines []actors.Engine
	member  *member // nil: it is always loaded

	plan      *Plan  // of an embedded engine
	hubName   string // of its model, if that comes from a hub
	embedding bool   // its model serves only embeddings
	stopped   atomic.Bool
}

// stop ends its processes, once nothing is asked of them any more.
func (m *instance) stop() {
	if m.pool != nil {
		m.pool.Stop()
	}
	m.stopped.Store(true)
}

// makeEngine makes an engine under a name. Workers of an embedded one are not started yet. For
// pulling, see locate.
func (t *Table) makeEngine(ctx context.Context, c *config.EngineConfig, name string, pulling *entry) (m *instance, err error) {
	model, err := t.locate(ctx, c, pulling)
	if err != nil {
		return nil, err
	}
	m = &instance{hubName: model.hubName}
	var es []engine.Engine
	limit, endpoints, behind := c.Concurrency, c.Endpoints, false
	switch c.URL {
	case config.EngineEmbedded:
		slots, err := t.makeEmbedded(ctx, m, c, name, model)
		if err != nil {
			return nil, err
		}
		es = m.pool.Engines()
		limit = cmp.Or(limit, slots)
		endpoints = orAll(endpoints, engine.EchoEndpoints()) // glm-worker serves the same
	case config.EngineCommand:
		limit = cmp.Or(limit, cmp.Or(c.Slots, concurrencyDefault))
		endpoints = orAll(endpoints, task.Endpoints())
		if err = t.makeCommand(m, c, name, model, limit); err != nil {
			return nil, err
		}
		es = m.pool.Engines()
	case config.EngineEcho:
		es = []engine.Engine{engine.NewEcho(engine.EchoOptions{Name: name, Models: c.Models, Directives: true})}
		limit = cmp.Or(limit, echoConcurrency)
		endpoints = orAll(endpoints, engine.EchoEndpoints())
	default:
		limit = cmp.Or(limit, concurrencyDefault)
		endpoints = orAll(endpoints, task.Endpoints())
		h, err := engine.NewHTTP(engine.HTTPOptions{Name: name, URL: c.URL, APIKey: os.Getenv(c.APIKeyEnv),
			Models: c.Models, Timeout: c.Timeout, Concurrency: limit,
			Headers: c.RequestHeaders(), Temperature: c.Temperature, MaxTokensField: c.MaxTokensField,
			Defaults: c.Defaults(), Log: t.o.Log})
		if err != nil {
			return nil, err
		}
		es, behind = []engine.Engine{h}, true
	}
	named := !c.TakesUnnamed()
	if m.embedding {
		endpoints = orAll(c.Endpoints, []string{task.EndpointEmbeddings})
		// The other engines also answer embedding tasks without a model, with vectors of another
		// kind.
		named = named || c.Default == nil && len(t.o.Settings().Engines) > 1
	}
	aliases := slices.DeleteFunc(slices.Clone(c.Aliases), func(a string) bool { return a == model.id })
	if model.hubName != "" && model.hubName != model.id && !slices.Contains(aliases, model.hubName) {
		aliases = append(aliases, model.hubName)
	}
	var price engine.Price
	if c.Cost != nil {
		price = engine.Price(*c.Cost)
	}
	identity := identityOf(c, model.path)
	for _, e := range es {
		m.engines = append(m.engines, actors.Engine{Engine: engine.WithAliases(e, aliases), Endpoints: endpoints, Named: named,
			Identity: identity,
			Price:    price, Concurrency: limit, Knee: behind && limit > concurrencyTrusted, Prefetch: cmp.Or(c.Prefetch, limit)})
	}
	if c.OnDemand {
		if err := t.makeOnDemand(m, c, name); err != nil {
			m.stop()
			return nil, err
		}
	}
	return m, nil
}

// ids is the model of an embedded engine.
func (m *instance) ids() []string {
	if m.pool == nil || len(m.engines) == 0 {
		return nil
	}
	all, err := m.engines[0].Models(context.Background()) // a pool's are known
	if err != nil {
		return nil
	}
	return all[:1]
}

// Open makes every engine that is configured, or was loaded before; an embedded one starts its workers
// and does not wait for them: tasks are accepted meanwhile.
func (t *Table) Open(node string) (all []actors.Engine, err error) {
	t.node = node
	for _, d := range definitions(t.o.Settings()) {
		m, err := t.makeEngine(t.ctx, &d.cfg, d.name, &entry{name: d.name})
		if err != nil {
			return nil, err
		}
		t.entries = append(t.entries, &entry{name: d.name, cfg: d.cfg, configured: true, version: 1, newest: 1, live: m})
		t.defined[d.name] = d.cfg.Text()
	}
	if err := t.restore(); err != nil {
		return nil, err
	}
	for _, p := range t.Pools() {
		p.Start()
	}
	return t.Engines(), nil
}

func orAll(some, all []string) []string {
	if len(some) == 0 {
		return all
	}
	return some
}

// unpackModel puts the shipped model where a worker can map it, once for each version.
func (t *Table) unpackModel() (string, error) {
	sum := sha256.Sum256(t.o.Shipped.GGUF)
	path := t.dataPath(filepath.Join("models", fmt.Sprintf("%s-%s.gguf", t.o.Shipped.Name, hex.EncodeToString(sum[:4]))))
	if b, err := os.ReadFile(path); err == nil && bytes.Equal(b, t.o.Shipped.GGUF) {
		return path, nil
	}
	err := os.MkdirAll(filepath.Dir(path), 0o755)
	if err == nil {
		err = errors.Join(os.WriteFile(path+".tmp", t.o.Shipped.GGUF, 0o644), os.Rename(path+".tmp", path))
	}
	if err != nil {
		return "", fault.New(fault.Unavailable, "node.model", path, "the shipped model cannot be unpacked: %w", err)
	}
	return path, nil
}

func (t *Table) Status() []status.EngineStatus {
	children, plans := map[string]process.Status{}, map[string]string{}
	for _, m := range t.all() {
		if m.pool == nil {
			continue
		}
		for _, c := range m.pool.Children() {
			children[c.Name()] = c.Status()
			if m.plan != nil {
				plans[c.Name()] = m.plan.String()
			}
		}
	}
	var all []status.EngineStatus
	for _, e := range t.sys.Engines() {
		s := engineStatus(e, children[e.Name])
		s.Plan = plans[e.Name]
		all = append(all, s)
	}
	t.showOnDemand(all)
	return all
}

// states is Status by name.
func (t *Table) states() map[string]status.EngineStatus {
	states := map[string]status.EngineStatus{}
	for _, s := range t.Status() {
		states[s.Name] = s
	}
	return states
}

// mayStart refuses a command that came over the API, unless this node's configuration lets it: whoever may name a command, or the environment of
// one, may run anything as this node's user.
func (t *Table) mayStart(c *config.EngineConfig) error {
	return config.CommandAllowed(t.o.Config.Model.Allowed, t.o.Config.Engines, c)
}
