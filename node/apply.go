package node

import (
	"context"
	"math"
	"os"
	"runtime/debug"

	"github.com/open-autoglm/autoglm/actors/admin/retention"
	"github.com/open-autoglm/autoglm/actors/outbound/fetch"
	"github.com/open-autoglm/autoglm/actors/pipeline/dispatch"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/taskservice"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// settings are those in force: the node's own configuration with the changes of applySettings. What reads them at each decision needs no more.
func (n *Node) settings() *Config { return n.effective.Load() }

// applySettings makes exactly these changes of the node's own configuration effective: all of them, or none and an error. A setting that is no longer in
// values returns to the node's own. Work that is under way keeps the values that it began with.
//
//	before Start makes its parts   they begin with the changed settings, engines too
//	after Start                    changed engines come up first, then everything takes effect at once
//	in between                     the same, but engines cannot change: Unavailable
//
// An engine may take minutes. When ctx ends earlier, it goes on starting, and the next call with the same engines finds it.
func (n *Node) applySettings(ctx context.Context, values map[string]string) error {
	next, err := n.cfg.With(values)
	if err != nil {
		return err
	}
	n.applying.Lock()
	defer n.applying.Unlock()
	if n.sys == nil {
		n.adopt(&next)
		return nil
	}
	if !n.started && (next.Texts()["engines"] != n.settings().Texts()["engines"] || next.Model.Name != n.settings().Model.Name) {
		return fault.New(fault.Unavailable, "node.settings", "engines", "cannot be changed while the node starts")
	}
	if err := n.table.Configure(ctx, &next); err != nil {
		return err
	}
	return n.use(&next)
}

// use gives each part of the node its settings. They were checked, so that each part takes them.
func (n *Node) use(c *Config) error {
	policy, err := c.Scheduling.Policy()
	if err != nil {
		return err
	}
	hedging, err := c.Scheduling.Hedging()
	if err != nil {
		return err
	}
	if err := n.sys.SetScheduling(c.Batch.Window(), policy, rulesOf(c), hedging); err != nil {
		return err
	}
	if err := n.fetcher.SetLimits(fetchLimits(c)); err != nil {
		return err
	}
	if n.api != nil {
		if err := n.api.SetLimits(c.HTTP.Limits); err != nil {
			return err
		}
	}
	if err := n.configureTools(&c.Tools); err != nil {
		return err
	}
	n.adopt(c)
	n.budget.SetLimits(retryLimits(c))
	n.sys.SetPolicy(n.policy(c))
	n.sys.SetIdleAfter(c.Task.AsleepAfter)
	n.resizeTools()
	n.svc.Set(taskSettings(c))
	n.poster.SetTimeout(c.Callback.Timeout)
	n.calls.SetMax(c.Callback.InFlight)
	n.files.SetBytesMax(int64(c.Files.BytesMax))
	n.files.SetStaleAfter(c.Files.StaleAfter)
	n.janitor.SetStaleAfter(c.Files.StaleAfter)
	n.batches.Tune(c.Webhook.URLs, c.Bulk.Window, c.Bulk.DriversMax)
	n.sweeper.SetKeep(retention.Keep(c.Retention))
	if s, ok := n.store.(persistence.ReserveSetter); ok {
		s.SetDiskReserve(uint64(c.DiskReserve))
	}
	n.meter.Tenants.SetMax(c.Metrics.TenantsMax)
	limitMemory(c.MemoryLimit)
	return nil
}

// adopt puts settings in force for all that reads them at each decision.
func (n *Node) adopt(c *Config) {
	if n.level != nil && c.Log.Level != n.settings().Log.Level {
		_ = n.level.UnmarshalText([]byte(c.Log.Level)) // Validate allows only names that it knows
	}
	n.effective.Store(c)
}

func rulesOf(c *Config) dispatch.Rules {
	return dispatch.Rules{Prefix: c.Batch.Prefix, Length: c.Batch.Lengths}
}

func retryLimits(c *Config) taskactor.Limits {
	return taskactor.Limits{Percent: c.Task.RetryShare, Floor: c.Task.RetryFloor, Window: c.Task.RetryWindow}
}

func taskSettings(c *Config) taskservice.Settings {
	return taskservice.Settings{DefaultModel: c.DefaultModel(), TimeoutMax: c.Task.TimeoutMax}
}

func fetchLimits(c *Config) fetch.Limits {
	redirects := c.Source.RedirectsMax
	if redirects == 0 {
		redirects = -1 // none; 0 is the package's default
	}
	return fetch.Limits{SizeMax: int64(c.Source.SizeMax), Timeout: c.Source.Timeout, RedirectsMax: redirects}
}

// limitMemory sets the soft limit of this process; without one, a bulk submit of a million tasks leaves the heap at twice what it needs.
func limitMemory(limit Size) {
	if os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	if limit == 0 {
		limit = math.MaxInt64
	}
	debug.SetMemoryLimit(int64(min(limit, math.MaxInt64)))
}
