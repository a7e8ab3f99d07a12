package member

import (
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// A feature level is one number that tells which features the program of a node supports. Each
// level includes the lower ones. Nodes announce theirs by gossip (members.Member.Knows), and
// released versions compare it with these numbers, so a number never changes its meaning.
//
// Add a level for a feature that a node of the previous version cannot own or route. Set
// LevelCurrent to it, and call VersionGate before the feature is used.
const (
	LevelMin          = 7  // the oldest released version; gossip refuses nodes below it
	LevelReservations = 8  // quotas count the bytes of unfinished uploads
	LevelTables       = 9  // batches whose input is a table
	LevelSettings     = 10 // settings that change at run time
	LevelBrokers      = 11 // sources and sinks of message brokers
	LevelParams       = 12 // reasoning_effort and params of tasks and steps
	LevelHeaders      = 13 // header_row and no_header of a table
	LevelSessions     = 14 // sessions of the dashboard
	LevelBackups      = 15 // backups of all shards at one moment
	LevelBudgets      = 16 // daily and monthly caps of quotas, and budgets of batches
	LevelJobs         = 17 // table jobs: the answer cache, dependent questions, recipes
	LevelFlows        = 18 // subtasks: reports, parallel maps and loops
	LevelCollections  = 19 // collections of documents
	LevelRounds       = 20 // table jobs that ask in rounds, such as those with an accuracy
	LevelOnDemand     = 21 // engines that are loaded on demand
	LevelEdits        = 22 // renaming batches, asking a column again, chosen rows, changing schedules
	LevelCurrent      = LevelEdits
)

// VersionGate refuses a feature while a living node is below its feature level, because the shards
// of that node could be asked for it. If such a node is down and returns later, the feature is
// unavailable on its shards until it is upgraded, and no data is lost.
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
