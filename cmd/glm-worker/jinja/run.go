package jinja

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Limits of one rendering. Public templates take up to 150 steps for a message, and copy its text up to ten times.
const (
	stepsMax   = 1_000_000 // evaluations and items; less than a second
	bytesMax   = 128 << 20 // of all strings and lists made on the way
	stackMax   = 2000      // evaluations and comparisons inside each other
	searchMax  = 1 << 32   // product of the lengths of a string and of what is searched in it
	messageMax = 1000      // bytes of an error's text, which may quote a value

	// timeMax ends templates whose steps are few but slow. The work between two steps is at most
	// linear in the size of a value, so every loop over items must count a step for each.
	timeMax = 5 * time.Second
)

// Error is a template that cannot be read, or that failed.
type Error struct {
	Line int
	Err  error
}

func (e *Error) Error() string { return fmt.Sprintf("line %d: %s", e.Line, shorten(e.Err.Error())) }
func (e *Error) Unwrap() error { return e.Err }

func shorten(message string) string {
	if len(message) <= messageMax {
		return message
	}
	return strings.ToValidUTF8(message[:messageMax], "") + "…"
}

// Raised is the template's own refusal of its variables, by raise_exception.
type Raised string

func (r Raised) Error() string { return string(r) }

// ErrLimit is in the error of a template that takes too much time or memory.
var ErrLimit = errors.New("the template takes too long or too much memory")

var errNesting = fmt.Errorf("%w: nested deeper than %d levels", ErrLimit, nestingMax)

// fail ends parsing. Parse and Render turn panics into errors.
func fail(line int, format string, args ...any) {
	panic(&Error{Line: line, Err: fmt.Errorf(format, args...)})
}

// rescue turns a panic into an error that names the line. It takes those of Go itself too: a bug here must cost one
// request only.
func rescue(err *error, line func() int) {
	switch p := recover().(type) {
	case nil:
	case *Error:
		*err = p
	case error:
		*err = &Error{Line: line(), Err: p}
	default:
		panic(p)
	}
}

// run is one rendering.
type run struct {
	line     int       // of the statement that runs
	steps    int       // left of stepsMax
	bytes    int       // left of bytesMax
	depth    int       // of macro calls, <= nestingMax
	stack    int       // <= stackMax
	deadline time.Time // zero: none
	now      time.Time
	out      *buffer
}

func (r *run) step() {
	if r.steps--; r.steps < 0 {
		panic(fmt.Errorf("%w: more than %d steps", ErrLimit, stepsMax))
	}
	if !r.deadline.IsZero() && time.Until(r.deadline) < 0 {
		panic(fmt.Errorf("%w: more than %v", ErrLimit, timeMax))
	}
}

// enter counts a step that may recurse. The caller defers leave.
func (r *run) enter() {
	r.step()
	if r.stack++; r.stack > stackMax {
		panic(fmt.Errorf("%w: nested deeper than %d levels", ErrLimit, stackMax))
	}
}

func (r *run) leave() { r.stack-- }

// checkSearch refuses a search whose worst case would take too long for one step.
func checkSearch(in, what string) {
	if len(in)*len(what) > searchMax {
		panic(fmt.Errorf("%w: a search for %d bytes in %d bytes", ErrLimit, len(what), len(in)))
	}
}

// copied returns the items of a value in a new slice.
func (r *run) copied(v any) []any {
	items := r.items(v)
	r.spend(16 * len(items))
	return slices.Clone(items)
}

// spend accounts for memory before it is taken.
func (r *run) spend(bytes int) {
	if bytes < 0 || bytes > r.bytes {
		panic(fmt.Errorf("%w: more than %d MiB", ErrLimit, bytesMax>>20))
	}
	r.bytes -= bytes
}

func (r *run) print(t Text) {
	r.spend(len(t.s))
	r.out.add(t)
}

// capture runs f and returns what it printed.
func (r *run) capture(f func()) Text {
	before := r.out
	r.out = &buffer{}
	f()
	text := r.out.text()
	r.out = before
	return text
}

// scope holds variables: a few, so that lists are faster than a map. Blocks see those around them, and set only their own.
type scope struct {
	names  []string
	values []any // len(values) == len(names)
	up     *scope
}

func (s *scope) get(name string) any {
	for ; s != nil; s = s.up {
		if i := slices.Index(s.names, name); i >= 0 {
			return s.values[i]
		}
	}
	if f, ok := globals[name]; ok {
		return f
	}
	return undefined{name}
}

func (s *scope) set(name string, v any) {
	if i := slices.Index(s.names, name); i >= 0 {
		s.values[i] = v
		return
	}
	s.names, s.values = append(s.names, name), append(s.values, v)
}

func (s *scope) inner() *scope { return &scope{up: s} }

// Render fills the template in. Strings among the variables count as the template's own unless they are User texts.
func (t *Template) Render(vars map[string]any, now time.Time) (Text, error) {
	return t.render(vars, &run{now: now, steps: stepsMax, bytes: bytesMax, deadline: time.Now().Add(timeMax)})
}

func (t *Template) render(vars map[string]any, r *run) (out Text, err error) {
	r.out = &buffer{}
	defer rescue(&err, func() int { return r.line })
	top := &scope{}
	for name, v := range vars {
		top.set(name, value(v))
	}
	r.block(t.body, top)
	return r.out.text(), nil
}
