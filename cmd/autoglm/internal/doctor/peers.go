package doctor

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/open-autoglm/autoglm/cluster/pki"
	"github.com/open-autoglm/autoglm/node"
	"github.com/open-autoglm/autoglm/node/registry"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	meshPortOffset = 2 // from the port of cluster.listen

	foreignMeaning = "The nodes refuse each other, so this node cannot join."
	foreignFix     = "set cluster.identity to a node folder of the same `autoglm init` as the other nodes, or correct cluster.join"
)

// seed is a gossip address of cluster.join, and the node that answered there.
type seed struct {
	Address string
	Peer    pki.Peer
	Err     error
}

// joinFindings compares this node's identity with the nodes that cluster.join leads to.
func joinFindings(ctx context.Context, c *node.Config) []Finding {
	if c.Cluster.Identity == "" {
		return nil
	}
	id, err := pki.Load(c.Cluster.Identity)
	if err != nil {
		return nil // checkCertificates reports it
	}
	registries := c.Cluster.Registries()
	found := make([][]Finding, len(registries)+1)
	var wg sync.WaitGroup
	for i, address := range registries {
		wg.Go(func() { found[i+1] = registryFindings(ctx, id, address, c.Cluster.Expect > 0) })
	}
	found[0] = checkSeeds(id.Cluster, id.Name, probeSeeds(ctx, id, c.Cluster.Seeds()))
	wg.Wait()
	return slices.Concat(found...)
}

func probeSeeds(ctx context.Context, id *pki.Identity, addresses []string) []seed {
	all := make([]seed, len(addresses))
	var wg sync.WaitGroup
	for i, address := range addresses {
		s := &all[i]
		s.Address = address
		host, number, _ := net.SplitHostPort(address)
		var port int
		if port, s.Err = strconv.Atoi(number); s.Err == nil {
			wg.Go(func() { s.Peer, s.Err = id.Probe(ctx, net.JoinHostPort(host, strconv.Itoa(port+meshPortOffset))) })
		}
	}
	wg.Wait()
	return all
}

// checkSeeds judges the nodes at the seeds of the node self. A seed that does not answer is no
// problem, because its node may start later.
func checkSeeds(cluster, self string, seeds []seed) (found []Finding) {
	var same, silent []string
	for _, s := range seeds {
		f := Finding{Level: Problem, Meaning: foreignMeaning, Fix: foreignFix}
		switch {
		case s.Err != nil:
			silent = append(silent, fmt.Sprintf("%s: %v", s.Address, s.Err))
		case s.Peer.Cluster != cluster:
			f.Text = fmt.Sprintf("node %s at %s belongs to cluster %s, but cluster.identity belongs to cluster %s",
				s.Peer.Name, s.Address, s.Peer.Cluster, cluster)
		case !s.Peer.Trusted:
			f.Text = fmt.Sprintf("node %s at %s belongs to another cluster with the same id: its certificate has another authority",
				s.Peer.Name, s.Address)
		case s.Peer.Name != self:
			same = append(same, s.Peer.Name)
		}
		if f.Text != "" {
			found = append(found, f)
		}
	}
	switch {
	case len(found) > 0:
		return found
	case len(same) > 0:
		return []Finding{ok("cluster.join leads to nodes of this node's cluster: %s", strings.Join(same, ", "))}
	case len(silent) > 0:
		return []Finding{{Level: Skipped, Text: "no other node of cluster.join answers\n" + strings.Join(silent, "\n"),
			Fix: "if they are running, check the addresses, and open the port of cluster.listen and the next two"}}
	}
	return nil
}

// registryFindings reads one registry of cluster.join. creates is whether the node may create a
// cluster.
func registryFindings(ctx context.Context, id *pki.Identity, address string, creates bool) []Finding {
	if _, err := registry.Parse(address); err != nil {
		return nil // checkSettings reports it
	}
	r, err := registry.Open(address)
	if err != nil {
		return faults(Problem, err)
	}
	defer r.Close()
	nodes, err := r.Instances(ctx)
	if err != nil {
		level := Problem
		if !registry.CanRegister(r) {
			level = Warning // DNS may get its records only when the nodes start
		}
		return []Finding{{Level: level, Text: "a registry of cluster.join cannot be read: " + fault.Plain(err),
			Meaning: "The node finds no other nodes there.", Fix: cmp.Or(fault.RemedyOf(err), "check the address, and start the server")}}
	}
	if registry.CanRegister(r) {
		return checkRegistered(id.Cluster, id.Name, r.String(), nodes, creates)
	}
	var addresses []string // DNS does not know clusters, so the nodes are asked
	for _, n := range nodes {
		addresses = append(addresses, n.Gossip)
	}
	return checkSeeds(id.Cluster, id.Name, probeSeeds(ctx, id, addresses))
}

// checkRegistered judges the entries of a registry. Several clusters may share one, so nodes of
// another cluster are suspicious only if the node self finds none of its own.
func checkRegistered(cluster, self, address string, nodes []registry.Instance, creates bool) []Finding {
	own, other := 0, ""
	for _, n := range nodes {
		if n.Cluster != cluster && n.Cluster != "" {
			other = n.Cluster
		} else if n.Name != self {
			own++
		}
	}
	if own > 0 || other == "" {
		return []Finding{ok("%s lists %s of this node's cluster", address, plural(own, "other node"))}
	}
	f := Finding{Level: Problem, Meaning: foreignMeaning, Fix: foreignFix,
		Text: fmt.Sprintf("%s lists nodes of cluster %s, but cluster.identity belongs to cluster %s", address, other, cluster)}
	if creates {
		f.Level, f.Meaning = Warning, "This node ignores them, and waits to create its own cluster."
	}
	return []Finding{f}
}

// serverIdentityFindings compares this node's identity with the cluster of the servers.
func serverIdentityFindings(c *node.Config, servers []server) (found []Finding) {
	if c.Cluster.Identity == "" {
		return nil
	}
	id, err := pki.Load(c.Cluster.Identity)
	if err != nil {
		return nil // checkCertificates reports it
	}
	for _, s := range servers {
		if v := s.Cluster; v != nil && v.Cluster != "" && v.Cluster != id.Cluster {
			found = append(found, Finding{Level: Problem, Meaning: foreignMeaning,
				Text: fmt.Sprintf("%s belongs to cluster %s, but cluster.identity belongs to cluster %s", s.URL, v.Cluster, id.Cluster),
				Fix:  "set cluster.identity to a node folder of that cluster, or name another server"})
		}
	}
	return found
}
