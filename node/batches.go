package node

import (
	"context"
	"os"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/actors/pipeline/callback"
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
		Tables: func(t *batch.Table) error {
			if t.HeaderRow != 0 || t.NoHeader {
				return member.VersionGate(n.svc.members(), member.LevelHeaders, "a table with header_row or no_header")
			}
			if !t.Empty() {
				return member.VersionGate(n.svc.members(), member.LevelParams, "a table with parameters such as max_tokens")
			}
			return member.VersionGate(n.svc.members(), member.LevelTables, "a table in a batch")
		},
		Budgets: func() error { return member.VersionGate(n.svc.members(), member.LevelBudgets, "a budget of a batch") },

		Now: n.now, Log: n.log,
	})
	n.files.Outputs(n.batches)
	return nil
}
