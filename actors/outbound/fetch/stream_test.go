package fetch

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/outbound/egress"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func TestOpen(t *testing.T) {
	large := strings.Repeat("\x00x", SizeMax)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/login":
			_, _ = io.WriteString(w, "<!DOCTYPE html><title>Sign in</title>")
		case "/cut":
			w.Header().Set("Content-Length", "5000")
			_, _ = io.WriteString(w, large[:4000])
		case "/stalled":
			<-r.Context().Done()
		default:
			_, _ = io.WriteString(w, large)
		}
	}))
	defer server.Close()
	allowed, other := t.TempDir(), t.TempDir()
	for _, dir := range []string{allowed, other} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, "t"), []byte(large), 0o600))
	}
	read := func(o Options, url string) (string, error) {
		f, err := New(o)
		require.NoError(t, err)
		defer f.Close()
		body, err := f.Open(t.Context(), url)
		if err != nil {
			return "", err
		}
		defer body.Close()
		b, err := io.ReadAll(body)
		return string(b), err
	}
	o := Options{AllowedDirs: []string{allowed}, Egress: egress.Policy{Allow: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}}}
	for _, url := range []string{server.URL, "file://" + allowed + "/t"} {
		got, err := read(o, url)
		require.NoError(t, err)
		require.Len(t, got, len(large))
	}
	for url, want := range map[string]fault.Kind{server.URL + "/login": fault.Invalid, server.URL + "/cut": fault.Unavailable,
		"file://" + other + "/t": fault.Refused, "file://" + allowed + "/missing": fault.NotFound} {
		_, err := read(o, url)
		require.Equal(t, want, fault.KindOf(err), "%s: %v", url, err)
		require.NotErrorIs(t, err, io.ErrUnexpectedEOF)
	}
	_, err := read(Options{}, server.URL)
	require.Equal(t, fault.Refused, fault.KindOf(err))
	o.Timeout = time.Millisecond
	_, err = read(o, server.URL+"/stalled")
	require.ErrorContains(t, err, "no data arrived")
}
