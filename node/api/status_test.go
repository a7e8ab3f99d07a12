package api_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/admin/apikey"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/access"
	"github.com/open-autoglm/autoglm/node/api"
	"github.com/open-autoglm/autoglm/node/api/apitest"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

// withEngines is a node with two engines at addresses of its own network.
type withEngines struct{ *apitest.Fake }

func (w withEngines) Status(ctx context.Context) api.Status {
	st := w.Fake.Status(ctx)
	st.Engines = []api.EngineStatus{
		{Name: "gpu-1.internal:8000", Models: []string{"glm", "glm-air"}, Healthy: true, Limit: 16, InFlight: 3, Answered: 1000},
		{Name: "gpu-2.internal:8000", Models: []string{"glm", "old"}, Reason: "dial tcp 192.0.2.7:8000: connection refused", Failed: 7},
	}
	return st
}

func TestTenantsSeeOnlyTheModelsOfEngines(t *testing.T) {
	opt, keys := keyed(t, access.Caller{Tenant: "acme", Role: apikey.Submit}, access.Caller{Tenant: tenant.Default, Role: apikey.Admin})
	svc := withEngines{apitest.New()}
	base := apitest.Serve(t, svc, opt)
	r := send(t, "GET", base+"/v1/status", "", keys[0])
	require.NotContains(t, string(r.body), "internal")
	require.NotContains(t, string(r.body), "192.0.2.7")
	require.Equal(t, []wire.Engine{
		{Name: "glm", Models: []string{"glm"}, Endpoints: []string{}, Healthy: true},
		{Name: "glm-air", Models: []string{"glm-air"}, Endpoints: []string{}, Healthy: true},
		{Name: "old", Models: []string{"old"}, Endpoints: []string{}},
	}, decode[wire.Status](t, r.body).Engines)

	open := api.WithAccess(api.Access{Gate: access.New(true, apikey.Root{}, keysOf{}, time.Now)})
	for _, whole := range []reply{send(t, "GET", base+"/v1/status", "", keys[1]), send(t, "GET", apitest.Serve(t, svc, open)+"/v1/status", "")} {
		engines := decode[wire.Status](t, whole.body).Engines
		require.Len(t, engines, 2)
		require.EqualValues(t, 1000, engines[0].Answered)
	}
}
