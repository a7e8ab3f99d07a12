package api

import (
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/open-autoglm/autoglm/node/access"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// sessionRoutes registers the routes with which the dashboard signs in and out.
func (s *Server) sessionRoutes(api huma.API) {
	tags := []string{"access"}
	huma.Register(api, huma.Operation{OperationID: "sign-in", Method: "POST", Path: "/v1/session", Tags: tags, Summary: "Sign a browser in",
		Description: "Creates a session for 7 days. Its requests need the cookie of the response, and the proof in the header " +
			access.ProofHeader + ". Programs send the key with each request instead.",
		Errors: []int{401, 409, 422, 429, 503}}, s.signIn)
	huma.Register(api, huma.Operation{OperationID: "sign-out", Method: "DELETE", Path: "/v1/session", Tags: tags,
		Summary: "Sign a browser out", Description: "Ends the session of the request's cookie and proof on all nodes.",
		DefaultStatus: http.StatusNoContent, Errors: []int{429, 503}}, s.signOut)
	huma.Register(api, huma.Operation{OperationID: "download-ticket", Method: "GET", Path: "/v1/session/ticket", Tags: tags,
		Summary: "Get a ticket for a download link",
		Description: "For 5 minutes, a GET request for the path can have the ticket in the query parameter " + access.TicketParameter +
			" instead of the session's proof. It still needs the cookie.",
		Errors: []int{422}}, s.ticket)
}

// Session has what a request says about its session. It is exported because huma ignores other
// embedded structs.
type Session struct {
	secure bool // The browser uses HTTPS.
	token  access.Token
}

// Resolve implements huma.Resolver.
func (x *Session) Resolve(c huma.Context) []error {
	r, _ := humago.Unwrap(c)
	x.secure = c.TLS() != nil || strings.EqualFold(c.Header("X-Forwarded-Proto"), "https")
	x.token = access.TokenOf(r)
	return nil
}

type signInInput struct {
	Session
	Body wire.SignIn
}

type signInOutput struct {
	SetCookie []string `header:"Set-Cookie"`
	Cache     string   `header:"Cache-Control"`
	Body      wire.SignedIn
}

// signIn exchanges a valid key for a session, which replaces the session of the request. A node
// that requires no keys creates no session.
func (s *Server) signIn(ctx context.Context, in *signInInput) (*signInOutput, error) {
	key := strings.TrimSpace(in.Body.Key)
	who := access.From(ctx)
	var err error
	if s.access.Gate != nil {
		who, err = s.access.Gate.Who(ctx, key)
	}
	if access.Unknown(err) {
		s.refused(ctx, who, "sign-in", err)
		err = wire.NewProblem(http.StatusUnauthorized, fault.Refused, "key", fault.Plain(err)).With("", fault.RemedyOf(err))
	}
	if err != nil {
		return nil, s.problem(ctx, err)
	}
	out := &signInOutput{Cache: "no-store", Body: wire.SignedIn{Caller: callerOf(who)}}
	if !s.hasSessions() {
		return out, nil
	}
	if err := s.access.Sessions.SignOut(ctx, in.token); err != nil {
		return nil, s.problem(ctx, err)
	}
	token, err := s.access.Sessions.SignIn(ctx, key)
	if err != nil {
		return nil, s.problem(ctx, err)
	}
	out.SetCookie = append([]string{cookie(token.CookieName(), token.Cookie, access.SessionAge, in.secure)}, in.removedCookies()...)
	out.Body.Proof = token.Proof
	return out, nil
}

type signOutOutput struct {
	SetCookie []string `header:"Set-Cookie"`
}

func (s *Server) signOut(ctx context.Context, in *struct{ Session }) (*signOutOutput, error) {
	if s.hasSessions() {
		if err := s.access.Sessions.SignOut(ctx, in.token); err != nil {
			return nil, s.problem(ctx, err)
		}
	}
	return &signOutOutput{SetCookie: in.removedCookies()}, nil
}

type ticketInput struct {
	Session
	Path string `query:"path" required:"true" maxLength:"1024" example:"/v1/batches/ID/content" doc:"Path of the download, without a query."`
}

type ticketOutput struct {
	Cache string `header:"Cache-Control"`
	Body  wire.Ticket
}

func (s *Server) ticket(ctx context.Context, in *ticketInput) (*ticketOutput, error) {
	if !s.hasSessions() || in.token.Proof == "" {
		return nil, s.problem(ctx, invalid(access.ProofHeader, "is missing: only sessions need tickets; send your key with the download"))
	}
	return &ticketOutput{Cache: "no-store", Body: wire.Ticket{Ticket: s.access.Sessions.Ticket(in.token, in.Path)}}, nil
}

// hasSessions reports whether browsers sign in at this node.
func (s *Server) hasSessions() bool { return !s.open() && s.access.Sessions != nil }

// removedCookies returns the Set-Cookie header that removes the request's session cookie, if any.
func (x *Session) removedCookies() []string {
	if x.token.Cookie == "" {
		return nil
	}
	return []string{cookie(x.token.CookieName(), "", -time.Second, x.secure)}
}

// removeKeyCookie makes a browser delete the cookie in which an older version stored the API key.
func removeKeyCookie(w http.ResponseWriter, r *http.Request) {
	if _, err := r.Cookie(access.KeyCookie); err == nil {
		w.Header().Add("Set-Cookie", cookie(access.KeyCookie, "", -time.Second, false))
	}
}

// cookie returns a Set-Cookie header. A negative age deletes the cookie.
func cookie(name, value string, age time.Duration, secure bool) string {
	c := http.Cookie{Name: name, Value: value, Path: "/", MaxAge: int(age / time.Second), HttpOnly: true,
		SameSite: http.SameSiteStrictMode, Secure: secure}
	return c.String()
}
