package parse

import (
	"bytes"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// shownMax bounds what is repeated of a value that is wrong, in bytes.
const shownMax = 40

var (
	jsonReader = reflect.TypeFor[json.Unmarshaler]()
	textReader = reflect.TypeFor[encoding.TextUnmarshaler]()
	moment     = reflect.TypeFor[time.Time]()
)

// why finds the first thing in valid JSON that is not of a type's form. Without a Name, fields that the type does not know may be there.
type why struct{ Form }

func wrong(path, format string, args ...any) *fault.Error {
	return fault.New(fault.Invalid, "input.read", path, "%s", fmt.Sprintf(format, args...))
}

func (w why) of(raw []byte, t reflect.Type, path string) *fault.Error {
	raw = bytes.TrimSpace(raw)
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	object := len(raw) > 0 && raw[0] == '{'
	switch p := reflect.PointerTo(t); {
	case t == rawType, string(raw) == "null":
		return nil
	case (p.Implements(jsonReader) || p.Implements(textReader)) && !(object && len(fieldsOf(t)) > 0):
		return own(json.Unmarshal(raw, reflect.New(t).Interface()), raw, t, path)
	}
	switch t.Kind() {
	case reflect.Struct:
		if object {
			return w.fields(raw, t, path)
		}
		return wrong(path, "is %s: use an object, { }", given(raw))
	case reflect.Map:
		if !object {
			return wrong(path, "is %s: use an object, { }", given(raw))
		}
		for name, v := range members(raw) {
			if err := w.of(v, t.Elem(), join(path, name)); err != nil {
				return err
			}
		}
	case reflect.Slice, reflect.Array:
		return w.items(raw, t, path)
	default:
		if json.Unmarshal(raw, reflect.New(t).Interface()) != nil {
			return wrong(path, "is %s: %s", given(raw), scalar(raw, t))
		}
	}
	return nil
}

func (w why) fields(raw []byte, t reflect.Type, path string) *fault.Error {
	known := fieldsOf(t)
	names := make([]string, len(known))
	for i, f := range known {
		names[i] = f.name
	}
next:
	for name, v := range members(raw) {
		at := join(path, name)
		for _, f := range known {
			if f.name == name {
				if err := w.of(v, f.of, at); err != nil {
					return err
				}
				continue next
			}
		}
		near := Nearest(name, names)
		if near == "" {
			near = within(known, name)
		}
		if w.Name == "" {
			if strings.EqualFold(near, name) {
				return wrong(at, "is not a valid field").WithRemedy("did you mean %s?", join(path, near))
			}
			continue
		}
		err := wrong(at, "is not a valid field of %s", w.Name)
		if near == "" {
			return err.WithRemedy("check its spelling; /openapi.json lists the fields")
		}
		return err.WithRemedy("did you mean %s?", join(path, near))
	}
	return nil
}

// within names a field of that name in one of the fields; "" where there is none.
func within(known []field, name string) string {
	for _, f := range known {
		t := f.of
		for t.Kind() == reflect.Pointer {
			t = t.Elem()
		}
		if t.Kind() == reflect.Struct && slices.ContainsFunc(fieldsOf(t), func(inner field) bool { return inner.name == name }) {
			return f.name + "." + name
		}
	}
	return ""
}

func (w why) items(raw []byte, t reflect.Type, path string) *fault.Error {
	if raw[0] != '[' {
		if w.of(raw, t.Elem(), path) == nil && len(raw) <= shownMax { // one of them, alone
			return wrong(path, "is %s: use a list, [%[1]s]", raw)
		}
		return wrong(path, "is %s: use a list, [ ]", given(raw))
	}
	var all []json.RawMessage
	if json.Unmarshal(raw, &all) != nil {
		return nil
	}
	for i, v := range all {
		if err := w.of(v, t.Elem(), fmt.Sprintf("%s[%d]", path, i)); err != nil {
			return err
		}
	}
	return nil
}

// own is what a type that reads itself said, with the field that it cannot know.
func own(err error, raw []byte, t reflect.Type, path string) *fault.Error {
	if err == nil {
		return nil
	}
	if t == moment {
		var text string
		if json.Unmarshal(raw, &text) != nil {
			text = string(raw)
		}
		_, e := Moment(text)
		if e == nil {
			return nil
		}
		return wrong(path, "is %s: %v", given(raw), e)
	}
	if e, ok := errors.AsType[*fault.Error](err); ok {
		said := *e
		said.Key = path
		return &said
	}
	return wrong(path, "is %s: %s", given(raw), strings.TrimPrefix(err.Error(), "json: "))
}

// given repeats a value, where it is short enough to be recognized.
func given(raw []byte) string {
	switch {
	case raw[0] == '{':
		return "an object"
	case raw[0] == '[':
		return "a list"
	case len(raw) > shownMax:
		return strings.ToValidUTF8(string(raw[:shownMax]), "") + "…"
	}
	return string(raw)
}

// scalar says what to write where a text, a number or true is wanted.
func scalar(raw []byte, t reflect.Type) string {
	use := "use a number"
	switch t.Kind() {
	case reflect.String:
		if raw[0] != '{' && raw[0] != '[' && len(raw) <= shownMax {
			return fmt.Sprintf(`use text in quotes, "%s"`, raw)
		}
		return "use text in quotes"
	case reflect.Bool:
		use = "use true or false"
	case reflect.Float32, reflect.Float64:
	default:
		use = "use a whole number"
	}
	var quoted string
	if json.Unmarshal(raw, &quoted) == nil && json.Unmarshal([]byte(quoted), reflect.New(t).Interface()) == nil {
		use += ", without the quotes"
	}
	return use
}

// members are the fields of a JSON object, in order.
func members(raw []byte) iter.Seq2[string, json.RawMessage] {
	return func(yield func(string, json.RawMessage) bool) {
		d := json.NewDecoder(bytes.NewReader(raw))
		if _, err := d.Token(); err != nil {
			return
		}
		for d.More() {
			name, err := d.Token()
			var v json.RawMessage
			if err != nil || d.Decode(&v) != nil {
				return
			}
			if text, ok := name.(string); !ok || !yield(text, v) {
				return
			}
		}
	}
}

func join(path, name string) string {
	if !utf8.ValidString(name) || len(name) > 4*shownMax {
		name = strings.ToValidUTF8(name[:min(len(name), 4*shownMax)], "") + "…"
	}
	if path == "" {
		return name
	}
	return path + "." + name
}
