package jinja

import (
	"fmt"
	"math"
	"slices"
	"sort"
	"strconv"
	"strings"
	"unicode/utf8"
)

type filter = func(r *run, v any, a args) any

// filters by name. It is filled in init, because map and others look filters up.
var filters map[string]filter

func init() {
	filters = map[string]filter{
		"abs": func(_ *run, v any, _ args) any {
			if compare(v, int64(0)) < 0 {
				f, i, isInt, _ := number(v)
				return calculate("-", 0, f, 0, i, isInt)
			}
			return v
		},
		"attr": func(r *run, v any, a args) any {
			return (&field{of: &literal{v}, name: a.text(0, "name", nil).s}).eval(r, nil)
		},
		"batch":      batch,
		"capitalize": method("capitalize"),
		"count":      length,
		"d":          otherwise,
		"default":    otherwise,
		"dictsort": func(r *run, v any, _ args) any {
			return &List{Items: r.ordered(r.items(dictMethods["items"](r, dict(v), args{})), func(x, y any) int { return compareLower(x.(*List).Items[0], y.(*List).Items[0]) })}
		},
		"e":      escape,
		"escape": escape,
		"first": func(r *run, v any, _ args) any {
			if items := r.items(v); len(items) > 0 {
				return items[0]
			}
			return undefined{"the first item of an empty list"}
		},
		"float":   toFloat,
		"format":  func(r *run, v any, a args) any { return r.format(r.text(v), &List{Items: a.placed, tuple: true}) },
		"groupby": groupBy,
		"indent":  indent,
		"int":     toInt,
		"items":   func(r *run, v any, _ args) any { return dictMethods["items"](r, dict(v), args{}) },
		"join":    join,
		"last": func(r *run, v any, _ args) any {
			if items := r.items(v); len(items) > 0 {
				return items[len(items)-1]
			}
			return undefined{"the last item of an empty list"}
		},
		"length":     length,
		"list":       func(r *run, v any, _ args) any { return &List{Items: r.copied(v)} },
		"lower":      method("lower"),
		"map":        mapped,
		"max":        func(r *run, v any, _ args) any { return extreme(r, v, 1) },
		"min":        func(r *run, v any, _ args) any { return extreme(r, v, -1) },
		"reject":     func(r *run, v any, a args) any { return selected(r, v, a, false, false) },
		"rejectattr": func(r *run, v any, a args) any { return selected(r, v, a, true, false) },
		"replace":    method("replace"),
		"reverse": func(r *run, v any, _ args) any {
			items := r.copied(v)
			slices.Reverse(items)
			if _, ok := v.(Text); ok {
				return r.join(texts(items)...)
			}
			return &List{Items: items}
		},
		"round": func(_ *run, v any, a args) any {
			f, _, _, ok := number(v)
			if !ok {
				panic(fmt.Errorf("%s cannot be rounded", typeName(v)))
			}
			scale := math.Pow(10, float64(a.int(0, "precision", 0)))
			how := map[string]func(float64) float64{"common": math.RoundToEven, "ceil": math.Ceil, "floor": math.Floor}[a.text(1, "method", Plain("common")).s]
			if how == nil {
				panic(fmt.Errorf("round knows common, ceil and floor"))
			}
			return how(f*scale) / scale
		},
		"safe":       func(_ *run, v any, _ args) any { return v },
		"select":     func(r *run, v any, a args) any { return selected(r, v, a, false, true) },
		"selectattr": func(r *run, v any, a args) any { return selected(r, v, a, true, true) },
		"sort":       sorted,
		"string":     func(r *run, v any, _ args) any { return r.text(v) },
		"sum": func(r *run, v any, a args) any {
			total := a.get(1, "start", any(int64(0)))
			for _, x := range r.items(v) {
				r.step()
				if path := a.get(0, "attribute", nil); path != nil {
					x = r.path(x, path)
				}
				total = (&arithmetic{op: "+", left: &literal{total}, right: &literal{x}}).eval(r, nil)
			}
			return total
		},
		"title":  method("title"),
		"tojson": toJSON,
		"trim":   method("strip"),
		"unique": func(r *run, v any, _ args) any {
			var out []any
			for _, x := range r.items(v) {
				r.step()
				if !r.contains(&List{Items: out}, x) {
					out = append(out, x)
				}
			}
			return &List{Items: out}
		},
		"upper": method("upper"),
		"wordcount": func(r *run, v any, _ args) any {
			var n int64
			for range strings.FieldsFuncSeq(r.text(v).s, space) {
				n++
			}
			return n
		},
	}
}

// method is a filter that calls the string method of that name.
func method(name string) filter {
	return func(r *run, v any, a args) any { return r.textMethod(name, r.text(v), a) }
}

func dict(v any) *Dict {
	if d, ok := v.(*Dict); ok {
		return d
	}
	panic(fmt.Errorf("%s is no dictionary", typeName(v)))
}

func otherwise(_ *run, v any, a args) any {
	_, missing := v.(undefined)
	if missing || truth(a.get(1, "boolean", false)) && !truth(v) {
		return a.get(0, "default_value", Text{})
	}
	return v
}

func length(r *run, v any, _ args) any {
	if t, ok := v.(Text); ok {
		return int64(utf8.RuneCountInString(t.s))
	}
	return int64(len(r.items(v)))
}

func escape(r *run, v any, _ args) any {
	t := r.text(v)
	r.spend(len("&amp;") * len(t.s))
	s := strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", "'", "&#39;", `"`, "&#34;").Replace(t.s)
	return t.like(s)
}

func toInt(_ *run, v any, a args) any {
	if f, i, isInt, ok := number(v); ok {
		if isInt {
			return i
		}
		return int64(f)
	}
	if t, ok := v.(Text); ok {
		s := strings.TrimFunc(t.s, space)
		if i, err := strconv.ParseInt(s, a.int(1, "base", 10), 64); err == nil {
			return i
		}
		if f, err := strconv.ParseFloat(s, 64); err == nil {
			return int64(f)
		}
	}
	return a.get(0, "default", int64(0))
}

func toFloat(_ *run, v any, a args) any {
	if f, _, _, ok := number(v); ok {
		return f
	}
	if t, ok := v.(Text); ok {
		if f, err := strconv.ParseFloat(strings.TrimFunc(t.s, space), 64); err == nil {
			return f
		}
	}
	return a.get(0, "default", 0.0)
}

func join(r *run, v any, a args) any {
	sep := r.text(a.get(0, "d", Text{}))
	var parts []Text
	for i, x := range r.items(v) {
		r.step()
		if path := a.get(1, "attribute", nil); path != nil {
			x = r.path(x, path)
		}
		if i > 0 {
			parts = append(parts, sep)
		}
		parts = append(parts, r.text(x))
	}
	return r.join(parts...)
}

func indent(r *run, v any, a args) any {
	margin, ok := a.get(0, "width", nil).(Text)
	if !ok {
		margin = r.repeat(Plain(" "), int64(a.int(0, "width", 4))).(Text)
	}
	first, blank := truth(a.get(1, "first", false)), truth(a.get(2, "blank", false))
	var parts []Text
	text := r.text(v)
	r.spend(128 * strings.Count(text.s, "\n"))
	for i, line := range text.split("\n", -1) {
		if i > 0 {
			parts = append(parts, Plain("\n"))
		}
		if (i > 0 || first) && (line.s != "" || blank || i == 0) {
			parts = append(parts, margin)
		}
		parts = append(parts, line)
	}
	return r.join(parts...)
}

func toJSON(r *run, v any, a args) any {
	s := jsonStyle{item: ", ", pair: ": ", sorted: truth(a.get(3, "sort_keys", false)), ascii: truth(a.get(0, "ensure_ascii", false))}
	switch by := a.get(1, "indent", nil).(type) {
	case int64:
		s.indent, s.item = strings.Repeat(" ", int(max(0, min(by, 64)))), ","
	case Text:
		s.indent, s.item = by.s, ","
	}
	if by, ok := a.get(2, "separators", nil).(*List); ok && len(by.Items) == 2 {
		s.item, s.pair = r.text(by.Items[0]).s, r.text(by.Items[1]).s
	}
	b := &buffer{}
	r.json(b, v, s, 0)
	return b.text()
}

// path follows a name such as "a.b", or an index, into a value.
func (r *run) path(v, path any) any {
	if t, ok := path.(Text); ok {
		for name := range strings.SplitSeq(t.s, ".") {
			r.step()
			v = (&item{of: &literal{v}, at: &literal{Plain(name)}}).eval(r, nil)
		}
		return v
	}
	return (&item{of: &literal{v}, at: &literal{path}}).eval(r, nil)
}

// some are the items of a value, none of it where it is false.
func (r *run) some(v any) []any {
	if !truth(v) {
		return nil
	}
	return r.items(v)
}

func mapped(r *run, v any, a args) any {
	r.enter() // the filter that is mapped may be map again
	defer r.leave()
	out := &List{}
	path := a.named["attribute"]
	for _, x := range r.some(v) {
		r.step()
		if path != nil {
			x = r.path(x, path)
			if _, missing := x.(undefined); missing {
				x = a.get(len(a.placed), "default", x)
			}
		} else {
			x = named(filters, "filter", a.text(0, "filter", nil).s)(r, x, args{placed: a.placed[1:], named: a.named})
		}
		out.Items = append(out.Items, x)
	}
	return out
}

// selected keeps the items for which a test, of them or of a part, has the wanted result.
func selected(r *run, v any, a args, part, want bool) any {
	out := &List{}
	rest := a.placed
	var path any
	if part {
		path, rest = a.need(0, "an attribute"), rest[1:]
	}
	for _, x := range r.some(v) {
		r.step()
		of := x
		if part {
			of = r.path(x, path)
		}
		ok := truth(of)
		if len(rest) > 0 {
			ok = named(tests, "test", r.text(rest[0]).s)(r, of, args{placed: rest[1:]})
		}
		if ok == want {
			out.Items = append(out.Items, x)
		}
	}
	return out
}

func compareLower(a, b any) int {
	if x, ok := a.(Text); ok {
		if y, ok := b.(Text); ok {
			return strings.Compare(strings.ToLower(x.s), strings.ToLower(y.s))
		}
	}
	return compare(a, b)
}

func (r *run) ordered(items []any, by func(a, b any) int) []any {
	out := r.copied(&List{Items: items})
	sort.SliceStable(out, func(i, k int) bool {
		r.step()
		return by(out[i], out[k]) < 0
	})
	return out
}

func sorted(r *run, v any, a args) any {
	by := compareLower
	if truth(a.get(1, "case_sensitive", false)) {
		by = compare
	}
	path, sign := a.get(2, "attribute", nil), 1
	if truth(a.get(0, "reverse", false)) {
		sign = -1
	}
	return &List{Items: r.ordered(r.items(v), func(x, y any) int {
		if path != nil {
			x, y = r.path(x, path), r.path(y, path)
		}
		return sign * by(x, y)
	})}
}

func extreme(r *run, v any, sign int) any {
	var best any = undefined{"an item of an empty list"}
	for i, x := range r.items(v) {
		r.step()
		if i == 0 || sign*compareLower(x, best) > 0 {
			best = x
		}
	}
	return best
}

func batch(r *run, v any, a args) any {
	n, out := max(1, a.int(0, "linecount", 1)), &List{}
	for part := range slices.Chunk(r.items(v), n) {
		r.step()
		out.Items = append(out.Items, &List{Items: part})
	}
	return out
}

// groupBy makes pairs of a key and the items that have it, ordered by key.
func groupBy(r *run, v any, a args) any {
	path := a.need(0, "an attribute")
	out := &List{}
	for _, x := range sorted(r, v, args{named: map[string]any{"attribute": path}}).(*List).Items {
		key := r.path(x, path)
		if n := len(out.Items); n > 0 && r.equal(out.Items[n-1].(*List).Items[0], key) {
			group := out.Items[n-1].(*List).Items[1].(*List)
			group.Items = append(group.Items, x)
			continue
		}
		out.Items = append(out.Items, &List{Items: []any{key, &List{Items: []any{x}}}, tuple: true})
	}
	return out
}
