package quotaactor

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/quota"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/usage"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// opLease asks the owner of the quotas for shares. The name is for ever; bodies grow by fields only.
const opLease = "quota.lease"

// opSpent asks it what tenants have used up.
const opSpent = "quota.spent"

const (
	lendAfter   = leaseFor + time.Second // of a new owner: shares of the one before are over then
	countWithin = 500 * time.Millisecond // of all shards; where it takes longer, nobody is let in to wait
	namesMax    = 512                    // bytes
)

// lender lends out on the node that owns the quotas. It is safe for many goroutines.
type lender struct {
	router   *cluster.Router
	alone    bool
	mono     func() time.Duration
	shards   int
	counters func(ctx context.Context, shard int) (map[string]int64, error)
	usage    *usage.Ledger
	rounds   *rounds
	failed   time.Duration // a count could not be made, last; of the round

	mu    sync.Mutex
	heirs sync.Mutex // held while a new owner asks for the ledger of the one before

	owner  *cluster.Owner // whose ledger it is
	handed bool           // the next owner has it
	ledger *Ledger
	caps   *capLedger
	seq    uint64
}

func newLender(o Options) *lender {
	l := &lender{router: o.Router, alone: o.Alone, mono: o.Mono, shards: o.Router.Shards(), counters: o.Router.Counters, usage: o.Usage}
	l.rounds = newRounds(l.count)
	return l
}

// failedFor is how long nobody counts after that: all that ask would wait for it.
const failedFor = 2 * time.Second

func (l *lender) serve(ctx context.Context, from string, o *cluster.Owner, body []byte) ([]byte, error) {
	var q Ask
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, fault.New(fault.Invalid, "quota.lend", from, "%w", err)
	}
	q.Node = from
	a, err := l.lend(ctx, o, q)
	if err != nil {
		return nil, err
	}
	return json.Marshal(a)
}

// lend answers one question, as the owner that o is: a node that was replaced as owner and has not noticed must not lend.
func (l *lender) lend(ctx context.Context, o *cluster.Owner, q Ask) (a Answer, err error) {
	if len(q.Boot) > namesMax || len(q.Wants) > quota.TermsMax*(quota.ClassesMax+1) {
		return a, fault.New(fault.Invalid, "quota.lend", q.Node, "too many accounts, or a name too long")
	}
	book, _, err := kind.Load(o, Key.ID)
	if err != nil {
		return a, err
	}
	ctx, cancel := context.WithTimeout(ctx, askWithin) // others wait for it
	defer cancel()
	used := l.countCaps(ctx, o, q)
	tally, leave, err := l.rounds.join(ctx, q.counts())
	if err != nil {
		return a, err
	}
	defer leave()
	c := make(chan error, 1)
	o.Confirm(func(err error) { c <- err })
	select {
	case err = <-c:
	case <-ctx.Done():
		err = fault.New(fault.Timeout, "quota.lend", "", "%w", context.Cause(ctx))
	}
	if err != nil {
		return a, err
	}
	l.inherit(ctx, o)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.owner != o || l.handed {
		return a, fault.New(fault.Fenced, "quota.lend", "", "another owner lends now")
	}
	now := l.mono()
	l.seq++
	a = Answer{Seq: o.Epoch()<<32 | l.seq, For: leaseFor}
	a.Shares = l.ledger.Grant(now, a.Seq, q, book.Terms, counted(book, tally), l.alive())
	a.Ceilings = l.caps.grant(now, q, book, used, l.alive())
	if book.Version != q.Knows || q.Has == 0 {
		a.Book = &book
	}
	return a, nil
}

// spent answers what tenants have used up of this minute.
func (l *lender) spent(_ context.Context, _ string, o *cluster.Owner, _ []byte) ([]byte, error) {
	all, err := l.spentHere(o)
	if err != nil {
		return nil, err
	}
	return json.Marshal(all)
}

func (l *lender) spentHere(o *cluster.Owner) (map[string]Spent, error) {
	book, _, err := kind.Load(o, Key.ID)
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.owner != o { // nobody has asked it yet
		return nil, nil
	}
	all := l.ledger.Spent(l.mono(), book.Terms)
	for tenant, s := range all {
		s.Unpriced = l.caps.unpriced(l.mono(), tenant)
		all[tenant] = s
	}
	return all, nil
}

func (l *lender) alive() map[string]string {
	all := map[string]string{}
	for _, p := range l.router.Alive() {
		all[p.Name] = p.Boot
	}
	if l.alone {
		clear(all) // nobody else has anything
	}
	return all
}

// counts tells whether the node would like what must be counted for it.
func (q *Ask) counts() bool {
	for _, w := range q.Wants {
		if w.Queue > 0 || w.Bytes > 0 {
			return true
		}
	}
	return false
}

// count asks all shards at once what is there; nil when one does not say.
func (l *lender) count() *taskactor.Tally {
	if l.failed > 0 && l.mono()-l.failed < failedFor {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), countWithin)
	defer cancel()
	all, errs := make([]map[string]int64, l.shards), make([]error, l.shards)
	var wg sync.WaitGroup
	for shard := range l.shards {
		wg.Go(func() {
			if all[shard], errs[shard] = l.counters(ctx, shard); errs[shard] != nil {
				cancel()
			}
		})
	}
	wg.Wait()
	if errors.Join(errs...) != nil {
		l.failed = l.mono()
		return nil
	}
	t := &taskactor.Tally{}
	for _, c := range all {
		t.Add(c)
	}
	return t
}

// counted is what those with quotas have; nil where nobody counted.
func counted(book Book, t *taskactor.Tally) map[string]Count {
	if t == nil {
		return nil
	}
	n := map[string]Count{}
	for whose := range book.Terms {
		of := t.Of(whose)
		n[whose] = Count{Tasks: int(of[task.Pending] + of[task.Running]), Bytes: int(t.Bytes[whose])}
	}
	return n
}
