package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/node"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

// machine is what a node may use: of the process that runs, or else of this one.
type machine struct {
	Memory     uint64 // bytes: the machine's, or the limit of its cgroup; 0: not known
	Processors int
	OpenFiles  uint64 // limit; 0: not known
}

const (
	openFilesMin = 4096 // connections of some hundred clients, and the files of the store
	memoryShare  = 0.9  // of the machine's memory, above which memory_limit leaves too little for other programs
)

// checkSettings judges what serve would read. err is what serve would refuse.
func checkSettings(c *node.Config, unknown []string, err error, m machine) []Finding {
	found := faults(Problem, err)
	for _, name := range unknown {
		f := Finding{Level: Warning, Text: "the environment variable " + name + " does not match any setting", Meaning: "It has no effect.", Fix: "unset " + name}
		var names []string
		for _, s := range node.Settings() {
			names = append(names, s.Env)
		}
		if near := parse.Nearest(name, names); near != "" {
			f.Fix = "rename it to " + near
		}
		found = append(found, f)
	}
	if c == nil {
		return found
	}
	return orOK(append(found, checkMachine(c, m)...), ok("valid, and they fit this machine"))
}

// checkMachine compares settings with what the node may use.
func checkMachine(c *node.Config, m machine) (found []Finding) {
	limit := uint64(c.MemoryLimit)
	if m.Memory > 0 && float64(limit) > memoryShare*float64(m.Memory) {
		found = append(found, Finding{Level: Warning, Text: fmt.Sprintf("memory_limit is %v, but the node can use only %s", c.MemoryLimit, size(m.Memory)),
			Meaning: "The system may end the node before it frees memory.", Fix: fmt.Sprintf("set memory_limit to at most %v", node.Size(m.Memory/4*3>>20<<20))})
	}
	workers := 0
	for _, e := range c.Engines {
		if explicit := cmp.Or(e.Workers, c.Model.Workers); e.URL == node.EngineEmbedded && explicit+c.Model.Threads > 0 {
			workers += max(explicit, 1) * max(c.Model.Threads, 1)
		}
	}
	if workers > m.Processors && m.Processors > 0 {
		found = append(found, Finding{Level: Warning, Text: fmt.Sprintf("the embedded engines use %s, but the node can use only %s", plural(workers, "thread"), plural(m.Processors, "processor")),
			Meaning: "The threads wait for each other, and answers become slower.",
			Fix:     "remove the settings workers and threads, so that the node plans them"})
	}
	if m.OpenFiles > 0 && m.OpenFiles < openFilesMin {
		found = append(found, Finding{Level: Warning, Text: fmt.Sprintf("the node can open only %d files", m.OpenFiles), Meaning: "With many clients or much data, it refuses connections or stops.",
			Fix: "run `ulimit -n 65536` before `autoglm serve`, or set LimitNOFILE=65536 in the systemd unit"})
	}
	return found
}

// checkAgreement judges settings that all nodes need with the same value.
func checkAgreement(v *wire.Cluster) (found []Finding) {
	for _, d := range v.Differences {
		nodes := map[string][]string{} // by value
		for _, name := range slices.Sorted(maps.Keys(d.Values)) {
			nodes[d.Values[name]] = append(nodes[d.Values[name]], name)
		}
		var texts []string
		for _, value := range slices.Sorted(maps.Keys(nodes)) {
			texts = append(texts, cmp.Or(value, `""`)+" on "+strings.Join(nodes[value], ", "))
		}
		fix := "set " + d.Setting + " to the same value on all nodes, and restart them one by one"
		if slices.ContainsFunc(node.Settings(), func(s node.Setting) bool { return s.Key == d.Setting && s.Dynamic }) {
			fix = "run `autoglm config set " + d.Setting + "=VALUE`, which applies it to all nodes"
		}
		found = append(found, Finding{Level: Warning, Text: d.Setting + " differs between nodes: " + strings.Join(texts, "; "),
			Meaning: "Which value applies depends on the node that does the work.", Fix: fix})
	}
	return found
}
