package member

import (
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// What a node tells others that it knows (members.Member.Knows). A number is added with what a node of the version before cannot own or
// route, however well it skips what it does not know; it stands for all before it.
const (
	KnowsTenants  = 1  // keys, tenants, the audit log, sinks
	KnowsErase    = 2  // persistence.Write.Erase: what is deleted for good
	KnowsWhen     = 3  // schedules, dead tasks that were tried again, quotas
	KnowsSteps    = 4  // steps that are objects
	KnowsBytes    = 5  // quotas of bytes
	KnowsLanes    = 6  // steps with a model of their own, tools, and second runs for other nodes
	KnowsPlaces   = 7  // tasks that keep their place in the queue, and attempts that are given back at a stop
	KnowsComing   = 8  // bytes of files and parts that are not whole yet, in quotas
	KnowsTables   = 9  // batches whose input is a table
	KnowsSettings = 10 // settings that change at run time
	KnowsSources  = 11 // sources and sinks of message brokers
	KnowsParams   = 12 // reasoning_effort and params of tasks and steps
	KnowsAll      = KnowsParams
)

// VersionGate refuses what a living node does not know: its shards could be asked for it. One that is down and comes back old makes that
// unavailable on its shards until it is upgraded, and loses nothing.
func VersionGate(all []Known, level int, what string) error {
	var old []string
	for _, m := range all {
		if m.Alive && m.Knows < level {
			old = append(old, m.Name+" ("+m.Version+")")
		}
	}
	if len(old) == 0 {
		return nil
	}
	return fault.New(fault.Conflict, "node.knows", "", "the cluster is being upgraded: %s is not supported by these nodes: %s", what, strings.Join(old, ", ")).
		WithRemedy("upgrade all nodes first: autoglm cluster status shows their versions")
}

// Mixed tells whether a living node runs another version than this one.
func Mixed(all []Known, version string) bool {
	return slices.ContainsFunc(all, func(m Known) bool { return m.Alive && m.Version != version })
}
