package doctor

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/node"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

// Options say what to examine.
type Options struct {
	Version string // of this program

	// The machine, unless Here is false.
	Here    bool
	Config  *node.Config             // nil: the settings could not be read
	Unknown []string                 // environment variables that are no setting
	Invalid error                    // why serve would refuse the settings
	Worker  func(*node.Config) error // tells why the embedded engine cannot start

	// Connect makes a client of one server, that is, a node.
	Connect func(server string) (*client.Client, error)
	Servers []string // URLs; empty: the node of Config, if it runs
}

// order of the checks in a report: what keeps a node from starting comes first.
var order = []string{"settings", "disks", "ports", "certificates", "clocks", "versions", "engines", "cluster"}

// Examine runs all checks. It takes checkWithin at most.
func Examine(ctx context.Context, o Options) Report {
	used := 0
	if o.Config != nil {
		used = holderOf(o.Config)
		if address := ownServer(o.Config); len(o.Servers) == 0 && used > 0 && address != "" {
			o.Servers = []string{address}
		}
	}
	ask, cancel := context.WithTimeout(ctx, serversWithin)
	defer cancel()
	servers := sync.OnceValue(func() []server { return askServers(ask, o.Connect, o.Servers) })
	var checks []check
	add := func(name string, find func(context.Context) []Finding) { checks = append(checks, check{name, find}) }
	if o.Here {
		add("settings", func(context.Context) []Finding {
			return checkSettings(o.Config, o.Unknown, o.Invalid, machineOf(used))
		})
	}
	if o.Here && o.Config != nil {
		add("settings", func(ctx context.Context) []Finding { return sourceFindings(ctx, o.Config) })
		add("cluster", func(ctx context.Context) []Finding { return joinFindings(ctx, o.Config) })
		add("cluster", func(context.Context) []Finding { return serverIdentityFindings(o.Config, servers()) })
		add("disks", func(context.Context) []Finding { return checkDisk(diskOf(o.Config, used > 0)) })
		add("ports", func(ctx context.Context) []Finding { return checkPorts(tryPorts(ctx, portsOf(o.Config), used)) })
		add("certificates", func(context.Context) []Finding { return checkCertificates(certificatesOf(o.Config), time.Now()) })
		add("versions", func(context.Context) []Finding { return folderFindings(o.Config) })
	}
	if len(o.Servers) > 0 {
		add("cluster", func(context.Context) []Finding {
			all := servers()
			found := checkServers(all)
			if v := viewOf(all); v != nil {
				found = append(found, checkCluster(v)...)
			}
			return found
		})
		seen := func(name string, find func(*wire.Cluster) []Finding) {
			add(name, func(context.Context) []Finding {
				if v := viewOf(servers()); v != nil {
					return find(v)
				}
				return nil
			})
		}
		seen("settings", checkAgreement)
		add("settings", func(context.Context) []Finding { return checkSourceOf(servers()) })
		seen("disks", checkDisks)
		seen("certificates", func(v *wire.Cluster) []Finding { return checkExpiry(v, time.Now()) })
		seen("versions", func(v *wire.Cluster) []Finding { return checkVersions(o.Version, v) })
	}
	add("clocks", func(context.Context) []Finding {
		all := servers()
		return checkClocks(clockOf(), all, viewOf(all))
	})
	add("engines", func(ctx context.Context) []Finding {
		if v := viewOf(servers()); v != nil {
			return checkEnginesOf(v)
		}
		if o.Here && o.Config != nil {
			return append(checkEngines(askEngines(ctx, o.Config, o.Worker)), planFindings(ctx, o.Config)...)
		}
		return nil
	})
	if o.Here && o.Config != nil {
		add("engines", func(ctx context.Context) []Finding { return gpuFindings(ctx, o.Config) })
	}
	all := runAll(ctx, checks)
	slices.SortStableFunc(all, func(a, b Finding) int { return slices.Index(order, a.Check) - slices.Index(order, b.Check) })
	return reportOf(all)
}
