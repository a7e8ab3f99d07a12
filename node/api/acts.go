package api

import (
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/open-autoglm/autoglm/actors/admin/apikey"
	"github.com/open-autoglm/autoglm/node/access"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Limits of what one key does at a node that is written to the audit log: each act is an entry that is kept.
const (
	actsAtOnce      = 100 // of a key
	actsASecond     = 1   // then
	actsAdminAtOnce = 1000
	actsAdminSecond = 10
)

// acts counts what keys do that is written down. The zero value is ready.
type acts struct {
	mu sync.Mutex
	by map[string]*rate.Limiter // by key
}

// take counts one act of a caller, or refuses it. A node without keys has no limit.
func (a *acts) take(who access.Caller, now time.Time) error {
	if who.Open || who.Key == "" {
		return nil
	}
	burst, second := actsAtOnce, actsASecond
	if who.Role == apikey.Admin {
		burst, second = actsAdminAtOnce, actsAdminSecond
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.by == nil {
		a.by = map[string]*rate.Limiter{}
	}
	l := a.by[who.Key]
	if l == nil {
		if len(a.by) >= attemptersMax {
			for key, old := range a.by { // who did nothing lately has all its acts again anyway
				if old.TokensAt(now) >= float64(old.Burst()) {
					delete(a.by, key)
				}
			}
		}
		l = rate.NewLimiter(rate.Limit(second), burst)
		a.by[who.Key] = l
	}
	if l.AllowN(now, 1) {
		return nil
	}
	return fault.New(fault.Overloaded, "api.audit", "", "this API key made %d requests that are recorded in the audit log; the limit is now %d per second", burst, second).
		WithRemedy("try again later; submitting tasks is not limited by this")
}
