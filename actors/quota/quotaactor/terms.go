package quotaactor

import (
	"strings"

	"github.com/open-autoglm/autoglm/actors/quota"
)

// account is one thing that is lent: a tenant's, or of one of its classes.
type account struct {
	Tenant string
	Class  string // Priorities; "" for all
}

func (a account) String() string { return a.Tenant + "/" + a.Class }

func parseAccount(s string) account {
	t, c, _ := strings.Cut(s, "/")
	return account{t, c}
}

// accountsOf returns the limits of a quota by account.
func accountsOf(s *quota.Terms) map[account]quota.Limits {
	all := map[account]quota.Limits{}
	if s.Hard != (quota.Limits{}) {
		all[account{Tenant: s.Tenant}] = s.Hard
	}
	for _, c := range s.Classes {
		all[account{s.Tenant, c.Priorities}] = quota.Limits{Running: c.Running, TokensPerMinute: c.TokensPerMinute}
	}
	return all
}

// works tells whether a node has tasks running, or would have some.
func works(s *quota.Terms, wants map[string]Want) bool {
	for a, limits := range accountsOf(s) {
		if w := wants[a.String()]; limits.Running > 0 && (w.More || w.Waits || w.Running > 0) {
			return true
		}
	}
	return false
}

// of returns the accounts that a task of a priority is charged to.
func of(s *quota.Terms, priority int) (as []account) {
	if s.Hard != (quota.Limits{}) {
		as = append(as, account{Tenant: s.Tenant})
	}
	for _, c := range s.Classes {
		if c.Has(priority) {
			as = append(as, account{s.Tenant, c.Priorities})
		}
	}
	return as
}
