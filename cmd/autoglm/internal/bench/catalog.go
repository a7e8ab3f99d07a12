package bench

import (
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
)

// Names of the benchmarks, in the order in which they run.
const (
	Submit1      = "submit-1"
	Submit32     = "submit-32"
	SubmitShared = "submit-shared"
	Bulk         = "bulk"
	Drain        = "drain"
	StartLatency = "start-latency"
	Utilisation  = "utilisation"
	Prefixes     = "prefixes"
	Batching     = "batching"
	Large        = "large"
	Tenants      = "tenants"
	Waiting      = "waiting"
	Failover     = "failover"
	Grow         = "grow"
	Idle         = "idle"
	Ramp         = "ramp"
)

// benchmark is one entry of --only.
type benchmark struct {
	name  string
	about string
	needs needs
}

// needs tells what a benchmark can run on.
type needs uint8

const (
	anyNodes needs = iota // a node alone or a cluster
	clusterOnly
	askedFor // on a node alone, and only when --only names it: it needs glm-worker
	named    // on any nodes, when --only names it
)

// met tells whether so many nodes will do.
func (n needs) met(nodes int) bool {
	return n == anyNodes || n == named || (n == clusterOnly) == (nodes > 1)
}

// always tells whether it is one of all.
func (n needs) always() bool { return n != askedFor && n != named }

func (n needs) remark() string {
	return [...]string{anyNodes: "", clusterOnly: " (only with --nodes 3 or more)",
		askedFor: " (only if named, without --nodes)", named: " (only if named)"}[n]
}

var catalog = []benchmark{
	{Submit1, "durable submits from one client, one POST per task", anyNodes},
	{Submit32, "durable submits from 32 clients, one POST per task", anyNodes},
	{SubmitShared, "durable submits from 32 goroutines that share one Go client", anyNodes},
	{Bulk, "durable submits as NDJSON streams", anyNodes},
	{Drain, "no-op drain: time from the first submit until an engine that answers immediately has completed all tasks", anyNodes},
	{StartLatency, "time from submit to start at a steady rate, from the tasks' histories", anyNodes},
	{Utilisation, "answers per second through the node, compared with direct requests to the same engine", anyNodes},
	{Prefixes, "the shipped model with many long instructions: the gain from batch.prefix_affinity", askedFor},
	{Batching, "the embedded engine with --model: free text, a choice and a table job, beside the engine at --peer", askedFor},
	{Large, "tasks with large prompts, and their effect on another client that submits small ones", anyNodes},
	{Tenants, "thirty tenants share an engine: the effect of one with a backlog and one with large prompts on the other 28", named},
	{Waiting, "a backlog of waiting tasks: memory, restart time, submits and lists", anyNodes},
	{Failover, "kill -9 of one node after another: time until its shards commit and its tasks run elsewhere", clusterOnly},
	{Grow, "two nodes join under load, are drained and leave: time, throughput, failed requests", clusterOnly},
	{Idle, "processor time and memory of each idle node, before and after load", clusterOnly},
	{Ramp, "the load rises in steps until latency or errors do: the highest load that the node bears, and what limits it", named},
}

// Figures that aims or tests name.
const (
	figSubmits     = "submits"
	figTasks       = "tasks"
	figStartedP50  = "submit to started, p50"
	figStartedP99  = "submit to started, p99"
	figBusy        = "as busy as driven directly"
	figRSS         = "memory (RSS) with the backlog"
	figRestartTerm = "restart after SIGTERM"
	figRestartKill = "restart after kill -9"
	figFailed      = "failed requests"
	figCommitP99   = "kill to first commit on a shard, p99"
	figRerunP99    = "kill to a running task's next attempt, p99"
)

// pick returns the benchmarks named in only, in the catalog's order; all that so many nodes will do for when it is empty.
func pick(only []string, nodes int) ([]benchmark, error) {
	var picked []benchmark
	for _, b := range catalog {
		switch named := slices.Contains(only, b.name); {
		case named && !b.needs.met(nodes):
			return nil, cli.Usage("--only: %s cannot run on --nodes %d%s", b.name, nodes, b.needs.remark())
		case named, len(only) == 0 && b.needs.always() && b.needs.met(nodes):
			picked = append(picked, b)
		}
	}
	for _, name := range only {
		if !slices.ContainsFunc(catalog, func(b benchmark) bool { return b.name == name }) {
			return nil, cli.Usage("--only: unknown benchmark %q: use %s", name, strings.Join(names(), ", "))
		}
	}
	return picked, nil
}

func names() []string {
	out := make([]string, len(catalog))
	for i, b := range catalog {
		out[i] = b.name
	}
	return out
}
