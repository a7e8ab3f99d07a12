package api

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/admin/apikey"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/access"
)

func TestWhatATenantMayHold(t *testing.T) {
	acme := access.Caller{Tenant: "acme", Role: apikey.Admin}
	for _, c := range []struct {
		name              string
		who               access.Caller
		max, others, want int64
	}{
		{"an open node", access.Caller{Tenant: tenant.Default, Role: apikey.Admin, Open: true}, 64, 60, 64},
		{"the operator", access.Caller{Tenant: tenant.Default, Role: apikey.Admin}, 64, 60, 64},
		{"the default tenant", access.Caller{Tenant: tenant.Default, Role: apikey.Submit}, 64, 0, 60},
		{"the default tenant of a small node", access.Caller{Tenant: tenant.Default, Role: apikey.Submit}, 2, 0, 2},
		{"a tenant alone", acme, 64, 0, 32},
		{"a tenant beside another one", acme, 64, 32, 16},
		{"a tenant of a small node", acme, 1, 0, 1},
		{"nobody known", access.Caller{}, 64, 0, 8},
		{"nobody known at a small node", access.Caller{}, 1, 0, 1},
	} {
		require.Equal(t, c.want, mostOf(c.who, c.max, c.others), c.name)
	}
}

// TestSlots: each tenant that comes finds room, and all that was taken comes back.
func TestSlots(t *testing.T) {
	s := newSlots("http.requests_max", 64)
	var release []func()
	for _, name := range []string{"a", "b", "c", "d", "e"} {
		got := 0
		for ; ; got++ {
			r, p := s.take(access.Caller{Tenant: name}, 1)
			if p != nil {
				require.Equal(t, "http.requests_max", p.Limit)
				require.Equal(t, 429, p.Status)
				break
			}
			release = append(release, r)
		}
		require.Positive(t, got, name)
	}
	_, p := s.take(access.Caller{Tenant: tenant.Default, Role: apikey.Admin}, s.max-s.used+1)
	require.NotNil(t, p, "over all")
	for _, r := range release {
		r()
		r()
	}
	require.Zero(t, s.used)
	require.Empty(t, s.held)
}
