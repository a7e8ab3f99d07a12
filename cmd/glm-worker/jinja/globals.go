package jinja

import (
	"fmt"
	"strings"
	"time"
)

// globals are the functions that every template has.
var globals = map[string]any{
	"dict": function(func(r *run, a args) any { return r.newDict(a) }),
	"namespace": function(func(r *run, a args) any {
		d := r.newDict(a)
		d.open = true
		return d
	}),
	"raise_exception": function(func(r *run, a args) any { panic(Raised(shorten(r.text(a.need(0, "a message")).s))) }),
	"range": function(func(r *run, a args) any {
		from, to, step := 0, 0, 1
		if len(a.placed) < 2 {
			to = a.int(0, "", 0)
		} else {
			from, to, step = a.int(0, "", 0), a.int(1, "", 0), a.int(2, "", 1)
		}
		if step == 0 {
			panic(fmt.Errorf("range has step 0"))
		}
		out := &List{}
		for i := from; step > 0 && i < to || step < 0 && i > to; i += step {
			r.step()
			out.Items = append(out.Items, int64(i))
		}
		return out
	}),
	"strftime_now": function(func(r *run, a args) any {
		format := a.text(0, "format", nil).s
		r.spend(len(layouts['c']) * len(format)) // no directive writes more
		return Plain(strftime(r.now, format))
	}),
}

func (r *run) newDict(a args) *Dict {
	d := NewDict()
	if len(a.placed) > 0 {
		from := dict(a.placed[0])
		for i, key := range from.keys {
			r.step()
			r.spend(64)
			d.set(key, from.at(i))
		}
	}
	for _, name := range a.order {
		d.set(Plain(name), a.named[name])
	}
	return d
}

// layouts are Go's forms of strftime's directives.
var layouts = map[byte]string{
	'a': "Mon", 'A': "Monday", 'b': "Jan", 'B': "January", 'd': "02", 'e': "_2", 'F': "2006-01-02", 'H': "15", 'I': "03",
	'j': "002", 'm': "01", 'M': "04", 'p': "PM", 'S': "05", 'T': "15:04:05", 'y': "06", 'Y': "2006", 'Z': "MST", 'z': "-0700",
	'D': "01/02/06", 'R': "15:04", 'c': "Mon Jan _2 15:04:05 2006", 'x': "01/02/06", 'X': "15:04:05",
}

func strftime(now time.Time, format string) string {
	var b strings.Builder
	for i := 0; i < len(format); i++ {
		if format[i] != '%' || i+1 == len(format) {
			b.WriteByte(format[i])
			continue
		}
		i++
		bare := format[i] == '-' && i+1 < len(format) // without leading zeros
		if bare {
			i++
		}
		layout, ok := layouts[format[i]]
		switch text := now.Format(layout); {
		case format[i] == '%':
			b.WriteByte('%')
		case !ok:
			panic(fmt.Errorf("strftime_now does not know %%%c", format[i]))
		case bare:
			b.WriteString(strings.TrimLeft(text, "0 "))
		default:
			b.WriteString(text)
		}
	}
	return b.String()
}

// tests by name, for "is" and for select.
var tests = map[string]func(r *run, v any, a args) bool{
	"boolean":  func(_ *run, v any, _ args) bool { _, ok := v.(bool); return ok },
	"callable": func(_ *run, v any, _ args) bool { _, ok := v.(function); return ok },
	"defined":  func(_ *run, v any, _ args) bool { _, missing := v.(undefined); return !missing },
	"divisibleby": func(_ *run, v any, a args) bool {
		_, i, _, _ := number(v)
		return i%int64(a.int(0, "", 0)) == 0
	},
	"even":  func(_ *run, v any, _ args) bool { _, i, isInt, _ := number(v); return isInt && i%2 == 0 },
	"false": func(_ *run, v any, _ args) bool { return v == any(false) },
	"float": func(_ *run, v any, _ args) bool { _, ok := v.(float64); return ok },
	"in":    func(r *run, v any, a args) bool { return r.contains(a.need(0, "a list"), v) },
	"integer": func(_ *run, v any, _ args) bool {
		_, ok := v.(int64)
		return ok
	},
	"iterable": func(_ *run, v any, _ args) bool {
		switch v.(type) {
		case Text, *List, *Dict, undefined:
			return true
		}
		return false
	},
	"lower":   func(_ *run, v any, _ args) bool { t, ok := v.(Text); return ok && t.s == strings.ToLower(t.s) },
	"mapping": func(_ *run, v any, _ args) bool { d, ok := v.(*Dict); return ok && !d.open },
	"none":    func(_ *run, v any, _ args) bool { return v == nil },
	"number":  func(_ *run, v any, _ args) bool { _, _, _, ok := number(v); return ok },
	"odd":     func(_ *run, v any, _ args) bool { _, i, isInt, _ := number(v); return isInt && i%2 != 0 },
	"sequence": func(_ *run, v any, _ args) bool {
		switch v.(type) {
		case Text, *List, *Dict, undefined:
			return true
		}
		return false
	},
	"string":    func(_ *run, v any, _ args) bool { _, ok := v.(Text); return ok },
	"true":      func(_ *run, v any, _ args) bool { return v == any(true) },
	"undefined": func(_ *run, v any, _ args) bool { _, missing := v.(undefined); return missing },
	"upper":     func(_ *run, v any, _ args) bool { t, ok := v.(Text); return ok && t.s == strings.ToUpper(t.s) },
}

func init() {
	for op, names := range map[string][]string{
		"==": {"eq", "equalto", "==", "sameas"}, "!=": {"ne", "!="}, "<": {"lt", "lessthan", "<"}, "<=": {"le", "<="},
		">": {"gt", "greaterthan", ">"}, ">=": {"ge", ">="},
	} {
		for _, name := range names {
			tests[name] = func(r *run, v any, a args) bool { return r.compared(op, v, a.need(0, "a value")) }
		}
	}
}
