package columns

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func TestAReferenceAtTheTopOfASchema(t *testing.T) {
	const part = `{"properties":{"name":{"type":"string"},"parts":{"type":"array"}}}`
	for _, schema := range []string{
		`{"$ref":"#/$defs/Part","$defs":{"Part":` + part + `}}`,
		`{"allOf":[{"$ref":"#/definitions/a~1b%20c"}],"definitions":{"a/b c":` + part + `}}`,
	} {
		added, err := ReadSchema([]byte(schema))
		require.NoError(t, err, schema)
		require.Equal(t, []tablefile.Added{{Name: "name"}, {Name: "parts", Bare: true}}, added)
	}
	for _, schema := range []string{`{"$ref":"#/$defs/A","$defs":{"A":{"$ref":"#/$defs/A"}}}`, `{"$ref":"#/a/b"}`, `{"$ref":"x.json"}`} {
		_, err := ReadSchema([]byte(schema))
		require.Equal(t, fault.Invalid, fault.KindOf(err), schema)
	}
}
