// Package member makes a node one of several: who it is, which cluster it belongs to, and what it may do there.
//
//	New ─► Start: identity ─► Raft network ─► mesh ─► gossip ─► OpenStore: enter a cluster, or found one ─► Connect: the actors ─► Joined ─► Answer
//	Stopping ─► HandOver: shard leadership ─► Stop
//
// What a shard is and who owns it is left to package cluster, and which node has which replicas to cluster/coordinator, which runs here on the owner of
// shard 0.
package member

import (
	"context"
	"encoding/json"
	"log/slog"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/open-autoglm/autoglm/actors"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/cluster/coordinator"
	"github.com/open-autoglm/autoglm/cluster/members"
	"github.com/open-autoglm/autoglm/cluster/mesh"
	"github.com/open-autoglm/autoglm/cluster/pki"
	"github.com/open-autoglm/autoglm/cluster/raftnet"
	"github.com/open-autoglm/autoglm/cluster/replicas"
	"github.com/open-autoglm/autoglm/cluster/seal"
	"github.com/open-autoglm/autoglm/node/config"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	leaveWithin = 3 * time.Second
	namedWithin = time.Minute // for the advertised name to have an address
	diskEvery   = time.Second // between two looks at the disk
)

// Options are what a membership needs of its node.
type Options struct {
	Cluster config.ClusterConfig
	Dir     string // data directory
	Version string
	Tools   string              // see members.Member
	Keys    *seal.Keys          // nil: nothing is sealed
	Newer   func(what string)   // counts what came of a newer version
	Waits   func(func() string) // says what the node waits for
	Engines func() int          // how many this node has, of tools too
	Fatal   func(error)         // ends the node
	// Discover returns gossip addresses beside those in Cluster.Join; see members.Options. It may call Identity.
	Discover func(context.Context) []string
	Now      func() time.Time // the wall clock
	Log      *slog.Logger
}

// Membership is what makes a node one of several.
type Membership struct {
	o       Options
	store   persistence.Store             // from OpenStore on
	sys     atomic.Pointer[actors.System] // from Joined on: the actors come after the gossip
	id      *pki.Identity
	raft    *raftnet.Network
	mesh    *mesh.Mesh
	list    *members.List
	lineage string // which founding this node's data comes from; "" before it has any. See lineage.go
	aside   bool   // damaged data was set aside here

	host  string                // that others reach this node under
	peers atomic.Pointer[peers] // nil until gossip has started
	vote  atomic.Pointer[replicas.Handler]

	done chan struct{} // closed by stop
	wg   sync.WaitGroup

	leading     sync.Mutex
	coordinates *coordinator.Coordinator // while this node owns shard 0
}

// New makes a membership that has not started.
func New(o Options) *Membership { return &Membership{o: o, done: make(chan struct{})} }

// Identity is the node's own; from Start on.
func (mb *Membership) Identity() *pki.Identity { return mb.id }

// Peers are the other nodes as the parts of this one see them.
func (mb *Membership) Peers() cluster.Peers { return mb.who() }

// Known returns all members that were seen, alive or not.
func (mb *Membership) Known() []Known { return mb.who().known() }

// Start listens for the other nodes and begins to look for them.
func (mb *Membership) Start(ctx context.Context) (err error) {
	c := mb.o.Cluster
	if mb.id, err = pki.Load(c.Identity); err != nil {
		return err
	}
	mb.id.OnReload = func(err error) {
		if err != nil {
			mb.o.Log.Error("new certificates cannot be loaded: the previous ones stay in use", "err", err)
			return
		}
		mb.o.Log.Info("new certificates loaded")
	}
	host, port, err := net.SplitHostPort(c.Listen)
	if err != nil {
		return fault.New(fault.Invalid, "config", "cluster.listen", "%w", err)
	}
	base, err := strconv.Atoi(port)
	if err != nil {
		return fault.New(fault.Invalid, "config", "cluster.listen", "%w", err)
	}
	at := func(offset int) string {
		if base == 0 {
			return net.JoinHostPort(host, "0")
		}
		return net.JoinHostPort(host, strconv.Itoa(base+offset))
	}
	if err = mb.listenRaft(at(1)); err != nil {
		return err
	}
	if mb.mesh, err = mesh.New(mesh.Options{Listen: at(2), TLS: mb.id, Version: mb.o.Version, Newer: mb.o.Newer, Log: mb.o.Log,
		Resolve: func(name string) (string, bool) { return mb.who().remote(name) }, Stopping: mb.eitherStops,
	}); err != nil {
		return err
	}
	mb.mesh.Handle(coordinator.OpVote, mb.serveVote)
	if err = mb.mesh.Start(); err != nil {
		return err
	}
	advertise := c.Advertise
	if advertise != "" {
		if err := mb.named(ctx, advertise); err != nil {
			return err
		}
		advertise = net.JoinHostPort(advertise, strconv.Itoa(base))
	}
	if mb.list, err = members.Start(members.Options{
		Self: members.Member{Name: mb.id.Name, Cluster: mb.id.Cluster, Zone: c.Zone, Version: mb.o.Version,
			Keys: tellKeys(mb.o.Keys), Knows: LevelCurrent, Tools: mb.o.Tools},
		Listen: at(0), Advertise: advertise, Keys: mb.id.GossipKeys, Join: c.Seeds(), Discover: mb.o.Discover, Newer: mb.o.Newer, Log: mb.o.Log,
		LevelMin:   LevelMin,
		Patience:   mb.patience(),
		OnConflict: mb.o.Fatal,
		OnRumor:    mb.merged, Merge: mb.merged,
		State: func() []byte {
			if sys := mb.sys.Load(); sys != nil {
				return sys.Shards.Places()
			}
			return nil
		},
	}); err != nil {
		return err
	}
	if mb.host, _, err = net.SplitHostPort(mb.list.Addr()); err != nil {
		return fault.New(fault.Unknown, "node.cluster", mb.list.Addr(), "%w", err)
	}
	if c.Advertise != "" {
		mb.host = c.Advertise // a name may outlive its address
	}
	if err := mb.list.Update(func(m *members.Member) {
		m.Raft, m.Remote = onHost(mb.host, mb.raft.Addr()), onHost(mb.host, mb.mesh.Addr())
	}); err != nil {
		return err
	}
	mb.peers.Store(newPeers(mb.list, func(gone []string) {
		for _, name := range gone {
			mb.mesh.Gone(name)
		}
		mb.compareLineages()
		mb.compareKeys()
		mb.endTwin()
		if sys := mb.sys.Load(); sys != nil {
			sys.PeersChanged()
		}
	}))
	return nil
}

// named waits until the name that this node advertises has an address: where names are given out as programs start, they come a
// little later.
func (mb *Membership) named(ctx context.Context, host string) error {
	ctx, cancel := context.WithTimeout(ctx, namedWithin)
	defer cancel()
	again := time.NewTicker(time.Second)
	defer again.Stop()
	for {
		_, err := net.DefaultResolver.LookupHost(ctx, host)
		if err == nil {
			return nil
		}
		mb.o.Log.Info("waiting until this node's name has an address", "advertise", host, "err", err)
		select {
		case <-again.C:
		case <-ctx.Done():
			return fault.New(fault.Unavailable, "node.cluster", "cluster.advertise", "%q has no address after %v: %w", host, namedWithin, err).
				WithRemedy("set cluster.advertise to an address, or to a name that other nodes can resolve")
		}
	}
}

func (mb *Membership) listenRaft(addr string) (err error) {
	mb.raft, err = raftnet.Listen(raftnet.Options{Listen: addr, TLS: mb.id, Log: mb.o.Log,
		Resolve: func(node string) (string, string, bool) { return mb.who().raft(node) },
		NodeOf:  func(name string) (string, bool) { return mb.who().nodeOf(name) },
	})
	return err
}

// nobody stands in until gossip has started.
var nobody = func() *peers {
	p := &peers{}
	p.now.Store(&snapshot{})
	return p
}()

func (mb *Membership) who() *peers {
	if p := mb.peers.Load(); p != nil {
		return p
	}
	return nobody
}

// eitherStops reports whether this node or the named one has announced its stop.
func (mb *Membership) eitherStops(name string) bool {
	select {
	case <-mb.done:
		return true
	default:
		return mb.who().now.Load().byName[name].Stopping
	}
}

func onHost(host, addr string) string {
	_, port, err := net.SplitHostPort(addr)
	if err != nil {
		return addr // of an own listener: it has a port
	}
	return net.JoinHostPort(host, port)
}

func (mb *Membership) merged(b []byte) {
	if sys := mb.sys.Load(); sys != nil {
		sys.Shards.Merge(b)
	}
}

// Connect gives the actors their way to the other nodes.
func (mb *Membership) Connect(o *actors.Options) {
	o.Mesh, o.Peers, o.Opened, o.Closed, o.MaySeal, o.MayErase = mb.mesh, mb.who(), mb.lead, mb.follow, mb.maySeal, mb.mayErase
	for op, h := range replicas.New(mb.store).Handlers() {
		mb.mesh.Handle(op, func(ctx context.Context, from string, r *mesh.Request) (mesh.Answer, error) {
			body, err := h(ctx, from, r.Body)
			return mesh.Answer{Body: body}, err
		})
	}
	o.Rumor = func(b []byte) {
		if err := mb.list.Rumor(b); err != nil {
			mb.o.Log.Debug("update not sent: the next exchange will include it", "err", err)
		}
	}
}

// watchDisk gives the leads away while the disk is too full to take new tasks, and takes part again when there is room.
func (mb *Membership) watchDisk() {
	t := time.NewTicker(diskEvery)
	defer t.Stop()
	full := false
	for {
		select {
		case <-mb.done:
			return
		case <-t.C:
		}
		now := mb.store.Space().Refusing
		if now != full {
			full = now
			mb.o.Log.Warn("disk", "too_full_to_lead", full)
			if err := mb.list.Update(func(m *members.Member) { m.Stopping = full }); err != nil {
				mb.o.Log.Debug("other nodes not notified", "err", err)
			}
		}
		if full {
			mb.HandOver(context.Background(), mb.store)
		}
	}
}

// Joined joins gossip and actors, once both have started.
func (mb *Membership) Joined(sys *actors.System) error {
	mb.sys.Store(sys)
	mb.wg.Go(mb.watchDisk)
	return mb.TellEngines()
}

// TellEngines says how many engines this node has: one that has none is not asked what it serves.
func (mb *Membership) TellEngines() error {
	return mb.list.Update(func(m *members.Member) { m.Engines = mb.o.Engines() })
}

// Answer lets the other nodes ask this one, once all that they may ask for has a handler. catchUp runs until the node stops.
// The log says from then on whether the cluster in overview is complete.
func (mb *Membership) Answer(overview *Overview, catchUp func(context.Context)) {
	mb.sys.Load().Router.HandleNode(opDrain, mb.serveDrain)
	mb.mesh.Complete()
	ctx, cancel := context.WithCancel(context.Background())
	mb.wg.Go(func() { catchUp(ctx) })
	mb.wg.Go(func() { mb.logCompleteness(ctx, overview) })
	mb.wg.Go(func() { <-mb.done; cancel() })
}

// Self is this node as others see it; from Start on.
func (mb *Membership) Self() members.Member { return mb.list.Self() }

// Outside returns the address that others reach a listener of this node at; from Start on.
func (mb *Membership) Outside(addr string) string {
	if host, _, err := net.SplitHostPort(addr); err == nil && net.ParseIP(host).IsUnspecified() {
		return onHost(mb.host, addr)
	}
	return addr
}

// Serving tells the others where the API is.
func (mb *Membership) Serving(addr string) {
	addr = mb.Outside(addr)
	if err := mb.list.Update(func(m *members.Member) { m.HTTP = addr }); err != nil {
		mb.o.Log.Warn("other nodes do not know the address of this node's API", "err", err)
	}
}

// Stopping tells the others to send nothing more.
func (mb *Membership) Stopping() {
	close(mb.done)
	mb.wg.Wait()
	if mb.list == nil {
		return
	}
	if err := mb.list.Update(func(m *members.Member) { m.Stopping = true }); err != nil {
		mb.o.Log.Debug("other nodes not notified of the stop", "err", err)
	}
}

// ask sends a request to a node and decodes its answer into out.
func (mb *Membership) ask(ctx context.Context, name, op string, in, out any) error {
	body, err := json.Marshal(in)
	if err != nil {
		return fault.New(fault.Invalid, op, name, "%w", err)
	}
	a, err := mb.mesh.Ask(ctx, name, &mesh.Request{Op: op, Shard: -1, Body: body})
	if err != nil || out == nil {
		return err
	}
	if err := json.Unmarshal(a.Body, out); err != nil {
		return fault.New(fault.Unavailable, op, name, "the response could not be decoded: %w", err)
	}
	return nil
}

// Stop ends everything but the store, which the caller has closed.
func (mb *Membership) Stop() {
	if mb.mesh != nil {
		mb.mesh.Stop()
	}
	if mb.list != nil {
		ctx, cancel := context.WithTimeout(context.Background(), leaveWithin)
		if err := mb.list.Leave(ctx); err != nil {
			mb.o.Log.Debug("other nodes not notified that this node leaves", "err", err)
		}
		cancel()
	}
	if p := mb.peers.Load(); p != nil {
		p.close()
	}
	if mb.list != nil {
		if err := mb.list.Stop(); err != nil {
			mb.o.Log.Debug("gossip did not stop cleanly", "err", err)
		}
	}
	if mb.raft != nil {
		if err := mb.raft.Close(); err != nil {
			mb.o.Log.Debug("the Raft network did not close cleanly", "err", err)
		}
	}
}
