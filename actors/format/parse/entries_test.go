package parse

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

func TestEntries(t *testing.T) {
	type item struct {
		Names []string `json:"names"`
	}
	type doc struct {
		Items []item            `json:"items"`
		Tags  map[string]string `json:"tags"`
		Raw   json.RawMessage   `json:"raw"`
	}
	const max = 100
	for _, c := range []struct {
		name, text string
		over       bool
	}{
		{"few", `{"items":[{"names":["a"]}]}`, false},
		{"a long text", `{"tags":{"a":"` + strings.Repeat(",", 1000) + `"}}`, false},
		{"a list", `{"items":[` + strings.Repeat(`{},`, max) + `{}]}`, true},
		{"a list in a list", `{"items":[{"names":[` + strings.Repeat(`"",`, max) + `""]}]}`, true},
		{"a map", `{"tags":{` + strings.Repeat(`"a":"",`, max) + `"a":""}}`, true},
		{"fields that there are not", `{` + strings.Repeat(`"a":1,`, max) + `"a":1}`, true},
		{"raw JSON", `{"raw":[` + strings.Repeat(`1,`, 10*max) + `1]}`, false},
		{"a list for an object", `[` + strings.Repeat(`1,`, 10*max) + `1]`, false},
		{"a broken list", `{"items":[` + strings.Repeat(`{}`, 10*max), true},
		{"ends within a string", `{"items":[` + strings.Repeat(" ", 10*max) + `"a\`, false},
		{"very deep", strings.Repeat(`[`, 1<<20), false},
	} {
		err := Entries([]byte(c.text), reflect.TypeFor[doc](), max)
		require.Equal(t, c.over, fault.KindOf(err) == fault.TooLarge, "%s: %v", c.name, err)
	}
}

func FuzzEntries(f *testing.F) {
	for _, s := range []string{`{"a":[1,{"b":"\"`, `{:::`, `[}]{`, `"`, `{"`, `{"a`, `{"a"`} {
		f.Add([]byte(s))
	}
	type doc struct {
		A []map[string]string `json:"a"`
	}
	f.Fuzz(func(_ *testing.T, b []byte) { walkOf(b, reflect.TypeFor[doc]()) })
}
