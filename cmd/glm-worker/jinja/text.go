package jinja

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// Text is a string that knows which of its bytes a user wrote.
type Text struct {
	s    string
	from string // empty: all from the template. Else len(from) == len(s), and each byte is byTemplate or byUser
}

const (
	byTemplate = 't'
	byUser     = 'u'
)

// Plain is a text that counts as the template's own.
func Plain(s string) Text { return Text{s: s} }

// User is a text that a user wrote.
func User(s string) Text { return Text{s: s, from: strings.Repeat(string(byUser), len(s))} }

func (t Text) String() string { return t.s }

// FromUser says whether a user wrote any of the bytes from..to-1.
func (t Text) FromUser(from, to int) bool {
	return t.from != "" && strings.IndexByte(t.from[from:to], byUser) >= 0
}

// Append adds a text of the template's own.
func (t Text) Append(s string) Text {
	if t.from != "" {
		t.from += strings.Repeat(string(byTemplate), len(s))
	}
	t.s += s
	return t
}

// Cut is the part from..to-1, in bytes.
func (t Text) Cut(from, to int) Text {
	if t.from == "" {
		return Text{s: t.s[from:to]}
	}
	return Text{s: t.s[from:to], from: t.from[from:to]}
}

// like is s with the origin of t, where bytes of both do not match one to one: the user's if any of t is.
func (t Text) like(s string) Text {
	if t.FromUser(0, len(t.from)) {
		return User(s)
	}
	return Plain(s)
}

// trim removes characters at the ends.
func (t Text) trim(left, right bool, cut func(rune) bool) Text {
	from, to := 0, len(t.s)
	if left {
		from = len(t.s) - len(strings.TrimLeftFunc(t.s, cut))
	}
	if right {
		to = from + len(strings.TrimRightFunc(t.s[from:], cut))
	}
	return t.Cut(from, to)
}

// split cuts at each separator, at most times times; -1 is no limit.
func (t Text) split(sep string, times int) (out []Text) {
	at := 0
	for ; times != 0; times-- {
		i := strings.Index(t.s[at:], sep)
		if i < 0 {
			break
		}
		out = append(out, t.Cut(at, at+i))
		at += i + len(sep)
	}
	return append(out, t.Cut(at, len(t.s)))
}

// splitLast is split from the end.
func (t Text) splitLast(sep string, times int) (out []Text) {
	end := len(t.s)
	for ; times != 0; times-- {
		i := strings.LastIndex(t.s[:end], sep)
		if i < 0 {
			break
		}
		out = append(out, t.Cut(i+len(sep), end))
		end = i
	}
	out = append(out, t.Cut(0, end))
	slices.Reverse(out)
	return out
}

// fields splits at white space, at most times times; -1 is no limit.
func (t Text) fields(times int) (out []Text) {
	rest := t.trim(true, false, space)
	for rest.s != "" && times != 0 {
		i := strings.IndexFunc(rest.s, space)
		if i < 0 {
			break
		}
		out = append(out, rest.Cut(0, i))
		rest = rest.Cut(i, len(rest.s)).trim(true, false, space)
		times--
	}
	if rest.s != "" {
		out = append(out, rest)
	}
	return out
}

// slice is the characters at the given indexes of the text's characters.
func (t Text) slice(from, to int) Text {
	return t.Cut(offset(t.s, from), offset(t.s, to))
}

// offset is the byte where character n of s begins.
func offset(s string, n int) int {
	at := 0
	for ; n > 0 && at < len(s); n-- {
		_, size := utf8.DecodeRuneInString(s[at:])
		at += size
	}
	return at
}

// buffer collects text.
type buffer struct {
	s, from []byte // from is nil as long as all is the template's
}

func (b *buffer) add(t Text) {
	if t.from != "" && b.from == nil {
		b.from = append(make([]byte, 0, 2*(len(b.s)+len(t.s))), strings.Repeat(string(byTemplate), len(b.s))...)
	}
	b.s = append(b.s, t.s...)
	switch {
	case b.from == nil:
	case t.from == "":
		b.from = append(b.from, strings.Repeat(string(byTemplate), len(t.s))...)
	default:
		b.from = append(b.from, t.from...)
	}
}

func (b *buffer) text() Text { return Text{s: string(b.s), from: string(b.from)} }

// space is Python's idea of white space, which counts the separators 0x1c..0x1f too.
func space(r rune) bool {
	switch {
	case r >= '\t' && r <= '\r', r >= 0x1c && r <= ' ', r == 0x85, r == 0xa0, r == 0x1680, r >= 0x2000 && r <= 0x200a,
		r == 0x2028, r == 0x2029, r == 0x202f, r == 0x205f, r == 0x3000:
		return true
	}
	return false
}
