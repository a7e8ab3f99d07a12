package api

import (
	"context"
	"net/http"
	"time"

	"github.com/open-autoglm/autoglm/node/access"
	"github.com/open-autoglm/autoglm/node/api/actorv1/actorv1connect"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Parts of http.lists_max that one request holds.
const (
	readBytes     = 8 << 20 // While it reads: a page, the tasks that are read ahead, and index rows.
	downloadBytes = 2 << 20 // While it sends a file: the chunks or lines that are read ahead.
)

// readRoute says how a route uses http.lists_max.
type readRoute struct {
	// own is set if the handler calls reserveRead itself, after it has waited for other limits.
	own bool
	// keep is the memory that the handler needs between two writes of the response.
	keep int64
}

// readRoutes has the patterns of the routes whose memory grows with the stored data.
var readRoutes = map[string]readRoute{
	"GET /v1/tasks":              {own: true},
	"GET /v1/tasks/count":        {own: true},
	"POST /v1/tasks/bulk":        {own: true},
	"GET /v1/tasks/{id}/explain": {own: true},
	"GET /v1/tasks/{id}/report":  {},
	"GET /v1/dead":               {own: true},
	"GET /v1/dead/summary":       {own: true},
	"GET /v1/find":               {own: true},
	"GET /v1/results":            {own: true},
	"GET /v1/usage":              {own: true},

	"GET /v1/files/{id}/table":     {own: true},
	"GET /v1/files/{id}/rows":      {own: true},
	"GET /v1/batches/{id}/content": {own: true, keep: readBytes},
	"GET /v1/batches/{id}/rows":    {own: true},
	"POST /v1/batches/{id}/cells":  {own: true},
	"POST /v1/files/{id}/estimate": {own: true},
	"POST /v1/files/{id}/prompts":  {own: true, keep: readBytes},
	"POST /v1/answers":             {own: true},
	"DELETE /v1/answers":           {own: true},
	"GET /v1/files/{id}/content":   {keep: downloadBytes},

	"GET /v1/collections":              {},
	"GET /v1/collections/{name}/files": {},
	"GET /v1/batches/{id}/evaluation":  {own: true},

	"GET /v1/files":     {},
	"GET /v1/batches":   {},
	"GET /v1/schedules": {},
	"GET /v1/recipes":   {},
	"GET /v1/sinks":     {},
	"GET /v1/sources":   {},
	"GET /v1/keys":      {},
	"GET /v1/audit":     {},
}

// errNoMemory is the refusal for http.lists_max.
var errNoMemory = wire.ProblemOf(fault.New(fault.Overloaded, "api.limit", "",
	"limit reached: other lists, results and downloads use the share of http.lists_max that this tenant can have")).
	With("http.lists_max", "try again later, send fewer requests at once, or increase http.lists_max")

// reservation is the part of http.lists_max that one request holds. Only the goroutine of the
// request uses it.
//
//	reserveRead: readBytes ─► Write: the size of the response ─► releaseRead, or the end: nothing
//
// A request never waits while it holds bytes, so requests cannot block each other for good.
type reservation struct {
	http.ResponseWriter
	server *Server
	who    access.Caller
	keep   int64
	held   int64
}

type reservationKey struct{}

// budgeted gives each request of readRoutes a reservation.
func (s *Server) budgeted(mux *http.ServeMux) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, pattern := mux.Handler(r)
		route, reads := readRoutes[pattern]
		if !reads && r.URL.Path != actorv1connect.ActorServiceListProcedure && r.URL.Path != actorv1connect.ActorServiceHistoryProcedure {
			mux.ServeHTTP(w, r)
			return
		}
		r.Pattern = pattern // The metrics read it from this request, not from the copy below.
		res := &reservation{ResponseWriter: w, server: s, who: access.From(r.Context()), keep: route.keep}
		defer res.set(0)
		ctx := context.WithValue(r.Context(), reservationKey{}, res)
		if !route.own {
			if err := reserveRead(ctx, listsWait); err != nil {
				s.refuse(w, r, err)
				return
			}
		}
		mux.ServeHTTP(res, r.WithContext(ctx))
	})
}

// reserveRead waits until the request of ctx may read one page. It does nothing for a request that
// has no reservation.
func reserveRead(ctx context.Context, wait time.Duration) error {
	res, ok := ctx.Value(reservationKey{}).(*reservation)
	if !ok {
		return nil
	}
	res.set(0)
	waiting, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	switch {
	case res.server.reads.Take(waiting, res.who.Tenant, readBytes, res.share):
		res.held = readBytes
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	}
	return errNoMemory
}

// releaseRead gives back what the request of ctx holds.
func releaseRead(ctx context.Context) {
	if res, ok := ctx.Value(reservationKey{}).(*reservation); ok {
		res.set(0)
	}
}

// share is mostOf, but the operator also leaves room for other tenants.
func (r *reservation) share(max, others int64) int64 {
	return mostOf(access.Caller{Tenant: r.who.Tenant, Open: r.who.Open}, max, others)
}

func (r *reservation) set(bytes int64) {
	if bytes != r.held {
		r.server.reads.Adjust(r.who.Tenant, bytes-r.held)
		r.held = bytes
	}
}

// Write holds only what the response needs while the client receives it, which can take long. That
// is twice its size, because the handler still has the values that it encoded.
func (r *reservation) Write(b []byte) (int, error) {
	r.set(max(r.keep, 2*int64(len(b))))
	return r.ResponseWriter.Write(b)
}

// Flush implements http.Flusher, which connect needs.
func (r *reservation) Flush() { _ = r.FlushError() }

// FlushError sends what was written.
func (r *reservation) FlushError() error { return http.NewResponseController(r.ResponseWriter).Flush() }

// Unwrap lets http.ResponseController reach the connection.
func (r *reservation) Unwrap() http.ResponseWriter { return r.ResponseWriter }
