package registry

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"math/rand/v2"
	"os"
	"slices"
	"time"

	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	// Lifetime is how long an entry stays without a renewal.
	Lifetime = 20 * time.Second

	callTimeout  = 5 * time.Second // of one call to a registry
	instancesMax = 1000            // entries of one registry that are read
)

// Health of a node.
const (
	Starting = "starting" // it does not take tasks yet
	Ready    = "ready"
)

// Roles of a node.
const (
	Coordinator = "coordinator" // it decides which node has which replicas
	Worker      = "worker"
)

// Instance is a node as a registry shows it.
type Instance struct {
	Name    string `json:"name"`
	Cluster string `json:"cluster"` // id; nodes of several clusters may be in one registry
	Gossip  string `json:"gossip"`  // host:port for other nodes
	API     string `json:"api"`     // URL for clients
	Zone    string `json:"zone,omitempty"`
	Version string `json:"version,omitempty"`
	Role    string `json:"role"`
	Health  string `json:"health"`
}

// Registry has the instances of one service. Its methods return within callTimeout.
type Registry interface {
	// Put registers an instance, or renews and corrects its entry.
	Put(ctx context.Context, i Instance) error
	// Remove deletes the entry that Put made. Without one it does nothing.
	Remove(ctx context.Context) error
	// Instances returns all entries that have not expired, by name.
	Instances(ctx context.Context) ([]Instance, error)
	// Close ends connections and goroutines.
	Close()
	// String is the address without its options.
	String() string
}

// Open makes the registry of an address. It connects at the first call. Registries of DNS have nothing to register: see CanRegister.
func Open(address string) (Registry, error) {
	a, err := Parse(address)
	if err != nil {
		return nil, err
	}
	switch a.Scheme {
	case Etcd:
		return openEtcd(a)
	case Consul:
		return openConsul(a)
	case Nacos:
		return openNacos(a)
	}
	return openSRV(a), nil
}

// Servers returns the URLs of the APIs of the nodes in a registry, for a client: those that are ready first, in random order.
func Servers(ctx context.Context, address string) ([]string, error) {
	r, err := Open(address)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	all, err := r.Instances(ctx)
	if err != nil {
		return nil, err
	}
	urls := serversOf(all)
	if len(urls) == 0 {
		return nil, fault.New(fault.NotFound, "registry.servers", r.String(), "no node is registered").
			WithRemedy("check the address, and that the nodes have it in cluster.join")
	}
	return urls, nil
}

func serversOf(all []Instance) (urls []string) {
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	slices.SortStableFunc(all, func(a, b Instance) int {
		switch {
		case a.Health == b.Health:
			return 0
		case a.Health == Ready:
			return -1
		case b.Health == Ready:
			return 1
		}
		return 0
	})
	for _, i := range all {
		if i.API != "" && !slices.Contains(urls, i.API) {
			urls = append(urls, i.API)
		}
	}
	return urls
}

// tls returns the settings for connections to the servers of a; nil: without TLS.
func (a Address) tls() (*tls.Config, error) {
	on, _ := parse.Bool(a.option("tls")) // Parse has checked it
	ca, cert := a.option("ca_file"), a.option("cert_file")
	if !on && ca == "" && cert == "" {
		return nil, nil
	}
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	if ca != "" {
		pem, err := os.ReadFile(ca)
		if err != nil {
			return nil, invalid(a.String(), "needs the file %s: %w", ca, err).WithRemedy("name a readable PEM file in ca_file")
		}
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM(pem) {
			return nil, invalid(a.String(), "needs the file %s, which contains no certificate", ca).WithRemedy("name a PEM file in ca_file")
		}
	}
	if cert != "" {
		key := a.option("key_file")
		if _, err := tls.LoadX509KeyPair(cert, key); err != nil {
			return nil, invalid(a.String(), "needs a client certificate: %w", err).WithRemedy("name PEM files in cert_file and key_file")
		}
		c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { // read again: files may be renewed
			pair, err := tls.LoadX509KeyPair(cert, key)
			return &pair, err
		}
	}
	return c, nil
}

// unavailable classes an error of a call to a registry.
func unavailable(op string, a Address, err error) error {
	if err == nil {
		return nil
	}
	return fault.New(fault.Unavailable, op, a.String(), "%w", err)
}
