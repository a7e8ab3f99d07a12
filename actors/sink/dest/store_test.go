package dest

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// Of the stores in tests. No name is looked up: see store.reach.
const (
	storeHost   = "example.com"
	storeKey    = "KEY"
	storeSecret = "s3cr3t-and-long"
)

// store is an S3-compatible server behind TLS that recomputes each signature from what it received.
type store struct {
	*httptest.Server
	front func(h http.Header)                                      // what a front end changes before the signature is verified; nil: nothing
	rule  func(r *http.Request, bucket string, body []byte) string // what this service refuses, as "STATUS CODE"; "" when it accepts

	retains bool // no object can be written again

	mu      sync.Mutex
	objects map[string]string // by BUCKET/KEY
	refused []string          // as rule says it
}

func newStore(t *testing.T, front func(http.Header), rule func(*http.Request, string, []byte) string) *store {
	s := &store{front: front, rule: rule, objects: map[string]string{}}
	s.Server = httptest.NewTLSServer(s)
	t.Cleanup(s.Close)
	return s
}

// reach makes a client trust the store, and find it by every name.
func (s *store) reach(tr *http.Transport) {
	tr.TLSClientConfig = s.Client().Transport.(*http.Transport).TLSClientConfig.Clone()
	tr.DialContext = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, s.Listener.Addr().String())
	}
}

func (s *store) client() *http.Client {
	tr := &http.Transport{}
	s.reach(tr)
	return &http.Client{Transport: tr}
}

func (s *store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return // the client is gone
	}
	if s.front != nil {
		s.front(r.Header)
	}
	bucket, virtual := strings.CutSuffix(r.Host, "."+storeHost)
	key := strings.TrimPrefix(r.URL.Path, "/")
	if !virtual {
		bucket, key, _ = strings.Cut(key, "/")
	}
	answer := s.rule(r, bucket, body)
	if answer == "" {
		answer = verify(r, body)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	name := bucket + "/" + key
	was, there := s.objects[name]
	switch {
	case answer == "" && r.Method == http.MethodHead && there:
		sum := md5.Sum([]byte(was))
		w.Header().Set("ETag", `"`+hex.EncodeToString(sum[:])+`"`)
		return
	case answer == "" && r.Method == http.MethodHead:
		answer = "404 NotFound"
	case answer == "" && there && s.retains:
		answer = "403 AccessDenied"
	case answer == "":
		s.objects[name] = string(body)
		return
	}
	s.refused = append(s.refused, answer)
	status, code, _ := strings.Cut(answer, " ")
	w.Header().Set("Content-Type", "application/xml")
	w.WriteHeader(map[string]int{"400": http.StatusBadRequest, "403": http.StatusForbidden, "404": http.StatusNotFound}[status])
	fmt.Fprintf(w, "<?xml version=\"1.0\" encoding=\"UTF-8\"?><Error><Code>%s</Code><Message>refused</Message></Error>", code)
}

// verify recomputes a request's signature of version 4.
func verify(r *http.Request, body []byte) string {
	fields := map[string]string{}
	for part := range strings.SplitSeq(strings.TrimPrefix(r.Header.Get("Authorization"), "AWS4-HMAC-SHA256 "), ",") {
		name, value, _ := strings.Cut(strings.TrimSpace(part), "=")
		fields[name] = value
	}
	id, scope, _ := strings.Cut(fields["Credential"], "/")
	day, rest, _ := strings.Cut(scope, "/")
	region, _, _ := strings.Cut(rest, "/")
	if id != storeKey || scope != day+"/"+region+"/s3/aws4_request" {
		return "403 InvalidAccessKeyId"
	}
	payload := r.Header.Get("X-Amz-Content-Sha256")
	if sum := sha256.Sum256(body); payload != "UNSIGNED-PAYLOAD" && payload != hex.EncodeToString(sum[:]) {
		return "400 XAmzContentSHA256Mismatch"
	}
	var headers strings.Builder
	for name := range strings.SplitSeq(fields["SignedHeaders"], ";") {
		value := strings.Join(r.Header.Values(name), ",")
		switch name {
		case "host":
			value = r.Host
		case "content-length":
			value = fmt.Sprint(r.ContentLength)
		}
		headers.WriteString(name + ":" + strings.TrimSpace(value) + "\n")
	}
	var query []string
	for name, values := range r.URL.Query() {
		for _, v := range values {
			query = append(query, escaped(name, false)+"="+escaped(v, false))
		}
	}
	slices.Sort(query)
	request := strings.Join([]string{r.Method, escaped(r.URL.Path, true), strings.Join(query, "&"), headers.String(), fields["SignedHeaders"], payload}, "\n")
	sum := sha256.Sum256([]byte(request))
	text := strings.Join([]string{"AWS4-HMAC-SHA256", r.Header.Get("X-Amz-Date"), scope, hex.EncodeToString(sum[:])}, "\n")
	key := []byte("AWS4" + storeSecret)
	for _, part := range []string{day, region, "s3", "aws4_request", text} {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(part))
		key = mac.Sum(nil)
	}
	if fields["Signature"] != hex.EncodeToString(key) {
		return "403 SignatureDoesNotMatch"
	}
	return ""
}

// escaped is s as signatures have it: all bytes but letters, digits, - . _ and ~ in hex, and in a path the slashes.
func escaped(s string, path bool) string {
	var b strings.Builder
	for _, c := range []byte(s) {
		if c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || strings.IndexByte("-._~", c) >= 0 || path && c == '/' {
			b.WriteByte(c)
		} else {
			fmt.Fprintf(&b, "%%%02X", c)
		}
	}
	return b.String()
}

// unchunked is what neither Google nor Alibaba takes: a body in signed pieces, or with a checksum behind it.
func unchunked(r *http.Request) string {
	if strings.Contains(r.Header.Get("Content-Encoding"), "aws-chunked") || r.Header.Get("X-Amz-Trailer") != "" {
		return "400 InvalidArgument"
	}
	return ""
}

// google's front end adds to Accept-Encoding.
func google(t *testing.T) *store {
	return newStore(t, func(h http.Header) {
		h.Set("Accept-Encoding", strings.TrimPrefix(h.Get("Accept-Encoding")+",gzip(gfe)", ","))
	},
		func(r *http.Request, _ string, _ []byte) string { return unchunked(r) })
}

// alibaba wants the bucket in the host's name.
func alibaba(t *testing.T) *store {
	return newStore(t, nil, func(r *http.Request, _ string, _ []byte) string {
		if r.Host == storeHost {
			return "403 " + codeOSS
		}
		return unchunked(r)
	})
}

// locked is Amazon's with Object Lock on all buckets: an object needs a checksum of its own besides the signature.
func locked(t *testing.T) *store {
	return newStore(t, nil, func(r *http.Request, _ string, body []byte) string {
		sum, given := md5.Sum(body), r.Header.Get("Content-Md5")
		if given != "" && given != base64.StdEncoding.EncodeToString(sum[:]) {
			return "400 BadDigest"
		}
		for name := range r.Header {
			if strings.HasPrefix(name, "X-Amz-Checksum-") {
				given = cmp.Or(given, name)
			}
		}
		if given == "" && r.Method == http.MethodPut {
			return "400 InvalidRequest"
		}
		return ""
	})
}

func TestEscaped(t *testing.T) {
	require.Equal(t, "/a%20b/%C3%BC~%2B", escaped("/a b/ü~+", true))
	require.Equal(t, "%2F", escaped("/", false))
	u, err := url.Parse("https://h/a%20b")
	require.NoError(t, err)
	require.Equal(t, u.EscapedPath(), escaped(u.Path, true))
}
