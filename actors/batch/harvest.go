package batch

import (
	"context"
	"slices"
	"time"

	"github.com/open-autoglm/autoglm/actors/tenant"
)

// harvester puts the answers of a job into the cache. That happens before their lines are journaled
// as counted, so a driver that crashes loses none.
type harvester struct {
	cache   *jobCache
	done    *ranks    // lines that this driver has harvested
	flow    *flow     // is told of them; nil while nothing is fed
	created time.Time // of the batch
}

// beginHarvest prepares the driver of a job for harvest.
func (d *worker) beginHarvest(ctx context.Context, s *State, f *flow) error {
	if s.Header.plan() == nil && s.Round == nil {
		return nil
	}
	q, err := s.Header.questions()
	if err != nil {
		return err
	}
	cache, err := d.openCache(ctx, tenant.Of(d.ID), s.Header, q)
	if err == nil {
		d.harvester = &harvester{cache: cache, done: newRanks(s.Total), flow: f, created: s.CreatedAt}
	}
	return err
}

// harvest takes lines that have ended. The same lines come again until their count is journaled.
func (d *worker) harvest(ctx context.Context, ended []uint64) error {
	h := d.harvester
	if h == nil {
		return nil
	}
	ended = slices.DeleteFunc(ended, h.done.has)
	for some := range slices.Chunk(ended, planRows) {
		records, err := d.lineRecords(ctx, d.ID, some)
		if err != nil {
			return err
		}
		for i, n := range some {
			d.recent.put(lineKeyOf(d.ID, h.created, n), &records[i])
		}
		if h.flow != nil {
			h.flow.markEnded(some)
		}
		if err := h.cache.keep(ctx, records); err != nil {
			return err
		}
		for _, n := range some {
			h.done.add(n)
		}
	}
	return nil
}
