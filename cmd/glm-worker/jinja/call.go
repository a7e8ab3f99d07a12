package jinja

import "fmt"

// spread stands for the items of a list among arguments.
type spread struct{ expression }

type arguments struct {
	placed []expression
	names  []string // of named; len(names) == len(named)
	named  []expression
}

// args are a call's values.
type args struct {
	placed []any
	named  map[string]any
	order  []string // of named, as written
}

func (r *run) arguments(x arguments, s *scope) (a args) {
	for _, e := range x.placed {
		v := r.eval(e, s)
		if _, ok := e.(*spread); ok {
			a.placed = append(a.placed, r.copied(v)...)
			continue
		}
		a.placed = append(a.placed, v)
	}
	if len(x.named) > 0 {
		a.named, a.order = make(map[string]any, len(x.named)), x.names
	}
	for i, e := range x.named {
		a.named[x.names[i]] = r.eval(e, s)
	}
	return a
}

// get is argument i, or the one of that name, or a default.
func (a args) get(i int, name string, otherwise any) any {
	if i < len(a.placed) {
		return a.placed[i]
	}
	if v, ok := a.named[name]; ok {
		return v
	}
	return otherwise
}

func (a args) need(i int, what string) any {
	if i >= len(a.placed) {
		panic(fmt.Errorf("a call lacks its argument %d: %s", i+1, what))
	}
	return a.placed[i]
}

// text is argument i, which must be a string.
func (a args) text(i int, name string, otherwise any) Text {
	v := a.get(i, name, otherwise)
	t, ok := v.(Text)
	if !ok {
		panic(fmt.Errorf("argument %d is %s: a string is expected", i+1, typeName(v)))
	}
	return t
}

// int is argument i, which must be a whole number.
func (a args) int(i int, name string, otherwise int) int {
	v := a.get(i, name, int64(otherwise))
	_, n, isInt, _ := number(v)
	if !isInt {
		panic(fmt.Errorf("argument %d is %s: a whole number is expected", i+1, typeName(v)))
	}
	return int(n)
}

type call struct {
	of        expression
	arguments arguments
}

func (x *call) eval(r *run, s *scope) any {
	return r.call(r.eval(x.of, s), r.arguments(x.arguments, s))
}

func (r *run) call(f any, a args) any {
	switch f := f.(type) {
	case function:
		return f(r, a)
	case *round:
		if f.again != nil {
			return f.again(r, a)
		}
	}
	panic(fmt.Errorf("%s cannot be called", typeName(f)))
}

type filtered struct {
	of        expression
	name      string
	arguments arguments
}

func (x *filtered) eval(r *run, s *scope) any { return r.apply(x, r.eval(x.of, s), s) }

func (r *run) apply(x *filtered, v any, s *scope) any {
	return named(filters, "filter", x.name)(r, v, r.arguments(x.arguments, s))
}

// named finds a filter or test. An unknown one is an error only when it is needed, as in jinja2: templates have branches
// for other programs.
func named[T any](all map[string]T, what, name string) T {
	f, ok := all[name]
	if !ok {
		panic(fmt.Errorf("unknown %s %q", what, name))
	}
	return f
}

type check struct {
	of        expression
	name      string
	arguments arguments
}

func (x *check) eval(r *run, s *scope) any {
	return named(tests, "test", x.name)(r, r.eval(x.of, s), r.arguments(x.arguments, s))
}
