package doctor

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/cluster/pki"
	"github.com/open-autoglm/autoglm/node"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/node/config"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// askServers asks all servers at the same time.
func askServers(ctx context.Context, connect func(string) (*client.Client, error), urls []string) []server {
	all := make([]server, len(urls))
	var wg sync.WaitGroup
	for i, url := range urls {
		wg.Go(func() { all[i] = askServer(ctx, connect, url) })
	}
	wg.Wait()
	return all
}

func askServer(ctx context.Context, connect func(string) (*client.Client, error), url string) server {
	s := server{URL: url}
	c, err := connect(url)
	if err != nil {
		s.Down = err
		return s
	}
	if s.Health, s.Down = c.Health(ctx); s.Down != nil {
		return s
	}
	s.Time.Sent = time.Now() // after the first request: the connection is open
	said, err := c.Clock(ctx)
	if s.Time.Received = time.Now(); err == nil {
		s.Time.Said = said
	}
	if s.Cluster, s.Err = c.Cluster(ctx); s.Err == nil {
		if settings, err := c.Config(ctx, 0, 0); err == nil { // older versions lack the route
			s.Source = settings.Source
		}
	}
	return s
}

// ownServer is the URL under which this machine reaches a node with these settings; "" if the port is not known.
func ownServer(c *node.Config) string {
	host, port, err := net.SplitHostPort(c.HTTP.Listen)
	if err != nil || port == "0" {
		return ""
	}
	if ip, err := netip.ParseAddr(host); host == "" || err == nil && ip.IsUnspecified() {
		host = "127.0.0.1"
	}
	scheme := "http://"
	if crt, _, err := node.APIFiles(c); err == nil && crt != "" {
		scheme = "https://"
	}
	return scheme + net.JoinHostPort(host, port)
}

func holderOf(c *node.Config) int {
	f, _ := persistence.Inspect(persistence.Options{Dir: c.DataDir}) // checkFolder tells what is wrong with it
	return f.Holder
}

// folderFindings looks at the data folder as the node would.
func folderFindings(c *node.Config) []Finding {
	o := persistence.Options{Dir: c.DataDir, Shards: c.Shards}
	var err error
	if o.EncryptionKey, err = c.Store.BadgerKey(); err != nil {
		return faults(Problem, err)
	}
	if c.Cluster.Identity != "" {
		id, err := pki.Load(c.Cluster.Identity)
		if err != nil {
			return nil // a finding about certificates
		}
		o.Cluster = id.Cluster
	}
	f, err := persistence.Inspect(o)
	return checkFolder(c.DataDir, f, err)
}

const (
	syncTries = 9
	syncBytes = 4 << 10
	syncTime  = time.Second // no further tries after this
)

// diskOf measures the disk of the data folder with a small file, which it removes.
func diskOf(c *node.Config, used bool) disk {
	d := disk{Dir: c.DataDir, Reserve: uint64(c.DiskReserve), Used: used}
	var err error
	if d.Tried, err = filepath.Abs(c.DataDir); err != nil {
		d.Err = err
		return d
	}
	for {
		st, err := os.Stat(d.Tried)
		if err == nil && !st.IsDir() {
			err = errors.New(d.Tried + " is not a folder")
		}
		if err == nil || !errors.Is(err, fs.ErrNotExist) || d.Tried == filepath.Dir(d.Tried) {
			d.Err = err
			break
		}
		d.Tried = filepath.Dir(d.Tried)
	}
	if d.Err == nil {
		d.Kind, d.Free, d.Err = fileSystem(d.Tried)
	}
	if d.Err == nil {
		d.Sync, d.Err = measureSync(d.Tried)
	}
	return d
}

func measureSync(dir string) (median time.Duration, err error) {
	f, err := os.CreateTemp(dir, ".autoglm-doctor-")
	if err != nil {
		return 0, err
	}
	defer os.Remove(f.Name())
	defer f.Close()
	var times []time.Duration
	block := make([]byte, syncBytes)
	for began := time.Now(); len(times) < syncTries && time.Since(began) < syncTime; {
		at := time.Now()
		if _, err := f.Write(block); err != nil {
			return 0, err
		}
		if err := f.Sync(); err != nil {
			return 0, err
		}
		times = append(times, time.Since(at))
	}
	slices.Sort(times)
	return times[len(times)/2], nil
}

// tryPorts listens on each address for a moment. holder is the process that uses the data folder.
func tryPorts(ctx context.Context, all []port, holder int) []port {
	for i := range all {
		p := &all[i]
		if p.Network == "udp" {
			var c net.PacketConn
			if c, p.Err = new(net.ListenConfig).ListenPacket(ctx, p.Network, p.Address); p.Err == nil {
				c.Close()
			}
		} else {
			var l net.Listener
			if l, p.Err = new(net.ListenConfig).Listen(ctx, p.Network, p.Address); p.Err == nil {
				l.Close()
			}
		}
		if p.Err != nil {
			pid := 0
			p.Owner, pid = portOwner(p.Network, p.Address)
			p.Own = holder > 0 && (pid == holder || pid == 0) // the node takes its ports before its data folder
		}
	}
	return all
}

// certificatesOf reads the certificates that a node with these settings shows to others.
func certificatesOf(c *node.Config) (all []certificate) {
	if dir := c.Cluster.Identity; dir != "" {
		x := certificate{File: filepath.Join(dir, "node.crt")}
		id, err := pki.Load(dir) // checks names, key and permissions
		if x.Err = err; err == nil {
			x.End = id.Expires
		}
		all = append(all, x)
	}
	crt, key, err := node.APIFiles(c)
	if err != nil {
		return append(all, certificate{Err: err})
	}
	if crt == "" {
		return all
	}
	x := certificate{File: crt, Loose: config.CheckPrivate("http.tls_key", key)}
	pair, err := tls.LoadX509KeyPair(crt, key)
	if err != nil {
		return append(all, certificate{Err: unusable(crt, key, err)})
	}
	x.Begins, x.End = pair.Leaf.NotBefore, pair.Leaf.NotAfter
	host, _, _ := net.SplitHostPort(c.HTTP.Listen)
	if ip, err := netip.ParseAddr(host); err == nil && ip.IsUnspecified() {
		host = ""
	}
	for _, h := range []string{host, c.Cluster.Advertise} {
		if h != "" && pair.Leaf.VerifyHostname(h) != nil && !slices.Contains(x.Lacks, h) {
			x.Lacks = append(x.Lacks, h)
		}
	}
	return append(all, x)
}

// askEngines asks each configured engine for its list of models, as the node would.
func askEngines(ctx context.Context, c *node.Config, worker func(*node.Config) error) []probedEngine {
	all := make([]probedEngine, len(c.Engines))
	var wg sync.WaitGroup
	for i := range c.Engines {
		e := &c.Engines[i]
		all[i] = probedEngine{Name: e.EffectiveName(), KeyEnv: e.APIKeyEnv, Models: e.Models}
		wg.Go(func() { all[i].Listed, all[i].Err = askEngine(ctx, c, e, worker) })
	}
	wg.Wait()
	return slices.DeleteFunc(all, func(e probedEngine) bool { return e.Name == node.EngineNone })
}

func askEngine(ctx context.Context, c *node.Config, e *node.EngineConfig, worker func(*node.Config) error) (models []string, err error) {
	switch e.URL {
	case node.EngineEcho, node.EngineNone:
		return nil, nil
	case node.EngineEmbedded:
		return nil, worker(c)
	case config.EngineCommand:
		cmd, err := e.ParsedCommand()
		if err == nil {
			_, err = exec.LookPath(cmd.Program())
		}
		return nil, err
	}
	h, err := engine.NewHTTP(engine.HTTPOptions{Name: e.EffectiveName(), URL: e.URL, APIKey: os.Getenv(e.APIKeyEnv), Timeout: cmp.Or(e.Timeout, callWithin), Headers: e.RequestHeaders()})
	if err != nil {
		return nil, err
	}
	return h.Models(ctx)
}

func unusable(crt, key string, err error) error {
	return fault.New(fault.Invalid, "doctor", "http.tls_cert", "%s and %s cannot be used: %w", crt, key, err).WithRemedy("name a PEM file with a certificate and one with its private key, readable by the node's user")
}
