package quotaactor

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/open-autoglm/autoglm/actors/outbound/backoff"
	"github.com/open-autoglm/autoglm/actors/usage"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	askWithin   = 2 * time.Second
	idleEvery   = 5 * time.Second // between questions while no tenant has a quota: so late does the first one show
	admitAsks   = 2               // questions for one admission: the first may find that the share is lent elsewhere
	betweenAsk  = 50 * time.Millisecond
	knowWithin  = time.Second     // an admission waits so long for the first word of any quota, and
	admitWithin = 8 * time.Second // so long in all where the quota is not used up, but lent elsewhere, or not lent yet: after a crash of who lends that is lendAfter
	warnEvery   = 10              // questions without an answer
)

// Options of a Desk. All are needed.
type Options struct {
	Router  *cluster.Router
	Usage   *usage.Ledger
	Alone   bool          // no other node may have shares
	Boot    func() string // of this process, as the others know it
	Changed func()        // shares changed: what was held up may go; must not block
	Mono    func() time.Duration
	Log     *slog.Logger
}

// Desk asks for this node's shares, and lends where this node owns the quotas. It is safe for many goroutines.
type Desk struct {
	*Shares
	o      Options
	router *cluster.Router
	lender *lender
	asking chan struct{} // one question at a time: an answer that is late must not overtake a newer one
	asked  atomic.Int64  // time.Duration of the newest question
	gone   atomic.Bool   // see Leave

	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

// NewDesk returns a desk that gives nothing out before Start.
func NewDesk(o Options) *Desk {
	d := &Desk{Shares: NewShares(o.Mono), o: o, router: o.Router, lender: newLender(o), asking: make(chan struct{}, 1)}
	d.ctx, d.cancel = context.WithCancel(context.Background())
	return d
}

// Start begins to lend, and to ask. Call it once.
func (d *Desk) Start() {
	d.router.HandleOwner(opLease, d.lender.serve)
	d.router.HandleOwner(opSpent, d.lender.spent)
	d.router.HandleNode(opHand, d.lender.hand)
	d.router.HandleNode(opRefresh, d.serveRefresh)
	d.wg.Go(d.run)
}

// Stop ends it. It is safe to call twice.
func (d *Desk) Stop() {
	d.cancel()
	d.wg.Wait()
}

// leaveWithin is how long a node that stops tries to give its shares back. The next owner of the quotas asks it for its ledger meanwhile.
const leaveWithin = time.Second

// Leave gives the shares of this node back. Call it after Stop, when nothing runs here and nothing is accepted any more, and before the node cannot be reached. It is safe to call twice.
func (d *Desk) Leave() {
	if d.o.Alone || d.idle() || !d.knows() || d.gone.Swap(true) {
		return
	}
	boot, shard := d.o.Boot(), d.router.ShardOf(Key)
	if _, err := d.router.Owner(shard); err == nil || boot == "" { // nobody took the quotas over
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), leaveWithin)
	defer cancel()
	body, err := json.Marshal(d.leave(d.router.Self(), boot))
	if err == nil {
		_, err = d.router.CallOwner(ctx, shard, opLease, body, func(context.Context, *cluster.Owner) error { return nil })
	}
	if err != nil {
		d.o.Log.Info("quota shares of this node could not be returned: they become free when their leases expire", "err", err)
	}
}

func (d *Desk) run() {
	t := time.NewTimer(0)
	defer t.Stop()
	failed := 0
	for {
		select {
		case <-t.C:
		case <-d.ctx.Done():
			return
		}
		if err := d.ask(d.ctx); err == nil {
			failed = 0
		} else if failed++; failed%warnEvery == 0 && d.ctx.Err() == nil {
			d.o.Log.Warn("quotas of the tenants are not available: tasks of tenants with a quota wait", "tries", failed, "err", err)
		}
		next := askEvery
		if d.idle() {
			next = idleEvery
		}
		t.Reset(next)
	}
}

// ask is one question.
func (d *Desk) ask(ctx context.Context) error {
	if d.gone.Load() {
		return fault.New(fault.Unavailable, "quota.ask", "", "the node is stopping")
	}
	select {
	case d.asking <- struct{}{}:
		defer func() { <-d.asking }()
	case <-ctx.Done():
		return fault.New(fault.Timeout, "quota.ask", "", "%w", context.Cause(ctx))
	}
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	boot := d.o.Boot()
	if boot == "" {
		return fault.New(fault.Unavailable, "quota.ask", "", "the cluster does not know this node yet")
	}
	asked := d.o.Mono()
	d.asked.Store(int64(asked))
	q := d.Shares.ask(d.router.Self(), boot)
	body, err := json.Marshal(q)
	if err != nil {
		return err
	}
	var a Answer
	here := false
	out, err := d.router.CallOwner(ctx, d.router.ShardOf(Key), opLease, body, func(ctx context.Context, o *cluster.Owner) (err error) {
		here = true
		a, err = d.lender.lend(ctx, o, q)
		return err
	})
	if err == nil && !here {
		err = json.Unmarshal(out, &a)
	}
	switch {
	case fault.KindOf(err) == fault.Invalid: // a node of the version before: it knows no quotas, and nobody could set one
		d.none()
	case err != nil:
		return err
	default:
		d.heard(asked, a)
	}
	d.o.Changed()
	return nil
}

// Admit takes n new tasks of a tenant in with the bytes that they keep, or with none a file, or refuses them: Overloaded, and backoff.AskedBy says when to come again. A node that has not heard
// of any quota within knowWithin lets them in: they wait all the same until it has.
func (d *Desk) Admit(ctx context.Context, tenant string, priority, n, bytes int) error {
	return d.Together().Admit(ctx, tenant, priority, n, bytes)
}

// Together is Admit for what comes in one request: all of it waits no longer for shares than one task would alone. It belongs to one goroutine.
type Together struct {
	*Desk
	waited time.Duration
}

// Together begins with a request.
func (d *Desk) Together() *Together { return &Together{Desk: d} }

// Admit is Desk.Admit.
func (d *Together) Admit(ctx context.Context, tenant string, priority, n, bytes int) error {
	if !d.Limited(tenant) {
		return nil
	}
	again, err := d.admit(tenant, priority, n, bytes)
	if err == nil {
		return nil
	}
	if d.waited >= admitWithin && d.knows() {
		return backoff.Asked(err, again)
	}
	began := d.o.Mono()
	defer func() { d.waited += d.o.Mono() - began }()
	ctx, cancel := context.WithTimeout(ctx, admitWithin-d.waited)
	defer cancel()
	knows, cancel := context.WithTimeout(ctx, knowWithin)
	defer cancel()
	for !d.knows() {
		if d.ask(knows) != nil && !d.knows() {
			return nil
		}
		again, err = d.admit(tenant, priority, n, bytes)
	}
	if err == nil {
		return nil
	}
	for tries := 0; err != nil && tries < admitAsks; tries++ {
		if d.soon() && d.ask(ctx) == nil { // there may be a share for who asks
			again, err = d.admit(tenant, priority, n, bytes)
		}
	}
	for errors.Is(err, errLater) && cluster.Sleep(ctx, betweenAsk) {
		if d.soon() { // else somebody else asked meanwhile
			_ = d.ask(ctx) // who lends may have crashed: another node will soon
		}
		again, err = d.admit(tenant, priority, n, bytes)
	}
	return backoff.Asked(err, again)
}

// Spent is what tenants have used up of what they may have in a minute.
func (d *Desk) Spent(ctx context.Context) (all map[string]Spent, err error) {
	here := false
	out, err := d.router.CallOwner(ctx, d.router.ShardOf(Key), opSpent, []byte("{}"), func(_ context.Context, o *cluster.Owner) (err error) {
		here = true
		all, err = d.lender.spentHere(o)
		return err
	})
	if err == nil && !here {
		err = json.Unmarshal(out, &all)
	}
	if fault.KindOf(err) == fault.Invalid { // a node of the version before lends
		return nil, nil
	}
	return all, err
}

// soon tells whether another question may be asked already.
func (d *Desk) soon() bool { return d.o.Mono()-time.Duration(d.asked.Load()) >= betweenAsk }
