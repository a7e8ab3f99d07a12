package node

import (
	"context"
	"os"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/pipeline/callback"
	"github.com/open-autoglm/autoglm/actors/taskservice"
	"github.com/open-autoglm/autoglm/node/member"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const bulkDir = "bulk" // in the data directory: temporary files

// openBulk makes the batches.
func (n *Node) openBulk() error {
	dir := n.dataPath(bulkDir)
	err := os.RemoveAll(dir) // of a process before this one
	if err == nil {
		err = os.Mkdir(dir, 0o700)
	}
	if err != nil {
		return fault.New(fault.Unavailable, "node.start", dir, "%w", err).WithRemedy("check the permissions of the data directory")
	}
	n.batches = batch.New(batch.Options{
		Router: n.sys.Router, Files: n.files, Tasks: n.sys.Tasks, Dir: dir, Window: n.settings().Bulk.Window, DriversMax: n.settings().Bulk.DriversMax,
		Hooks: n.settings().Webhook.URLs, Next: n.callAgain,
		Submit: n.svc.SubmitLines, Served: n.svc.CheckEndpoint, Rules: n.svc.Rules,
		Counted: func(outcome string, lines uint64) { n.meter.BulkLines.WithLabelValues(outcome).Add(float64(lines)) },
		Ended:   func(status string) { n.meter.BulkEnded.WithLabelValues(status).Inc() },
		Admit:   n.poster.Admit,
		Post:    func(ctx context.Context, d callback.Delivery) error { return n.poster.Post(ctx, d) },
		Engines: n.batchEngines, Reserve: n.admitBytes, Versions: n.collectionVersions, EmbeddingModel: n.svc.EmbeddingModel,
		Tables: func(t *batch.Table, job bool) error {
			if t.HasRounds() {
				return member.VersionGate(n.svc.members(), member.LevelRounds, "a table with accuracy, merge_similar or match")
			}
			if t.NeedsFlows() {
				return n.flowGate("a table with evaluate, checks, confidence, or a condition with a pattern, a range or a second cell")
			}
			if job {
				return member.VersionGate(n.svc.members(), member.LevelJobs, "a table with the answer cache or with dependent questions")
			}
			if t.HeaderRow != 0 || t.NoHeader {
				return member.VersionGate(n.svc.members(), member.LevelHeaders, "a table with header_row or no_header")
			}
			if !t.Empty() {
				return member.VersionGate(n.svc.members(), member.LevelParams, "a table with parameters such as max_tokens")
			}
			return member.VersionGate(n.svc.members(), member.LevelTables, "a table in a batch")
		},
		Budgets: func() error { return member.VersionGate(n.svc.members(), member.LevelBudgets, "a budget of a batch") },
		Edits:   n.editGate,

		Now: n.now, Log: n.log,
	})
	n.files.Outputs(n.batches)
	return nil
}

// editGate refuses a change of a job or a schedule while a node does not know it.
func (n *Node) editGate(what string) error {
	return member.VersionGate(n.svc.members(), member.LevelEdits, what)
}

// engineModel is what the table jobs of other nodes need to know about an engine.
type engineModel struct {
	Serving  taskservice.Serving
	Identity engine.Identity
	Slots    int
	Seconds  float64
	Price    engine.Price
}

// engineModels describes the engines of this node that take work.
func (s *service) engineModels() (all []engineModel) {
	for _, e := range s.sys.Engines() {
		if !e.Draining {
			all = append(all, engineModel{taskservice.ServingOf(e), e.Identity, e.Limit, e.Took.Seconds() / max(1, float64(e.Answered)),
				e.Price})
		}
	}
	return all
}

// batchEngines asks all living nodes for their engines. A node that does not answer has none, so
// that answers of its models are asked again rather than wrongly reused.
func (n *Node) batchEngines(ctx context.Context) batch.Engines {
	all := batch.Engines{DefaultModel: n.settings().DefaultModel()}
	for _, t := range n.svc.ask(ctx, n.sys.Router.Alive()) {
		for _, e := range t.Models {
			all.All = append(all.All, batch.Engine{Identity: e.Identity, Models: e.Serving.Models, Takes: e.Serving.Takes,
				Slots: e.Slots, Seconds: e.Seconds, Price: e.Price})
		}
	}
	return all
}
