package parse

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strconv"
	"time"
)

// Mend writes valid JSON again as encoding/json takes it for a type: 200.0 and 2e2 for a whole number as 200, and a time in any form that Moment reads as
// in RFC 3339. It returns nil where there is nothing of that kind.
func Mend(b []byte, t reflect.Type) []byte {
	if mended, changed := mend(b, t); changed {
		return mended
	}
	return nil
}

func mend(raw []byte, t reflect.Type) (out []byte, changed bool) {
	raw = bytes.TrimSpace(raw)
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if len(raw) == 0 || t == rawType {
		return raw, false
	}
	switch raw[0] {
	case '{':
		return mendObject(raw, t)
	case '[':
		if t.Kind() != reflect.Slice && t.Kind() != reflect.Array {
			return raw, false
		}
		var items []json.RawMessage
		if json.Unmarshal(raw, &items) != nil {
			return raw, false
		}
		parts := make([][]byte, len(items))
		for i, v := range items {
			part, other := mend(v, t.Elem())
			parts[i], changed = part, changed || other
		}
		return append(append([]byte("["), bytes.Join(parts, []byte(","))...), ']'), changed
	}
	if t == moment {
		var text string
		if json.Unmarshal(raw, &text) != nil {
			return raw, false
		}
		at, err := Moment(text)
		if err != nil {
			return raw, false
		}
		return strconv.AppendQuote(nil, at.Format(time.RFC3339Nano)), true
	}
	if k := t.Kind(); k < reflect.Int || k > reflect.Uint64 || json.Unmarshal(raw, reflect.New(t).Interface()) == nil {
		return raw, false
	}
	if n, whole := wholeNumber(string(raw)); whole {
		return strconv.AppendInt(nil, n, 10), true
	}
	return raw, false
}

func mendObject(raw []byte, t reflect.Type) (out []byte, changed bool) {
	types := map[string]reflect.Type{}
	switch t.Kind() {
	case reflect.Struct:
		for _, f := range fieldsOf(t) {
			types[f.name] = f.of
		}
	case reflect.Map:
	default:
		return raw, false
	}
	out = append(out, '{')
	for name, v := range members(raw) {
		of, known := types[name]
		if t.Kind() == reflect.Map {
			of, known = t.Elem(), true
		}
		if known {
			part, other := mend(v, of)
			v, changed = part, changed || other
		}
		if len(out) > 1 {
			out = append(out, ',')
		}
		key, _ := json.Marshal(name) // a string always can
		out = append(append(append(out, key...), ':'), v...)
	}
	return append(out, '}'), changed
}
