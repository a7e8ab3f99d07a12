package task

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/format/jsonschema"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func formatOf(schema any) json.RawMessage {
	b, err := json.Marshal(map[string]any{"type": "json_schema", "json_schema": map[string]any{"name": "n", "schema": schema}})
	if err != nil {
		panic(err)
	}
	return b
}

// TestASchemaThatExplodesIsRefused: each definition refers to the next one twice.
func TestASchemaThatExplodesIsRefused(t *testing.T) {
	chain := func(levels int) any {
		defs := map[string]any{fmt.Sprint("d", levels): map[string]any{"type": "object"}}
		for i := range levels {
			ref := map[string]any{"$ref": fmt.Sprintf("#/$defs/d%d", i+1)}
			defs[fmt.Sprint("d", i)] = map[string]any{"allOf": []any{ref, ref}}
		}
		return map[string]any{"$ref": "#/$defs/d0", "$defs": defs}
	}
	_, _, err := CompileFormat(formatOf(chain(5)))
	require.NoError(t, err)
	_, _, err = CompileFormat(formatOf(chain(50)))
	require.Equal(t, fault.Invalid, fault.KindOf(err))
	require.ErrorContains(t, err, "more than 20000 subschemas")
}

func TestASchemaMayReferToItself(t *testing.T) {
	tree := map[string]any{"$ref": "#/$defs/node", "$defs": map[string]any{"node": map[string]any{"type": "object",
		"properties": map[string]any{"children": map[string]any{"type": "array", "items": map[string]any{"$ref": "#/$defs/node"}}}}}}
	_, s, err := CompileFormat(formatOf(tree))
	require.NoError(t, err)
	require.NotNil(t, s)
}

func FuzzCompileFormat(f *testing.F) {
	f.Add([]byte(formatOf(map[string]any{"type": "object"})))
	f.Add([]byte(`{"type":"json_schema","json_schema":{"schema":{"$ref":"#"}}}`))
	f.Add([]byte(`{"type":"json_schema","json_schema":{"schema":{"$ref":"#/a/0/~1","a":[{}]}}}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		if _, _, err := CompileFormat(b); err != nil {
			require.Equal(t, fault.Invalid, fault.KindOf(err))
		}
	})
}

// What is wrong with a schema, or with an answer to it, is one line that names the place.
func TestSchemaWords(t *testing.T) {
	for text, want := range map[string]string{
		`{"type":"objct"}`: `response_format json_schema.schema is not a valid JSON schema: at '/type': value must be one of 'array', 'boolean', 'integer', 'null', 'number', 'object', 'string'`,
		`{"type":"object","properties":{"age":{"type":"int"}}}`: `response_format json_schema.schema is not a valid JSON schema: at '/properties/age/type': value must be one of 'array', 'boolean', 'integer', 'null', 'number', 'object', 'string'`,
		`{"required":"age"}`: `response_format json_schema.schema is not a valid JSON schema: at '/required': got string, want array`,
	} {
		_, _, err := CompileFormat(formatOf(json.RawMessage(text)))
		require.Equal(t, want, strings.Replace(fault.Plain(err), "response_format: ", "response_format ", 1), text)
	}
	_, s, err := CompileFormat(formatOf(json.RawMessage(`{"type":"object","required":["name"],"properties":{"age":{"type":"integer"}}}`)))
	require.NoError(t, err)
	require.EqualError(t, jsonschema.Words(s.Check(`{"age":"old"}`)), "at '': missing property 'name'; at '/age': got string, want integer")
	require.NoError(t, jsonschema.Words(s.Check(`{"name":"x"}`)))
}
