package fetch

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net/url"
	"path"
	"time"

	"github.com/open-autoglm/autoglm/actors/outbound/egress"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Describe returns the file name in a URL, and the character set that the URL names.
func Describe(raw string) (name, charset string) {
	u, charset, err := egress.ParseURL(raw)
	if err != nil {
		return "", ""
	}
	return path.Base(u.Path), charset
}

// Open returns the bytes of a URL as a stream. The rules of Fetch for addresses and folders apply,
// and an HTML page is refused. The data may have any size and format, and Limits.Timeout applies to
// each wait for more of it.
func (f *Fetcher) Open(ctx context.Context, raw string) (io.ReadCloser, error) {
	u, _, err := egress.ParseURL(raw)
	if err != nil {
		return nil, fault.New(fault.Invalid, "source.fetch", "", "the URL %w", err)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	s := &stream{ctx: ctx, cancel: cancel, url: u, timeout: f.limits.Load().Timeout}
	s.idle = time.AfterFunc(s.timeout, func() { cancel(s.fault(fault.Timeout, "no data arrived for %v (source.timeout)", s.timeout)) })
	if s.body, err = f.openBody(ctx, u); err != nil {
		if stalled := context.Cause(ctx); stalled != nil && fault.KindOf(stalled) == fault.Timeout {
			err = stalled
		}
		s.stop()
		return nil, err
	}
	buffered := bufio.NewReader(s)
	head, err := buffered.Peek(1 << 10)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	if err == nil && isHTML(head) {
		err = s.fault(fault.Invalid, "%w", errPage).WithRemedy("%s", remedy(errPage))
	}
	if err != nil {
		_ = s.Close() // It was only read.
		return nil, err
	}
	return struct {
		io.Reader
		io.Closer
	}{buffered, s}, nil
}

func (f *Fetcher) openBody(ctx context.Context, u *url.URL) (io.ReadCloser, error) {
	if u.Scheme != "file" {
		resp, err := f.request(ctx, u)
		if err != nil {
			return nil, err
		}
		return resp.Body, nil
	}
	d, rel, err := f.place(u)
	if err != nil {
		return nil, err
	}
	file, err := openRegular(d.root, rel)
	if err != nil {
		err = fileFault(u.Redacted(), err)
		return nil, fault.New(fault.KindOf(err), "source.fetch", "", "%s", fault.Plain(err)).
			WithRemedy("put a readable file at this path on all nodes, or use an http(s) URL")
	}
	return file, nil
}

// stream reads a body, and ends it if a Read waits for longer than timeout.
type stream struct {
	ctx     context.Context
	cancel  context.CancelCauseFunc
	url     *url.URL
	body    io.ReadCloser
	timeout time.Duration
	idle    *time.Timer
}

// Read implements io.Reader. It never returns io.ErrUnexpectedEOF, which io.ReadFull also uses for
// the regular end of data.
func (s *stream) Read(b []byte) (int, error) {
	s.idle.Reset(s.timeout)
	n, err := (&ctxReader{s.ctx, s.body}).Read(b)
	s.idle.Stop()
	if err == nil || err == io.EOF { //nolint:errorlint // A wrapped EOF is a failure, not the end.
		return n, err
	}
	if cause := context.Cause(s.ctx); fault.KindOf(cause) == fault.Timeout {
		return n, cause
	}
	return n, s.fault(fault.Unavailable, "the data is incomplete: %s", err.Error())
}

// Close implements io.Closer.
func (s *stream) Close() error {
	s.stop()
	return s.body.Close()
}

func (s *stream) stop() {
	s.idle.Stop()
	s.cancel(nil)
}

func (s *stream) fault(kind fault.Kind, format string, args ...any) *fault.Error {
	return fault.New(kind, "source.fetch", s.url.Redacted(), format, args...)
}
