package jsonschema

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

const (
	valuesMax = 200_000 // of an answer: each takes some hundred bytes
	numberMax = 350     // digits, and the exponent, which is a little more than float64 has: a number is computed with as a fraction of whole numbers
)

// value is one of an answer, and knows where it is.
type value struct {
	v    any
	up   *value
	name string   // in up; of an item its index
	subs []*value // fields by name, or items
}

// read makes the values of an answer's text.
func read(text string) (*value, error) {
	if n := values(text); n > valuesMax {
		return nil, fmt.Errorf("it has about %d values, %d are the limit: %w", n, valuesMax, ErrTooMuch)
	}
	doc, err := jsonschema.UnmarshalJSON(strings.NewReader(text))
	if err != nil {
		return nil, err
	}
	if err := numbers(doc); err != nil {
		return nil, err
	}
	return valueOf(doc, nil, ""), nil
}

// values counts what a text has of them at most, without reading it as JSON.
func values(text string) int {
	n, quoted := 1, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case quoted && c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case !quoted && (c == ',' || c == '[' || c == '{'):
			n++
		}
	}
	return n
}

func valueOf(v any, up *value, name string) *value {
	n := &value{v: v, up: up, name: name}
	switch v := v.(type) {
	case map[string]any:
		for _, field := range slices.Sorted(maps.Keys(v)) { // in order: equal answers are wrong in equal words
			n.subs = append(n.subs, valueOf(v[field], n, field))
		}
	case []any:
		for i, item := range v {
			n.subs = append(n.subs, valueOf(item, n, strconv.Itoa(i)))
		}
	}
	return n
}

// path is where n is in its answer.
func (n *value) path() []string {
	var p []string
	for ; n.up != nil; n = n.up {
		p = append(p, n.name)
	}
	slices.Reverse(p)
	return p
}

// count returns how many values v has, itself too.
func count(v any) int {
	n := 1
	switch v := v.(type) {
	case map[string]any:
		for _, x := range v {
			n += count(x)
		}
	case []any:
		for _, x := range v {
			n += count(x)
		}
	}
	return n
}

// numbers refuses those that would take long to compute with, like 1e999999.
func numbers(v any) (err error) {
	switch v := v.(type) {
	case json.Number:
		digits, exponent, _ := strings.Cut(strings.ToLower(string(v)), "e")
		if e, wrong := strconv.Atoi(exponent); len(digits) > numberMax || exponent != "" && (wrong != nil || max(e, -e) > numberMax) {
			return fmt.Errorf("the number %.20s… is too long, or too far from 1", string(v))
		}
	case map[string]any:
		for _, x := range v {
			if err = numbers(x); err != nil {
				return err
			}
		}
	case []any:
		for _, x := range v {
			if err = numbers(x); err != nil {
				return err
			}
		}
	}
	return nil
}
