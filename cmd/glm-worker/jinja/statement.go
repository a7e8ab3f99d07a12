package jinja

import (
	"fmt"
	"maps"
	"slices"
)

// signal says how a block ended.
type signal uint8

const (
	goesOn signal = iota
	breaks
	continues
)

type statement interface {
	run(r *run, s *scope) signal
}

func (r *run) block(body []statement, s *scope) signal {
	for _, x := range body {
		r.step()
		if how := x.run(r, s); how != goesOn {
			return how
		}
	}
	return goesOn
}

type textStatement struct{ text Text }

func (x *textStatement) run(r *run, _ *scope) signal {
	r.print(x.text)
	return goesOn
}

type printStatement struct {
	line  int
	value expression
}

func (x *printStatement) run(r *run, s *scope) signal {
	r.line = x.line
	r.print(r.text(r.eval(x.value, s)))
	return goesOn
}

type jump struct{ signal signal }

func (x *jump) run(*run, *scope) signal { return x.signal }

type ifStatement struct {
	line            int
	test            expression
	then, otherwise []statement
}

func (x *ifStatement) run(r *run, s *scope) signal {
	r.line = x.line
	if truth(r.eval(x.test, s)) {
		return r.block(x.then, s)
	}
	return r.block(x.otherwise, s)
}

type forStatement struct {
	line            int
	targets         []string
	over            expression
	only            expression // filters the items; nil takes all
	recursive       bool
	body, otherwise []statement
}

// round is the loop variable.
type round struct {
	items []any
	at    int
	depth int
	last  any      // what changed() saw
	again function // of a recursive loop
}

func (x *forStatement) run(r *run, s *scope) signal {
	r.line = x.line
	x.each(r, s, r.eval(x.over, s), 1)
	return goesOn
}

func (x *forStatement) each(r *run, s *scope, over any, depth int) {
	items := r.items(over)
	if x.only != nil {
		items = slices.DeleteFunc(r.copied(&List{Items: items}), func(item any) bool {
			r.step()
			inner := s.inner()
			assign(inner, x.targets, item)
			return !truth(r.eval(x.only, inner))
		})
	}
	if len(items) == 0 {
		r.block(x.otherwise, s)
		return
	}
	loop := &round{items: items, depth: depth}
	if x.recursive {
		loop.again = func(r *run, a args) any {
			defer r.deeper()()
			return r.capture(func() { x.each(r, s, a.need(0, "an iterable"), depth+1) })
		}
	}
	for i, item := range items {
		r.step()
		loop.at = i
		inner := s.inner()
		inner.set("loop", loop)
		assign(inner, x.targets, item)
		if r.block(x.body, inner) == breaks {
			return
		}
	}
}

// assign sets one name to a value, or several to its items.
func assign(s *scope, names []string, v any) {
	if len(names) == 1 {
		s.set(names[0], v)
		return
	}
	l, ok := v.(*List)
	if !ok || len(l.Items) != len(names) {
		panic(fmt.Errorf("%s has not %d items", typeName(v), len(names)))
	}
	for i, name := range names {
		s.set(name, l.Items[i])
	}
}

// items is what a loop or a filter goes over.
func (r *run) items(v any) []any {
	switch v := v.(type) {
	case undefined:
		return nil
	case *List:
		return v.Items
	case *Dict:
		return v.keys
	case Text:
		r.spend(64 * len(v.s))
		out := make([]any, 0, len(v.s))
		for at, c := range v.s {
			out = append(out, v.Cut(at, at+len(string(c))))
		}
		return out
	}
	panic(fmt.Errorf("%s cannot be iterated over", typeName(v)))
}

type setStatement struct {
	line    int
	targets []string
	field   string // of a namespace; empty sets the name itself
	value   expression
	hole    *literal // of a block: where its text goes
	body    []statement
}

func (x *setStatement) run(r *run, s *scope) signal {
	r.line = x.line
	var v any
	if x.hole == nil {
		v = r.eval(x.value, s)
	} else {
		v = r.filled(x.value, x.hole, r.capture(func() { r.block(x.body, s.inner()) }), s)
	}
	if x.field == "" {
		assign(s, x.targets, v)
		return goesOn
	}
	space, ok := s.get(x.targets[0]).(*Dict)
	if !ok || !space.open {
		panic(fmt.Errorf("%s is no namespace, so %s.%s cannot be set", x.targets[0], x.targets[0], x.field))
	}
	space.set(Plain(x.field), v)
	return goesOn
}

// filled evaluates filters whose innermost value is a text made at run time.
func (r *run) filled(x expression, hole *literal, text Text, s *scope) any {
	if x == expression(hole) {
		return text
	}
	r.enter()
	defer r.leave()
	f := x.(*filtered)
	return r.apply(f, r.filled(f.of, hole, text, s), s)
}

type filterStatement struct {
	line  int
	value expression
	hole  *literal
	body  []statement
}

func (x *filterStatement) run(r *run, s *scope) signal {
	r.line = x.line
	text := r.capture(func() { r.block(x.body, s.inner()) })
	r.print(r.text(r.filled(x.value, x.hole, text, s)))
	return goesOn
}

type param struct {
	name  string
	value expression // default; nil leaves it undefined
}

type macroStatement struct {
	line   int
	called string
	params []param
	body   []statement
}

func (x *macroStatement) run(_ *run, s *scope) signal {
	s.set(x.called, x.function(s, nil))
	return goesOn
}

// function is the macro as it sees the names around it.
func (x *macroStatement) function(around *scope, caller function) function {
	return func(r *run, a args) any {
		defer r.deeper()()
		s := around.inner()
		if caller != nil {
			s.set("caller", caller)
		}
		if len(a.placed) > len(x.params) {
			panic(fmt.Errorf("macro %s takes %d arguments, not %d", x.called, len(x.params), len(a.placed)))
		}
		named := maps.Clone(a.named)
		for i, p := range x.params {
			r.step()
			switch v, ok := named[p.name]; {
			case i < len(a.placed):
				s.set(p.name, a.placed[i])
			case ok:
				s.set(p.name, v)
			case p.value != nil:
				s.set(p.name, r.eval(p.value, s))
			default:
				s.set(p.name, undefined{p.name})
			}
			delete(named, p.name)
		}
		if caller == nil {
			if given, ok := named["caller"].(function); ok {
				s.set("caller", given)
				delete(named, "caller")
			}
		}
		for name := range named {
			panic(fmt.Errorf("macro %s has no parameter %s", x.called, name))
		}
		line := r.line
		text := r.capture(func() { r.block(x.body, s) })
		r.line = line
		return text
	}
}

func (r *run) deeper() func() {
	if r.depth++; r.depth > nestingMax {
		panic(errNesting)
	}
	return func() { r.depth-- }
}

type callStatement struct {
	line   int
	called expression
	caller *macroStatement
}

func (x *callStatement) run(r *run, s *scope) signal {
	r.line = x.line
	c, ok := x.called.(*call)
	if !ok {
		panic(fmt.Errorf("{%% call %%} names no call"))
	}
	a := r.arguments(c.arguments, s)
	if a.named == nil {
		a.named = map[string]any{}
	}
	a.named["caller"] = x.caller.function(s, nil)
	r.print(r.text(r.call(r.eval(c.of, s), a)))
	return goesOn
}
