package columns

import (
	"encoding/json"
	"strconv"
	"strings"

	"github.com/open-autoglm/autoglm/actors/format/tablefile"
)

// kinds is a set of the kinds of JSON values that a schema allows, apart from null.
type kinds uint8

const (
	kindText kinds = 1 << iota // that is not a date
	kindDate
	kindInteger
	kindFraction
	kindBoolean
	kindNested

	anyKind = kindNested<<1 - 1
)

var kindsOfType = map[string]kinds{"string": kindText | kindDate, "integer": kindInteger, "number": kindInteger | kindFraction,
	"boolean": kindBoolean, "object": kindNested, "array": kindNested}

var typeOfKinds = map[kinds]tablefile.Type{kindDate: tablefile.Date, kindInteger: tablefile.Integer, kindFraction: tablefile.Number,
	kindInteger | kindFraction: tablefile.Number, kindBoolean: tablefile.Boolean}

// subschemasMax bounds the work for one column, because references can form cycles.
const subschemasMax = 256

// columnOf returns the column for the schema of a property. root is the decoded schema that its
// references point into.
func columnOf(name string, schema, root any) tablefile.Added {
	r := kindReader{root: root, left: subschemasMax}
	k := r.allowed(schema)
	return tablefile.Added{Name: name, Bare: k&(kindText|kindDate) == 0, Type: typeOfKinds[k]}
}

type kindReader struct {
	root any
	left int
}

// allowed returns the kinds that a schema allows, or more of them.
func (r *kindReader) allowed(schema any) kinds {
	s, _ := schema.(map[string]any)
	k := anyKind
	if r.left--; r.left < 0 {
		return k
	}
	k &= union(s["type"], func(v any) kinds { name, _ := v.(string); return kindsOfType[name] })
	k &= union(s["enum"], kindOfValue) & union(s["anyOf"], r.allowed) & union(s["oneOf"], r.allowed)
	if v, ok := s["const"]; ok {
		k &= kindOfValue(v)
	}
	if s["format"] == "date" {
		k &^= kindText
	}
	all, _ := s["allOf"].([]any)
	for _, part := range all {
		k &= r.allowed(part)
	}
	if ref, ok := s["$ref"].(string); ok {
		k &= r.allowed(r.resolve(ref))
	}
	return k
}

// union returns the kinds of one item or of a list of items. A missing keyword allows any kind.
func union(items any, of func(any) kinds) (k kinds) {
	if items == nil {
		return anyKind
	}
	list, ok := items.([]any)
	if !ok {
		return of(items)
	}
	for _, item := range list {
		k |= of(item)
	}
	return k
}

func kindOfValue(v any) kinds {
	switch v := v.(type) {
	case nil:
		return 0
	case string, []string: // ParseColumns has its choices in a []string.
		return kindText | kindDate
	case bool:
		return kindBoolean
	case float64:
		if v == float64(int64(v)) {
			return kindInteger
		}
		return kindFraction
	}
	return kindNested
}

var pointerEscapes = strings.NewReplacer("~1", "/", "~0", "~")

// resolve returns the schema at a JSON pointer like #/$defs/Size, or nil.
func (r *kindReader) resolve(ref string) any {
	path, ok := strings.CutPrefix(ref, "#/")
	if !ok {
		return nil
	}
	at := r.root
	for name := range strings.SplitSeq(path, "/") {
		object, _ := at.(map[string]any)
		list, _ := at.([]any)
		at = object[pointerEscapes.Replace(name)]
		if i, err := strconv.Atoi(name); err == nil && i >= 0 && i < len(list) {
			at = list[i]
		}
	}
	return at
}

// decoded returns the value of JSON, or nil if it is invalid.
func decoded(text []byte) (v any) {
	_ = json.Unmarshal(text, &v) // A schema that is nil allows any kind.
	return v
}
