package api

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/open-autoglm/autoglm/actors/admin/apikey"
	"github.com/open-autoglm/autoglm/actors/admin/audit"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/access"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Access is who may use the API.
type Access struct {
	Gate  *access.Gate
	Keys  *apikey.Keys
	Audit *audit.Log

	Sessions *access.Sessions // nil: browsers cannot sign in

	CallbackSecret func(tenant string) (string, error) // what a tenant's callbacks are signed with
}

// WithAccess asks clients for keys, as the gate says, and serves the routes of keys and of the audit log. Without it
// whoever reaches the server is the operator.
func WithAccess(a Access) Option { return func(s *Server) { s.access = a } }

// admit lets a request in for whom it comes from, and puts that into its context.
func (s *Server) admit(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		removeKeyCookie(w, r)
		need := access.NeedOf(r.Method, r.URL.Path)
		if need.Anyone {
			next.ServeHTTP(w, r)
			return
		}
		who, text := access.Caller{Tenant: tenant.Default, Role: apikey.Admin, Open: true}, access.Text(r.Header)
		var token access.Token
		if text == "" && s.hasSessions() {
			token = access.TokenOf(r)
		}
		var err error
		if token.ID != "" {
			who, err = s.access.Sessions.Who(r.Context(), token)
			if query := r.URL.Query(); query.Has(access.TicketParameter) { // Some routes refuse unknown parameters.
				query.Del(access.TicketParameter)
				r.URL.RawQuery = query.Encode()
			}
		} else if s.access.Gate != nil {
			r.Header.Del(access.ProofHeader) // Handlers see only a proof that was verified.
			who, err = s.access.Gate.Who(r.Context(), text)
			if err == nil && who.Open && forwarded(r) && !s.listedHost(r.Host) {
				err = fault.New(fault.Refused, "api.access", "", "a proxy forwarded this request, but a node without API keys accepts only requests from its own machine").
					WithRemedy("add the proxy's host name to http.allowed_hosts, so that clients need keys, or connect to the node directly")
			}
		}
		r.Header.Del("Authorization") // nobody behind this has any use for it
		r.Header.Del("X-Api-Key")
		r.Header.Del("Cookie")
		if err == nil {
			err = who.Allow(need)
		}
		s.attempted(r, who, need, err)
		limited := new(atomic.Bool)
		defer s.countLimited(w, who, limited)
		switch {
		case err == nil:
			ctx, cancel := context.WithCancelCause(context.WithValue(access.With(r.Context(), who), limitedKey{}, limited))
			defer cancel(nil)
			if token.ID != "" {
				defer s.access.Sessions.Attend(ctx, token, func() { cancel(errRevoked) })()
			} else if s.access.Gate != nil && !who.Open {
				defer s.access.Gate.Attend(ctx, text, func() { cancel(errRevoked) })()
			}
			in := r.WithContext(ctx)
			defer func() { r.Pattern = in.Pattern }() // which the mux finds, for metrics
			next.ServeHTTP(w, in)
			return
		case access.Unknown(err):
			w.Header().Set("WWW-Authenticate", `Bearer realm="autoglm"`)
			p := wire.NewProblem(http.StatusUnauthorized, fault.Refused, "", fault.Plain(err))
			err = p.With("", fault.RemedyOf(err))
		}
		s.refuse(w, r, err)
	})
}

type limitedKey struct{}

// isLimited notes that a limit or a quota refused a part of the request.
func isLimited(ctx context.Context, p *wire.Problem) {
	if limited, ok := ctx.Value(limitedKey{}).(*atomic.Bool); ok && (p.Status == http.StatusTooManyRequests || p.Over != "") {
		limited.Store(true)
	}
}

// countLimited counts a request that was refused for a limit, as a whole or in part, for the tenant that made it.
func (s *Server) countLimited(w http.ResponseWriter, who access.Caller, part *atomic.Bool) {
	rec, ok := w.(*recorder)
	if s.limited != nil && who.Tenant != "" && (part.Load() || ok && rec.status == http.StatusTooManyRequests) {
		s.limited(who.Tenant)
	}
}

// open tells whether who shows no key is let in.
func (s *Server) open() bool { return s.access.Gate == nil || s.access.Gate.Open() }

// errRevoked ends a request that goes on when its key has ended.
var errRevoked = errors.New("the API key of this request is no longer valid")

// audited does what an administrator asks for, and keeps that they did.
func (s *Server) audited(ctx context.Context, act, object, about, detail string, do func() error) error {
	if s.access.Audit == nil {
		return do()
	}
	who := access.From(ctx)
	if err := s.acts.take(who, time.Now()); err != nil {
		return err
	}
	e := auditEntry(ctx, who, act, object)
	e.Detail = detail
	if about != who.Tenant {
		e.About = about
	}
	return s.access.Audit.Do(ctx, e, do)
}

// auditEntry describes an action of a request.
func auditEntry(ctx context.Context, who access.Caller, act, object string) audit.Entry {
	e := audit.Entry{Tenant: who.Tenant, By: who.Key, ByName: who.Name, Remote: remote(ctx), Act: act,
		Object: apikey.Redact(object), Request: apikey.Redact(requestID(ctx))}
	if who.Open {
		e.By = "anonymous"
	}
	return e
}
