// Package ecma decides what a regular expression of a JSON schema means in Go.
//
//	ECMA-262: [\u4e00-\u9fff]{1,3000} ─► Parse ─► Go: (?:[\x{4e00}-\x{9fff}]{1000}…) ─► regexp, or a tree for other notations
//
// Go's package regexp has another notation for characters by their numbers, and refuses more than 1,000 repetitions, nested ones multiplied. So a long
// repetition becomes several in a row, whose sum it is. Groups capture nothing, as a schema only asks whether a text matches.
//
// Left to others: what a pattern may cost.
package ecma

import (
	"errors"
	"fmt"
	"regexp/syntax"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// Limits of one pattern.
const (
	repeatMax = 1000    // repetitions that Go takes, nested ones multiplied
	textMax   = 200_000 // bytes in Go's notation: a repetition in a repetition is written out
)

// Parse returns the expression in Go's notation, and its tree.
func Parse(pattern string) (text string, tree *syntax.Regexp, err error) {
	t := translation{in: pattern}
	if err := t.all(); err != nil {
		return "", nil, err
	}
	tree, err = syntax.Parse(t.out.String(), syntax.Perl)
	if wrong, ok := errors.AsType[*syntax.Error](err); ok {
		err = errors.New(wrong.Code.String()) // without the piece, which is in Go's notation
	}
	return t.out.String(), tree, err
}

// Check tells what is wrong with an expression, at a cost that grows with its length alone: long repetitions are not written out.
func Check(pattern string) error {
	t := translation{in: pattern, short: true}
	if err := t.all(); err != nil {
		return err
	}
	_, err := syntax.Parse(t.out.String(), syntax.Perl)
	return err
}

// translation writes a pattern anew. An atom is what a repetition behind it repeats.
type translation struct {
	in     string
	at     int
	out    text
	atom   int     // where the newest begins in out; -1: there is none to repeat
	weight int     // repetitions within it, nested ones multiplied
	groups []group // that are open
	short  bool    // a long repetition is written as one that Go takes
}

type group struct {
	start int // in out
	most  int // weight of the heaviest atom in it
}

// text is a strings.Builder that can be cut.
type text struct{ b []byte }

func (t *text) String() string     { return string(t.b) }
func (t *text) add(s string)       { t.b = append(t.b, s...) }
func (t *text) from(at int) string { return string(t.b[at:]) }

func (t *translation) all() error {
	t.atom, t.groups = -1, []group{{most: 1}}
	for t.at < len(t.in) {
		if len(t.out.b) > textMax {
			return errors.New("its repetitions are too many: use smaller counts in {}, or minLength and maxLength")
		}
		var err error
		switch c := t.in[t.at]; c {
		case '\\':
			t.begin()
			err = t.escape(false)
		case '[':
			t.begin()
			err = t.class()
		case '(':
			err = t.open()
		case ')':
			t.close()
		case '|':
			t.copy(1)
			t.atom = -1
		case '*', '+', '?':
			t.copy(1)
		case '{':
			err = t.repeat()
		default:
			t.begin()
			_, n := utf8.DecodeRuneInString(t.in[t.at:])
			t.copy(n)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (t *translation) copy(n int) {
	n = min(n, len(t.in)-t.at)
	t.out.add(t.in[t.at : t.at+n])
	t.at += n
}

// begin notes that an atom of one character begins.
func (t *translation) begin() { t.atom, t.weight = len(t.out.b), 1 }

var (
	errLook = errors.New("look-around, as in (?=a), is not supported: list the allowed characters instead")
	errBack = errors.New("back references, as in \\1, are not supported: repeat the group")
)

func (t *translation) open() error {
	t.groups = append(t.groups, group{start: len(t.out.b), most: 1})
	t.atom = -1
	rest := t.in[t.at:]
	for _, look := range []string{"(?=", "(?!", "(?<=", "(?<!"} {
		if strings.HasPrefix(rest, look) {
			return errLook
		}
	}
	switch end := strings.IndexByte(rest, '>'); {
	case strings.HasPrefix(rest, "(?<") && end > 0: // a name
		t.at += end + 1
		t.out.add("(?:")
	case strings.HasPrefix(rest, "(?"):
		t.copy(len("(?x")) // the third is no atom, whatever it is
	default:
		t.at++
		t.out.add("(?:")
	}
	return nil
}

func (t *translation) close() {
	t.copy(1)
	if n := len(t.groups); n > 1 { // else the parser says what is wrong
		g := t.groups[n-1]
		t.groups = t.groups[:n-1]
		t.atom, t.weight = g.start, g.most
		t.outer(g.most)
	}
}

// outer notes a weight for the group around.
func (t *translation) outer(weight int) {
	g := &t.groups[len(t.groups)-1]
	g.most = max(g.most, weight)
}

// escape passes what begins with a backslash.
func (t *translation) escape(inClass bool) error {
	rest := t.in[t.at:]
	if len(rest) < 2 {
		t.copy(len(rest))
		return nil
	}
	switch rest[1] {
	case 'u':
		r, n, err := codePoint(rest)
		if err != nil {
			return err
		}
		t.at += n
		t.out.add(fmt.Sprintf(`\x{%x}`, r))
	case 'c':
		if len(rest) > 2 {
			t.at += 3
			t.out.add(fmt.Sprintf(`\x{%x}`, rest[2]&31))
			return nil
		}
		t.copy(2)
	case 'b':
		if !inClass {
			t.copy(2)
			return nil
		}
		t.at += 2
		t.out.add(`\x08`)
	case 'p', 'P':
		end := strings.IndexByte(rest, '}')
		if end < 0 || rest[2] != '{' {
			t.copy(2)
			return nil
		}
		name := rest[3:end]
		if kind, value, ok := strings.Cut(name, "="); ok {
			switch kind {
			case "Script", "sc", "Script_Extensions", "scx", "General_Category", "gc":
				name = value
			}
		}
		t.at += end + 1
		t.out.add(rest[:2] + "{" + name + "}")
	case '1', '2', '3', '4', '5', '6', '7', '8', '9':
		return errBack
	default:
		_, n := utf8.DecodeRuneInString(rest[1:])
		t.copy(1 + n)
	}
	return nil
}

// codePoint reads \u4e00, \u{1f600} or the two halves \ud83d\ude00.
func codePoint(s string) (r rune, n int, err error) {
	if strings.HasPrefix(s, `\u{`) {
		end := strings.IndexByte(s, '}')
		v, err := strconv.ParseUint(s[3:max(end, 3)], 16, 32)
		if err != nil || v > utf8.MaxRune {
			return 0, 0, errors.New(`\u{} needs the number of a character, like \u{1f600}`)
		}
		return rune(v), end + 1, nil
	}
	half := func(s string) (rune, bool) {
		if len(s) < 6 || s[:2] != `\u` {
			return 0, false
		}
		v, err := strconv.ParseUint(s[2:6], 16, 16)
		return rune(v), err == nil
	}
	r, ok := half(s)
	if !ok {
		return 0, 0, errors.New(`\u needs four hexadecimal digits, like \u4e00`)
	}
	if !utf16.IsSurrogate(r) {
		return r, 6, nil
	}
	low, _ := half(s[6:])
	if whole := utf16.DecodeRune(r, low); whole != utf8.RuneError {
		return whole, 12, nil
	}
	return 0, 0, fmt.Errorf(`\u%04x is half a character: write a whole one like \u{1f600}, all beyond \uffff as [\u{10000}-\u{10ffff}]`, r)
}

// class passes [ ].
func (t *translation) class() error {
	for from, to := range map[string]string{"[^]": `[\x{0}-\x{10ffff}]`, "[]": `[^\x{0}-\x{10ffff}]`} { // any character, and none
		if strings.HasPrefix(t.in[t.at:], from) {
			t.at += len(from)
			t.out.add(to)
			return nil
		}
	}
	t.copy(1)
	for t.at < len(t.in) {
		switch t.in[t.at] {
		case ']':
			t.copy(1)
			return nil
		case '\\':
			if err := t.escape(true); err != nil {
				return err
			}
		case '[': // Go has names of classes, [:alpha:]
			t.at++
			t.out.add(`\[`)
		default:
			t.copy(1)
		}
	}
	return nil
}

// repeat passes {2}, {2,} or {2,5}. Any other { is a character.
func (t *translation) repeat() error {
	end := strings.IndexByte(t.in[t.at:], '}')
	if end < 0 || t.atom < 0 {
		t.begin()
		t.copy(1)
		return nil
	}
	first, second, two := strings.Cut(t.in[t.at+1:t.at+end], ",")
	low, err := strconv.Atoi(first)
	high := low
	switch {
	case two && second == "":
		high = -1
	case two && err == nil:
		high, err = strconv.Atoi(second)
	}
	if err != nil || strings.ContainsAny(first+second, "+-") {
		t.begin()
		t.copy(1)
		return nil
	}
	if high >= 0 && high < low {
		return fmt.Errorf("the repetition {%s,%s} ends before it begins", first, second)
	}
	t.at += end + 1
	if most := max(low, high); most*t.weight <= repeatMax {
		t.out.add("{" + t.in[t.at-end:t.at])
		t.weight *= max(most, 1)
		t.outer(t.weight)
		return nil
	}
	if strings.HasPrefix(t.in[t.at:], "?") { // as few as possible: that changes no answer
		t.at++
	}
	return t.split(low, high)
}

// split writes a long repetition of the newest atom as several in a row.
func (t *translation) split(low, high int) error {
	atom, each := t.out.from(t.atom), max(1, repeatMax/t.weight)
	if t.short {
		t.out.add("{" + strconv.Itoa(each) + "}")
		t.weight *= each
		t.outer(t.weight)
		return nil
	}
	if copies := max(low, high)/each + 2; copies > textMax/len(atom) {
		return errors.New("its repetitions are too many: use smaller counts in {}, or minLength and maxLength")
	}
	t.out.b = t.out.b[:t.atom]
	t.out.add("(?:")
	for n := low; n > 0; n -= each {
		t.out.add(atom + "{" + strconv.Itoa(min(n, each)) + "}")
	}
	for n := high - low; n > 0; n -= each {
		t.out.add(atom + "{0," + strconv.Itoa(min(n, each)) + "}")
	}
	if high < 0 {
		t.out.add(atom + "*")
	}
	t.out.add(")")
	t.weight *= each
	t.outer(t.weight)
	return nil
}
