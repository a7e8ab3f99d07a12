package isolated

import (
	"context"
	"errors"
	"time"

	"github.com/open-autoglm/autoglm/actors/format/child"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const op = "sheet.process"

// ErrEnded is in the error for a child that was killed, crashed or stopped answering. The cause
// may be the machine and not the file, so the error is retryable.
var ErrEnded = errors.New("the process that reads the table ended unexpectedly")

// Limits of the workbooks that a node reads. A workbook is checked completely when it is opened.
const (
	WorkbookPackedMax   = 50e6  // bytes of a workbook
	WorkbookUnpackedMax = 200e6 // bytes of the files in it
)

// Limits bound one child. Its input is the file and the added values.
type Limits = child.Limits

// DefaultLimits are above what the readers of tablefile need for a file within their own limits.
func DefaultLimits() Limits {
	return Limits{Memory: 640 << 20, Time: time.Minute, TimePerMB: 5 * time.Second, Silence: 5 * time.Minute}
}

// process is the caller's end of a child.
type process struct {
	*child.Process
	ctx    context.Context
	limits Limits
}

func start(ctx context.Context, limits Limits) (*process, error) {
	p, err := child.Start(ctx, childName, limits.Silence)
	if err != nil {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		return nil, fault.New(fault.Unavailable, op, "", "the process that reads the table cannot be started: %w", err).
			WithRemedy("try again; if the error stays, restart the node and allow it to run its own executable")
	}
	return &process{p, ctx, limits}, nil
}

func (p *process) send(q *request) error { return p.explain(p.Send(q)) }

func (p *process) receive() (r reply, err error) {
	err = p.explain(p.Receive(&r, replyMax))
	return r, err
}

// explain returns the error of a child in words about its table.
func (p *process) explain(err error) error {
	switch {
	case err == nil:
		return nil
	case p.ctx.Err() != nil:
		return context.Cause(p.ctx)
	case errors.Is(err, child.ErrReply):
		return fault.New(fault.TooLarge, op, "", "the names of the columns and sheets have more than %d MiB, which is the limit",
			replyMax>>20).WithRemedy("shorten them")
	case errors.Is(err, child.ErrMemory):
		return fault.New(fault.TooLarge, op, "", "the table needs more than %d MiB of memory, which is the limit", p.limits.Memory>>20).
			WithRemedy("remove columns or sheets, split the file, or save it as CSV")
	case errors.Is(err, child.ErrTime):
		return fault.New(fault.TooLarge, op, "", "the table needs more processor time than the limit, which is %g s and %g s for each MB",
			p.limits.Time.Seconds(), p.limits.TimePerMB.Seconds()).WithRemedy("split the file, or save it as CSV")
	case errors.Is(err, child.ErrStack):
		return fault.New(fault.TooLarge, op, "", "the table is nested so deeply that it needs more than the limit of %d MiB of stack",
			p.limits.Stack()>>20).WithRemedy("flatten its columns, or save it as CSV")
	}
	return fault.New(fault.Unavailable, op, "", "%w (%w)", ErrEnded, err).
		WithRemedy("try again; if it happens again, check the free memory of the node, or save the table as CSV")
}
