package api

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/node/access"
)

const (
	// looksMax is how many requests of one tenant that read much, explanations and summaries of failed tasks, a node answers at once. What one of them
	// reads has limits of its own.
	looksMax = 4

	listsMax  = 4                // filtered lists of one tenant that a node reads at once
	listsWait = 30 * time.Second // of one more for its turn

	tablesMax  = 4                // previews of tables and contents of batches that a node sends to one tenant at once
	tablesWait = 30 * time.Second // of one more for its turn
)

// look lets a request that reads much begin, or refuses it: 429, with Retry-After. leave ends it.
func (s *Server) look(ctx context.Context) (leave func(), err error) {
	leave, err = s.costly.begin(ctx, looksMax, 0)
	if errors.Is(err, errCrowded) {
		err = overloaded("the number of summaries and explanations of one tenant", looksMax).With("looksMax", "wait for Retry-After, and send one request at a time")
	}
	return withMemory(ctx, leave, err)
}

// filter lets a request for a filtered list begin at its turn; leave ends it. within bounds the wait of one that is in a hurry, unless it is 0.
func (s *Server) filter(ctx context.Context, within time.Duration) (leave func(), err error) {
	wait := listsWait
	if within > 0 {
		wait = min(wait, within)
	}
	leave, err = s.lists.begin(ctx, listsMax, wait)
	if errors.Is(err, errCrowded) {
		err = overloaded("the number of filtered lists of one tenant", listsMax).With("listsMax", "request one filtered list at a time")
	}
	return leave, err
}

// table lets a request that reads a table begin at its turn; leave ends it.
func (s *Server) table(ctx context.Context) (leave func(), err error) {
	leave, err = s.tables.begin(ctx, tablesMax, tablesWait)
	if errors.Is(err, errCrowded) {
		err = overloaded("the number of tables that one tenant reads at once", tablesMax).With("tablesMax", "read fewer tables at once")
	}
	return withMemory(ctx, leave, err)
}

// withMemory reserves the memory of a read for a request that has got its turn, unless err is set.
func withMemory(ctx context.Context, leave func(), err error) (func(), error) {
	if err != nil {
		return nil, err
	}
	if err := reserveRead(ctx, listsWait); err != nil {
		leave()
		return nil, err
	}
	return leave, nil
}

var errCrowded = errors.New("the tenant has too many requests of this kind")

// crowds bounds how many requests of a kind each tenant has at once. The zero value is ready.
type crowds struct {
	mu sync.Mutex
	by map[string]*crowd // tenants with requests that run or wait
}

type crowd struct {
	places chan struct{}
	users  int // requests that run or wait
}

// begin takes one of a tenant's places, or waits for one; leave gives it back. After the wait it returns errCrowded.
func (c *crowds) begin(ctx context.Context, most int, wait time.Duration) (leave func(), err error) {
	whose := access.From(ctx).Tenant
	c.mu.Lock()
	of := c.by[whose]
	if of == nil {
		if c.by == nil {
			c.by = map[string]*crowd{}
		}
		of = &crowd{places: make(chan struct{}, most)}
		c.by[whose] = of
	}
	of.users++
	c.mu.Unlock()
	gone := func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if of.users--; of.users == 0 {
			delete(c.by, whose)
		}
	}
	leave = func() { <-of.places; gone() }
	select {
	case of.places <- struct{}{}: // also where there is no time to wait
		return leave, nil
	default:
	}
	late := time.NewTimer(wait)
	defer late.Stop()
	select {
	case of.places <- struct{}{}:
		return leave, nil
	case <-ctx.Done():
		err = ctx.Err()
	case <-late.C:
		err = errCrowded
	}
	gone()
	return nil, err
}
