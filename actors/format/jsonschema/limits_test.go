package jsonschema

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const branching = `{"$ref":"#/$defs/a","$defs":{"a":{"anyOf":[
	{"type":"object","properties":{"x":{"$ref":"#/$defs/a"}},"required":["x"]},
	{"type":"object","properties":{"x":{"$ref":"#/$defs/a"}},"required":["x"],"minProperties":1},{"const":0}]}}}`

func nested(depth int, in string) string {
	return strings.Repeat(`{"x":`, depth) + in + strings.Repeat("}", depth)
}

// TestBranchesIntoTheSamePropertyAreJudgedOnce: the library takes 2^depth steps for these.
func TestBranchesIntoTheSamePropertyAreJudgedOnce(t *testing.T) {
	s := compile(t, branching)
	require.NoError(t, s.Check(nested(1000, "0")))
	err := s.Check(nested(1000, "1"))
	require.NotErrorIs(t, err, ErrTooMuch)
	require.Less(t, len(err.Error()), 100_000)
}

// TestACheckHasAnEnd: each of these would take minutes or gigabytes, or the process with it.
func TestACheckHasAnEnd(t *testing.T) {
	const draft7 = `"$schema":"http://json-schema.org/draft-07/schema#",`
	list := func(n int, item string) string { return "[" + strings.Repeat(item+",", n) + item + "]" }
	many := func(n int, form string) string {
		items := make([]string, n)
		for i := range items {
			items[i] = fmt.Sprintf(form, i)
		}
		return strings.Join(items, ",")
	}
	chain := func(n int) (defs string) {
		for i := range n {
			defs += fmt.Sprintf(`"%d":{"$ref":"#/$defs/%d"},`, i, i+1)
		}
		return defs
	}
	all := many(12, `{"$ref":"#/$defs/%d"}`)
	defs := make([]string, 12)
	for i := range defs {
		defs[i] = fmt.Sprintf(`"%d":{"anyOf":[%s]}`, i, all)
	}
	for _, x := range []struct{ name, schema, text string }{
		{"each of twelve leads to all, in 12! ways", `{"$ref":"#/$defs/0","$defs":{` + strings.Join(defs, ",") + `}}`, `1`},
		{"a stack of a gigabyte", `{"$ref":"#/$defs/0","$defs":{` + chain(900) + `"900":{"items":{"$ref":"#/$defs/0"}}}}`, strings.Repeat("[", 9000) + strings.Repeat("]", 9000)},
		{"a long enum for each item", `{"items":{"enum":[` + many(5000, "%d") + `]}}`, list(100_000, `-1`)},
		{"a long enum of numbers far from 1", `{"items":{"enum":[` + many(5000, "%de340") + `]}}`, list(80, `5e-340`)},
		{"many subschemas at an object of many fields", `{"allOf":[` + many(3000, `{"minLength":%d}`) + `]}`, `{` + many(100_000, `"%d":1`) + `}`},
		{"a large pattern on long texts", `{"items":{"pattern":"(a?){900}b"}}`, list(10, `"`+strings.Repeat("a", 100_000)+`"`)},
		{"a large pattern on long names", `{"patternProperties":{"(a?){900}b":{}}}`, `{"` + strings.Repeat("a", 1_000_000) + `":1}`},
		{"more values than there may be", `{"type":"array"}`, list(4_000_000, `1`)},
	} {
		t.Run(x.name, func(t *testing.T) {
			s := compile(t, x.schema)
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			err := s.Check(x.text)
			runtime.ReadMemStats(&after)
			require.ErrorIs(t, err, ErrTooMuch)
			require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(500<<20))
		})
	}
	for _, x := range []struct{ name, schema, text string }{
		{"numbers of a million digits", `{"items":{"minimum":1}}`, list(1000, `1e999999`)},
		{"numbers beyond all", `{"minimum":1}`, `1e9999999`},
		{"answers that are patterns", `{` + draft7 + `"items":{"format":"regex"}}`, list(1000, `"(((a{1000}){1000}){1000}){1000})"`)},
	} {
		t.Run(x.name, func(t *testing.T) { require.Error(t, compile(t, x.schema).Check(x.text)) })
	}
	t.Run("items that the library takes for equal at first", func(t *testing.T) {
		var items []string
		for i := range 20_000 {
			a, b, c := i%28, i/28%28, i/784
			items = append(items, fmt.Sprintf(`["%s","%s","%s","%s"]`, strings.Repeat(`\u0004`, a), strings.Repeat(`\u0004`, b), strings.Repeat(`\u0004`, c), strings.Repeat(`\u0004`, 81-a-b-c)))
		}
		require.NoError(t, compile(t, `{"uniqueItems":true}`).Check("["+strings.Join(items, ",")+"]"))
	})
}

// TestASchemaHasAnEnd: these are refused as they are compiled.
func TestASchemaHasAnEnd(t *testing.T) {
	_, err := Parse([]byte(`{"multipleOf":1e-999999}`))
	require.ErrorContains(t, err, "too far from 1")
	for _, pattern := range []string{"(" + strings.Repeat("a", 250) + "){1000}", strings.Repeat("a", patternLenMax+1)} {
		doc, err := Parse([]byte(`{"pattern":"` + pattern + `"}`))
		require.NoError(t, err)
		_, err = Compile(doc)
		require.ErrorContains(t, err, "pattern")
	}
}
