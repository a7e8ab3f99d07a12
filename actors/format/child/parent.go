package child

import (
	"encoding/gob"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"
)

// Exit codes of a child.
const (
	exitMemory = 71
	exitTime   = 72
)

// Parent is the child's end of the pipes. It is for one goroutine.
type Parent struct {
	decoder  *gob.Decoder
	encoder  *gob.Encoder
	watchdog watchdog
}

// ParentOf returns nil unless Start has started this process with the name. The caller is an init
// function, which then serves the parent and never returns.
func ParentOf(name string) *Parent {
	if !slices.Equal(os.Args, arguments(name)) {
		return nil
	}
	signal.Ignore(syscall.SIGTERM) // A service manager may signal all processes while the node drains.
	return &Parent{decoder: gob.NewDecoder(os.NewFile(3, "requests")), encoder: gob.NewEncoder(os.NewFile(4, "replies"))}
}

func arguments(name string) []string { return []string{name, "--" + name + "-child"} }

// Watch makes the process end at one of the limits. It must be called only once.
func (p *Parent) Watch(limits Limits) { p.watchdog.start(limits) }

// CountInput adds bytes to those for which Limits.TimePerMB is allowed.
func (p *Parent) CountInput(bytes int64) { p.watchdog.bytes.Add(bytes) }

// AllowTime replaces the limit of processor time with d, counted from now.
func (p *Parent) AllowTime(d time.Duration) { p.watchdog.deadline.Store(int64(usedTime() + d)) }

// Receive reads the next value of Process.Send. It ends the process if the parent is gone.
func (p *Parent) Receive(v any) { p.transfer(func() error { return p.decoder.Decode(v) }) }

// Send sends a value to Process.Receive. It ends the process if the parent is gone.
func (p *Parent) Send(v any) { p.transfer(func() error { return p.encoder.Encode(v) }) }

// transfer uses a pipe, which may take as long as the parent likes.
func (p *Parent) transfer(f func() error) {
	p.watchdog.paused.Lock()
	defer p.watchdog.paused.Unlock()
	if f() != nil {
		os.Exit(1)
	}
}
