package jinja

import (
	"fmt"
	"math"
	"strings"
	"unicode"
)

type arithmetic struct {
	op          string
	left, right expression
}

func (x *arithmetic) eval(r *run, s *scope) any {
	a, b := r.eval(x.left, s), r.eval(x.right, s)
	if x.op == "~" {
		return r.join(r.text(a), r.text(b))
	}
	if text, ok := a.(Text); ok && x.op == "%" {
		return r.format(text, b)
	}
	f, i, fInt, ok1 := number(a)
	g, k, gInt, ok2 := number(b)
	if ok1 && ok2 {
		return calculate(x.op, f, g, i, k, fInt && gInt)
	}
	switch x.op {
	case "+":
		if left, ok := a.(Text); ok {
			if right, ok := b.(Text); ok {
				return r.join(left, right)
			}
		}
		if left, ok := a.(*List); ok {
			if right, ok := b.(*List); ok && left.tuple == right.tuple {
				r.spend(16 * (len(left.Items) + len(right.Items)))
				return &List{Items: append(append([]any(nil), left.Items...), right.Items...), tuple: left.tuple}
			}
		}
	case "*":
		if ok1 && fInt {
			a, b, k, ok2, gInt = b, a, i, true, true
		}
		if ok2 && gInt {
			if v := r.repeat(a, k); v != nil {
				return v
			}
		}
	}
	panic(fmt.Errorf("%s and %s cannot be combined with %s", typeName(a), typeName(b), x.op))
}

func (r *run) repeat(v any, times int64) any {
	times = max(0, min(times, bytesMax+1))
	switch v := v.(type) {
	case Text:
		r.spend(len(v.s) * int(times))
		return Text{s: strings.Repeat(v.s, int(times)), from: strings.Repeat(v.from, int(times))}
	case *List:
		r.spend(16 * len(v.Items) * int(times))
		out := &List{tuple: v.tuple}
		for i := int64(0); i < times && len(v.Items) > 0; i++ {
			out.Items = append(out.Items, v.Items...)
		}
		return out
	}
	return nil
}

func (r *run) join(parts ...Text) Text {
	var size int
	for _, p := range parts {
		size += len(p.s)
	}
	r.spend(size)
	b := buffer{s: make([]byte, 0, size)}
	for _, p := range parts {
		b.add(p)
	}
	return b.text()
}

func calculate(op string, f, g float64, i, k int64, ints bool) any {
	if g == 0 && (op == "/" || op == "//" || op == "%") {
		panic(fmt.Errorf("division by zero"))
	}
	if ints {
		switch op {
		case "+":
			return i + k
		case "-":
			return i - k
		case "*":
			return i * k
		case "//":
			return int64(math.Floor(f / g))
		case "%":
			return (i%k + k) % k
		case "**":
			if p := math.Pow(f, g); k >= 0 && math.Abs(p) < 1<<53 {
				return int64(p)
			}
		}
	}
	switch op {
	case "+":
		return f + g
	case "-":
		return f - g
	case "*":
		return f * g
	case "/":
		return f / g
	case "//":
		return math.Floor(f / g)
	case "%":
		return f - g*math.Floor(f/g)
	}
	return math.Pow(f, g)
}

// format fills in %s, %d and %f as Python's % does.
func (r *run) format(t Text, v any) Text {
	values := []any{v}
	if l, ok := v.(*List); ok && l.tuple {
		values = l.Items
	}
	parts, at := []Text(nil), 0
	for i := 0; i < len(t.s); i++ {
		if t.s[i] != '%' {
			continue
		}
		r.step()
		parts = append(parts, t.Cut(at, i))
		to := i + 1
		for to < len(t.s) && strings.IndexByte("0123456789.-+ ", t.s[to]) >= 0 {
			to++
		}
		if to == len(t.s) {
			panic(fmt.Errorf("a format ends after %%"))
		}
		how := t.s[i+1 : to]
		at, i = to+1, to
		if t.s[to] == '%' {
			parts = append(parts, Plain("%"))
			continue
		}
		if len(values) == 0 {
			panic(fmt.Errorf("a format has more places than values"))
		}
		placed := r.place(how, t.s[to], values[0])
		r.spend(len(placed.s))
		parts = append(parts, placed)
		values = values[1:]
	}
	return r.join(append(parts, t.Cut(at, len(t.s)))...)
}

// place writes one value of a format. A width has two digits at most.
func (r *run) place(how string, verb byte, v any) Text {
	f, i, isInt, isNumber := number(v)
	switch {
	case len(how) > 6 || strings.Count(how, ".") > 1 || strings.IndexFunc(how, func(c rune) bool { return !unicode.IsDigit(c) }) == -1 && len(how) > 2:
	case verb == 's' && how == "":
		return r.text(v)
	case (verb == 'd' || verb == 'i') && isNumber:
		if !isInt {
			i = int64(f)
		}
		return Plain(fmt.Sprintf("%"+how+"d", i))
	case verb == 'f' && isNumber:
		return Plain(fmt.Sprintf("%"+how+"f", f))
	}
	panic(fmt.Errorf("the format %%%s%c is not supported for %s", how, verb, typeName(v)))
}
