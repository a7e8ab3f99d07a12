package columns

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func TestQuestions(t *testing.T) {
	columns := []string{"Name", "First name", "城市", " Phone "}
	var index tablefile.Index
	index.Extend(columns)
	cells := []string{"Lee", "", "北京"}
	for question, want := range map[string]string{
		"Hello {Name}":            "Hello Lee",
		"{城市}, {First name}!":     "北京, !",
		"{{Name}} is {name}":      "{Name} is Lee",
		"{First name}{phone}":     "", // nothing to ask about
		"the same for each row":   "the same for each row",
		`as JSON: {{"a":{Name}}}`: `as JSON: {"a":Lee}`,
	} {
		q, err := parseTemplate(question)
		require.NoError(t, err, question)
		q.bind(&index)
		require.NotContains(t, q.places, -1, question)
		require.Equal(t, want, q.fill(cells, rowQuestionsMax), question)
	}
	for _, question := range []string{"{Name", "Name}", "a {"} {
		_, err := parseTemplate(question)
		require.Equal(t, fault.Invalid, fault.KindOf(err), question)
		require.NotEmpty(t, fault.RemedyOf(err))
	}
	q, err := parseTemplate("{Nme}")
	require.NoError(t, err)
	q.bind(&index)
	require.Equal(t, []int{-1}, q.places)
	require.Equal(t, "did you mean {Name}?", fault.RemedyOf(unknown("Nme", columns, "")))
}

func TestColumns(t *testing.T) {
	added, schema, err := ParseColumns("category: billing|technical | other; urgency: 1-5; sum: number; note; day: date; city: where it is")
	require.NoError(t, err)
	require.Equal(t, []tablefile.Added{{Name: "category"}, {Name: "urgency", Bare: true, Type: tablefile.Integer},
		{Name: "sum", Bare: true, Type: tablefile.Number}, {Name: "note"}, {Name: "day", Type: tablefile.Date}, {Name: "city"}}, added)
	require.Equal(t, `{"type":"object","properties":{"category":{"enum":["billing","technical","other"],"type":"string"},"urgency":{"maximum":5,"minimum":1,"type":"integer"},`+
		`"sum":{"type":"number"},"note":{"type":"string"},"day":{"format":"date","type":"string"},`+
		`"city":{"description":"where it is","type":"string"}},`+
		`"required":["category","urgency","sum","note","day","city"],"additionalProperties":false}`, string(schema))
	again, err := ReadSchema(schema)
	require.NoError(t, err)
	require.Equal(t, added, again)

	a := Ask{Columns: added, Schema: schema}
	values, err := a.values(`{"category":"other","urgency":3,"note":null,"sum":1.50}`)
	require.NoError(t, err)
	require.Equal(t, []string{"other", "3", "1.50", "", "", ""}, values)
	_, err = a.values("sorry")
	require.ErrorContains(t, err, "sorry")
	for _, text := range []string{"", ";", ": a|b"} {
		_, _, err := ParseColumns(text)
		require.NotEmpty(t, fault.RemedyOf(err), text)
	}
	for _, text := range []string{"[]", `{"type":"object"}`, `{"properties":{"a":1}}`} {
		_, err := ReadSchema([]byte(text))
		require.Equal(t, fault.Invalid, fault.KindOf(err), text)
	}
}

func TestLimitsOfQuestions(t *testing.T) {
	var index tablefile.Index
	index.Extend([]string{"a"})
	long, err := parseTemplate(strings.Repeat("{a}", 5000))
	require.NoError(t, err)
	long.bind(&index)
	q := &Questions{Asks: []Ask{{}}}
	require.NoError(t, q.Validate(q.Spec(0, long.fill([]string{"x"}, rowQuestionsMax))))
	require.ErrorContains(t, q.Validate(q.Spec(0, long.fill([]string{strings.Repeat("x", 1e6)}, rowQuestionsMax))), "question is too long")
	require.ErrorContains(t, q.Validate(q.Spec(0, long.fill([]string{"x"}, 4999))), "too long together")

	_, _, err = ParseColumns(strings.Repeat("c;", addedMax+1))
	require.ErrorContains(t, err, "more than 4096 columns")
	_, err = ReadSchema([]byte(`{"properties":{}}`))
	require.Equal(t, fault.Invalid, fault.KindOf(err))

	name := strings.Repeat("x", 500_000)
	refusal := unknown(name, slices.Repeat([]string{name + "y"}, 1000), "a hint")
	require.Less(t, len(fault.Sentence(refusal)), 10_000)
	require.Contains(t, fault.RemedyOf(refusal), "and 950 more; a hint")
}

func TestTypesOfColumns(t *testing.T) {
	integer, number := tablefile.Added{Bare: true, Type: tablefile.Integer}, tablefile.Added{Bare: true, Type: tablefile.Number}
	for property, want := range map[string]tablefile.Added{
		`{"type":["integer","null"]}`:                                   integer,
		`{"anyOf":[{"$ref":"#/$defs/a~1b"},{"type":"null"}]}`:           integer,
		`{"allOf":[{"type":"number"},{"$ref":"#/$defs/a~1b"}]}`:         integer,
		`{"oneOf":[{"type":"integer"},{"const":0.5}]}`:                  number,
		`{"enum":[1,2.5,null]}`:                                         number,
		`{"enum":[true,false]}`:                                         {Bare: true, Type: tablefile.Boolean},
		`{"anyOf":[{"type":"string","format":"date"},{"type":"null"}]}`: {Type: tablefile.Date},
		`{"type":["integer","boolean"]}`:                                {Bare: true},
		`{"type":"array"}`:                                              {Bare: true},
		`{"enum":["1",2]}`:                                              {},
		`{"type":"string","format":"date-time"}`:                        {},
		`{"$ref":"#/$defs/loop"}`:                                       {},
		`{"$ref":"#/$defs/missing"}`:                                    {},
		`{}`:                                                            {},
	} {
		got, err := ReadSchema([]byte(`{"properties":{"x":` + property + `},"$defs":{"a/b":{"enum":[1,2]},` +
			`"loop":{"anyOf":[{"$ref":"#/$defs/loop"},{"$ref":"#/$defs/loop"}]}}}`))
		require.NoError(t, err, property)
		want.Name = "x"
		require.Equal(t, []tablefile.Added{want}, got, property)
	}
}
