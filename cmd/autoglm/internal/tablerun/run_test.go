package tablerun

import (
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/node/api/client"
)

func TestTheClientHasEachFieldOfARecipe(t *testing.T) {
	fields := func(v any) (names []string) {
		for _, f := range reflect.VisibleFields(reflect.TypeOf(v)) {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			names = append(names, name)
		}
		return names
	}
	assert.ElementsMatch(t, fields(batch.Table{}), fields(client.Table{}))
	assert.ElementsMatch(t, fields(batch.Question{}), fields(client.Question{}))
}
