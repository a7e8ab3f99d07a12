package usage

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	// A shard is folded every foldEvery while caps read it, so that they scan few pending rows.
	// Otherwise it is folded only at each foldUnreadEach of these times, which saves writes.
	foldEvery      = time.Second
	foldUnreadEach = 10

	reportsAtOnce = 4 // shards that one report reads at once; each answer may have RowsMax rows
)

// Requests to the owner of a shard. Their names never change.
const (
	opReport = "usage.report"
	opTotals = "usage.totals"
)

// Ledger folds the usage of the shards that this node owns, and reads that of all shards. It is
// safe for many goroutines.
type Ledger struct {
	router *cluster.Router
	log    *slog.Logger

	mu     sync.Mutex
	shards map[int]*shard // by number; an entry may belong to an earlier owner

	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

// New returns a ledger that can read. It folds nothing before Start.
func New(router *cluster.Router, log *slog.Logger) *Ledger {
	l := &Ledger{router: router, log: log, shards: map[int]*shard{}}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	return l
}

// Serve lets other nodes read the shards that this node owns. Call it once.
func (l *Ledger) Serve() {
	l.router.HandleOwner(opReport, handler(l, (*shard).report))
	l.router.HandleOwner(opTotals, handler(l, (*shard).totals))
}

// Start begins to fold. Call it once.
func (l *Ledger) Start() {
	for number := range l.router.Shards() {
		l.wg.Go(func() { l.foldShard(number) })
	}
}

// Stop ends the folds. It is safe to call twice.
func (l *Ledger) Stop() {
	l.cancel()
	l.wg.Wait()
}

// Report returns the rows of a query, ordered by their keys. It contains every event that was
// durable before the call. It fails if a shard does not answer, because a part would look complete.
func (l *Ledger) Report(ctx context.Context, q Query) ([]Row, error) {
	all, err := gather(ctx, l, opReport, q, (*shard).report, reportsAtOnce)
	return all.rows(), err
}

// Total is what a tenant has used in a period.
type Total struct {
	Tokens int64
	Costs  task.Costs
}

// Totals is what a tenant has used on a day, and in the month of that day.
type Totals struct{ Day, Month Total }

// Totals returns what some tenants have used in the day and month of a time. It is as exact as
// Report, and cheap enough to be called every second.
func (l *Ledger) Totals(ctx context.Context, now time.Time, tenants []string) (map[string]Totals, error) {
	q := totalsQuery{Day: dayOf(now), Tenants: tenants}
	all, err := gather(ctx, l, opTotals, q, (*shard).totals, l.router.Shards())
	if err != nil {
		return nil, err
	}
	byTenant := map[string]Totals{}
	for k, counts := range all {
		t := byTenant[k.Tenant]
		total := &t.Month
		if k.Period == q.Day {
			total = &t.Day
		}
		total.Tokens += counts.PromptTokens + counts.OutputTokens
		total.Costs = total.Costs.Plus(task.Money{Nanos: counts.Cost, Currency: k.Currency})
		byTenant[k.Tenant] = t
	}
	return byTenant, nil
}

// foldShard folds a shard whenever this node owns it, until Stop.
func (l *Ledger) foldShard(number int) {
	warned := false
	for tick := number; cluster.Sleep(l.ctx, foldEvery); tick++ { // The shards take turns.
		o, err := l.router.Owner(number)
		if err != nil {
			continue
		}
		s := l.shardOf(o)
		for more := s.polled.Swap(false) || tick%foldUnreadEach == 0; more; {
			more, err = s.fold(l.ctx)
		}
		// Other errors come from a shard that moves or a full disk, which are reported elsewhere.
		if fault.KindOf(err) == fault.Corrupt && !warned {
			warned = true
			l.log.Error("usage figures of a shard cannot be read", "shard", number, "err", err)
		}
	}
}

func (l *Ledger) shardOf(o *cluster.Owner) *shard {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.shards[o.Shard()]
	if s == nil || s.o != owner(o) {
		s = &shard{o: o}
		l.shards[o.Shard()] = s
	}
	return s
}

// reader answers a query of type Q for one shard.
type reader[Q any] func(*shard, context.Context, Q) ([]Row, error)

// gather adds up the answers of all shards.
func gather[Q any](ctx context.Context, l *Ledger, op string, q Q, read reader[Q], atOnce int) (sums, error) {
	body, err := json.Marshal(q)
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex
	all := sums{}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(atOnce)
	for number := range l.router.Shards() {
		g.Go(func() error {
			var rows []Row
			answer, err := l.router.CallOwner(ctx, number, op, body, func(ctx context.Context, o *cluster.Owner) (err error) {
				rows, err = readCurrent(ctx, l, o, q, read)
				return err
			})
			if err == nil && answer != nil {
				err = json.Unmarshal(answer, &rows)
			}
			if err != nil {
				return err
			}
			mu.Lock()
			defer mu.Unlock()
			for _, r := range rows {
				all.add(r.Key, r.Counts)
			}
			return all.checkSize()
		})
	}
	if err := g.Wait(); err != nil {
		if f, ok := errors.AsType[*fault.Error](err); ok && f.Kind == fault.Invalid && f.Op == "mesh.serve" {
			err = fault.New(fault.Conflict, "usage.read", "", "the cluster is being upgraded: a node does not count usage yet").
				WithRemedy("upgrade all nodes first: autoglm cluster status shows their versions")
		}
		return nil, err
	}
	return all, nil
}

// readCurrent reads a shard unless a newer owner has replaced o, because o would then miss rows.
func readCurrent[Q any](ctx context.Context, l *Ledger, o *cluster.Owner, q Q, read reader[Q]) ([]Row, error) {
	confirmed := make(chan error, 1)
	o.Confirm(func(err error) { confirmed <- err })
	select {
	case err := <-confirmed:
		if err != nil {
			return nil, err
		}
	case <-ctx.Done():
		return nil, fault.New(fault.Timeout, "usage.read", "", "%w", context.Cause(ctx))
	}
	return read(l.shardOf(o), ctx, q)
}

func handler[Q any](l *Ledger, read reader[Q]) cluster.OwnerHandler {
	return func(ctx context.Context, from string, o *cluster.Owner, body []byte) ([]byte, error) {
		var q Q
		if err := json.Unmarshal(body, &q); err != nil {
			return nil, fault.New(fault.Invalid, "usage.read", from, "%w", err)
		}
		rows, err := readCurrent(ctx, l, o, q, read)
		if err != nil {
			return nil, err
		}
		return json.Marshal(rows)
	}
}
