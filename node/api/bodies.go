package api

import (
	"bytes"
	"context"
	"io"
	"math"
	"mime"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/open-autoglm/autoglm/node/access"
)

const (
	headMax   = 64 << 10  // bytes that are read of a body to learn whether it is small, where its length is not said
	stakeStep = 16 << 10  // bytes that a stream takes of http.bodies_max at once
	lineSmall = 256 << 10 // bytes of a line that a stream may read before it takes anything
)

// bodiesMax returns http.bodies_max, or more where a tenant could otherwise never send the largest body or line.
func bodiesMax(l Limits) int64 {
	return max(l.BodiesMax, 2*(min(max(l.BodyMax, int64(l.LineMax)), math.MaxInt64/4)+lineSmall))
}

type parsedKey struct{}

// parsed tells that a request's body was read and decoded, where the request goes on for long.
func parsed(ctx context.Context) {
	if release, ok := ctx.Value(parsedKey{}).(func()); ok {
		release()
	}
}

// weigh lets a request with a body that is read as a whole begin once there is room for it in http.bodies_max. It waits for http.read_timeout at most.
func (s *Server) weigh(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Body == nil || r.Body == http.NoBody || streamed(r) || managesConfig(r) {
			next.ServeHTTP(w, r)
			return
		}
		who, in := access.From(r.Context()), *r
		size := weight(&in, min(s.limits().BodyMax, math.MaxInt64/4))
		if p, _ := s.bodies.add(who, size); p != nil {
			ctx, cancel := context.WithTimeout(r.Context(), s.limits().ReadTimeout)
			p = s.bodies.wait(who, size, ctx.Done(), s.closing)
			cancel()
			if p != nil {
				s.refuse(w, r, p)
				return
			}
		}
		release := sync.OnceFunc(func() { s.bodies.give(who, size) })
		defer release()
		out := in.WithContext(context.WithValue(r.Context(), parsedKey{}, release))
		defer func() { r.Pattern = out.Pattern }() // which the mux finds, for metrics
		next.ServeHTTP(w, out)
	})
}

// streamed tells whether a request's body is read piece by piece.
func streamed(r *http.Request) bool {
	switch path := r.URL.Path; {
	case path == "/v1/tasks":
		media, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
		return streamMedia(media)
	case path == "/v1/files", strings.HasPrefix(path, "/v1/uploads/") && strings.HasSuffix(path, "/parts"):
		return true
	}
	return false
}

// weight returns the bytes that a body may have when it is unpacked, most at most. Where the length is not said it reads the first ones.
func weight(r *http.Request, most int64) int64 {
	for _, name := range []string{"Content-Encoding", "Connect-Content-Encoding", "Grpc-Encoding"} {
		if v := r.Header.Get(name); v != "" && v != "identity" {
			return most
		}
	}
	if r.ContentLength >= 0 {
		return min(r.ContentLength, most)
	}
	head, _ := io.ReadAll(io.LimitReader(r.Body, headMax)) // who reads on finds the error
	r.Body = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(bytes.NewReader(head), r.Body), r.Body}
	if len(head) < headMax {
		return min(int64(len(head)), most)
	}
	return most
}

// stake is what a stream has of http.bodies_max: the lines that were read and are not submitted yet. All but done is for the goroutine that reads.
type stake struct {
	all     *slots
	who     access.Caller
	ctx     context.Context
	closing <-chan struct{}
	free    int64        // bytes for the next lines
	held    atomic.Int64 // bytes, the free ones too
	partial int          // bytes read of the line that is read now
}

// need waits until n bytes are free.
func (k *stake) need(n int64) error {
	if k.free >= n {
		return nil
	}
	more := max(n-k.free, stakeStep)
	if p := k.all.wait(k.who, more, k.ctx.Done(), k.closing); p != nil {
		if err := k.ctx.Err(); err != nil {
			return err
		}
		return errClosing
	}
	k.held.Add(more)
	k.free += more
	return nil
}

// read takes room for the whole of a line of which more than lineSmall has come.
func (k *stake) read(n, lineMax int) error {
	if k.partial += n; k.partial <= lineSmall {
		return nil
	}
	return k.need(int64(lineMax))
}

// line takes room for a line that was read, until done.
func (k *stake) line(size int) error {
	k.partial = 0
	err := k.need(int64(size))
	if err == nil {
		k.free -= int64(size)
	}
	if k.free > 2*stakeStep {
		k.done(k.free)
		k.free = 0
	}
	return err
}

// done gives back n bytes.
func (k *stake) done(n int64) {
	k.held.Add(-n)
	k.all.give(k.who, n)
}

// end gives back all.
func (k *stake) end() { k.done(k.held.Load()) }
