package doctor

import (
	"cmp"
	"fmt"

	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// server is a node that was asked, and what it answered.
type server struct {
	URL     string
	Health  wire.Health
	Down    error // why there is no Health
	Time    heard
	Cluster *wire.Cluster
	Err     error // why there is no Cluster

	Source *wire.ConfigSource // nil: the cluster has none, or does not show it
}

// viewOf is the first view of the cluster that a server gave; nil: there is none.
func viewOf(servers []server) *wire.Cluster {
	for _, s := range servers {
		if s.Cluster != nil {
			return s.Cluster
		}
	}
	return nil
}

// checkServers tells which servers answer and are ready.
func checkServers(servers []server) (found []Finding) {
	for _, s := range servers {
		switch {
		case s.Down != nil:
			found = append(found, Finding{Level: Problem, Text: fmt.Sprintf("%s does not answer: %s", s.URL, fault.Plain(s.Down)), Fix: fault.RemedyOf(s.Down)})
			continue
		case s.Health.Status == wire.HealthStarting:
			found = append(found, Finding{Level: Warning, Text: fmt.Sprintf("%s is starting: %s", s.URL, s.Health.Reason), Meaning: "A node of a cluster waits until it is connected to a majority of the nodes.",
				Fix: "start the other nodes; if this takes longer than a minute, look at the log: `journalctl -u autoglm`"})
			continue
		case s.Health.Status != "ok":
			found = append(found, Finding{Level: Warning, Text: fmt.Sprintf("%s is not ready: %s", s.URL, s.Health.Reason), Fix: "run `autoglm cluster status`, which shows nodes that are missing"})
		}
		if s.Err != nil {
			found = append(found, Finding{Level: Skipped, Text: fmt.Sprintf("%s does not show the cluster: %s", s.URL, fault.Plain(s.Err)), Fix: cmp.Or(fault.RemedyOf(s.Err), "use --api-key-file with the key of the operator")})
		}
	}
	return found
}

// checkCluster judges what the nodes say of each other.
func checkCluster(v *wire.Cluster) (found []Finding) {
	if v.Coordinator == nil {
		found = append(found, Finding{Level: Problem, Text: "the cluster has no coordinator", Meaning: "No majority of the nodes is connected (no quorum).", Fix: "start the missing nodes, or repair the network between them"})
	}
	holds := map[string]int{} // copies of shards, by node
	for _, s := range v.Shards {
		for _, r := range s.Replicas {
			holds[r.Node]++
		}
	}
	for _, n := range v.Members {
		switch {
		case n.State == "gone" && holds[n.Name] > 0: // one without copies was removed
			found = append(found, Finding{Level: Problem, Text: fmt.Sprintf("node %s is down or not connected, and has copies of %s", n.Name, plural(holds[n.Name], "shard")),
				Fix: "start it: `systemctl start autoglm` on its machine; if it runs, repair the network between the nodes. If its disk is lost, start a new node"})
		case n.Error != "":
			found = append(found, Finding{Level: Problem, Text: fmt.Sprintf("node %s does not answer node %s: %s", n.Name, v.Node, n.Error), Meaning: "The nodes cannot work together.",
				Fix: "open the ports of cluster.listen between the nodes, and compare their clocks and certificates"})
		}
	}
	r := v.Redundancy
	switch {
	case r.Unowned > 0:
		found = append(found, Finding{Level: Problem, Text: r.Text, Meaning: "Tasks on these shards wait, and new ones are refused.", Fix: "run `autoglm cluster shards`, which names the nodes of each shard, and start them"})
	case !r.Whole:
		found = append(found, Finding{Level: Warning, Text: r.Text, Fix: "run `autoglm cluster status --wait`, which returns when all copies are up to date"})
	}
	return orOK(found, ok("%s", r.Text))
}
