package node

import (
	"context"
	"maps"
	"slices"

	"github.com/open-autoglm/autoglm/actors/admin/apikey"
	"github.com/open-autoglm/autoglm/actors/admin/retention"
	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/actors/taskservice"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// openRetention makes what deletes tasks, batches and files that were kept for long enough.
func (n *Node) openRetention() {
	n.sweeper = retention.New(retention.Options{
		Keep: retention.Keep(n.settings().Retention), Router: n.sys.Router, Owners: n.sys.Shards.Owners, Tenants: n.tenants, Marks: n.sinkMarks, Batches: n.batches,
		Delete:  n.deleteUnused,
		Deleted: func(what string, count int) { n.meter.Deleted.WithLabelValues(what).Add(float64(count)) },
		Log:     n.log,
	})
}

// tenants are all that may have something: those of tasks, those of API keys, revoked ones too, and the default one.
func (n *Node) tenants(ctx context.Context) ([]string, error) {
	tally, err := n.svc.Tally(ctx)
	if err != nil {
		return nil, err
	}
	all := map[string]bool{tenant.Default: true}
	for name := range tally.Tenants {
		all[name] = true
	}
	keys := apikey.New(n.sys.Router, n.now)
	for after, more := "", true; more; {
		var page []apikey.Key
		if page, more, err = keys.List(ctx, "", after, apikey.ListMax); err != nil {
			return nil, err
		}
		for _, k := range page {
			all[k.Tenant], after = true, k.ID
		}
	}
	return slices.Sorted(maps.Keys(all)), nil
}

// sinkMarks is up to where the sinks are.
func (n *Node) sinkMarks(ctx context.Context) ([]retention.Mark, error) {
	cursors, err := n.sinks.Cursors(ctx)
	if err != nil {
		return nil, err
	}
	marks := make([]retention.Mark, 0, len(cursors))
	for id, text := range cursors {
		cur, err := taskservice.ResultKeys(text)
		if err != nil {
			return nil, err
		}
		marks = append(marks, retention.Mark{Tenant: tenant.Of(id), Last: cur})
	}
	return marks, nil
}

// batchWritten refuses to delete a batch whose lines a sink still needs.
func (n *Node) batchWritten(ctx context.Context, id string, s *batch.State) error {
	marks, err := n.sinkMarks(ctx)
	if err != nil {
		return err
	}
	return n.sweeper.Written(ctx, id, s, marks)
}

// deleteUnused deletes a file, by its whole id, that no batch reads.
func (n *Node) deleteUnused(ctx context.Context, id string) error {
	used, err := n.batches.Used(ctx, id)
	if err == nil && used != "" {
		err = fault.New(fault.Conflict, "node.retention", id, "batch %s is reading it", used)
	}
	if err != nil {
		return err
	}
	return n.files.Delete(ctx, id)
}
