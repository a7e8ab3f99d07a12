package jsonschema

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
)

func TestDescribe(t *testing.T) {
	for name, c := range map[string]struct{ schema, want string }{
		"fields in their order": {`{"type":"object","description":"A ticket.","required":["topic","stars"],"properties":{
			"topic":{"type":"string","enum":["billing","R&D"],"description":"What it\nis about."},
			"stars":{"type":"integer","minimum":1,"maximum":5},
			"due":{"type":["string","null"],"format":"date"},
			"code":{"type":"string","pattern":"^[A-Z]+$","maxLength":3},
			"open":{"type":"boolean"},"never":false}}`, `
Answer only with a JSON object. A ticket. The fields are:
- topic: choose the one that fits best from "billing", "R&D". What it is about.
- stars: a whole number (1 to 5).
- due (optional): a date as YYYY-MM-DD or null.
- code (optional): text (length at most 3) that matches the regular expression ^[A-Z]+$.
- open (optional): true or false.`},
		"references and lists": {`{"type":"object","required":["lines","payer"],"properties":{
			"lines":{"type":"array","minItems":1,"items":{"$ref":"#/$defs/line"}},
			"payer":{"anyOf":[{"$ref":"#/$defs/kind"},{"type":"null"}],"description":"Who pays."}},
			"$defs":{"kind":{"enum":["firm","person"]},
			"line":{"type":"object","required":["price"],"properties":{"price":{"type":"number","exclusiveMinimum":0}}}}}`, `
Answer only with a JSON object. The fields are:
- lines: a list (length at least 1) in which each item is an object.
  - price: a number (more than 0).
- payer: choose the one that fits best from firm, person or null. Who pays.`},
		"alternatives": {`{"oneOf":[{"properties":{"cat":{"const":true}},"required":["cat"]},` +
			`{"const":"none","description":"No animal."}]}`, `
Answer only with JSON: any of the following.
- an object.
  - cat: exactly true.
- exactly "none". No animal.`},
		"recursion": {`{"type":"object","properties":{"next":{"$ref":"#"}},"additionalProperties":{"type":"integer"}}`, `
Answer only with a JSON object. The fields are:
- next (optional): a value with the same structure as the one that contains it.
- fields with any name: a whole number.`},
		"a list at the root": {`{"type":"array","items":{"type":"string"}}`,
			"Answer only with JSON: a list in which each item is text."},
		"choices that need quotes": {`{"enum":["yes","null"]}`, `Answer only with JSON: one of "yes", "null".`},
		"any value":                {`true`, "Answer only with JSON."},
	} {
		t.Run(name, func(t *testing.T) { require.Equal(t, strings.TrimSpace(c.want), Describe([]byte(c.schema))) })
	}
}

func TestDescriptionsAreBounded(t *testing.T) {
	repeat := func(n int, format string) string {
		items := make([]string, n)
		for i := range items {
			items[i] = fmt.Sprintf(format, i, i+1)
		}
		return strings.Join(items, ",")
	}
	for name, c := range map[string]struct{ schema, contains string }{
		"many fields":  {`{"properties":{` + repeat(2000, `"größe%d_%d":{"type":"string"}`) + `}}`, omitted},
		"many choices": {`{"enum":[` + repeat(2000, `"c%d_%d"`) + `]}`, "a fixed list of 2000"},
		"exponential references": {`{"$ref":"#/$defs/0","$defs":{` +
			repeat(60, `"%d":{"anyOf":[{"$ref":"#/$defs/%[2]d"},{"$ref":"#/$defs/%[2]d"}]}`) + `}}`, "JSON"},
		"deep lists": {strings.Repeat(`{"items":`, 400) + "{}" + strings.Repeat("}", 400), "a list"},
	} {
		t.Run(name, func(t *testing.T) {
			text := Describe([]byte(c.schema))
			require.LessOrEqual(t, len(text), DescriptionMax)
			require.True(t, utf8.ValidString(text))
			require.Contains(t, text, c.contains)
		})
	}
}
