package limits

import (
	"cmp"
	"context"
	"slices"
	"sync"
)

const listsDefault = 128 << 20

// Budget shares bytes of memory between tenants. The requests of a tenant wait in the order of
// their arrival, and the tenant that holds the fewest bytes goes first. It is safe for concurrent
// use.
type Budget struct {
	mu      sync.Mutex
	max     int64
	used    int64
	held    map[string]int64     // The key is the tenant.
	waiting map[string][]*waiter // The key is the tenant. No list is empty.
	arrived uint64
}

// Share returns how many of max bytes a tenant may hold while other tenants hold some.
type Share func(max, others int64) int64

type waiter struct {
	tenant  string
	bytes   int64
	share   Share
	number  uint64
	granted chan struct{}
}

// NewBudget returns a budget of max bytes. 0 means the default of ListsMax.
func NewBudget(max int64) *Budget {
	b := &Budget{held: map[string]int64{}, waiting: map[string][]*waiter{}}
	b.Resize(max)
	return b
}

// Resize replaces the size of the budget. Bytes that are held stay so.
func (b *Budget) Resize(max int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.max = cmp.Or(max, listsDefault)
	b.grant()
}

// Take waits until a tenant can have some more bytes, and takes them. It returns false if ctx ends
// first. A request that is larger than the share is granted when the tenant holds nothing, and one
// that is larger than the budget when nobody holds anything.
func (b *Budget) Take(ctx context.Context, tenant string, bytes int64, share Share) bool {
	w := &waiter{tenant: tenant, bytes: bytes, share: share, granted: make(chan struct{})}
	b.mu.Lock()
	b.arrived++
	w.number = b.arrived
	b.waiting[tenant] = append(b.waiting[tenant], w)
	b.grant()
	b.mu.Unlock()
	select {
	case <-w.granted:
		return true
	case <-ctx.Done():
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	at := slices.Index(b.waiting[tenant], w)
	if at < 0 { // It was granted at the same time.
		return true
	}
	b.dequeue(tenant, at)
	b.grant()
	return false
}

// Adjust changes what a tenant holds without waiting. A negative number gives bytes back. A
// positive one is for memory that is in use already, and can exceed the budget.
func (b *Budget) Adjust(tenant string, bytes int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.add(tenant, bytes)
	b.grant()
}

// Stats returns the bytes that are held, and the number of requests that wait.
func (b *Budget) Stats() (used int64, waiting int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, queue := range b.waiting {
		waiting += len(queue)
	}
	return b.used, waiting
}

// grant serves waiting requests while there is room. The caller holds mu.
func (b *Budget) grant() {
	for {
		var next *waiter
		for tenant, queue := range b.waiting {
			w, held := queue[0], b.held[tenant]
			if held > 0 && held+w.bytes > w.share(b.max, b.used-held) {
				continue
			}
			if next == nil || cmp.Or(cmp.Compare(held, b.held[next.tenant]), cmp.Compare(w.number, next.number)) < 0 {
				next = w
			}
		}
		if next == nil || b.used > 0 && next.bytes > b.max-b.used {
			return
		}
		b.dequeue(next.tenant, 0)
		b.add(next.tenant, next.bytes)
		close(next.granted)
	}
}

func (b *Budget) add(tenant string, bytes int64) {
	b.used += bytes
	if b.held[tenant] += bytes; b.held[tenant] == 0 {
		delete(b.held, tenant)
	}
}

func (b *Budget) dequeue(tenant string, at int) {
	if b.waiting[tenant] = slices.Delete(b.waiting[tenant], at, at+1); len(b.waiting[tenant]) == 0 {
		delete(b.waiting, tenant)
	}
}
