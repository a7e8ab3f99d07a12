package jsonschema

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNestedObjectsAreEncodedInOnePass(t *testing.T) {
	const depth = 500
	text := strings.Repeat(`{"a":[1,`, depth) + "null" + strings.Repeat("]}", depth)
	o := parseObject([]byte(text))
	encoded, err := json.Marshal(o)
	require.NoError(t, err)
	require.Equal(t, text, string(encoded))

	var want any
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	require.NoError(t, d.Decode(&want))
	require.Equal(t, want, unordered(o), "no value has its own MarshalJSON")
}
