package access

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/actors/admin/apikey"
	"github.com/open-autoglm/autoglm/actors/admin/session"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// A browser sends cookies to every port of a host. So a session has two secrets, and a request
// needs both:
//
//	cookie   autoglm_session_ID=KEYID.SECRET   scripts cannot read it
//	proof    Autoglm-Session: ID.SECRET        the page stores it for its own origin
//
// A link cannot send a header. A download has a ticket in its URL instead of the proof:
//
//	ticket   ?ticket=ID.EXPIRY.SIGNATURE       valid with the cookie, for GET of one path
const (
	ProofHeader     = "Autoglm-Session"
	TicketParameter = "ticket"
	// KeyCookie is the cookie in which older versions stored the API key. It is never accepted.
	KeyCookie = "autoglm_key"

	// SessionAge is the time after which a session expires.
	SessionAge = 7 * 24 * time.Hour

	cookiePrefix = "autoglm_session_" // The id follows, so nodes on one host use different cookies.
	ticketAge    = 5 * time.Minute
	writeWithin  = 5 * time.Second // for storing a sign-in or a sign-out
)

// ErrSession is returned for a session that is unknown, incomplete, expired or signed out.
var ErrSession = fault.New(fault.Refused, "access", "", "the session has ended or is not valid").WithRemedy("sign in again")

// Token is what a request presents of a session.
type Token struct {
	ID     string // of the session; empty if the request names none
	Cookie string
	Proof  string

	ticket string // in place of Proof
	path   string // for which the ticket must be signed
}

// TokenOf reads the token of a request.
func TokenOf(r *http.Request) Token {
	t := Token{Proof: r.Header.Get(ProofHeader)}
	named := t.Proof
	if named == "" && (r.Method == http.MethodGet || r.Method == http.MethodHead) {
		t.ticket, t.path = r.URL.Query().Get(TicketParameter), r.URL.Path
		named = t.ticket
	}
	t.ID, _, _ = strings.Cut(named, ".")
	if c, err := r.Cookie(t.CookieName()); err == nil {
		t.Cookie = c.Value
	}
	return t
}

// CookieName returns the name of the session's cookie.
func (t Token) CookieName() string { return cookiePrefix + t.ID }

func (t Token) keyID() string {
	id, _, _ := strings.Cut(t.Cookie, ".")
	return id
}

// matches reports whether the token has both parts of a session that has not expired.
func (t Token) matches(s *session.Session, now time.Time) bool {
	if !now.Before(s.ExpiresAt) || !equal(apikey.Hash(t.Cookie), s.CookieHash) {
		return false
	}
	if t.Proof != "" {
		return equal(apikey.Hash(t.Proof), s.ProofHash)
	}
	parts := strings.Split(t.ticket, ".")
	if len(parts) != 3 {
		return false
	}
	expiry, err := strconv.ParseInt(parts[1], 10, 64)
	return err == nil && now.Unix() < expiry && equal(t.ticket, signTicket(s.ID, s.ProofHash, t.path, expiry))
}

func signTicket(id, proofHash, path string, expiry int64) string {
	head := id + "." + strconv.FormatInt(expiry, 10) + "."
	mac := hmac.New(sha256.New, []byte(proofHash))
	mac.Write([]byte(head + path))
	return head + hex.EncodeToString(mac.Sum(nil))
}

func equal(a, b string) bool { return hmac.Equal([]byte(a), []byte(b)) }

// SessionStore stores the sessions of the cluster; *session.Store implements it.
type SessionStore interface {
	Add(ctx context.Context, keyID string, s session.Session) error
	Remove(ctx context.Context, keyID, id string) error
	Get(ctx context.Context, keyID, id string) (session.Session, error)
}

// Sessions signs browsers in and out, and identifies them. It is safe for concurrent use.
type Sessions struct {
	gate  *Gate
	store SessionStore
	reads chan struct{} // bounds the parallel reads for tokens that this node has not verified

	mu       sync.Mutex
	verified map[string]verifiedSession // by id; at most keptMax
}

// verifiedSession lets a session continue during a failover, when the store cannot be read.
type verifiedSession struct {
	session.Session
	at time.Time
}

// NewSessions returns the sessions for the keys of a gate.
func NewSessions(gate *Gate, store SessionStore) *Sessions {
	return &Sessions{gate: gate, store: store, reads: make(chan struct{}, looksMax), verified: map[string]verifiedSession{}}
}

// SignIn creates a session for a key that Gate.Who has accepted.
func (s *Sessions) SignIn(ctx context.Context, key string) (Token, error) {
	ctx, cancel := context.WithTimeout(ctx, writeWithin)
	defer cancel()
	keyID, _ := apikey.ID(key)
	id := rand.Text()
	t := Token{ID: id, Cookie: keyID + "." + rand.Text(), Proof: id + "." + rand.Text()}
	return t, s.store.Add(ctx, keyID, session.Session{ID: id, KeyHash: apikey.Hash(key), CookieHash: apikey.Hash(t.Cookie),
		ProofHash: apikey.Hash(t.Proof), ExpiresAt: s.gate.now().Add(SessionAge).UTC()})
}

// SignOut ends a session on all nodes. It ignores a token that is not valid.
func (s *Sessions) SignOut(ctx context.Context, t Token) error {
	ctx, cancel := context.WithTimeout(ctx, writeWithin)
	defer cancel()
	if _, err := s.verify(ctx, t); Unknown(err) {
		return nil
	} else if err != nil {
		return err
	}
	defer s.forget(t.ID)
	return s.store.Remove(ctx, t.keyID(), t.ID)
}

// Who identifies the caller by a session. Its errors are like those of Gate.Who.
func (s *Sessions) Who(ctx context.Context, t Token) (Caller, error) {
	found, err := s.verify(ctx, t)
	if err != nil {
		return Caller{}, err
	}
	return s.gate.known(ctx, t.keyID(), found.KeyHash)
}

// Ticket returns a ticket for one path. The token must have a proof that Who has accepted.
func (s *Sessions) Ticket(t Token, path string) string {
	return signTicket(t.ID, apikey.Hash(t.Proof), path, s.gate.now().Add(ticketAge).Unix())
}

// Attend calls gone when the session of an accepted request or its key has ended, until stop is
// called. The expiry of a ticket does not end a download that has begun.
func (s *Sessions) Attend(ctx context.Context, t Token, gone func()) (stop func()) {
	return attend(gone, func() bool {
		ctx, cancel := context.WithTimeout(ctx, lookWithin)
		defer cancel()
		found, err := s.store.Get(ctx, t.keyID(), t.ID)
		if err != nil {
			return fault.KindOf(err) == fault.NotFound
		}
		return !s.gate.now().Before(found.ExpiresAt) || s.gate.ended(ctx, t.keyID(), found.KeyHash)
	})
}

// verify returns the session of a token. It reads the store for each request, so that a sign-out
// applies on all nodes at once.
func (s *Sessions) verify(ctx context.Context, t Token) (session.Session, error) {
	now := s.gate.now()
	s.mu.Lock()
	last, seen := s.verified[t.ID]
	s.mu.Unlock()
	if t.keyID() == "" || seen && !t.matches(&last.Session, now) {
		return session.Session{}, ErrSession
	}
	found, err := s.read(ctx, t, seen)
	switch {
	case err == nil && t.matches(&found, now):
		s.remember(verifiedSession{found, now})
		return found, nil
	case err == nil, fault.KindOf(err) == fault.NotFound:
		s.forget(t.ID)
		return session.Session{}, ErrSession
	case seen && now.Sub(last.at) < atMost:
		return last.Session, nil
	}
	return session.Session{}, err
}

// read reads the session that a token names. Anybody can invent tokens, so such reads are bounded.
func (s *Sessions) read(ctx context.Context, t Token, seen bool) (session.Session, error) {
	if !seen {
		if !apikey.IsID(t.keyID()) {
			return session.Session{}, fault.New(fault.NotFound, "access", "", "no such key")
		}
		select {
		case s.reads <- struct{}{}:
			defer func() { <-s.reads }()
		default:
			return session.Session{}, fault.New(fault.Overloaded, "access", "", "%d unknown sessions are already being checked", looksMax)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, lookWithin)
	defer cancel()
	return s.store.Get(ctx, t.keyID(), t.ID)
}

func (s *Sessions) remember(v verifiedSession) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.verified) >= keptMax {
		clear(s.verified) // Sessions in use are read again at their next request.
	}
	s.verified[v.ID] = v
}

func (s *Sessions) forget(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.verified, id)
}
