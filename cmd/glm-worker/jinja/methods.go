package jinja

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// textMethods are those of Python's strings.
var textMethods = map[string]func(r *run, t Text, a args) any{
	"capitalize": func(r *run, t Text, _ args) any {
		first, n := utf8.DecodeRuneInString(t.s)
		if t.s == "" {
			return t
		}
		return r.changed(t, string(unicode.ToUpper(first))+strings.ToLower(t.s[n:]))
	},
	"count": func(_ *run, t Text, a args) any { return int64(strings.Count(t.s, a.text(0, "", nil).s)) },
	"endswith": func(r *run, t Text, a args) any {
		return r.affix(a, func(s string) bool { return strings.HasSuffix(t.s, s) })
	},
	"find": func(_ *run, t Text, a args) any { return runes(t.s, strings.Index(t.s, a.text(0, "", nil).s)) },
	"format": func(r *run, t Text, a args) any {
		var parts []Text
		for rest, next := t, 0; ; {
			r.step()
			i := strings.IndexByte(rest.s, '{')
			if i < 0 {
				return r.join(append(parts, rest)...)
			}
			to := strings.IndexByte(rest.s[i:], '}')
			if to < 0 {
				panic(fmt.Errorf("a format has { without }"))
			}
			var v any
			switch name := rest.s[i+1 : i+to]; {
			case name == "":
				v = a.need(next, "a value")
				next++
			case name[0] >= '0' && name[0] <= '9':
				v = a.need(int(name[0]-'0'), "a value")
			default:
				v = a.get(len(a.placed), name, undefined{name})
			}
			parts = append(parts, rest.Cut(0, i), r.text(v))
			rest = rest.Cut(i+to+1, len(rest.s))
		}
	},
	"index": func(_ *run, t Text, a args) any {
		i := strings.Index(t.s, a.text(0, "", nil).s)
		if i < 0 {
			panic(fmt.Errorf("the string lacks %q", a.text(0, "", nil).s))
		}
		return runes(t.s, i)
	},
	"isalnum": func(_ *run, t Text, _ args) any {
		return all(t.s, func(c rune) bool { return unicode.IsLetter(c) || unicode.IsDigit(c) })
	},
	"isalpha": func(_ *run, t Text, _ args) any { return all(t.s, unicode.IsLetter) },
	"isdigit": func(_ *run, t Text, _ args) any { return all(t.s, unicode.IsDigit) },
	"islower": func(_ *run, t Text, _ args) any { return t.s == strings.ToLower(t.s) && t.s != strings.ToUpper(t.s) },
	"isspace": func(_ *run, t Text, _ args) any { return all(t.s, space) },
	"isupper": func(_ *run, t Text, _ args) any { return t.s == strings.ToUpper(t.s) && t.s != strings.ToLower(t.s) },
	"join":    func(r *run, t Text, a args) any { return join(r, a.need(0, "a list"), args{placed: []any{t}}) },
	"lower":   func(r *run, t Text, _ args) any { return r.changed(t, strings.ToLower(t.s)) },
	"lstrip":  func(_ *run, t Text, a args) any { return t.trim(true, false, stripped(a)) },
	"removeprefix": func(_ *run, t Text, a args) any {
		return t.Cut(len(t.s)-len(strings.TrimPrefix(t.s, a.text(0, "", nil).s)), len(t.s))
	},
	"removesuffix": func(_ *run, t Text, a args) any { return t.Cut(0, len(strings.TrimSuffix(t.s, a.text(0, "", nil).s))) },
	"replace": func(r *run, t Text, a args) any {
		old, by := a.text(0, "old", nil), a.text(1, "new", nil)
		if old.s == "" {
			panic(fmt.Errorf("replace needs a string to replace"))
		}
		r.spend(64 * strings.Count(t.s, old.s))
		return join(r, list(t.split(old.s, a.int(2, "count", -1))), args{placed: []any{by}})
	},
	"rfind": func(_ *run, t Text, a args) any { return runes(t.s, strings.LastIndex(t.s, a.text(0, "", nil).s)) },
	"rsplit": func(r *run, t Text, a args) any {
		sep := a.text(0, "sep", nil).s
		if sep == "" {
			panic(fmt.Errorf("rsplit needs a separator"))
		}
		r.spend(64 * strings.Count(t.s, sep))
		return list(t.splitLast(sep, a.int(1, "maxsplit", -1)))
	},
	"rstrip": func(_ *run, t Text, a args) any { return t.trim(false, true, stripped(a)) },
	"split": func(r *run, t Text, a args) any {
		r.spend(64 * (1 + len(t.s)/2))
		if a.get(0, "sep", nil) == nil {
			return list(t.fields(a.int(1, "maxsplit", -1)))
		}
		sep := a.text(0, "sep", nil).s
		if sep == "" {
			panic(fmt.Errorf("split needs a separator that is not empty"))
		}
		return list(t.split(sep, a.int(1, "maxsplit", -1)))
	},
	"splitlines": func(r *run, t Text, _ args) any {
		r.spend(64 * strings.Count(t.s, "\n"))
		if t.s == "" {
			return &List{}
		}
		return list(t.Cut(0, len(strings.TrimSuffix(t.s, "\n"))).split("\n", -1))
	},
	"startswith": func(r *run, t Text, a args) any {
		return r.affix(a, func(s string) bool { return strings.HasPrefix(t.s, s) })
	},
	"strip": func(_ *run, t Text, a args) any { return t.trim(true, true, stripped(a)) },
	"title": func(r *run, t Text, _ args) any {
		inside := false
		return r.changed(t, strings.Map(func(c rune) rune {
			before := inside
			if inside = unicode.IsLetter(c); before {
				return unicode.ToLower(c)
			}
			return unicode.ToUpper(c)
		}, t.s))
	},
	"upper": func(r *run, t Text, _ args) any { return r.changed(t, strings.ToUpper(t.s)) },
}

// textMethod calls a method of a string. All but two methods search the string for their first
// argument.
func (r *run) textMethod(name string, t Text, a args) any {
	if what, ok := a.get(0, "old", a.get(0, "sep", a.get(0, "chars", nil))).(Text); ok && name != "format" && name != "join" {
		checkSearch(t.s, what.s)
	}
	return textMethods[name](r, t, a)
}

// changed is s in place of t.
func (r *run) changed(t Text, s string) Text {
	r.spend(len(s))
	if len(s) == len(t.s) {
		return Text{s: s, from: t.from}
	}
	return t.like(s)
}

func list(parts []Text) *List {
	l := &List{Items: make([]any, len(parts))}
	for i, p := range parts {
		l.Items[i] = p
	}
	return l
}

// affix says whether one of a string or a tuple of strings fits.
func (r *run) affix(a args, fits func(string) bool) bool {
	if l, ok := a.need(0, "a string").(*List); ok {
		for _, x := range l.Items {
			r.step()
			if t, ok := x.(Text); ok && fits(t.s) {
				return true
			}
		}
		return false
	}
	return fits(a.text(0, "", nil).s)
}

// stripped is which characters strip removes: white space, or those of its argument.
func stripped(a args) func(rune) bool {
	if a.get(0, "chars", nil) == nil {
		return space
	}
	set := a.text(0, "chars", nil).s
	return func(c rune) bool { return strings.ContainsRune(set, c) }
}

// runes is a byte's place in characters; -1 stays.
func runes(s string, at int) int64 {
	if at < 0 {
		return -1
	}
	return int64(utf8.RuneCountInString(s[:at]))
}

func all(s string, is func(rune) bool) bool {
	return s != "" && strings.IndexFunc(s, func(c rune) bool { return !is(c) }) < 0
}

// dictMethods are those of Python's dictionaries that change nothing.
var dictMethods = map[string]func(r *run, d *Dict, a args) any{
	"get": func(_ *run, d *Dict, a args) any {
		if v, ok := d.get(a.need(0, "a key")); ok {
			return v
		}
		return a.get(1, "default", nil)
	},
	"items": func(r *run, d *Dict, _ args) any {
		r.spend(96 * len(d.keys))
		out := &List{Items: make([]any, len(d.keys))}
		for i, key := range d.keys {
			r.step()
			out.Items[i] = &List{Items: []any{key, d.at(i)}, tuple: true}
		}
		return out
	},
	"keys": func(_ *run, d *Dict, _ args) any { return &List{Items: d.keys} },
	"values": func(r *run, d *Dict, _ args) any {
		r.spend(16 * len(d.keys))
		out := &List{Items: make([]any, len(d.keys))}
		for i := range d.keys {
			r.step()
			out.Items[i] = d.at(i)
		}
		return out
	},
}

// listMethods are those of Python's lists that change nothing.
var listMethods = map[string]func(r *run, l *List, a args) any{
	"count": func(r *run, l *List, a args) any {
		n := int64(0)
		for _, x := range l.Items {
			if r.equal(x, a.need(0, "a value")) {
				n++
			}
		}
		return n
	},
	"index": func(r *run, l *List, a args) any {
		for i, x := range l.Items {
			if r.equal(x, a.need(0, "a value")) {
				return int64(i)
			}
		}
		panic(fmt.Errorf("the list lacks the value"))
	},
}
