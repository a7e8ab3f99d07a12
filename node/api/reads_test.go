package api_test

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/admin/apikey"
	"github.com/open-autoglm/autoglm/actors/admin/audit"
	"github.com/open-autoglm/autoglm/actors/collection/collectionactor"
	"github.com/open-autoglm/autoglm/actors/entity/resource/resourceactor"
	"github.com/open-autoglm/autoglm/actors/sink"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/actors/usage"
	"github.com/open-autoglm/autoglm/node/api"
	"github.com/open-autoglm/autoglm/node/api/apitest"
	"github.com/open-autoglm/autoglm/node/api/openai"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

// heldLists is a node on which the lists of the tenant acme take until the channel is closed.
type heldLists struct {
	api.Service
	release chan struct{}
	reading atomic.Int64
}

func (h *heldLists) Search(ctx context.Context, _ api.Query) (api.Page, error) {
	if tenant.From(ctx) == "acme" {
		h.reading.Add(1)
		<-h.release
	}
	return api.Page{}, nil
}

func TestListsWaitForTheirTenantsShare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s *api.Server
		svc := &heldLists{Service: apitest.New(), release: make(chan struct{})}
		keys, header := keyed(t, acmeReader, labReader)
		call := piped(t, svc, keys, capture(&s))
		var answers []*bufio.Reader
		for range 40 {
			_, in := call(get("/v1/tasks", header[0]))
			answers = append(answers, in)
			synctest.Wait()
		}
		require.EqualValues(t, 8, svc.reading.Load(), "half of 128 MiB, with 8 MiB for each")
		_, in := call(get("/v1/tasks", header[1]))
		require.Equal(t, http.StatusOK, statusOf(t, in), "another tenant does not wait")

		_, in = call(get("/v1/tasks?within=1s", header[0]))
		res, err := http.ReadResponse(in, nil)
		require.NoError(t, err)
		var p wire.Problem
		require.NoError(t, json.NewDecoder(res.Body).Decode(&p))
		require.Equal(t, []any{http.StatusTooManyRequests, "http.lists_max"}, []any{p.Status, p.Limit})

		close(svc.release)
		for _, in := range answers {
			require.Equal(t, http.StatusOK, statusOf(t, in))
		}
		synctest.Wait()
		used, waiting := s.ListsInUse()
		require.Zero(t, used)
		require.Zero(t, waiting)
	})
}

func TestSlowReadersOfResultsKeepTheirMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const results, budget = 12, 24 << 20
		svc := apitest.New()
		for i := range results {
			id := fmt.Sprint("t", i)
			require.NoError(t, svc.Submit(t.Context(), []*task.Spec{{ID: id, Prompt: "p"}})[0].Err)
			svc.Claim(id)
			svc.Answer(id, strings.Repeat("x", 256<<10))
		}
		var s *api.Server
		lim := api.DefaultLimits()
		lim.ListsMax = budget
		keys, header := keyed(t, acmeReader, labReader)
		call := piped(t, svc, keys, api.WithLimits(lim), capture(&s))
		var stalled []net.Conn
		for range 10 {
			c, _ := call(get("/v1/results", header[0]))
			stalled = append(stalled, c)
			synctest.Wait()
		}
		used, waiting := s.ListsInUse()
		require.Positive(t, used)
		require.LessOrEqual(t, used, int64(budget/2))
		require.Equal(t, 8, waiting, "two pages leave no room for a third read")

		_, in := call(get("/v1/results", header[1]))
		res, err := http.ReadResponse(in, nil)
		require.NoError(t, err)
		body, err := io.ReadAll(res.Body)
		require.NoError(t, err)
		require.Equal(t, results, strings.Count(string(body), "\n"), "another tenant gets all pages")

		for _, c := range stalled {
			require.NoError(t, c.Close())
		}
		synctest.Wait()
		used, waiting = s.ListsInUse()
		require.Zero(t, used)
		require.Zero(t, waiting)
	})
}

// TestReadRoutesExist keeps a renamed route from losing its limit.
func TestReadRoutesExist(t *testing.T) {
	keys := api.WithAccess(api.Access{Keys: &apikey.Keys{}, Audit: &audit.Log{}})
	s, err := api.New(apitest.New(), keys, api.WithSinks(busySinks{}), api.WithSources(struct{ api.Sources }{}),
		api.WithSchedules(struct{ api.Schedules }{}), api.WithRecipes(struct{ api.Recipes }{}),
		api.WithCollections(&collectionactor.Store{}),
		api.WithUsage(api.Usage{Report: func(context.Context, usage.Query) ([]usage.Row, error) { return nil, nil }}),
		api.WithOpenAI(openai.Deps{Files: struct{ openai.Files }{}, Batches: struct{ openai.Batches }{}}))
	require.NoError(t, err)
	doc := decode[struct{ Paths map[string]map[string]any }](t, s.OpenAPI())
	for pattern := range api.ReadRoutes {
		method, path, _ := strings.Cut(pattern, " ")
		require.Contains(t, doc.Paths[path], strings.ToLower(method), pattern)
	}
}

// busySinks has ten sinks on a node that never finds their lag.
type busySinks struct{ api.Sinks }

func (busySinks) List(context.Context, string) (all []resourceactor.Entry[sink.State], _ error) {
	for i := range 10 {
		def := &sink.Definition{Name: fmt.Sprint("s", i)}
		all = append(all, resourceactor.Entry[sink.State]{Tenant: tenant.Default, Name: def.Name, State: sink.State{Def: def}})
	}
	return all, nil
}

func (busySinks) Waiting(ctx context.Context, _ *sink.State) (time.Time, error) {
	<-ctx.Done()
	return time.Time{}, ctx.Err()
}

func TestSinksAreListedWithoutTheirLagOnABusyNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now() // This is the simulated clock.
		_, in := piped(t, apitest.New(), api.WithSinks(busySinks{}))(get("/v1/sinks"))
		res, err := http.ReadResponse(in, nil)
		require.NoError(t, err)
		var list wire.Sinks
		require.NoError(t, json.NewDecoder(res.Body).Decode(&list))
		require.Equal(t, 3*time.Second, time.Since(began), "the searches run in parallel")
		require.Len(t, list.Sinks, 10)
		for i, s := range list.Sinks {
			require.Equal(t, fmt.Sprint("s", i), s.Name)
			require.True(t, s.LagUnknown)
		}
	})
}
