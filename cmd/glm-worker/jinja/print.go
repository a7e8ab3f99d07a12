package jinja

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// text is a value as it is printed: Python's str.
func (r *run) text(v any) Text {
	switch v := v.(type) {
	case undefined:
		return Text{}
	case Text:
		return v
	}
	var b buffer
	r.repr(&b, v, 0)
	return b.text()
}

// repr writes a value as Python shows it inside a list.
func (r *run) repr(b *buffer, v any, depth int) {
	r.step()
	if depth > nestingMax {
		panic(errNesting)
	}
	plain := func(s string) {
		r.spend(len(s))
		b.add(Plain(s))
	}
	switch v := v.(type) {
	case nil:
		plain("None")
	case undefined:
		plain("Undefined")
	case bool:
		plain(map[bool]string{true: "True", false: "False"}[v])
	case int64:
		plain(strconv.FormatInt(v, 10))
	case float64:
		plain(float(v))
	case Text:
		mark := "'"
		if strings.Contains(v.s, "'") && !strings.Contains(v.s, `"`) {
			mark = `"`
		}
		r.spend(2*len(v.s) + 2)
		s := strings.NewReplacer(`\`, `\\`, "\n", `\n`, "\r", `\r`, "\t", `\t`, mark, `\`+mark).Replace(v.s)
		b.add(v.like(mark + s + mark))
	case *List:
		open, close := "[", "]"
		if v.tuple {
			open, close = "(", ")"
		}
		plain(open)
		for i, x := range v.Items {
			if i > 0 {
				plain(", ")
			}
			r.repr(b, x, depth+1)
		}
		if v.tuple && len(v.Items) == 1 {
			plain(",")
		}
		plain(close)
	case *Dict:
		plain("{")
		for i, key := range v.keys {
			if i > 0 {
				plain(", ")
			}
			r.repr(b, key, depth+1)
			plain(": ")
			r.repr(b, v.at(i), depth+1)
		}
		plain("}")
	default:
		plain("<function>")
	}
}

// float writes a number as Python does.
func float(f float64) string {
	switch {
	case math.IsNaN(f):
		return "nan"
	case math.IsInf(f, 0):
		return strings.TrimPrefix(strconv.FormatFloat(f, 'g', -1, 64), "+")
	case f == math.Trunc(f) && math.Abs(f) < 1e16:
		return strconv.FormatFloat(f, 'f', 1, 64)
	case f != 0 && (math.Abs(f) < 1e-4 || math.Abs(f) >= 1e16):
		return strconv.FormatFloat(f, 'e', -1, 64)
	}
	return strconv.FormatFloat(f, 'f', -1, 64)
}

// jsonStyle says how tojson writes.
type jsonStyle struct {
	indent     string // "" keeps all on one line
	item, pair string // separators
	sorted     bool
	ascii      bool
}

// json writes a value as Python's json.dumps does.
func (r *run) json(b *buffer, v any, s jsonStyle, depth int) {
	r.step()
	if depth > nestingMax {
		panic(errNesting)
	}
	plain := func(s string) {
		r.spend(len(s))
		b.add(Plain(s))
	}
	line := func(depth int) {
		if s.indent != "" {
			plain("\n")
			for range depth {
				plain(s.indent)
			}
		}
	}
	switch v := v.(type) {
	case nil:
		plain("null")
	case bool:
		plain(strconv.FormatBool(v))
	case int64:
		plain(strconv.FormatInt(v, 10))
	case float64:
		plain(float(v))
	case Text:
		r.spend(len(`\u0000`)*len(v.s) + 2) // no byte becomes more
		b.add(v.like(jsonText(v.s, s.ascii)))
	case *List:
		if len(v.Items) == 0 {
			plain("[]")
			return
		}
		plain("[")
		for i, x := range v.Items {
			if i > 0 {
				plain(s.item)
			}
			line(depth + 1)
			r.json(b, x, s, depth+1)
		}
		line(depth)
		plain("]")
	case *Dict:
		if len(v.keys) == 0 {
			plain("{}")
			return
		}
		keys := v.keys
		if s.sorted {
			keys = r.ordered(keys, func(a, b any) int { return compare(a, b) })
		}
		plain("{")
		for i, key := range keys {
			if i > 0 {
				plain(s.item)
			}
			line(depth + 1)
			r.json(b, r.text(key), s, depth+1)
			plain(s.pair)
			value, _ := v.get(key)
			r.json(b, value, s, depth+1)
		}
		line(depth)
		plain("}")
	default:
		panic(fmt.Errorf("%s has no JSON form", typeName(v)))
	}
}

func jsonText(s string, ascii bool) string {
	var b strings.Builder
	b.WriteByte('"')
	for _, c := range s {
		switch {
		case c == '"' || c == '\\':
			b.WriteByte('\\')
			b.WriteRune(c)
		case c < ' ':
			short, ok := map[rune]string{'\n': `\n`, '\r': `\r`, '\t': `\t`, '\b': `\b`, '\f': `\f`}[c]
			if !ok {
				short = fmt.Sprintf(`\u%04x`, c)
			}
			b.WriteString(short)
		case ascii && c > '~':
			if c > 0xffff {
				c -= 0x10000
				fmt.Fprintf(&b, `\u%04x\u%04x`, 0xd800+c>>10, 0xdc00+c&0x3ff)
			} else {
				fmt.Fprintf(&b, `\u%04x`, c)
			}
		default:
			b.WriteRune(c)
		}
	}
	b.WriteByte('"')
	return b.String()
}
