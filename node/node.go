package node

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/open-autoglm/autoglm/actors"
	"github.com/open-autoglm/autoglm/actors/admin/apikey"
	"github.com/open-autoglm/autoglm/actors/admin/audit"
	"github.com/open-autoglm/autoglm/actors/admin/backup"
	"github.com/open-autoglm/autoglm/actors/admin/retention"
	"github.com/open-autoglm/autoglm/actors/admin/session"
	"github.com/open-autoglm/autoglm/actors/admin/settings"
	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/actors/batch/recipe"
	"github.com/open-autoglm/autoglm/actors/collection/collectionactor"
	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/engine/process"
	"github.com/open-autoglm/autoglm/actors/feed/feedactor"
	"github.com/open-autoglm/autoglm/actors/file"
	"github.com/open-autoglm/autoglm/actors/gate"
	"github.com/open-autoglm/autoglm/actors/metrics"
	"github.com/open-autoglm/autoglm/actors/outbound/fetch"
	"github.com/open-autoglm/autoglm/actors/pipeline/callback"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/quota/quotaactor"
	"github.com/open-autoglm/autoglm/actors/schedule/scheduleactor"
	"github.com/open-autoglm/autoglm/actors/sink/sinkactor"
	"github.com/open-autoglm/autoglm/actors/tool"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/cluster/seal"
	"github.com/open-autoglm/autoglm/cluster/trace"
	"github.com/open-autoglm/autoglm/node/api"
	"github.com/open-autoglm/autoglm/node/api/openai"
	"github.com/open-autoglm/autoglm/node/engines"
	"github.com/open-autoglm/autoglm/node/member"
	"github.com/open-autoglm/autoglm/node/registry"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Node is one running process. New checks, Start starts, Stop ends it in order.
type Node struct {
	cfg        Config                 // its own, as it started
	effective  atomic.Pointer[Config] // cfg with the changes of applySettings
	applying   sync.Mutex             // held by applySettings
	started    bool                   // engines can change; under applying
	level      *slog.LevelVar         // of log; nil: it cannot change
	log        *slog.Logger
	version    string
	shipped    engines.Model
	kinds      []cluster.Kind
	collectors []prometheus.Collector // of WithCollector
	tracer     *trace.Tracer          // nil: no spans are recorded

	settingsSource settings.Source // nil: the cluster's own settings

	now func() time.Time // the wall clock; waits and time limits have the process's own

	reg       *prometheus.Registry
	meter     *metrics.Meter
	member    *member.Membership // nil when the node is alone
	discovery *discovery         // nil when the node is alone
	keys      *seal.Keys         // nil: nothing is sealed
	store     persistence.Store
	table     *engines.Table
	id        string // its name; from Start on
	tools     int    // engines of tools
	toolHost  tool.Host
	budget    *taskactor.Budget
	api       *api.Server // nil until all else works; under applying
	fetcher   *fetch.Fetcher
	poster    *callback.Poster
	calls     *callback.Sender
	janitor   *file.Janitor
	files     *file.Library
	batches   *batch.Batches
	sinks     *sinkactor.Sinks
	feeds     *feedactor.Feeds // sources
	schedules *scheduleactor.Schedules
	recipes   *recipe.Store
	sweeper   *retention.Sweeper
	backups   *backups
	revisions *settings.Settings // of the settings that change at run time
	sys       *actors.System
	svc       *service
	dir       *dirWatch
	front     *api.Front  // the port; nil before Start
	secure    *tls.Config // of the API; nil: it is served without TLS
	root      apikey.Root
	addr      atomic.Pointer[string]
	waits     atomic.Pointer[func() string] // what Start is at

	collections *collectionactor.Store

	services []background // in the order in which they start; Stop ends them in reverse, and then
	stops    []func()     // ends what Start has made beside them, the newest first
	stopOnce sync.Once
	stopErr  error
	done     chan struct{}
	failOnce sync.Once
	fail     error
}

// background is a part of the node that works by itself once the node can serve.
type background interface {
	Start()
	Stop()
}

// Option adds to a node what is not configuration.
type Option func(*Node)

// WithModel gives the model that the embedded engine serves when model.path is
// empty: its id, and the bytes of its GGUF file.
func WithModel(name string, gguf []byte) Option {
	return func(n *Node) { n.shipped.Name, n.shipped.GGUF = name, gguf }
}

// WithModelScope gives the function that returns a warning for prompts that the model of WithModel
// was not made for, and "" for others. format is the task's response_format, or nil.
func WithModelScope(warning func(prompt string, format json.RawMessage) string) Option {
	return func(n *Node) { n.shipped.Scope = warning }
}

// WithVersion is what /v1/status and the OpenAPI document show.
func WithVersion(v string) Option { return func(n *Node) { n.version = v } }

// WithKind adds a persistent actor kind of one's own; see package entity. What it opens to the outside is served
// by ActorService. All nodes of a cluster need the same kinds.
func WithKind(k cluster.Kind) Option { return func(n *Node) { n.kinds = append(n.kinds, k) } }

// WithClock gives the node another wall clock than the machine's: of what is journaled, compared with times of other nodes or shown.
func WithClock(now func() time.Time) Option { return func(n *Node) { n.now = now } }

// WithTracer records OpenTelemetry spans. Run does so as the variables OTEL_… say.
func WithTracer(t *trace.Tracer) Option { return func(n *Node) { n.tracer = t } }

// New checks the configuration; it touches nothing yet.
func New(cfg Config, log *slog.Logger, opts ...Option) (*Node, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if log == nil {
		log = slog.Default()
	}
	n := &Node{cfg: cfg, log: log, version: "dev", now: time.Now, done: make(chan struct{})}
	n.effective.Store(&n.cfg)
	n.level = levelOf(log)
	for _, o := range opts {
		o(n)
	}
	if n.settingsSource == nil && cfg.Config.Source != "" {
		s, err := registry.OpenSource(cfg.Config.Source)
		if err != nil {
			return nil, err
		}
		n.settingsSource = s
	}
	changed := func() error {
		if n.member == nil {
			return nil
		}
		return n.member.TellEngines()
	}
	n.table = engines.New(engines.Options{Config: &n.cfg, Settings: n.settings, Shipped: n.shipped, Now: n.now, Log: log,
		Changed: changed, Older: n.withoutOnDemand})
	return n, nil
}

// Start boots the node and returns when it serves. On an error everything that was
// started is stopped again.
func (n *Node) Start(ctx context.Context) (err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() { // ends with Start: what is under way there ends with the node
		select {
		case <-n.done:
			cancel(n.fail)
		case <-ctx.Done():
		}
	}()
	defer func() {
		if err != nil && n.Err() != nil {
			err = n.Err() // not what it led to
		}
		if err != nil {
			stop, cancel := context.WithTimeout(context.Background(), n.settings().Drain)
			defer cancel()
			_ = n.Stop(stop) // the first error is the one to tell
		}
	}()
	saved := n.savedSettings(ctx)
	n.reg = prometheus.NewRegistry()
	n.reg.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	n.meter = metrics.New(n.reg)
	n.meter.Tenants.SetMax(n.settings().Metrics.TenantsMax)
	limitMemory(n.settings().MemoryLimit)
	n.budget = taskactor.NewBudget(retryLimits(n.settings()), n.meter.Held.Inc)

	if n.keys, err = n.cfg.Encryption.Keys(); err != nil {
		return err
	}
	badgerKey, err := n.cfg.Store.BadgerKey()
	if err != nil {
		return err
	}
	if err := n.listen(); err != nil {
		return err
	}
	n.waitsFor("the data directory to open")
	s := n.cfg.Store
	store := persistence.Options{
		Dir: n.cfg.DataDir, Shards: n.cfg.Shards, DiskReserve: uint64(n.cfg.DiskReserve), InFlightCount: s.InFlightCount,
		ChangedReserve: uint64(n.settings().DiskReserve), EssentialKinds: essentialKinds,
		InFlightBytes: int(s.InFlightBytes), MemTableBytes: int(s.MemTable), BlockCache: int(s.BlockCache), OpenTimeout: s.OpenTimeout, EncryptionKey: badgerKey, Logger: n.log,
		Compacting: raiseThreads,
	}
	if n.cfg.Cluster.Identity == "" {
		if n.store, err = persistence.Open(store); err == nil {
			err = cluster.CheckKeys(n.store, n.keys)
		}
	} else {
		if n.discovery, err = openDiscovery(n.cfg.Cluster.Registries(), n.log); err != nil {
			return err
		}
		n.member = member.New(member.Options{Discover: n.seeds, Cluster: n.cfg.Cluster, Dir: n.cfg.DataDir, Version: n.version, Keys: n.keys, Newer: func(what string) { n.meter.Newer.WithLabelValues(what).Inc() },
			Tools: addedTools(),
			Waits: n.waitsOn, Engines: func() int { return len(n.Engines()) + n.tools }, Fatal: n.fatal, Now: n.now, Log: n.log})
		if err = n.member.Start(ctx); err == nil {
			n.discovery.announce(n.member, n.apiURL)
			n.store, err = n.member.OpenStore(ctx, store)
		}
	}
	if err != nil {
		return err
	}
	accessUnknown, err := n.checkAccessRecord()
	if err != nil {
		return err
	}
	if n.keys.Seals() != "" {
		n.log.Info("encryption at rest is enabled; back up the keyset: without it, the data is lost", "key", n.keys.Seals())
	}
	t := time.NewTicker(goneEvery)
	n.dir = watchDir(n.cfg.DataDir, t.C, n.fatal)
	if err := n.Err(); err != nil {
		return err // another node has this one's name, say: nothing more of it should start
	}
	n.waitsFor("the engines and the shards to open")
	id, err := n.identity()
	if err != nil {
		return err
	}
	n.id = id
	engines, err := n.table.Open(id)
	if err != nil {
		return err
	}
	tools, err := n.startTools()
	if err != nil {
		return err
	}
	if n.fetcher, err = n.newFetcher(); err != nil {
		return err
	}
	n.stops = append(n.stops, n.fetcher.Close)
	if n.poster, err = n.newPoster(); err != nil {
		return err
	}
	n.stops = append(n.stops, n.poster.Close)
	n.janitor = file.NewJanitor(n.settings().Files.StaleAfter, n.log)
	policy, err := n.settings().Scheduling.Policy()
	if err != nil {
		return err
	}
	hedging, err := n.settings().Scheduling.Hedging()
	if err != nil {
		return err
	}
	opt := actors.Options{
		Node: id, Self: id, Store: n.store, Engines: append(engines, tools...), Policy: n.policy(n.settings()),
		Kinds:     append(append(n.janitor.Kinds(), apikey.Kind(), audit.Kind(), session.Kind()), n.kinds...),
		Window:    n.settings().Batch.Window(),
		Rules:     rulesOf(n.settings()),
		Fair:      policy,
		Hedge:     hedging,
		Callbacks: n.dispatcher, IdleAfter: n.settings().Task.AsleepAfter, Fatal: n.fatal, Keys: n.keys, Meter: n.meter, Now: n.now, Log: n.log, Tracer: n.tracer,
		Runner: &engine.Runner{Fetch: n.fetcher.Fetch, DataMax: n.fetcher.SizeMax, Meter: n.meter, Now: n.now},
	}
	if n.member != nil {
		n.member.Connect(&opt)
		opt.Serves = func(model, endpoint string) bool { return n.svc.serves(model, endpoint) }
	}
	if n.sys, err = actors.New(opt); err != nil {
		return err
	}
	n.table.Start(n.sys, n.meter)
	n.stops = append(n.stops, n.sys.Stop, n.janitor.Stop, n.calls.Stop)
	n.openFiles()
	n.openTasks()
	if err := n.openBulk(); err != nil {
		return err
	}
	n.openSinks()
	n.openFeeds()
	n.openSchedules()
	n.openCollections(id)
	n.openRetention()
	if err := n.openBackups(); err != nil {
		return err
	}
	n.openRevisions(saved)
	n.toolHost.Provide(n.svc, n.collections, n.files, n.batches, batchTables{n.batches}, n.fetcher, n.sys)
	n.services = []background{n.revisions, n.schedules, n.sinks, n.feeds, n.batches, n.collections, n.sweeper, n.backups, n.sys.Usage}
	if err := n.sys.Start(n.batches.Kind(), n.sinks.Kind(), n.feeds.Kind(), n.schedules.Kind(), n.revisions.Kind(),
		backup.Kind(), n.recipes.Kind(), n.collections.Kind()); err != nil {
		return err
	}
	n.applying.Lock()
	n.started = true
	n.applying.Unlock()
	if n.member != nil {
		err = n.member.Joined(n.sys)
	} else {
		err = n.shardsOpen(ctx)
	}
	if err == nil && accessUnknown {
		err = n.inferAccess(ctx)
	}
	if err != nil {
		return err
	}
	if n.member != nil {
		n.showCluster()
	}
	n.table.Rotate()
	for _, s := range n.services {
		s.Start()
	}
	n.reg.MustRegister(newCollector(n.svc), NewWorkMetrics(n), newTenantCollector(n), newCertificateCollector(n), newSettingsCollector(n.revisions))
	n.reg.MustRegister(newCapCollector(n.svc))
	if err := n.Err(); err != nil {
		return err
	}
	return n.open()
}

// shardsOpen waits for the shards of a node that is alone.
func (n *Node) shardsOpen(ctx context.Context) error {
	within := n.cfg.Store.OpenTimeout
	t := time.NewTimer(within)
	defer t.Stop()
	select {
	case <-n.sys.Shards.Ready():
		return nil
	case <-ctx.Done():
		return fault.New(fault.Timeout, "node.start", "", "the shards did not open: %w", errors.Join(context.Cause(ctx), n.sys.Shards.Err()))
	case <-t.C:
		return fault.New(fault.Timeout, "node.start", "", "the shards did not open in %v: %w", within, n.sys.Shards.Err())
	}
}

// identity is the node's name in attempts: configured, or that of its certificate or machine.
func (n *Node) identity() (string, error) {
	switch {
	case n.member != nil:
		return n.member.Identity().Name, nil
	case n.cfg.NodeID != "":
		return n.cfg.NodeID, nil
	}
	host, err := os.Hostname()
	if err != nil {
		return "", fault.New(fault.Unavailable, "node.start", "node_id", "this machine has no host name: %w", err).WithRemedy("set node_id")
	}
	return host, nil
}

// listen opens the port first: until there is something behind it, it says what is waited for.
func (n *Node) listen() error {
	n.waitsFor("the node to begin")
	secure, err := serverTLS(&n.cfg, n.log)
	if err != nil {
		return err
	}
	if n.root, err = n.cfg.Root(); err != nil {
		return err
	}
	l, err := net.Listen("tcp", n.cfg.HTTP.Listen)
	if err != nil {
		return fault.New(fault.Unavailable, "node.listen", n.cfg.HTTP.Listen, "%w", err).WithRemedy("another program may be using the port: stop it, or choose another port with --http. To see which program, run autoglm doctor with the same flags")
	}
	addr := l.Addr().String()
	n.addr.Store(&addr)
	n.front = api.NewFront(n.settings().HTTP.Limits, n.log, secure, func() string { return "waiting for " + (*n.waits.Load())() })
	n.secure = secure
	go func() {
		if err := n.front.Serve(l); err != nil {
			n.fatal(err)
		}
	}()
	return nil
}

// waitsFor says to who asks what Start is at.
func (n *Node) waitsFor(what string) { n.waitsOn(func() string { return what }) }

func (n *Node) waitsOn(what func() string) { n.waits.Store(&what) }

// open serves the API, last, when there is something behind it.
func (n *Node) open() error {
	outside, err := gate.New(n.sys.Router, append([]cluster.Kind{n.sys.Tasks.Register()}, n.kinds...)...)
	if err != nil {
		return err
	}
	outside.Mixed = func() bool { return member.Mixed(n.svc.members(), n.version) }
	n.applying.Lock()
	defer n.applying.Unlock()
	n.api, err = api.New(n.svc, api.WithFront(n.front), api.WithLimits(n.settings().HTTP.Limits), api.WithLogger(n.log), api.WithTracer(n.tracer), api.WithHosts(n.cfg.HTTP.AllowedHosts...), api.WithActors(outside), api.WithAccess(n.access()),
		api.WithOpenAI(openai.Deps{Completions: n.svc, Started: n.svc.started, Files: tenantFiles{n.files},
			Batches: tenantBatches{n.batches, n.batchWritten}, Capped: n.svc.ownHold, WhyStalled: n.whyStalled, Recipe: n.recipes.Table}),
		api.WithRecipes(n.recipes), api.WithCollections(n.collections),
		api.WithNodes(n.nodes), api.WithBackups(n.backups),
		api.WithUsage(api.Usage{Report: n.sys.Usage.Report, Now: n.now}),
		api.WithQuotas(tenantQuotas{quotaactor.New(n.sys.Router), n.svc}),
		api.WithSinks(n.sinks), api.WithSources(n.feeds), api.WithLimited(n.meter.Tenants.Rejected), api.WithEngines(n.table),
		api.WithConfig(clusterConfig{n}), api.WithSchedules(n.schedules),
		api.WithVersion(n.version), api.WithMetrics(n.reg, promhttp.HandlerFor(n.reg, promhttp.HandlerOpts{Registry: n.reg})))
	if err != nil {
		return err
	}
	if err := n.registerOwn(); err != nil { // after all of the runtime's, which must register
		return err
	}
	n.svc.http = n.HTTPAddr()
	n.front.Open(n.api.Handler())
	if n.member != nil {
		n.member.Serving(n.HTTPAddr())
		n.discovery.serving(n.svc.Ready)
	}
	n.log.Info("serving", "http", n.scheme()+n.HTTPAddr(), "keys", n.cfg.KeysNeeded(), "data_dir", n.cfg.DataDir, "shards", n.store.Shards(), "engines", len(n.Engines()))
	return nil
}

func (n *Node) scheme() string {
	if n.secure != nil {
		return "https://"
	}
	return "http://"
}

func (n *Node) policy(c *Config) taskactor.Policy {
	t := c.Task
	return taskactor.Policy{Timeout: cmp.Or(t.Timeout, min(time.Minute, t.TimeoutMax)), Renewable: t.Timeout == 0, TimeoutMax: t.TimeoutMax,
		LeaseMargin: t.LeaseMargin, Attempts: t.Attempts, BackoffMin: t.BackoffMin,
		BackoffMax: t.BackoffMax, SlowFactor: t.SlowFactor, MovesMax: t.MovesMax, Jitter: rand.Float64,
		Budget: n.budget, Flows: func() bool { return n.flowGate("a flow") == nil }}
}

// fatal ends the node from inside: Done closes, and whoever runs it stops it.
func (n *Node) fatal(err error) {
	n.failOnce.Do(func() {
		n.log.Error("the node cannot continue", "err", err)
		n.fail = err
		close(n.done)
	})
}

// Done is closed when the node cannot go on by itself; Err then tells why.
func (n *Node) Done() <-chan struct{} { return n.done }

// Err returns why Done is closed, and nil before.
func (n *Node) Err() error {
	select {
	case <-n.done:
		return n.fail
	default:
		return nil
	}
}

// HTTPAddr returns the address the API listens on, "" before Start listens.
func (n *Node) HTTPAddr() string {
	if a := n.addr.Load(); a != nil {
		return *a
	}
	return ""
}

// Engines returns the engines, to drive one without the node's machinery.
func (n *Node) Engines() (all []engine.Engine) {
	for _, e := range n.table.Engines() {
		all = append(all, e.Engine)
	}
	return all
}

// WaitEngines returns once all workers of embedded engines answer, or a fault that tells why some do not.
func (n *Node) WaitEngines(ctx context.Context) error {
	for _, p := range n.table.Pools() {
		if err := p.WaitReady(ctx, process.WorkersMax); err != nil {
			return err
		}
	}
	return nil
}

// withoutOnDemand returns the living nodes whose version has no on-demand engines.
func (n *Node) withoutOnDemand() (names []string) {
	if n.member == nil {
		return nil
	}
	for _, m := range n.member.Known() {
		if m.Alive && m.Knows < member.LevelOnDemand {
			names = append(names, m.Name)
		}
	}
	return names
}

// Stop ends the node in order and loses nothing: no new requests, what runs may end
// until ctx does, then engines, actors and the store. It is safe to call twice.
func (n *Node) Stop(ctx context.Context) error {
	n.stopOnce.Do(func() { n.stopErr = n.stop(ctx) })
	return n.stopErr
}

func (n *Node) stop(ctx context.Context) error {
	var errs []error
	if n.dir != nil {
		n.dir.stop()
	}
	n.table.EndChanges()
	if n.discovery != nil {
		n.discovery.leave()
	}
	if n.member != nil {
		n.member.Stopping()
	}
	if n.front != nil {
		errs = append(errs, n.front.Shutdown(ctx))
	}
	if n.sys != nil {
		n.sys.Drain(ctx)
		if n.member != nil {
			n.member.HandOver(ctx, n.store)
		}
		n.sys.StopEngines()
	}
	n.table.Stop()
	for _, s := range slices.Backward(n.services) {
		s.Stop()
	}
	for _, stop := range slices.Backward(n.stops) {
		stop()
	}
	if n.store != nil {
		errs = append(errs, n.store.Close())
	}
	if n.member != nil {
		n.member.Stop()
	}
	if n.discovery != nil {
		n.discovery.close()
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("node.stop: %w", err)
	}
	return nil
}

// dataPath is a file of the node's own in the data directory.
func (n *Node) dataPath(name string) string { return filepath.Join(n.cfg.DataDir, name) }
