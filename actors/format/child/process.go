package child

import (
	"cmp"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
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
)

// The limits that can end a child. Send and Receive return one of them, the cause of the context,
// or an error that says how the child has ended.
var (
	ErrMemory = errors.New("the child process needs too much memory")
	ErrTime   = errors.New("the child process needs too much processor time")
	ErrStack  = errors.New("the child process needs too much stack")
	ErrReply  = errors.New("the reply of the child process is too long")
)

// Process is the parent's end of a child. Only Stop and Pid are safe for concurrent use.
type Process struct {
	ctx     context.Context
	silence time.Duration
	cmd     *exec.Cmd
	stderr  firstBytes
	stop    func()

	requests, replies *os.File
	encoder           *gob.Encoder
	decoder           *gob.Decoder
	limited           io.LimitedReader // between replies and decoder
}

// Start runs this executable as a child, in which ParentOf(name) returns the other end. ps shows
// the name. The child ends with ctx or Stop. silence is Limits.Silence.
func Start(ctx context.Context, name string, silence time.Duration) (*Process, error) {
	p := &Process{ctx: ctx, silence: silence}
	if err := p.start(name); err != nil {
		return nil, cmp.Or(context.Cause(ctx), err)
	}
	return p, nil
}

func (p *Process) start(name string) error {
	if !Possible() {
		return errors.New("the program is a library")
	}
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
	p.cmd.Args = arguments(name)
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

// Stop kills the child and waits for it. It may be called again.
func (p *Process) Stop() { p.stop() }

// Pid returns the id of the process.
func (p *Process) Pid() int { return p.cmd.Process.Pid }

// Send sends a value in gob. After an error the child has ended.
func (p *Process) Send(v any) error {
	err := p.requests.SetWriteDeadline(time.Now().Add(p.silence))
	if err == nil {
		err = p.encoder.Encode(v)
	}
	return p.explain(err)
}

// Receive reads a value of up to bytesMax bytes. After an error the child has ended.
func (p *Process) Receive(v any, bytesMax int64) error {
	p.limited.N = bytesMax
	err := p.replies.SetReadDeadline(time.Now().Add(p.silence))
	if err == nil {
		err = p.decoder.Decode(v)
	}
	if err != nil && p.limited.N == 0 {
		p.stop()
		return ErrReply
	}
	return p.explain(err)
}

// explain ends the child after an error of a pipe, and returns the reason for that error.
func (p *Process) explain(err error) error {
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
		return ErrMemory
	case code == exitTime:
		return ErrTime
	case strings.Contains(stderr, "stack overflow"):
		return ErrStack
	case errors.Is(err, os.ErrDeadlineExceeded):
		how = "no answer for " + p.silence.String()
	case stderr != "":
		line, _, _ := strings.Cut(stderr, "\n")
		how += ": " + line
	}
	return fmt.Errorf("%.300s", how)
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
	return append(kept, "GOMAXPROCS=2") // one for the work, one for the collector and the watchdog
}

// Possible returns false if this code is a library in a program of another language, where
// init cannot take over a child.
func Possible() bool { return isExecutable() }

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
