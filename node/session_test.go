package node

import (
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/admin/apikey"
	"github.com/open-autoglm/autoglm/actors/admin/audit"
	"github.com/open-autoglm/autoglm/actors/admin/session"
	"github.com/open-autoglm/autoglm/node/access"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence"
)

// browse makes a request with the given headers, and returns the response with its body.
func (l *locked) browse(h http.Header, method, path, body string, status int) (*http.Response, string) {
	l.t.Helper()
	req, err := http.NewRequestWithContext(l.t.Context(), method, "http://"+l.n.HTTPAddr()+path, strings.NewReader(body))
	require.NoError(l.t, err)
	if h != nil {
		req.Header = h.Clone()
	}
	req.Header.Set("Content-Type", "application/json")
	res, err := http.DefaultClient.Do(req)
	require.NoError(l.t, err)
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	require.NoError(l.t, err)
	require.Equal(l.t, status, res.StatusCode, "%s %s: %s", method, path, b)
	return res, string(b)
}

// signIn returns the headers of a new session, and its cookie.
func (l *locked) signIn(before http.Header, key string) (http.Header, *http.Cookie) {
	l.t.Helper()
	res, text := l.browse(before, "POST", "/v1/session", `{"key":" `+key+` "}`, 200)
	var in wire.SignedIn
	require.NoError(l.t, json.Unmarshal([]byte(text), &in))
	c := res.Cookies()[0]
	require.NotContains(l.t, text+c.String(), key[20:])
	return http.Header{"Cookie": {c.Name + "=" + c.Value}, access.ProofHeader: {in.Proof}}, c
}

func TestABrowserSignsIn(t *testing.T) {
	l := bootLocked(t, nil)
	page, text := l.browse(nil, "GET", "/", "", 200)
	require.Contains(t, text, "assets/app.js")
	require.Contains(t, page.Header.Get("Content-Security-Policy"), "script-src 'self';")
	res, _ := l.browse(nil, "POST", "/v1/session", `{"key":"`+l.root[:20]+`"}`, 401)
	require.Empty(t, res.Cookies())

	key := l.key("acme", "submit")
	both, cookie := l.signIn(nil, key)
	require.True(t, cookie.HttpOnly)
	require.Equal(t, http.SameSiteStrictMode, cookie.SameSite)
	require.False(t, cookie.Secure, "the node has no TLS here")
	_, text = l.browse(both, "GET", "/v1/whoami", "", 200)
	require.Contains(t, text, `"role":"submit"`)
	l.browse(both, "POST", "/v1/tasks", `{"task_id":"a","prompt":"x"}`, 201)
	foreign := both.Clone()
	foreign.Set("Origin", "http://elsewhere.example")
	l.browse(foreign, "POST", "/v1/tasks", `{"prompt":"x"}`, 403)
	stream := both.Clone()
	stream.Set("Accept", "text/event-stream")
	_, text = l.browse(stream, "GET", "/v1/tasks/a/events", "", 200)
	require.Contains(t, text, "event: ")

	onlyCookie := http.Header{"Cookie": both["Cookie"]}
	l.browse(onlyCookie, "GET", "/v1/whoami", "", 401)
	l.ask(cookie.Value, "GET", "/v1/whoami", nil, 401)
	l.ask(both.Get(access.ProofHeader), "GET", "/v1/whoami", nil, 401)
	l.browse(nil, "POST", "/v1/session", `{"key":"`+cookie.Value+`"}`, 401)

	var ticket wire.Ticket
	_, text = l.browse(both, "GET", "/v1/session/ticket?path=/v1/session/ticket", "", 200)
	require.NoError(t, json.Unmarshal([]byte(text), &ticket))
	l.browse(onlyCookie, "GET", "/v1/session/ticket?path=/v1/tasks&ticket="+ticket.Ticket, "", 422) // A ticket gives no other ticket.

	_, text = l.browse(both, "GET", "/v1/session/ticket?path=/v1/tasks/a/events", "", 200)
	require.NoError(t, json.Unmarshal([]byte(text), &ticket))
	_, text = l.browse(onlyCookie, "GET", "/v1/tasks/a/events?after=0&ticket="+ticket.Ticket, "", 200)
	require.Contains(t, text, `"version":1`)

	replaced := both
	both, _ = l.signIn(replaced, key)
	operator, _ := l.signIn(nil, l.root)
	res, _ = l.browse(both, "DELETE", "/v1/session", "", 204)
	require.Negative(t, res.Cookies()[0].MaxAge)

	halt(t, l.n)
	var err error
	l.n, err = New(l.n.cfg, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	require.NoError(t, l.n.Start(t.Context()))
	l.browse(replaced, "GET", "/v1/whoami", "", 401)
	l.browse(both, "GET", "/v1/whoami", "", 401)
	l.browse(operator, "GET", "/v1/keys", "", 200)
}

func TestTheCookieOfAnOlderVersionIsRemoved(t *testing.T) {
	l := bootLocked(t, nil)
	for path, status := range map[string]int{"/": 200, "/v1/whoami": 401} {
		res, _ := l.browse(http.Header{"Cookie": {access.KeyCookie + "=" + l.root}}, "GET", path, "", status)
		require.Equal(t, access.KeyCookie, res.Cookies()[0].Name)
		require.Negative(t, res.Cookies()[0].MaxAge)
	}
}

func TestSignInsDoNotGrowTheStore(t *testing.T) {
	l := bootLocked(t, nil)
	first, _ := l.signIn(nil, l.root)
	for range session.PerKeyMax {
		l.signIn(nil, l.root)
	}
	l.browse(first, "GET", "/v1/whoami", "", 401)
	page, err := l.n.sys.Router.Rows(t.Context(), persistence.Key{Kind: session.KindName, ID: l.n.root.ID}, 0, 1000)
	require.NoError(t, err)
	require.EqualValues(t, session.PerKeyMax+1, page.Last)
	require.Less(t, len(page.Rows), session.PerKeyMax, "snapshots replace the older rows")
	require.Empty(t, l.ask(l.root, "GET", "/v1/audit", nil, 200)["entries"])
}

func TestTheAuditLogHasRefusedSignInsAndKeyNames(t *testing.T) {
	l := bootLocked(t, nil)
	revoked := l.key("acme", "read")
	id, _ := apikey.ID(revoked)
	l.ask(l.root, "POST", "/v1/keys/"+id+"/revoke", nil, 200)
	for _, by := range []string{id, l.n.root.ID, "nosuchkey234"} { // Older versions stored no name.
		old := audit.Entry{Tenant: "acme", By: by, Act: "old"}
		require.NoError(t, audit.New(l.n.sys.Router).Do(t.Context(), old, func() error { return nil }))
	}
	l.ask("", "POST", "/v1/session", map[string]any{"key": revoked}, 401)
	l.ask(revoked, "GET", "/v1/keys/"+revoked, nil, 401)
	const flood = 100
	for range flood {
		l.ask("", "POST", "/v1/session", map[string]any{"key": "my password"}, 401)
	}

	_, _, body := l.do(l.root, "GET", "/v1/audit?limit=1000", "", nil)
	require.NotContains(t, string(body), revoked[20:])
	require.NotContains(t, string(body)+l.log.String(), "my password")
	var log wire.Audit
	require.NoError(t, json.Unmarshal(body, &log))
	var got []string
	for _, e := range log.Entries {
		got = append(got, strings.Join([]string{e.By, e.ByName, e.Act, e.Object}, "|"))
	}
	require.Subset(t, got, []string{"unknown||refused|sign-in", id + "|acme read|refused|sign-in", l.n.root.ID + "|root|key.revoke|" + id,
		id + "|acme read|old|", l.n.root.ID + "|root|old|", "nosuchkey234||old|"})
	require.Less(t, len(got), flood/2)
}
