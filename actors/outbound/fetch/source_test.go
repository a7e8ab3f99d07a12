package fetch

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/open-autoglm/autoglm/actors/outbound/backoff"
	"github.com/open-autoglm/autoglm/actors/outbound/egress"
	"github.com/open-autoglm/autoglm/actors/outbound/egress/egresstest"
	"github.com/open-autoglm/autoglm/cluster/ports"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// only127001 is a policy under which the test servers are the public internet, and 127.0.0.2 is not.
var only127001 = egress.Policy{Allow: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}}

func newFetcher(t *testing.T, o Options) *Fetcher {
	t.Helper()
	f, err := New(o)
	require.NoError(t, err)
	t.Cleanup(f.Close)
	return f
}

func serve(t *testing.T, h http.HandlerFunc) string {
	t.Helper()
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return s.URL
}

func fetch(t *testing.T, o Options, url string) (Data, error) {
	t.Helper()
	return newFetcher(t, o).Fetch(t.Context(), url)
}

func TestFetchText(t *testing.T) {
	const csv = "name,age\nÅsa,3\n"
	u := serve(t, func(w http.ResponseWriter, r *http.Request) {
		require.Equal(t, "Open-AutoGLM", r.UserAgent())
		require.Empty(t, r.Header.Get("Accept-Encoding"))
		w.Header().Set("Content-Type", "text/csv; charset=UTF-8")
		io.WriteString(w, csv)
	})
	d, err := fetch(t, Options{Egress: only127001}, u+"/x")
	require.NoError(t, err)
	sum := sha256.Sum256([]byte(csv))
	require.Equal(t, Data{Text: csv, MediaType: "text/csv", SHA256: hex.EncodeToString(sum[:]), Bytes: int64(len(csv))}, d)
}

// What the bytes are, whatever was said of them.
func TestFetchJudgesTheBytes(t *testing.T) {
	for _, c := range []struct {
		name, path, contentType, body string
		text, mediaType, err          string
	}{
		{"nothing said", "/x", "-", "hi", "hi", "text/plain", ""},
		{"nothing said, csv", "/x.CSV", "-", "a,b", "a,b", "text/csv", ""},
		{"some bytes, json", "/x.json", "application/octet-stream", "{}", "{}", "application/json", ""},
		{"empty", "/x", "text/plain", "", "", "text/plain", ""},
		{"json", "/x", "application/json", ` {"a": [1]} `, ` {"a": [1]} `, "application/json", ""},
		{"problem", "/x", "application/problem+json", `{}`, `{}`, "application/problem+json", ""},
		{"bad json", "/x", "application/json", "{\n\"a\": }\n", "", "", "not valid JSON: in line 2: unexpected character '}' (use a data_url"},
		{"two jsons", "/x", "application/json", "{}{}", "", "", "not valid JSON"},
		{"empty json", "/x", "application/json", "", "", "", "not valid JSON"},
		{"lines", "/x.jsonl", "-", "{}\n\n[1]\r\n", "{}\n\n[1]\r\n", "application/x-ndjson", ""},
		{"bad line", "/x", "application/x-ndjson", "{}\n{\n", "", "", "line 2 is not valid"},
		{"odd type", "/x", "text/x-odd; a=b; a=c", "hi", "", "", "content type"},
		{"bad parameter", "/x", "text/csv; header", "hi", "hi", "text/csv", ""},
		{"utf-8 mark", "/x", "application/json", "\xef\xbb\xbf{}", "{}", "application/json", ""},
		{"mark beats charset", "/x", "text/plain; charset=latin1", "\xef\xbb\xbfå", "å", "text/plain", ""},
		{"latin1", "/x", "text/plain; charset=ISO-8859-1", "caf\xe9", "café", "text/plain", ""},
		{"gbk", "/x", "text/plain; charset=gb2312", "\xc4\xe3\xba\xc3", "你好", "text/plain", ""},
		{"utf-16le", "/x", "text/csv", "\xff\xfea\x00,\x00\xe5\x00", "a,å", "text/csv", ""},
		{"utf-16be", "/x", "-", "\xfe\xff\x00a", "a", "text/plain", ""},
		{"utf-16 declared", "/x", "text/plain; charset=utf-16le", "a\x00", "a", "text/plain", ""},
		{"half a rune", "/x", "text/plain", "\xff\xfea", "", "", "not valid utf-16le"},
		{"bad gbk", "/x", "text/plain; charset=gbk", "\xff\xff", "", "", "not valid gbk"},
		{"utf-32", "/x", "text/plain", "\xff\xfe\x00\x00a\x00\x00\x00", "a", "text/plain", ""},
		{"utf-16 without a mark", "/x", "text/csv; charset=utf-8", "a\x00,\x00\xe5\x00", "a,å", "text/csv", ""},
		{"unknown charset", "/x", "text/plain; charset=klingon", "x", "", "", `charset=windows-1252 (others are`},
		{"latin1 unsaid", "/x", "text/plain", "caf\xe9", "", "", "not valid UTF-8"},
		{"zero byte", "/x", "text/plain", "a\x00b", "", "", "binary: a zero byte at 1"},
		{"png as text", "/x", "text/plain", "\x89PNG\r\n\x1a\n\x00\x00", "", "", "not text, but a PNG image"},
		{"png", "/x.png", "image/png", "\x89PNG", "", "", `content type "image/png" is not text`},
		{"pdf unsaid", "/x", "-", "%PDF-1.7\n1 0 obj\n", "", "", "not text, but a PDF document"},
		{"type nonsense", "/x", "///", "x", "", "", "content type"},
	} {
		t.Run(c.name, func(t *testing.T) {
			u := serve(t, func(w http.ResponseWriter, _ *http.Request) {
				w.Header()["Content-Type"] = []string{c.contentType}
				if c.contentType == "-" {
					w.Header()["Content-Type"] = nil
				}
				io.WriteString(w, c.body)
			})
			d, err := fetch(t, Options{Egress: only127001}, u+c.path)
			if c.err != "" {
				require.Equal(t, fault.Invalid, fault.KindOf(err), "%v", err)
				require.ErrorContains(t, err, c.err)
				return
			}
			require.NoError(t, err)
			require.Equal(t, c.text, d.Text)
			require.Equal(t, c.mediaType, d.MediaType)
			require.EqualValues(t, len(c.body), d.Bytes)
		})
	}
}

func TestFetchMapsStatus(t *testing.T) {
	for status, want := range map[int]fault.Kind{201: fault.Invalid, 204: fault.Invalid, 206: fault.Invalid, 302: fault.Invalid, 304: fault.Invalid,
		400: fault.Invalid, 401: fault.Refused, 403: fault.Refused, 404: fault.NotFound, 408: fault.Timeout, 410: fault.NotFound,
		429: fault.Overloaded, 500: fault.Unavailable, 502: fault.Unavailable, 503: fault.Unavailable} {
		u := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", "3")
			w.WriteHeader(status)
		})
		_, err := fetch(t, Options{Egress: only127001}, u)
		require.Equal(t, want, fault.KindOf(err), "%d: %v", status, err)
		if status == 429 {
			require.Equal(t, 3*time.Second, backoff.AskedBy(err))
		}
	}
}

func TestFetchRefusesURLs(t *testing.T) {
	f := newFetcher(t, Options{})
	port, heard := secretServer(t)
	for in, want := range map[string]fault.Kind{"": fault.Refused, "x": fault.Refused, "ftp://a/b": fault.Refused, "http://": fault.Invalid,
		fmt.Sprintf("http://2130706434:%d/", port): fault.Refused, "file:///etc/passwd": fault.Refused, "\x00": fault.Invalid, "data:text/plain,x": fault.Refused} {
		_, err := f.Fetch(t.Context(), in)
		require.Equal(t, want, fault.KindOf(err), "%q: %v", in, err)
	}
	require.Zero(t, heard.Load())
}

// secretServer is a server on 127.0.0.2, which only127001 forbids. It counts its connections.
func secretServer(t *testing.T) (port int, heard *atomic.Int32) {
	l, err := net.Listen("tcp", "127.0.0.2:0")
	require.NoError(t, err)
	heard = new(atomic.Int32)
	secret := &http.Server{Handler: http.NotFoundHandler(), ConnState: func(net.Conn, http.ConnState) { heard.Add(1) }}
	go secret.Serve(l)
	t.Cleanup(func() { secret.Close() })
	return l.Addr().(*net.TCPAddr).Port, heard
}

// TestFetchRefusesAddresses: package egress tests all the rules, so one forbidden address is enough here.
func TestFetchRefusesAddresses(t *testing.T) {
	port, heard := secretServer(t)
	for _, o := range []Options{{}, {Egress: only127001}} {
		for _, host := range []string{"127.0.0.2", "[::ffff:127.0.0.2]"} {
			_, err := fetch(t, o, fmt.Sprintf("http://%s:%d/", host, port))
			require.Equal(t, fault.Refused, fault.KindOf(err), "%s: %v", host, err)
		}
	}
	require.Zero(t, heard.Load())
}

// A server that may be reached sends us to one that may not, which does not hear of it.
func TestFetchRefusesRedirects(t *testing.T) {
	port, heard := secretServer(t)
	for _, to := range []string{fmt.Sprintf("http://127.0.0.2:%d/", port), fmt.Sprintf("http://[::ffff:127.0.0.2]:%d/", port),
		fmt.Sprintf("http://2130706434:%d/", port), fmt.Sprintf("http://0x7f000002:%d/", port), fmt.Sprintf("http://127.2:%d/", port),
		"file:///etc/passwd", fmt.Sprintf("gopher://127.0.0.2:%d/", port)} {
		u := serve(t, func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, to, http.StatusFound) })
		_, err := fetch(t, Options{Egress: only127001}, u)
		require.Equal(t, fault.Refused, fault.KindOf(err), "%s: %v", to, err)
	}
	require.Zero(t, heard.Load())
}

func TestFetchBoundsRedirects(t *testing.T) {
	u := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if n := len(r.URL.Path); n <= 4 { // "/" and three more
			http.Redirect(w, r, r.URL.Path+"x", http.StatusFound)
			return
		}
		io.WriteString(w, "done")
	})
	d, err := fetch(t, Options{Egress: only127001, RedirectsMax: 4}, u)
	require.NoError(t, err)
	require.Equal(t, "done", d.Text)
	for _, n := range []int{3, -1} {
		_, err = fetch(t, Options{Egress: only127001, RedirectsMax: n}, u)
		require.Equal(t, fault.Refused, fault.KindOf(err))
		require.ErrorContains(t, err, "redirects_max")
	}
}

func TestFetchRefusesADowngrade(t *testing.T) {
	plain := serve(t, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "x") })
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, plain, 302) }))
	s.Config.ErrorLog = log.New(io.Discard, "", 0) // it complains of the client that distrusts it
	s.StartTLS()
	t.Cleanup(s.Close)
	f := newFetcher(t, Options{Egress: only127001})
	f.client.Transport.(*http.Transport).TLSClientConfig = s.Client().Transport.(*http.Transport).TLSClientConfig
	_, err := f.Fetch(t.Context(), s.URL)
	require.Equal(t, fault.Refused, fault.KindOf(err))
	require.ErrorContains(t, err, "https redirects to http")

	_, err = fetch(t, Options{Egress: only127001}, s.URL) // a certificate nobody trusts
	require.Equal(t, fault.Unavailable, fault.KindOf(err))
}

// A name that is innocent when it is asked for first and internal when it is dialled.
func TestFetchSurvivesDNSRebinding(t *testing.T) {
	port, heard := secretServer(t)
	l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
	for range 100 {
		if err == nil {
			break
		}
		port, heard = secretServer(t) // another program has the first one's port on 127.0.0.1
		l, err = net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
	}
	require.NoError(t, err)
	innocent := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Connection", "close") // the next request resolves the name again
	})}
	go func() { _ = innocent.Serve(l) }()
	t.Cleanup(func() { innocent.Close() })
	p := only127001
	p.Resolver = egresstest.Resolver(netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("127.0.0.2"))
	f := newFetcher(t, Options{Egress: p})
	u := fmt.Sprintf("http://rebind.example.com:%d/", port)
	_, err = f.Fetch(t.Context(), u)
	require.NoError(t, err)
	for range 3 {
		_, err = f.Fetch(t.Context(), u)
		require.Equal(t, fault.Refused, fault.KindOf(err), "%v", err)
	}
	require.Zero(t, heard.Load())
}

func TestFetchBoundsBytes(t *testing.T) {
	endless := func(w http.ResponseWriter, r *http.Request) {
		for r.Context().Err() == nil { // no Content-Length
			if _, err := w.Write(bytes.Repeat([]byte("x"), 4096)); err != nil {
				return
			}
		}
	}
	promise := func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Length", "1000000000")
		w.WriteHeader(200)
	}
	bomb := func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Encoding", "gzip")
		z := gzip.NewWriter(w)
		z.Write(make([]byte, 10<<20))
		z.Close()
	}
	for name, c := range map[string]struct {
		h    http.HandlerFunc
		kind fault.Kind
		text string
	}{"endless": {endless, fault.TooLarge, "size_max) (split"}, "promise": {promise, fault.TooLarge, "size_max) (split"}, "bomb": {bomb, fault.Invalid, `content encoding "gzip"`}} {
		t.Run(name, func(t *testing.T) {
			_, err := fetch(t, Options{Egress: only127001, SizeMax: 1000}, serve(t, c.h))
			require.Equal(t, c.kind, fault.KindOf(err), "%v", err)
			require.ErrorContains(t, err, c.text)
		})
	}
	for size, ok := range map[int]bool{999: true, 1000: true, 1001: false} {
		u := serve(t, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, strings.Repeat("x", size)) })
		_, err := fetch(t, Options{Egress: only127001, SizeMax: 1000}, u)
		require.Equal(t, ok, err == nil, "%d: %v", size, err)
	}
}

func TestFetchBoundsTime(t *testing.T) {
	silent := func(w http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
	drip := func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, "x")
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	}
	for _, h := range []http.HandlerFunc{silent, drip} {
		u := serve(t, h)
		_, err := fetch(t, Options{Egress: only127001, Timeout: 20 * time.Millisecond}, u)
		require.Equal(t, fault.Timeout, fault.KindOf(err), "%v", err)
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		_, err = newFetcher(t, Options{Egress: only127001}).Fetch(ctx, u)
		require.Equal(t, fault.Timeout, fault.KindOf(err), "%v", err)
		cancel()
	}
}

func TestFetchUnavailable(t *testing.T) {
	cut := func(w http.ResponseWriter, _ *http.Request) {
		c, _, err := w.(http.Hijacker).Hijack()
		if err == nil {
			io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 99\r\n\r\nhalf")
			c.Close()
		}
	}
	_, err := fetch(t, Options{Egress: only127001}, serve(t, cut))
	require.Equal(t, fault.Unavailable, fault.KindOf(err), "%v", err)
	nobody, err := ports.Reserve("127.0.0.1:0")
	require.NoError(t, err)
	defer nobody.Close()
	_, err = fetch(t, Options{Egress: only127001}, "http://u:geheim@"+nobody.Addr())
	require.Equal(t, fault.Unavailable, fault.KindOf(err), "%v", err)
	require.NotContains(t, err.Error(), "geheim")
}
