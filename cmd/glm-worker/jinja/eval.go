package jinja

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

type expression interface {
	eval(r *run, s *scope) any
}

func (r *run) eval(x expression, s *scope) any {
	r.enter()
	defer r.leave()
	return x.eval(r, s)
}

type literal struct{ value any }

func (x *literal) eval(*run, *scope) any { return x.value }

type variable struct{ name string }

func (x *variable) eval(_ *run, s *scope) any { return s.get(x.name) }

type listing struct {
	items []expression
	tuple bool
}

func (x *listing) eval(r *run, s *scope) any {
	l := &List{Items: make([]any, len(x.items)), tuple: x.tuple}
	r.spend(16 * len(x.items))
	for i, item := range x.items {
		l.Items[i] = r.eval(item, s)
	}
	return l
}

type table struct{ keys, values []expression }

func (x *table) eval(r *run, s *scope) any {
	d := NewDict()
	r.spend(64 * len(x.keys))
	for i := range x.keys {
		d.set(r.eval(x.keys[i], s), r.eval(x.values[i], s))
	}
	return d
}

type negation struct{ of expression }

func (x *negation) eval(r *run, s *scope) any { return !truth(r.eval(x.of, s)) }

type logic struct {
	left, right expression
	or          bool
}

func (x *logic) eval(r *run, s *scope) any {
	if left := r.eval(x.left, s); truth(left) == x.or {
		return left
	}
	return r.eval(x.right, s)
}

type choice struct{ test, then, otherwise expression }

func (x *choice) eval(r *run, s *scope) any {
	switch {
	case truth(r.eval(x.test, s)):
		return r.eval(x.then, s)
	case x.otherwise == nil:
		return undefined{"the value without an else"}
	}
	return r.eval(x.otherwise, s)
}

type compared struct {
	op   string
	with expression
}

type comparison struct {
	first expression
	rest  []compared
}

func (x *comparison) eval(r *run, s *scope) any {
	left := r.eval(x.first, s)
	for _, c := range x.rest {
		right := r.eval(c.with, s)
		if !r.compared(c.op, left, right) {
			return false
		}
		left = right
	}
	return true
}

func (r *run) compared(op string, left, right any) bool {
	switch op {
	case "==":
		return r.equal(left, right)
	case "!=":
		return !r.equal(left, right)
	case "in":
		return r.contains(right, left)
	case "not in":
		return !r.contains(right, left)
	case "<":
		return compare(left, right) < 0
	case "<=":
		return compare(left, right) <= 0
	case ">":
		return compare(left, right) > 0
	}
	return compare(left, right) >= 0
}

func (r *run) contains(in, what any) bool {
	switch in := in.(type) {
	case Text:
		part, ok := what.(Text)
		if !ok {
			panic(fmt.Errorf("%s cannot be in a string", typeName(what)))
		}
		checkSearch(in.s, part.s)
		return strings.Contains(in.s, part.s)
	case *Dict:
		_, ok := in.get(what)
		return ok
	}
	for _, item := range r.items(in) {
		if r.equal(item, what) {
			return true
		}
	}
	return false
}

type field struct {
	of   expression
	name string
}

func (x *field) eval(r *run, s *scope) any {
	of := r.eval(x.of, s)
	switch of := of.(type) {
	case undefined:
		panic(fmt.Errorf("%q is undefined, so it has no %q", of.name, x.name))
	case Text:
		if textMethods[x.name] != nil {
			return function(func(r *run, a args) any { return r.textMethod(x.name, of, a) })
		}
	case *Dict:
		if f := dictMethods[x.name]; f != nil && !of.open {
			return function(func(r *run, a args) any { return f(r, of, a) })
		}
		if v, ok := of.get(Plain(x.name)); ok {
			return v
		}
	case *List:
		if f := listMethods[x.name]; f != nil {
			return function(func(r *run, a args) any { return f(r, of, a) })
		}
	case *round:
		return of.field(x.name)
	}
	return undefined{x.name}
}

// field is a part of the loop variable.
func (l *round) field(name string) any {
	n := len(l.items)
	switch name {
	case "index":
		return int64(l.at + 1)
	case "index0":
		return int64(l.at)
	case "revindex":
		return int64(n - l.at)
	case "revindex0":
		return int64(n - l.at - 1)
	case "first":
		return l.at == 0
	case "last":
		return l.at == n-1
	case "length":
		return int64(n)
	case "depth":
		return int64(l.depth)
	case "depth0":
		return int64(l.depth - 1)
	case "previtem":
		if l.at > 0 {
			return l.items[l.at-1]
		}
	case "nextitem":
		if l.at+1 < n {
			return l.items[l.at+1]
		}
	case "cycle":
		return function(func(_ *run, a args) any {
			a.need(0, "a value")
			return a.placed[l.at%len(a.placed)]
		})
	case "changed":
		return function(func(r *run, a args) any {
			now := &List{Items: a.placed}
			same := l.last != nil && r.equal(l.last, now)
			l.last = now
			return !same
		})
	}
	return undefined{"loop." + name}
}

type item struct{ of, at expression }

func (x *item) eval(r *run, s *scope) any {
	of, at := r.eval(x.of, s), r.eval(x.at, s)
	if u, ok := of.(undefined); ok {
		panic(fmt.Errorf("%q is undefined, so it has no items", u.name))
	}
	if d, ok := of.(*Dict); ok {
		if v, ok := d.get(at); ok {
			return v
		}
		return undefined{r.text(at).s}
	}
	_, i, isInt, _ := number(at)
	if l, ok := of.(*List); ok && isInt {
		if i < 0 {
			i += int64(len(l.Items))
		}
		if i >= 0 && i < int64(len(l.Items)) {
			return l.Items[i]
		}
	}
	if t, ok := of.(Text); ok && isInt {
		n := int64(utf8.RuneCountInString(t.s))
		if i < 0 {
			i += n
		}
		if i >= 0 && i < n {
			return t.slice(int(i), int(i)+1)
		}
	}
	return undefined{r.text(at).s}
}

type slicing struct{ of, from, to, step expression }

func (x *slicing) eval(r *run, s *scope) any {
	of := r.eval(x.of, s)
	part := func(e expression) (int, bool) {
		if e == nil {
			return 0, false
		}
		v := r.eval(e, s)
		if v == nil {
			return 0, false
		}
		_, i, isInt, _ := number(v)
		if !isInt {
			panic(fmt.Errorf("%s is no index", typeName(v)))
		}
		return int(i), true
	}
	from, hasFrom := part(x.from)
	to, hasTo := part(x.to)
	step, hasStep := part(x.step)
	if !hasStep {
		step = 1
	}
	if text, ok := of.(Text); ok && step == 1 {
		n := utf8.RuneCountInString(text.s)
		at := bounds(n, from, to, 1, hasFrom, hasTo)
		return text.slice(at[0], max(at[0], at[1]))
	}
	items := r.items(of)
	if step == 0 {
		panic(fmt.Errorf("a slice has step 0"))
	}
	at := bounds(len(items), from, to, step, hasFrom, hasTo)
	var out []any
	for i := at[0]; step > 0 && i < at[1] || step < 0 && i > at[1]; i += step {
		out = append(out, items[i])
	}
	r.spend(16 * len(out))
	if _, ok := of.(Text); ok {
		return r.join(texts(out)...)
	}
	l, _ := of.(*List)
	return &List{Items: out, tuple: l != nil && l.tuple}
}

func texts(items []any) []Text {
	out := make([]Text, len(items))
	for i, item := range items {
		out[i] = item.(Text)
	}
	return out
}

// bounds are where a slice of n items begins and ends, as in Python.
func bounds(n, from, to, step int, hasFrom, hasTo bool) [2]int {
	low, high := 0, n
	if step < 0 {
		low, high = -1, n-1
	}
	fit := func(i int) int {
		if i < 0 {
			i += n
		}
		return max(low, min(i, high))
	}
	out := [2]int{low, high}
	if step < 0 {
		out = [2]int{high, low}
	}
	if hasFrom {
		out[0] = fit(from)
	}
	if hasTo {
		out[1] = fit(to)
	}
	return out
}
