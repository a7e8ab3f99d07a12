package jinja

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// Values are nil, bool, int64, float64, Text, *List, *Dict, undefined, function and the loop variable.

// List is a list or a tuple.
type List struct {
	Items []any
	tuple bool
}

// Dict is a dictionary that keeps the order of its keys.
type Dict struct {
	keys   []any
	values map[any]any // by index(key)
	open   bool        // a namespace: templates may change it
}

// NewDict makes a dictionary of keys and values in turn.
func NewDict(pairs ...any) *Dict {
	d := &Dict{values: map[any]any{}}
	for i := 0; i+1 < len(pairs); i += 2 {
		d.set(value(pairs[i]), value(pairs[i+1]))
	}
	return d
}

// index is what equal keys have in common.
func index(key any) any {
	switch key := key.(type) {
	case Text:
		return key.s
	case float64:
		if key == math.Trunc(key) && math.Abs(key) < 1<<53 {
			return int64(key)
		}
		return key
	case bool:
		if key {
			return int64(1)
		}
		return int64(0)
	case int64, nil:
		return key
	}
	panic(fmt.Errorf("%s cannot be a key", typeName(key)))
}

func (d *Dict) set(key, value any) {
	at := index(key)
	if _, ok := d.values[at]; !ok {
		d.keys = append(d.keys, key)
	}
	d.values[at] = value
}

func (d *Dict) get(key any) (any, bool) {
	v, ok := d.values[index(key)]
	return v, ok
}

func (d *Dict) at(i int) any { return d.values[index(d.keys[i])] }

// undefined is what a missing name or field yields.
type undefined struct{ name string }

// function is what templates may call.
type function func(r *run, a args) any

// value makes a template's value of a Go one.
func value(v any) any {
	switch v := v.(type) {
	case string:
		return Plain(v)
	case int:
		return int64(v)
	case []any:
		l := &List{}
		for _, x := range v {
			l.Items = append(l.Items, value(x))
		}
		return l
	}
	return v
}

func typeName(v any) string {
	switch v := v.(type) {
	case nil:
		return "none"
	case bool:
		return "a boolean"
	case int64, float64:
		return "a number"
	case Text:
		return "a string"
	case *List:
		return "a list"
	case *Dict:
		return "a dictionary"
	case undefined:
		return strconv.Quote(v.name) + ", which is undefined,"
	}
	return "a function"
}

func truth(v any) bool {
	switch v := v.(type) {
	case nil, undefined:
		return false
	case bool:
		return v
	case int64:
		return v != 0
	case float64:
		return v != 0
	case Text:
		return v.s != ""
	case *List:
		return len(v.Items) > 0
	case *Dict:
		return len(v.keys) > 0
	}
	return true
}

// number is v as a float, and as an integer where it is one.
func number(v any) (f float64, i int64, isInt, ok bool) {
	switch v := v.(type) {
	case bool:
		if v {
			return 1, 1, true, true
		}
		return 0, 0, true, true
	case int64:
		return float64(v), v, true, true
	case float64:
		return v, 0, false, true
	}
	return 0, 0, false, false
}

// equal compares two values, as == does. Values may contain themselves or share their parts.
func (r *run) equal(a, b any) bool {
	r.enter()
	defer r.leave()
	if x, xi, xInt, ok := number(a); ok {
		y, yi, yInt, ok := number(b)
		return ok && (xInt && yInt && xi == yi || !(xInt && yInt) && x == y)
	}
	switch a := a.(type) {
	case nil:
		return b == nil
	case undefined:
		_, ok := b.(undefined)
		return ok
	case Text:
		b, ok := b.(Text)
		return ok && a.s == b.s
	case *List:
		b, ok := b.(*List)
		if !ok || len(a.Items) != len(b.Items) || a.tuple != b.tuple {
			return false
		}
		for i := range a.Items {
			if !r.equal(a.Items[i], b.Items[i]) {
				return false
			}
		}
		return true
	case *Dict:
		b, ok := b.(*Dict)
		if !ok || len(a.keys) != len(b.keys) {
			return false
		}
		for i, key := range a.keys {
			if other, ok := b.get(key); !ok || !r.equal(a.at(i), other) {
				return false
			}
		}
		return true
	}
	return false
}

// compare orders two values, as < does.
func compare(a, b any) int {
	if x, _, _, ok := number(a); ok {
		if y, _, _, ok := number(b); ok {
			switch {
			case x < y:
				return -1
			case x > y:
				return 1
			}
			return 0
		}
	}
	if x, ok := a.(Text); ok {
		if y, ok := b.(Text); ok {
			return strings.Compare(x.s, y.s)
		}
	}
	panic(fmt.Errorf("%s and %s have no order", typeName(a), typeName(b)))
}
