package jsonschema

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func compile(t require.TestingT, schema string) *Schema {
	doc, err := Parse([]byte(schema))
	require.NoError(t, err, schema)
	s, err := Compile(doc)
	require.NoError(t, err, schema)
	return s
}

// library is what the library's own walk says.
func library(t require.TestingT, schema, text string) error {
	doc, err := jsonschema.UnmarshalJSON(strings.NewReader(schema))
	require.NoError(t, err)
	c := jsonschema.NewCompiler()
	require.NoError(t, c.AddResource(name, doc))
	s, err := c.Compile(name)
	require.NoError(t, err, schema)
	v, err := jsonschema.UnmarshalJSON(strings.NewReader(text))
	require.NoError(t, err)
	return s.Validate(v)
}

func agree(t require.TestingT, schema, text string) {
	want, got := library(t, schema, text), compile(t, schema).Check(text)
	require.Equal(t, want == nil, got == nil, "%s\n%s\nlibrary: %v\nhere: %v", schema, text, want, got)
}

// TestPatternsAsInJavaScript: schemas name characters by their numbers, and repeat more often than Go's expressions may.
func TestPatternsAsInJavaScript(t *testing.T) {
	for schema, texts := range map[string][2]string{
		`{"pattern":"^[\\u4e00-\\u9fff]+$"}`:                                     {`"中文"`, `"abc"`},
		`{"pattern":"^.{0,2000}$"}`:                                              {`"` + strings.Repeat("a", 2000) + `"`, `"` + strings.Repeat("a", 2001) + `"`},
		`{"patternProperties":{"^\\p{Script=Han}{1,1500}$":{"type":"integer"}}}`: {`{"中":1}`, `{"中":"1"}`},
		`{"$schema":"http://json-schema.org/draft-07/schema#","format":"regex"}`: {`"^\\u4e00{1,2000}$"`, `"(a"`},
	} {
		s := compile(t, schema)
		require.NoError(t, s.Check(texts[0]), schema)
		require.Error(t, s.Check(texts[1]), schema)
	}
	require.ErrorContains(t, compile(t, `{"pattern":"^(\\u4e00)$"}`).Check(`"a"`), `^(\\u4e00)$`, "an error has the schema's own words")
}

// TestEachKeyword has an answer that keeps to each schema, and one that does not; the library must agree.
func TestEachKeyword(t *testing.T) {
	const draft7, draft2019 = `"$schema":"http://json-schema.org/draft-07/schema#",`, `"$schema":"https://json-schema.org/draft/2019-09/schema",`
	for _, x := range []struct{ schema, right, wrong string }{
		{`{"type":["string","null"]}`, `null`, `1`},
		{`{"enum":[1,{"a":[2]}]}`, `{"a":[2.0]}`, `{"a":[3]}`},
		{`{"const":{"a":1}}`, `{"a":1}`, `{}`},
		{`{"minimum":2,"multipleOf":0.5}`, `2.5`, `2.4`},
		{`{"minLength":2,"pattern":"^a+$"}`, `"aa"`, `"a"`},
		{`{"properties":{"a":{"type":"string"}},"required":["a"]}`, `{"a":"x","b":1}`, `{"a":1}`},
		{`{"properties":{"a":{}},"patternProperties":{"^x":{"type":"integer"}},"additionalProperties":false}`, `{"a":1,"x1":2}`, `{"b":1}`},
		{`{"additionalProperties":{"type":"integer"},"maxProperties":2}`, `{"a":1}`, `{"a":"1"}`},
		{`{"propertyNames":{"maxLength":1}}`, `{"a":1}`, `{"ab":1}`},
		{`{"dependentRequired":{"a":["b"]},"dependentSchemas":{"c":{"required":["d"]}}}`, `{"a":1,"b":1}`, `{"c":1}`},
		{`{` + draft7 + `"dependencies":{"a":["b"],"c":{"required":["d"]}}}`, `{"c":1,"d":1}`, `{"a":1}`},
		{`{"prefixItems":[{"type":"string"}],"items":{"type":"integer"}}`, `["a",1,2]`, `["a","b"]`},
		{`{"prefixItems":[{"type":"string"}],"items":false}`, `["a"]`, `["a",1]`},
		{`{` + draft7 + `"items":[{"type":"string"}],"additionalItems":false}`, `["a"]`, `["a",1]`},
		{`{` + draft7 + `"items":{"type":"string"}}`, `["a"]`, `[1]`},
		{`{` + draft7 + `"format":"date"}`, `"2026-01-01"`, `"2026-13-01"`},
		{`{` + draft7 + `"format":"regex"}`, `"a+"`, `"(a"`},
		{`{"uniqueItems":true}`, `[1,"1",[1],{"a":1}]`, `[1,{"b":1,"a":2},{"a":2.0,"b":1}]`},
		{`{"contains":{"type":"integer"},"minContains":2,"maxContains":3}`, `[1,2,"a"]`, `[1,2,3,4]`},
		{`{"contains":{"type":"integer"}}`, `["a",1]`, `[]`},
		{`{"not":{"type":"string"}}`, `1`, `"a"`},
		{`{"allOf":[{"minimum":1},{"maximum":2}]}`, `1`, `3`},
		{`{"anyOf":[{"type":"string"},{"minimum":2}]}`, `2`, `1`},
		{`{"oneOf":[{"type":"integer"},{"minimum":2}]}`, `1`, `3`},
		{`{"if":{"type":"string"},"then":{"minLength":2},"else":{"minimum":2}}`, `"ab"`, `1`},
		{`{"$ref":"#/$defs/a","$defs":{"a":{"type":"string"}}}`, `"a"`, `1`},
		{`{"allOf":[{"properties":{"a":{}}}],"anyOf":[{"properties":{"b":{"type":"string"}}},{"properties":{"c":{}}}],"unevaluatedProperties":false}`, `{"a":1,"b":"x","c":1}`, `{"a":1,"b":1}`},
		{`{"prefixItems":[{}],"contains":{"type":"string"},"unevaluatedItems":{"type":"null"}}`, `[1,"a",null]`, `[1,"a",2]`},
		{`{` + draft2019 + `"$recursiveAnchor":true,"properties":{"a":{"$recursiveRef":"#"}},"additionalProperties":false}`, `{"a":{"a":{}}}`, `{"a":{"b":1}}`},
		{`{"$dynamicAnchor":"n","properties":{"a":{"$dynamicRef":"#n"}},"unevaluatedProperties":false}`, `{"a":{"a":{}}}`, `{"a":{"b":1}}`},
		{`{"$ref":"https://json-schema.org/draft/2020-12/schema"}`, `{"properties":{"a":{"type":"string"}}}`, `{"properties":{"a":{"type":"text"}}}`},
		{`{"anyOf":[{"type":"string"},{"$ref":"#"}]}`, `"a"`, `1`},
		{`{"properties":{"a":false}}`, `{"b":1}`, `{"a":1}`},
	} {
		agree(t, x.schema, x.right)
		agree(t, x.schema, x.wrong)
		s := compile(t, x.schema)
		require.NoError(t, s.Check(x.right), x.schema)
		require.Error(t, s.Check(x.wrong), x.schema)
	}
}

// TestTheLibraryAgrees makes schemas that refer to each other, and answers of the same few names and values.
func TestTheLibraryAgrees(t *testing.T) {
	leaf := rapid.SampledFrom([]string{`true`, `false`, `{"type":"object"}`, `{"type":"array"}`, `{"type":"integer"}`, `{"const":1}`, `{"required":["a"]}`, `{"$ref":"#/$defs/x"}`, `{"$ref":"#/$defs/y"}`,
		`{"minItems":2}`, `{"uniqueItems":true}`, `{"enum":[1,"a",[1]]}`})
	var schema, value func(depth int) *rapid.Generator[string]
	schema = func(depth int) *rapid.Generator[string] {
		if depth == 0 {
			return leaf
		}
		return rapid.Custom(func(t *rapid.T) string {
			sub := func() string { return schema(depth-1).Draw(t, "sub") }
			var keys []string
			for i, form := range []string{`"properties":{"a":%s,"b":%s}`, `"items":%s`, `"prefixItems":[%s]`, `"anyOf":[%s,%s]`, `"oneOf":[%s,%s]`, `"allOf":[%s,%s]`, `"not":%s`, `"if":%s,"then":%s,"else":%s`,
				`"additionalProperties":%s`, `"unevaluatedProperties":%s`, `"unevaluatedItems":%s`, `"contains":%s`, `"dependentSchemas":{"a":%s}`, `"patternProperties":{"b":%s}`} {
				if rapid.IntRange(0, 5).Draw(t, fmt.Sprint("key", i)) == 0 {
					subs := make([]any, strings.Count(form, "%s"))
					for i := range subs {
						subs[i] = sub()
					}
					keys = append(keys, fmt.Sprintf(form, subs...))
				}
			}
			return "{" + strings.Join(keys, ",") + "}"
		})
	}
	value = func(depth int) *rapid.Generator[string] {
		return rapid.Custom(func(t *rapid.T) string {
			kind := rapid.IntRange(0, 4).Draw(t, "kind")
			if depth == 0 || kind < 2 {
				return rapid.SampledFrom([]string{`1`, `1.0`, `"a"`, `null`, `{}`, `[]`}).Draw(t, "plain")
			}
			subs := rapid.SliceOfN(value(depth-1), 0, 3).Draw(t, "subs")
			if kind == 2 {
				return "[" + strings.Join(subs, ",") + "]"
			}
			for i := range subs {
				subs[i] = fmt.Sprintf("%q:%s", string(rune('a'+i)), subs[i])
			}
			return "{" + strings.Join(subs, ",") + "}"
		})
	}
	rapid.Check(t, func(t *rapid.T) {
		var root map[string]any
		text := schema(2).Draw(t, "root")
		require.NoError(t, json.Unmarshal([]byte(text), &root))
		root["$defs"] = map[string]any{"x": json.RawMessage(schema(1).Draw(t, "x")), "y": json.RawMessage(schema(1).Draw(t, "y"))}
		b, err := json.Marshal(root)
		require.NoError(t, err)
		agree(t, string(b), value(3).Draw(t, "value"))
	})
}

// TestWhatIsWrong: an engine that is to repair its answer reads this.
func TestWhatIsWrong(t *testing.T) {
	s := compile(t, `{"type":"object","properties":{"a":{"type":"string"},"b":{"$ref":"#/$defs/n"}},"required":["c"],"$defs":{"n":{"type":"integer"}}}`)
	require.EqualError(t, s.Check(`{"a":1,"b":"x"}`), "jsonschema validation failed with 'file:///schema.json#'\n- at '': missing property 'c'\n- at '/a': got number, want string\n- at '/b': got string, want integer")
	require.EqualError(t, s.Check("nonsense"), "invalid character 'o' in literal null (expecting 'u')")
}
