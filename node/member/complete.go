package member

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/node/api/status"
)

const (
	completeEvery   = time.Second      // between two looks at a cluster that is not complete
	incompleteEvery = 10 * time.Second // the same after the warning, unless the members change
)

// patience is how long other nodes may be missing before this node logs a warning.
func (mb *Membership) patience() time.Duration { return min(mb.o.Cluster.DeadAfter, caughtWithin) }

// logCompleteness logs when the cluster becomes complete, and when it stays incomplete, until ctx
// ends. It looks at a complete cluster only after its members have changed.
func (mb *Membership) logCompleteness(ctx context.Context, overview *Overview) {
	changed, stop := mb.list.Changed()
	defer stop()
	state := completeness{patience: mb.patience(), since: time.Now(), log: mb.o.Log}
	for cluster.Sleep(ctx, completeEvery) {
		view, _ := overview.Look(ctx, completeEvery/2)
		if ctx.Err() != nil {
			return
		}
		state.observe(time.Now(), &view)
		var again <-chan time.Time // nil while the cluster is complete
		switch {
		case state.warned:
			again = time.After(incompleteEvery)
		case !state.complete || !view.Redundancy.Whole: // A look may also have timed out.
			continue
		}
		select {
		case <-again:
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// completeness is what the log has said about the cluster. A cluster is complete when every shard
// has an owner and all its copies.
type completeness struct {
	patience time.Duration
	log      *slog.Logger

	complete bool
	since    time.Time // from which the cluster is incomplete
	warned   bool      // since then
}

// observe logs what is new in a view of the cluster.
func (s *completeness) observe(now time.Time, c *status.Cluster) {
	connected, missing := nodesOf(c)
	patience := s.patience
	if len(missing) == 0 && len(connected) >= c.Copies {
		patience = caughtWithin // all nodes are there, and copying many shards takes time
	}
	switch {
	case c.Redundancy.Whole:
		if !s.complete {
			s.log.Info("the cluster is complete", "nodes", strings.Join(connected, ","), "redundancy", c.Redundancy.Text)
		}
		s.complete, s.warned = true, false
	case s.complete:
		if len(missing) > 0 { // otherwise a shard is only changing its owner
			s.complete, s.since = false, now
		}
	case !s.warned && now.Sub(s.since) >= patience:
		s.warned = true
		s.log.Warn("the cluster is not complete", "nodes", strings.Join(connected, ","), "missing", strings.Join(missing, ","),
			"redundancy", c.Redundancy.Text, "after", now.Sub(s.since).Round(time.Second))
	}
}

// nodesOf returns the names of the living nodes, and of the other nodes that have replicas.
func nodesOf(c *status.Cluster) (connected, missing []string) {
	holders := map[string]bool{}
	for _, s := range c.Shards {
		for _, r := range s.Replicas {
			holders[r.Node] = true
		}
	}
	for _, m := range c.Members {
		if m.Alive {
			connected = append(connected, m.Name)
			delete(holders, m.Name)
		}
	}
	return connected, slices.Sorted(maps.Keys(holders))
}
