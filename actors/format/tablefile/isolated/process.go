package isolated

import (
	"context"
	"encoding/gob"
	"errors"
	"io"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

const op = "sheet.process"

// ErrEnded is in the error for a child that was killed, crashed or stopped answering. The cause
// may be the machine and not the file, so the error is retryable.
var ErrEnded = errors.New("the process that reads the table ended unexpectedly")

// process is the caller's end of a child.
type process struct {
	ctx    context.Context
	limits Limits
	cmd    *exec.Cmd
	stderr firstBytes
	stop   func() // kills the child and waits for it; it may be called again

	requests, replies *os.File
	encoder           *gob.Encoder
	decoder           *gob.Decoder
	limited           io.LimitedReader // between replies and decoder
}

func start(ctx context.Context, limits Limits) (*process, error) {
	p := &process{ctx: ctx, limits: limits}
	if err := p.start(); err != nil {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		return nil, fault.New(fault.Unavailable, op, "", "the process that reads the table cannot be started: %w", err).
			WithRemedy("try again; if the error stays, restart the node and allow it to run its own executable")
	}
	return p, nil
}

func (p *process) start() error {
	path, err := executable()
	if err != nil {
		return err
	}
	childIn, requests, err := os.Pipe()
	if err != nil {
		return err
	}
	defer childIn.Close()
	replies, childOut, err := os.Pipe()
	if err != nil {
		return errors.Join(err, requests.Close())
	}
	defer childOut.Close()
	widenPipe(childIn)
	widenPipe(childOut)
	p.cmd = exec.CommandContext(p.ctx, path)
	p.cmd.Args = []string{childName, childFlag}
	p.cmd.Env = childEnv(os.Environ())
	p.cmd.ExtraFiles = []*os.File{childIn, childOut} // Other packages may print to standard output in init.
	p.cmd.Stderr = &p.stderr
	p.cmd.WaitDelay = time.Minute                           // for standard error, in case such an init has passed it on
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Signals of the terminal are for the node.
	if err := p.cmd.Start(); err != nil {
		return errors.Join(err, requests.Close(), replies.Close())
	}
	p.requests, p.replies, p.limited.R = requests, replies, replies
	p.encoder, p.decoder = gob.NewEncoder(requests), gob.NewDecoder(&p.limited)
	p.stop = sync.OnceFunc(func() {
		_ = p.cmd.Process.Kill() // It may have ended already.
		_ = p.cmd.Wait()         // explain looks at the ProcessState.
		_, _ = requests.Close(), replies.Close()
	})
	return nil
}

func (p *process) send(q *request) error {
	err := p.requests.SetWriteDeadline(time.Now().Add(p.limits.Silence))
	if err == nil {
		err = p.encoder.Encode(q)
	}
	return p.explain(err)
}

func (p *process) receive() (r reply, err error) {
	p.limited.N = replyMax
	if err = p.replies.SetReadDeadline(time.Now().Add(p.limits.Silence)); err == nil {
		err = p.decoder.Decode(&r)
	}
	if err != nil && p.limited.N == 0 {
		return r, fault.New(fault.TooLarge, op, "", "the names of the columns and sheets have more than %d MiB, which is the limit",
			replyMax>>20).WithRemedy("shorten them")
	}
	return r, p.explain(err)
}

// explain ends the child after an error of a pipe, and returns the reason for that error.
func (p *process) explain(err error) error {
	if err == nil {
		return nil
	}
	p.stop()
	if p.ctx.Err() != nil {
		return context.Cause(p.ctx)
	}
	how, stderr := p.cmd.ProcessState.String(), string(p.stderr)
	switch code := p.cmd.ProcessState.ExitCode(); {
	case code == exitMemory, strings.Contains(stderr, "out of memory"), strings.Contains(stderr, "cannot allocate memory"):
		return fault.New(fault.TooLarge, op, "", "the table needs more than %d MiB of memory, which is the limit", p.limits.Memory>>20).
			WithRemedy("remove columns or sheets, split the file, or save it as CSV")
	case code == exitTime:
		return fault.New(fault.TooLarge, op, "", "the table needs more processor time than the limit, which is %g s and %g s for each MB",
			p.limits.Time.Seconds(), p.limits.TimePerMB.Seconds()).WithRemedy("split the file, or save it as CSV")
	case strings.Contains(stderr, "stack overflow"):
		return fault.New(fault.TooLarge, op, "", "the table is nested so deeply that it needs more than the limit of %d MiB of stack",
			p.limits.stack()>>20).WithRemedy("flatten its columns, or save it as CSV")
	case errors.Is(err, os.ErrDeadlineExceeded):
		how = "no answer for " + p.limits.Silence.String()
	case stderr != "":
		line, _, _ := strings.Cut(stderr, "\n")
		how += ": " + line
	}
	return fault.New(fault.Unavailable, op, "", "%w (%.300s)", ErrEnded, how).
		WithRemedy("try again; if it happens again, check the free memory of the node, or save the table as CSV")
}

// firstBytes keeps the start of what is written to it. The runtime names a fatal error there.
type firstBytes []byte

// Write implements io.Writer.
func (f *firstBytes) Write(b []byte) (int, error) {
	*f = append(*f, b[:min(len(b), 4096-len(*f))]...)
	return len(b), nil
}

// childEnv keeps only what the system needs to load the executable. The rest may be secret.
func childEnv(all []string) []string {
	kept := slices.DeleteFunc(slices.Clone(all), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return name != "LD_LIBRARY_PATH" && name != "DYLD_LIBRARY_PATH"
	})
	return append(kept, "GOMAXPROCS=2") // one for the table, one for the collector and the watchdog
}

// isExecutable is false if this code is a library in a program of another language, where init
// cannot take over a child.
var isExecutable = sync.OnceValue(func() bool {
	info, ok := debug.ReadBuildInfo()
	return !ok || !slices.ContainsFunc(info.Settings, func(s debug.BuildSetting) bool {
		return s.Key == "-buildmode" && s.Value != "exe" && s.Value != "pie"
	})
})

// startedFrom is the file that this process was started from; nil if it is not known.
var _, startedFrom = statExecutable()

func statExecutable() (string, os.FileInfo) {
	path, _ := os.Executable() // Stat fails without a path.
	info, _ := os.Stat(path)
	return path, info
}

// executable returns a path of the running program. On Linux that path stays valid after an
// upgrade has replaced the file. Elsewhere the new file would not speak the same protocol.
func executable() (string, error) {
	if runtime.GOOS == "linux" {
		return "/proc/self/exe", nil
	}
	path, now := statExecutable()
	if !os.SameFile(startedFrom, now) {
		return "", errors.New("the executable was replaced or removed after the node started")
	}
	return path, nil
}
