package access

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/admin/apikey"
	"github.com/open-autoglm/autoglm/actors/admin/session"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// memoryStore is a SessionStore. Get fails with err, and waits for blocked, if these are set.
type memoryStore struct {
	sessions sync.Map
	err      error
	blocked  chan struct{}
}

func (m *memoryStore) Add(_ context.Context, keyID string, s session.Session) error {
	m.sessions.Store(keyID+s.ID, s)
	return nil
}

func (m *memoryStore) Remove(_ context.Context, keyID, id string) error {
	m.sessions.Delete(keyID + id)
	return nil
}

func (m *memoryStore) Get(_ context.Context, keyID, id string) (session.Session, error) {
	if m.blocked != nil {
		<-m.blocked
	}
	s, ok := m.sessions.Load(keyID + id)
	switch {
	case m.err != nil:
		return session.Session{}, m.err
	case !ok:
		return session.Session{}, fault.New(fault.NotFound, "test", id, "no such session")
	}
	return s.(session.Session), nil
}

// signedIn is a session that was created at node, and a second node with the same store.
type signedIn struct {
	keys        *shelf
	store       *memoryStore
	node, other *Sessions
	key         string
	token       Token
}

func signIn(t *testing.T) *signedIn {
	t.Helper()
	s := &signedIn{keys: &shelf{keys: map[string]apikey.Key{}}, store: &memoryStore{}}
	s.key = s.keys.put(t, apikey.Key{Tenant: "acme", Role: apikey.Read})
	s.node = NewSessions(New(false, apikey.Root{}, s.keys, time.Now), s.store)
	s.other = NewSessions(New(false, apikey.Root{}, s.keys, time.Now), s.store)
	var err error
	s.token, err = s.node.SignIn(t.Context(), s.key)
	require.NoError(t, err)
	return s
}

func (s *signedIn) changeKey(change func(*apikey.Key)) {
	s.keys.mu.Lock()
	defer s.keys.mu.Unlock()
	k := s.keys.keys[s.token.keyID()]
	change(&k)
	s.keys.keys[k.ID] = k
}

func TestASessionNeedsBothParts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := signIn(t)
		second, err := s.node.SignIn(t.Context(), s.key)
		require.NoError(t, err)
		cookie, ticket := s.token.Cookie, s.node.Ticket(s.token, "/file")
		accepted := func(method, target, cookie, proof string) bool {
			r := httptest.NewRequest(method, target, nil)
			r.AddCookie(&http.Cookie{Name: s.token.CookieName(), Value: cookie})
			r.Header.Set(ProofHeader, proof)
			_, err := s.other.Who(t.Context(), TokenOf(r))
			require.True(t, err == nil || Unknown(err), "%v", err)
			return err == nil
		}
		for range 2 { // The second round finds the session in the node's memory.
			require.False(t, accepted("GET", "/file", cookie, ""))
			require.False(t, accepted("GET", "/file", "", s.token.Proof))
			require.False(t, accepted("GET", "/file", cookie, s.token.ID))
			require.False(t, accepted("GET", "/file", cookie, second.Proof))
			require.False(t, accepted("GET", "/file", second.Cookie, s.token.Proof))
			require.False(t, accepted("GET", "/file?ticket="+ticket, "", ""))
			require.False(t, accepted("GET", "/file?ticket="+s.token.ID, cookie, ""))
			require.False(t, accepted("GET", "/other?ticket="+ticket, cookie, ""))
			require.False(t, accepted("DELETE", "/file?ticket="+ticket, cookie, ""))
			require.False(t, accepted("GET", "/file?ticket="+strings.Replace(ticket, ".", ".1", 1), cookie, ""), "a later expiry")
			require.True(t, accepted("GET", "/file?ticket="+ticket, cookie, ""))
			require.True(t, accepted("POST", "/file", cookie, s.token.Proof))
		}
		time.Sleep(ticketAge)
		require.False(t, accepted("GET", "/file?ticket="+ticket, cookie, ""))
	})
}

func TestASessionAndItsStreamsEnd(t *testing.T) {
	for name, end := range map[string]func(*testing.T, *signedIn){
		"sign-out": func(t *testing.T, s *signedIn) { require.NoError(t, s.node.SignOut(t.Context(), s.token)) },
		"expiry":   func(*testing.T, *signedIn) { time.Sleep(SessionAge) },
		"revocation": func(_ *testing.T, s *signedIn) {
			s.changeKey(func(k *apikey.Key) { k.RevokedAt = time.Now() })
			time.Sleep(believed)
		},
		"rotation": func(_ *testing.T, s *signedIn) {
			s.changeKey(func(k *apikey.Key) { k.Hash = apikey.Hash("another secret") })
			time.Sleep(believed)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := signIn(t)
				var gone atomic.Bool
				defer s.other.Attend(t.Context(), s.token, func() { gone.Store(true) })()
				time.Sleep(3 * believed)
				who, err := s.other.Who(t.Context(), s.token)
				require.NoError(t, err)
				require.Equal(t, "acme", who.Tenant)
				require.False(t, gone.Load())

				end(t, s)
				_, err = s.other.Who(t.Context(), s.token)
				require.True(t, Unknown(err), "%v", err)
				time.Sleep(2 * believed)
				require.True(t, gone.Load())
			})
		})
	}
}

func TestASessionOutlastsAFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := signIn(t)
		_, err := s.node.Who(t.Context(), s.token)
		require.NoError(t, err)
		s.store.err = fault.New(fault.Unavailable, "test", "", "no owner")
		_, err = s.node.Who(t.Context(), s.token)
		require.NoError(t, err)
		time.Sleep(atMost)
		_, err = s.node.Who(t.Context(), s.token)
		require.Equal(t, fault.Unavailable, fault.KindOf(err))
	})
}

func TestReadsForUnknownSessionsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := signIn(t)
		s.store.blocked = make(chan struct{})
		defer close(s.store.blocked)
		unknown := Token{ID: "x", Cookie: s.token.Cookie, Proof: "x.y"}
		for range looksMax {
			go func() { _, _ = s.node.Who(t.Context(), unknown) }()
		}
		synctest.Wait()
		_, err := s.node.Who(t.Context(), unknown)
		require.Equal(t, fault.Overloaded, fault.KindOf(err))
	})
}
