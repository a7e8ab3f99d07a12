package jsonschema

import "slices"

// Limits of OpenAI's strict mode.
const (
	strictDepthMax      = 10   // levels of objects and arrays
	strictPropertiesMax = 5000 // of all objects
	strictChoicesMax    = 1000 // of all enums
	strictLongEnum      = 250  // choices from which strictEnumSizeMax applies
	strictEnumSizeMax   = 15_000
)

// The keywords and formats that OpenAI's strict mode accepts.
var (
	strictKeywords = []string{"$schema", "$defs", "definitions", "$ref", "title", "description", "type", "enum", "const", "anyOf",
		"properties", "required", "additionalProperties", "items", "minItems", "maxItems", "pattern", "format", "minLength", "maxLength",
		"minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf"}
	strictFormats = []string{"date", "time", "date-time", "duration", "email", "hostname", "ipv4", "ipv6", "uuid"}
)

// StrictHolds reports whether a JSON schema follows the rules of OpenAI's strict mode. The root is
// an object, every object requires all its properties and forbids others, every value has a type,
// and only some keywords occur. Engines refuse "strict": true for any other schema.
func StrictHolds(text []byte) bool {
	root := parseObject(text)
	if root == nil || root.text("type") != "object" || root.has("anyOf") {
		return false
	}
	var c strictCheck
	return c.holds(root, 0) && c.properties <= strictPropertiesMax && c.choices <= strictChoicesMax
}

// strictCheck counts what strict mode limits for a whole schema.
type strictCheck struct{ properties, choices int }

func (c *strictCheck) holds(v any, depth int) bool {
	s, ok := v.(*object)
	if !ok || depth > strictDepthMax || !keywordsAreStrict(s) {
		return false
	}
	properties := s.child("properties")
	c.properties += len(properties.names)
	c.choices += len(s.list("enum"))
	for _, sub := range properties.values {
		ok = ok && c.holds(sub, depth+1)
	}
	if slices.Contains(s.types(), "array") {
		ok = ok && c.holds(s.values["items"], depth+1)
	}
	for _, sub := range s.list("anyOf") {
		ok = ok && c.holds(sub, depth)
	}
	for _, keyword := range []string{"$defs", "definitions"} {
		for _, sub := range s.child(keyword).values {
			ok = ok && c.holds(sub, depth)
		}
	}
	return ok
}

// keywordsAreStrict checks one subschema without those below it.
func keywordsAreStrict(s *object) bool {
	enumSize := 0
	for _, choice := range s.list("enum") {
		text, _ := choice.(string)
		enumSize += len(text)
	}
	switch {
	case slices.ContainsFunc(s.names, func(keyword string) bool { return !slices.Contains(strictKeywords, keyword) }),
		s.has("format") && !slices.Contains(strictFormats, s.text("format")),
		len(s.list("enum")) > strictLongEnum && enumSize > strictEnumSizeMax:
		return false
	case s.has("$ref"):
		return len(s.names) == 1
	case !slices.Contains(s.types(), "object"):
		return s.has("type") || s.has("anyOf")
	}
	names, required := s.child("properties").names, s.required()
	return s.values["additionalProperties"] == false && s.has("properties") && len(required) == len(names) &&
		!slices.ContainsFunc(names, func(name string) bool { return !required[name] })
}
