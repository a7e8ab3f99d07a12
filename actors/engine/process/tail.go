package process

import (
	"bytes"
	"strings"
	"sync"
)

// What is kept of a worker's words.
const (
	stderrKept = 4 << 10 // bytes, the newest
	lineMax    = 2 << 10 // bytes of one logged line; the rest of it is dropped
)

// lineTail is a Writer that hands on whole lines and keeps the newest bytes. One process after
// another writes to it.
type lineTail struct {
	mu    sync.Mutex
	line  []byte // unfinished, at most lineMax
	kept  []byte // at most stderrKept, of one process
	stale bool   // kept is of the one before: the newest has said no line yet
	lack  string // the line of the newest process that tells of memory which it could not have: much may follow it
	say   func(line string)
}

func newLineTail(say func(string)) *lineTail { return &lineTail{say: say} }

// Write never fails: a worker must not die of what it says.
func (l *lineTail) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := len(b)
	for len(b) > 0 {
		part, rest, whole := bytes.Cut(b, []byte("\n"))
		l.line = append(l.line, part[:min(len(part), lineMax-len(l.line))]...)
		if whole {
			l.flush()
		}
		b = rest
	}
	return n, nil
}

func (l *lineTail) flush() {
	if len(bytes.TrimSpace(l.line)) > 0 {
		s := strings.ToValidUTF8(string(l.line), "?")
		l.say(s)
		if saysMemory(s) {
			l.lack = s
		}
		if l.stale {
			l.kept, l.stale = l.kept[:0], false
		}
		l.kept = append(append(l.kept, s...), '\n')
		if over := len(l.kept) - stderrKept; over > 0 {
			l.kept = append(l.kept[:0], l.kept[over:]...)
		}
	}
	l.line = l.line[:0]
}

// String is the newest stderrKept bytes of the newest process that said anything, an unfinished line included.
func (l *lineTail) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.words()
	if s == "" {
		s = string(l.kept)
	}
	return strings.TrimSpace(strings.ToValidUTF8(s[max(0, len(s)-stderrKept):], ""))
}

// begin marks where the next process begins to speak.
func (l *lineTail) begin() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.line) > 0 {
		l.flush()
	}
	l.stale, l.lack = true, ""
}

// clear forgets what earlier processes said.
func (l *lineTail) clear() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.line, l.kept, l.lack = nil, nil, ""
}

// lacks is what the newest process said of memory that it could not have; empty: nothing.
func (l *lineTail) lacks() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.lack == "" && saysMemory(string(l.line)) {
		return string(l.line)
	}
	return l.lack
}

// fresh is what is kept of what the newest process said.
func (l *lineTail) fresh() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.words()
}

func (l *lineTail) words() string {
	if l.stale {
		return string(l.line)
	}
	return string(l.kept) + string(l.line)
}
