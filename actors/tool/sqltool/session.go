package sqltool

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/open-autoglm/autoglm/actors/format/child"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/actors/tool"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// session is a child process with some tables of one tenant.
type session struct {
	ctx    context.Context // names the tenant; the child ends with it
	cancel context.CancelFunc
	limits *limits
	turn   chan struct{} // holds a value while a query runs

	// Other goroutines read these fields only after loaded is closed.
	loaded   chan struct{}
	err      error
	sources  []source // with their hashes, after the download
	process  *child.Process
	received int64 // bytes of files
	rows     int

	// pool.mu guards these fields. The key does not change after loaded is closed.
	number int // in the order of starting
	key    string
	users  int
	bytes  int64 // of the database; 0 until it is loaded
	idle   *time.Timer
}

func newSession(tenantName, key string, sources []source, l *limits) *session {
	s := &session{key: key, sources: slices.Clone(sources), limits: l, turn: make(chan struct{}, 1), loaded: make(chan struct{})}
	s.ctx, s.cancel = context.WithCancel(tenant.With(context.Background(), tenantName))
	return s
}

// download starts the child and passes the files to it. The node does not keep or parse them.
func (s *session) download() (err error) {
	if s.process, err = child.Start(s.ctx, childName, s.limits.Child.Silence); err != nil {
		return tool.Fault(fault.Unavailable, "", "the process for SQL cannot be started: %w", err).
			WithRemedy("try again; if the error stays, restart the node and allow it to run its own executable")
	}
	if err := s.send(&request{Limits: s.limits}); err != nil {
		return err
	}
	for i := range s.sources {
		source, hash := &s.sources[i], sha256.New()
		w := bufio.NewWriterSize(io.MultiWriter(s, hash), chunkBytes)
		name, err := source.write(s.ctx, w)
		if err == nil {
			err = w.Flush()
		}
		if s.ctx.Err() != nil {
			return errClosed
		}
		if err != nil {
			return err
		}
		sum := hex.EncodeToString(hash.Sum(nil))
		if source.SHA256 != "" && source.SHA256 != sum {
			return tool.Fault(fault.Conflict, "", "the table %s has changed: its SHA-256 is now %s", source.Name, sum).
				WithRemedy("submit the task again with a new id, and do not change the table while it runs")
		}
		source.SHA256 = sum
		if err := s.send(&request{File: &fileRequest{name, source.Table}}); err != nil {
			return err
		}
	}
	return nil
}

// Write implements io.Writer. It passes a part of a file to the child.
func (s *session) Write(b []byte) (int, error) {
	if s.received += int64(len(b)); s.received > s.limits.Files {
		return 0, filesTooLarge(s.limits.Files)
	}
	return len(b), s.send(&request{Data: b})
}

// load makes the child read the files, and returns the bytes of its database.
func (s *session) load() (int64, error) {
	answer, err := s.call(&request{Load: true})
	s.rows = answer.Rows
	return answer.Bytes, cmp.Or(s.explainLoad(err), answer.Err.Err())
}

// query returns an error if the child has ended. The error of a query is in the reply.
func (s *session) query(q *queryRequest) (reply, error) {
	limited := *q
	limited.Time = s.limits.queryTime(q, s.rows)
	answer, err := s.call(&request{Query: &limited})
	switch {
	case errors.Is(err, child.ErrTime):
		return answer, tooLarge("the query needs more than %v of processor time, which is the limit", limited.Time).
			WithRemedy("end each recursion, give each join a condition, and avoid subqueries that run for each row; or raise timeout")
	case errors.Is(err, child.ErrMemory), errors.Is(err, child.ErrStack), errors.Is(err, child.ErrReply):
		return answer, errQueryMemory
	}
	return answer, unexpectedEnd(err)
}

func (s *session) call(q *request) (answer reply, err error) {
	if err = s.process.Send(q); err == nil {
		err = s.process.Receive(&answer, 2*task.ToolOutputMax)
	}
	return answer, err
}

func (s *session) send(q *request) error { return s.explainLoad(s.process.Send(q)) }

func (s *session) explainLoad(err error) error {
	switch {
	case errors.Is(err, child.ErrTime):
		return tooLarge("reading the tables needs more processor time than the limit").WithRemedy("split the file, or save it as CSV")
	case errors.Is(err, child.ErrMemory), errors.Is(err, child.ErrStack), errors.Is(err, child.ErrReply):
		return tablesTooLarge(s.limits.Child.Memory)
	}
	return unexpectedEnd(err)
}

// wait returns when the session has been cancelled and its child has ended.
func (s *session) wait() {
	if <-s.ctx.Done(); s.process != nil {
		s.process.Stop()
	}
}

// unexpectedEnd is retryable, because the cause may be the machine.
func unexpectedEnd(err error) error {
	if err == nil {
		return nil
	}
	return tool.Fault(fault.Unavailable, "", "the process for SQL ended unexpectedly (%s)", err.Error()).
		WithRemedy("try again; if it happens again, check the free memory of the node")
}

func tablesTooLarge(limit int64) error {
	return tooLarge("the tables need more than %d MiB of memory, which is the limit", limit>>20).WithRemedy("remove rows or columns")
}
