package jsonschema

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// DescriptionMax bounds the result of Describe, in bytes: about 2,000 tokens.
const DescriptionMax = 8 << 10

const (
	describeDepthMax = 32   // subschemas inside each other, $refs included
	describeVisitMax = 2000 // subschemas in total; no more than these fit in DescriptionMax
	noteMax          = 1000 // bytes of one description or pattern
	choicesMax       = 6000 // bytes of the choices of one enum
	omitted          = "\nThe remaining fields are not listed here."
)

// formatPhrases describe the values of the keyword "format" whose name alone does not say enough.
// They have no example values, because small models copy examples.
var formatPhrases = map[string]string{
	"date":      "a date as YYYY-MM-DD",
	"time":      "a time as hh:mm:ssZ, or with an offset instead of Z",
	"date-time": "a date and time as YYYY-MM-DDThh:mm:ssZ, or with an offset instead of Z",
	"duration":  "a duration in ISO 8601",
	"email":     "an email address",
	"uri":       "a URL",
}

// Describe returns instructions that tell a model the fields, types, choices and descriptions of a
// JSON schema. Engines that turn a schema into a grammar do not show it to the model. The result is
// plain sentences, which need fewer tokens than the schema and which small models follow better.
// Conditions such as "if" and "not" are left out.
func Describe(text []byte) string {
	root := parseObject(text)
	if root == nil {
		return "Answer only with JSON."
	}
	d := describer{root: root, choices: map[*object]string{}}
	v := d.value(root)
	head := "Answer only with JSON: " + v.phrase + "."
	if v.phrase == "an object" {
		head = "Answer only with a JSON object."
	}
	if v.note != "" {
		head += " " + v.note
	}
	if len(v.lines) > 0 && v.phrase != alternativesPhrase {
		head += " The fields are:"
	}
	all := strings.Join(append([]string{head}, v.lines...), "\n")
	if len(all) <= DescriptionMax && d.visits <= describeVisitMax {
		return all
	}
	all = shorten(all, DescriptionMax-len(omitted))
	if end := strings.LastIndexByte(all, '\n'); end > 0 {
		all = all[:end]
	}
	return all + omitted
}

// RequiresObject reports whether a JSON schema asks for an object.
func RequiresObject(text []byte) bool {
	root := parseObject(text)
	if root == nil {
		return false
	}
	if target := root.resolve(root.text("$ref")); target != nil {
		root = target
	}
	return slices.Contains(root.types(), "object") || !root.has("type") && root.has("properties")
}

// description is what is said about one value.
type description struct {
	phrase string   // its type and limits, like "a whole number from 1 to 5"
	note   string   // the text of the schema's author
	lines  []string // its fields or alternatives, as a Markdown list
}

const (
	anyPhrase          = "any value"
	alternativesPhrase = "any of the following"
	choicePrefix       = "one of "

	// choiceInstruction replaces choicePrefix for a field. Small models classify better with it,
	// and with choices that are not quoted. Measure the accuracy before you change either.
	choiceInstruction = "choose the one that fits best from "
)

// describer walks through one schema.
type describer struct {
	root    *object
	path    []*object          // the subschemas around the current one
	choices map[*object]string // phrases of enums, which many $refs may name
	visits  int
	size    int // bytes of the lines so far
}

func (d *describer) value(v any) description {
	s, _ := v.(*object)
	d.visits++
	switch {
	case s == nil || len(d.path) >= describeDepthMax || d.full():
		return description{phrase: anyPhrase}
	case slices.Contains(d.path, s):
		return description{phrase: "a value with the same structure as the one that contains it"}
	}
	d.path = append(d.path, s)
	defer func() { d.path = d.path[:len(d.path)-1] }()

	out := d.own(s)
	parts := s.list("allOf")
	if target := d.root.resolve(s.text("$ref")); target != nil {
		parts = append([]any{target}, parts...)
	}
	for _, part := range parts {
		out = out.with(d.value(part))
	}
	if options := slices.Concat(s.list("anyOf"), s.list("oneOf")); len(options) > 0 {
		out = out.with(d.alternatives(options))
	}
	return out
}

// full reports whether Describe would cut off anything that is added now.
func (d *describer) full() bool { return d.visits > describeVisitMax || d.size > DescriptionMax }

// with adds the description of another schema for the same value.
func (a description) with(b description) description {
	if a.phrase == anyPhrase || b.phrase == alternativesPhrase && len(a.lines) == 0 {
		a.phrase = b.phrase
	} else if b.phrase == alternativesPhrase {
		b = description{lines: b.item("and the fields of ")}
	}
	a.note = cmp.Or(a.note, b.note)
	a.lines = append(a.lines, b.lines...)
	return a
}

// item returns the description as an item of a list.
func (a description) item(label string) []string {
	lines := []string{strings.TrimSpace("- " + label + a.phrase + ". " + a.note)}
	for _, line := range a.lines {
		lines = append(lines, "  "+line)
	}
	return lines
}

// own describes a subschema without $ref, allOf, anyOf and oneOf.
func (d *describer) own(s *object) description {
	out := description{note: shorten(strings.Join(strings.Fields(s.text("description")), " "), noteMax)}
	d.size += len(out.note)
	if choices := s.list("enum"); s.has("const") || len(choices) > 0 {
		if s.has("const") {
			choices = []any{s.values["const"]}
		}
		if d.choices[s] == "" {
			d.choices[s] = choicesPhrase(choices)
		}
		out.phrase = d.choices[s]
		d.size += len(out.phrase)
		return out
	}
	types := s.types()
	switch {
	case len(types) > 0:
	case s.has("properties"):
		types = []string{"object"}
	case s.has("items"):
		types = []string{"array"}
	}
	var phrases []string
	for _, name := range types {
		switch name {
		case "object":
			phrases, out.lines = append(phrases, "an object"), append(out.lines, d.fields(s)...)
		case "array":
			list := d.list(s)
			phrases, out.lines = append(phrases, list.phrase), append(out.lines, list.lines...)
			out.note = strings.TrimSpace(out.note + " " + list.note)
		default:
			phrase := scalarPhrase(name, s)
			d.size += len(phrase)
			phrases = append(phrases, phrase)
		}
	}
	out.phrase = cmp.Or(strings.Join(phrases, " or "), anyPhrase)
	return out
}

func (d *describer) fields(s *object) (lines []string) {
	properties, required := s.child("properties"), s.required()
	for _, name := range properties.names {
		if d.full() {
			break
		}
		if properties.values[name] == false {
			continue
		}
		label := plainOrQuoted(name)[0]
		if !required[name] {
			label += " (optional)"
		}
		v := d.value(properties.values[name])
		if choices, ok := strings.CutPrefix(v.phrase, choicePrefix); ok {
			v.phrase = choiceInstruction + choices
		}
		lines = append(lines, v.item(label+": ")...)
		d.size += len(label)
	}
	if others, ok := s.values["additionalProperties"].(*object); ok {
		lines = append(lines, d.value(others).item("fields with any name: ")...)
	}
	return lines
}

func (d *describer) list(s *object) description {
	out := description{phrase: "a list"}
	if length := rangePhrase(s, "minItems", "maxItems"); length != "" {
		out.phrase += " (length " + length + ")"
	}
	if s.values["uniqueItems"] == true {
		out.phrase += " without duplicates"
	}
	if tuple := slices.Concat(s.list("prefixItems"), s.list("items")); len(tuple) > 0 {
		for i, item := range tuple {
			out.lines = append(out.lines, d.value(item).item(fmt.Sprintf("item %d: ", i+1))...)
		}
		return out
	}
	if item := d.value(s.values["items"]); item.phrase != anyPhrase {
		out.phrase += " in which each item is " + item.phrase
		out.note, out.lines = item.note, item.lines
	}
	return out
}

// alternatives describes anyOf and oneOf: in one phrase, unless several of them have details.
func (d *describer) alternatives(options []any) description {
	var short, long description
	var phrases []string
	detailed := 0
	for _, option := range options {
		if d.full() {
			break
		}
		v := d.value(option)
		if v.note != "" || len(v.lines) > 0 {
			short, detailed = v, detailed+1
		}
		if !slices.Contains(phrases, v.phrase) {
			phrases = append(phrases, v.phrase)
		}
		long.lines = append(long.lines, v.item("")...)
	}
	if detailed > 1 {
		long.phrase = alternativesPhrase
		return long
	}
	short.phrase = cmp.Or(strings.Join(phrases, " or "), anyPhrase)
	return short
}

// choicesPhrase lists all choices or none: a model would prefer those of a partial list.
func choicesPhrase(choices []any) string {
	switch list := strings.Join(plainOrQuoted(choices...), ", "); {
	case len(list) > choicesMax:
		return fmt.Sprintf("a value from a fixed list of %d", len(choices))
	case len(choices) == 1:
		return "exactly " + literal(choices[0])
	default:
		return choicePrefix + list
	}
}

func scalarPhrase(typeName string, s *object) string {
	switch typeName {
	case "boolean":
		return "true or false"
	case "integer":
		return "a whole number" + numberLimits(s)
	case "number":
		return "a number" + numberLimits(s)
	case "string":
		phrase := "text"
		if format := s.text("format"); format != "" {
			phrase = cmp.Or(formatPhrases[format], "text in the format "+shorten(format, noteMax))
		}
		if length := rangePhrase(s, "minLength", "maxLength"); length != "" {
			phrase += " (length " + length + ")"
		}
		if pattern := s.text("pattern"); pattern != "" && len(pattern) <= noteMax {
			phrase += " that matches the regular expression " + pattern
		}
		return phrase
	}
	return typeName
}

func numberLimits(s *object) string {
	var limits []string
	if r := rangePhrase(s, "minimum", "maximum"); r != "" {
		limits = append(limits, r)
	}
	for _, limit := range [][2]string{{"exclusiveMinimum", "more than"}, {"exclusiveMaximum", "less than"},
		{"multipleOf", "a multiple of"}} {
		if n, ok := s.values[limit[0]].(json.Number); ok {
			limits = append(limits, limit[1]+" "+n.String())
		}
	}
	if len(limits) == 0 {
		return ""
	}
	return " (" + strings.Join(limits, ", ") + ")"
}

// rangePhrase describes the inclusive limits in two keywords, or returns "".
func rangePhrase(s *object, minKeyword, maxKeyword string) string {
	low, hasLow := s.values[minKeyword].(json.Number)
	high, hasHigh := s.values[maxKeyword].(json.Number)
	switch {
	case hasLow && low == high:
		return "exactly " + low.String()
	case hasLow && hasHigh:
		return low.String() + " to " + high.String()
	case hasLow:
		return "at least " + low.String()
	case hasHigh:
		return "at most " + high.String()
	}
	return ""
}

// plainWord matches a string that is unambiguous in a sentence without quotes.
var plainWord = regexp.MustCompile(`^\pL([\pL\pN_ -]*[\pL\pN])?$`)

// plainOrQuoted writes values without quotes if all are plain words, and else all as JSON.
func plainOrQuoted(values ...any) []string {
	plain := !slices.ContainsFunc(values, func(v any) bool {
		s, _ := v.(string)
		return !plainWord.MatchString(s) || json.Valid([]byte(s)) // true, false and null
	})
	texts := make([]string, len(values))
	for i, v := range values {
		if texts[i], _ = v.(string); !plain {
			texts[i] = literal(v)
		}
	}
	return texts
}

// literal writes a value as the model must write it in JSON.
func literal(v any) string {
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	_ = e.Encode(v) // the value was read from JSON
	return strings.TrimSuffix(b.String(), "\n")
}

// shorten cuts a text to at most size bytes, between two characters.
func shorten(text string, size int) string {
	return strings.ToValidUTF8(text[:min(len(text), size)], "")
}
