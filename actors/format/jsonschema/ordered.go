package jsonschema

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"
)

// object is a JSON object that keeps the order of its fields. Engines write the fields of an answer
// in the order of the schema, so a description must list them in that order.
type object struct {
	names  []string
	values map[string]any // *object, []any, string, json.Number, bool or nil
}

// parseObject reads the JSON of a schema. It returns nil if the text is not an object.
func parseObject(text []byte) *object {
	if !json.Valid(text) { // this also bounds the depth of readValue
		return nil
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	o, _ := readValue(d).(*object)
	return o
}

// readValue reads the next value of valid JSON, so the decoder returns no errors.
func readValue(d *json.Decoder) any {
	token, _ := d.Token()
	switch token {
	case json.Delim('{'):
		o := &object{values: map[string]any{}}
		for d.More() {
			name, _ := readValue(d).(string)
			if !o.has(name) {
				o.names = append(o.names, name)
			}
			o.values[name] = readValue(d)
		}
		_, _ = d.Token()
		return o
	case json.Delim('['):
		items := []any{}
		for d.More() {
			items = append(items, readValue(d))
		}
		_, _ = d.Token()
		return items
	}
	return token
}

// MarshalJSON writes the fields in the order of their names.
func (o *object) MarshalJSON() ([]byte, error) { return json.Marshal(unordered(o)) }

// unordered replaces all objects in a value with maps. The encoder scans the output of each
// MarshalJSON again, so nested objects would need quadratic time.
func unordered(v any) any {
	switch v := v.(type) {
	case *object:
		fields := make(map[string]any, len(v.values))
		for name, value := range v.values {
			fields[name] = unordered(value)
		}
		return fields
	case []any:
		items := make([]any, len(v))
		for i, item := range v {
			items[i] = unordered(item)
		}
		return items
	}
	return v
}

func (o *object) has(name string) bool {
	_, ok := o.values[name]
	return ok
}

func (o *object) text(name string) string {
	s, _ := o.values[name].(string)
	return s
}

func (o *object) list(name string) []any {
	items, _ := o.values[name].([]any)
	return items
}

// child returns the object in a field, or an empty one.
func (o *object) child(name string) *object {
	if c, ok := o.values[name].(*object); ok {
		return c
	}
	return &object{}
}

// types returns the names in the keyword "type".
func (o *object) types() (names []string) {
	for _, t := range append([]any{o.values["type"]}, o.list("type")...) {
		if name, ok := t.(string); ok {
			names = append(names, name)
		}
	}
	return names
}

// required returns the set of names in the keyword "required".
func (o *object) required() map[string]bool {
	names := map[string]bool{}
	for _, v := range o.list("required") {
		if name, ok := v.(string); ok {
			names[name] = true
		}
	}
	return names
}

var pointerEscapes = strings.NewReplacer("~1", "/", "~0", "~")

// resolve follows a local $ref such as "#/$defs/item" from the root o. It returns nil for other
// references.
func (o *object) resolve(ref string) *object {
	if ref == "#" {
		return o
	}
	path, local := strings.CutPrefix(ref, "#/")
	if !local {
		return nil
	}
	var at any = o
	for name := range strings.SplitSeq(path, "/") {
		switch v := at.(type) {
		case *object:
			at = v.values[pointerEscapes.Replace(name)]
		case []any:
			i, err := strconv.Atoi(name)
			if err != nil || i < 0 || i >= len(v) {
				return nil
			}
			at = v[i]
		default:
			return nil
		}
	}
	target, _ := at.(*object)
	return target
}
