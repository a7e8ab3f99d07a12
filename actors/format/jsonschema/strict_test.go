package jsonschema

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestStrictHolds(t *testing.T) {
	closed := func(property string) string {
		return `{"type":"object","properties":{"a":` + property + `},"required":["a"],"additionalProperties":false}`
	}
	const text = `{"type":"string"}`
	deep := text
	for range strictDepthMax + 1 {
		deep = closed(deep)
	}
	for schema, want := range map[string]bool{
		closed(text):         true,
		closed(closed(text)): true,
		closed(`{"type":["string","null"],"format":"date","description":"d"}`):   true,
		closed(`{"type":"array","items":{"anyOf":[` + text + `,{"$ref":"#"}]}}`): true,

		text:                        false,
		deep:                        false,
		closed(`{}`):                false,
		closed(`{"type":"object"}`): false,
		closed(`{"type":"array"}`):  false,
		closed(`{"type":"string","format":"uri"}`):                                       false,
		closed(`{"oneOf":[` + text + `]}`):                                               false,
		closed(`{"$ref":"#","description":"d"}`):                                         false,
		closed(`{"type":"string","$defs":{"d":{"type":"object"}}}`):                      false,
		`{"type":"object","properties":{"a":` + text + `},"required":["a"]}`:             false,
		`{"type":"object","properties":{"a":` + text + `},"additionalProperties":false}`: false,
	} {
		require.Equal(t, want, StrictHolds([]byte(schema)), schema)
	}
}
