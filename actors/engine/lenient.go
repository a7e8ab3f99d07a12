package engine

import (
	"encoding/json"
	"math"
	"strconv"
	"strings"
)

// Fields beside the answer are read leniently: engines and gateways write some of them in types of their own, and no answer is to be lost by that.

// lenient is a field that counts as missing where it has another type.
type lenient[T any] struct{ V T }

// UnmarshalJSON never fails.
func (l *lenient[T]) UnmarshalJSON(b []byte) error {
	if json.Unmarshal(b, &l.V) != nil {
		l.V = *new(T)
	}
	return nil
}

// count is a number of tokens, also as 12.0 or "12"; anything else is 0.
type count int

// UnmarshalJSON never fails.
func (c *count) UnmarshalJSON(b []byte) error {
	n, err := strconv.ParseFloat(strings.Trim(string(b), `"`), 64)
	if err != nil || !(n >= 0 && n <= math.MaxInt32) {
		n = 0
	}
	*c = count(n)
	return nil
}

// reason is a finish_reason: a string, or an object whose type says it.
type reason string

// UnmarshalJSON never fails.
func (r *reason) UnmarshalJSON(b []byte) error {
	var text lenient[string]
	var object lenient[struct {
		Type string `json:"type"`
	}]
	_, _ = text.UnmarshalJSON(b), object.UnmarshalJSON(b)
	*r = reason(text.V + object.V.Type)
	return nil
}

// saysError tells whether an "error" field is about an error. Some engines send an empty one with each answer.
func saysError(raw json.RawMessage) bool {
	var v any
	return json.Unmarshal(raw, &v) == nil && !blank(v)
}

func blank(v any) bool {
	switch v := v.(type) {
	case map[string]any:
		for _, x := range v {
			if !blank(x) {
				return false
			}
		}
		return true
	case []any:
		return len(v) == 0
	}
	return v == nil || v == "" || v == false || v == 0.0
}
