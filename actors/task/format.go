package task

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"

	"github.com/open-autoglm/autoglm/actors/format/jsonschema"
	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Format is a parsed response_format.
type Format struct {
	Type   string `json:"type"` // text, json_object, json_schema
	Schema struct {
		Name   string          `json:"name"`
		Schema json.RawMessage `json:"schema"`
		Strict bool            `json:"strict"`
	} `json:"json_schema"`
}

// parseFormat reads raw without its schema. An empty raw is text.
func parseFormat(raw json.RawMessage) (Format, error) {
	f := Format{Type: "text"}
	if len(raw) == 0 {
		return f, nil
	}
	if err := json.Unmarshal(raw, &f); err != nil {
		if found := checkFormatForm(raw, "response_format"); found != nil {
			return f, found
		}
		return f, badFormat("is not a valid response format: %w", err)
	}
	switch f.Type {
	case "text", "json_object", "json_schema":
		return f, nil
	}
	return f, badFormat("has type %q: use text, json_object or json_schema", f.Type)
}

// IsJSONFormat tells whether a response_format demands JSON.
func IsJSONFormat(format json.RawMessage) bool { return isJSON(format) }

func badFormat(format string, args ...any) error {
	return fault.New(fault.Invalid, "task.validate", "response_format", format, args...)
}

// CompileFormat parses raw and compiles its schema, which is nil for the formats without one.
func CompileFormat(raw json.RawMessage, options ...jsonschema.Option) (Format, *jsonschema.Schema, error) {
	f, err := parseFormat(raw)
	if err != nil || f.Type != "json_schema" {
		return f, nil, err
	}
	if len(f.Schema.Schema) == 0 {
		return f, nil, badFormat("has no json_schema.schema")
	}
	doc, err := jsonschema.Parse(f.Schema.Schema)
	if err != nil {
		return f, nil, badFormat("json_schema.schema: %w", err)
	}
	if n := expanded(doc, doc, map[string]int{}, 0); n > schemaExpandMax {
		return f, nil, badFormat("json_schema.schema has more than %d subschemas including its $refs: use a simpler schema", schemaExpandMax)
	}
	s, err := jsonschema.Compile(doc, options...)
	if err != nil {
		return f, nil, badFormat("json_schema.schema is not a valid JSON schema: %w", jsonschema.Words(err))
	}
	return f, s, nil
}

// schemaExpandMax bounds the subschemas of a schema with every local $ref written out: engines make grammars of all of them, and fifty
// lines can stand for 2^50. What checking an answer costs, package jsonschema bounds.
const schemaExpandMax = 20_000

// expanded counts the nodes of schema with its local $refs written out, up to a little
// over schemaExpandMax. A $ref into itself counts once.
// known holds the counts of definitions; a negative one is being counted.
func expanded(root, schema any, known map[string]int, depth int) int {
	if depth > 500 {
		return schemaExpandMax + 1
	}
	n := 1
	add := func(v any) {
		if n <= schemaExpandMax {
			n += expanded(root, v, known, depth+1)
		}
	}
	switch v := schema.(type) {
	case map[string]any:
		if ref, ok := v["$ref"].(string); ok {
			switch c, ok := known[ref]; {
			case !ok:
				known[ref] = -1
				c = 1
				if target, found := pointed(root, ref); found {
					c = expanded(root, target, known, depth+1)
				}
				known[ref] = c
				n += c
			case c > 0:
				n += c
			}
		}
		for _, x := range v {
			add(x)
		}
	case []any:
		for _, x := range v {
			add(x)
		}
	}
	return min(n, schemaExpandMax+1)
}

// pointed follows a local JSON pointer ("#/$defs/x").
func pointed(root any, ref string) (any, bool) {
	path, local := strings.CutPrefix(ref, "#")
	if !local {
		return nil, false
	}
	at := root
	for step := range strings.SplitSeq(strings.TrimPrefix(path, "/"), "/") {
		if step == "" {
			continue
		}
		step = strings.NewReplacer("~1", "/", "~0", "~").Replace(step)
		switch v := at.(type) {
		case map[string]any:
			at = v[step]
		case []any:
			i, err := strconv.Atoi(step)
			if err != nil || i < 0 || i >= len(v) {
				return nil, false
			}
			at = v[i]
		default:
			return nil, false
		}
	}
	return at, at != nil
}

// checkFormatForm says what of a response_format is not in the form of one.
func checkFormatForm(raw json.RawMessage, field string) error {
	if t := bytes.TrimSpace(raw); len(t) > 0 && t[0] != '{' && string(t) != "null" {
		return fault.New(fault.Invalid, "task.validate", field, "is %.40s: use an object like {\"type\":\"json_object\"}", t)
	}
	return parse.Explain(raw, Format{}, field)
}

// validateFormat is CompileFormat for the format in a field.
func validateFormat(raw json.RawMessage, field string) error {
	_, _, err := CompileFormat(raw)
	if e, ok := err.(*fault.Error); ok {
		said := *e
		said.Key = field + strings.TrimPrefix(e.Key, "response_format")
		return &said
	}
	return err
}
