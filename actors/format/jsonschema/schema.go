package jsonschema

import (
	"bytes"
	"cmp"
	"errors"
	"slices"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// Schema is a compiled JSON schema, safe for many goroutines.
type Schema struct {
	root  *jsonschema.Schema
	rules map[*jsonschema.Schema]*rule
	marks bool // a subschema wants to know what the others left unevaluated
	size  int
}

// rule is what a check needs to know of one subschema.
type rule struct {
	own      jsonschema.Schema // the keywords that look at a value alone: neither into it nor at other subschemas
	cost     int               // steps of own, the pattern aside
	pattern  int               // its size, 0 for none
	patterns []property
	leaf     bool // own is all there is
}

// property is one of patternProperties.
type property struct {
	name *pattern
	sub  *jsonschema.Schema
}

// errNoLoader answers every remote $ref: a schema must be whole, nothing is fetched.
var errNoLoader = errors.New("remote $ref is not supported: put the definition into $defs")

type noLoader struct{}

func (noLoader) Load(string) (any, error) { return nil, errNoLoader }

// name stands for a schema in messages; a relative one would get this process's folder before it.
const name = "file:///schema.json"

// Parse reads the JSON of a schema.
func Parse(text []byte) (any, error) {
	doc, err := jsonschema.UnmarshalJSON(bytes.NewReader(text))
	if err != nil {
		return nil, err
	}
	return doc, numbers(doc)
}

// Option changes how Compile reads a schema.
type Option uint8

// AssertFormats checks the keyword "format", such as date or email, in every draft of JSON Schema.
// Unknown formats allow any text.
const AssertFormats Option = 1

// Compile makes a schema of what Parse read.
func Compile(doc any, options ...Option) (*Schema, error) {
	c := jsonschema.NewCompiler()
	if slices.Contains(options, AssertFormats) {
		c.AssertFormat()
	}
	c.UseLoader(noLoader{})
	all := &patterns{left: patternsMax}
	c.UseRegexpEngine(all.compile)
	if err := c.AddResource(name, doc); err != nil {
		return nil, err
	}
	root, err := c.Compile(name)
	if err != nil {
		return nil, err
	}
	s := &Schema{root: root, rules: map[*jsonschema.Schema]*rule{}, size: patternsMax - all.left}
	s.add(root)
	for todo := []*jsonschema.Schema{root}; len(todo) > 0; {
		at := todo[len(todo)-1]
		todo = todo[:len(todo)-1]
		for _, sub := range below(at) {
			if s.rules[sub] == nil {
				s.add(sub)
				todo = append(todo, sub)
			}
		}
	}
	return s, nil
}

// Size says what the schema takes in memory, in pieces of some hundred bytes.
func (s *Schema) Size() int { return s.size }

func (s *Schema) add(at *jsonschema.Schema) {
	r := &rule{own: alone(at), leaf: len(below(at)) == 0 && at.AdditionalProperties == nil && at.AdditionalItems == nil && !at.UniqueItems}
	if at.Enum != nil {
		r.cost += count(at.Enum.Values)
	}
	if at.Const != nil {
		r.cost += count(*at.Const)
	}
	r.cost += len(at.Required)
	for _, names := range at.DependentRequired {
		r.cost += len(names)
	}
	for _, names := range at.Dependencies {
		if names, ok := names.([]string); ok {
			r.cost += len(names)
		}
	}
	if p, ok := at.Pattern.(*pattern); ok {
		r.pattern = p.size
	}
	for name, sub := range at.PatternProperties {
		r.patterns = append(r.patterns, property{name.(*pattern), sub}) // Compile gave the engine
	}
	slices.SortFunc(r.patterns, func(a, b property) int { return cmp.Compare(a.name.String(), b.name.String()) })
	s.rules[at] = r
	s.marks = s.marks || at.UnevaluatedProperties != nil || at.UnevaluatedItems != nil
	s.size += 4 + r.cost // a compiled subschema has 600 bytes, and own is another
}

// alone is a schema without all that leads to other values or subschemas.
func alone(s *jsonschema.Schema) jsonschema.Schema {
	o := *s
	o.Ref, o.RecursiveRef, o.DynamicRef = nil, nil, nil
	o.AllOf, o.AnyOf, o.OneOf, o.Not, o.If, o.Then, o.Else = nil, nil, nil, nil, nil, nil, nil
	o.Properties, o.PatternProperties, o.AdditionalProperties, o.PropertyNames, o.DependentSchemas, o.UnevaluatedProperties = nil, nil, nil, nil, nil, nil
	o.Items, o.AdditionalItems, o.PrefixItems, o.Items2020, o.Contains, o.UnevaluatedItems, o.UniqueItems = nil, nil, nil, nil, nil, nil, false
	o.Dependencies = nil
	for field, d := range s.Dependencies {
		if names, ok := d.([]string); ok {
			if o.Dependencies == nil {
				o.Dependencies = map[string]any{}
			}
			o.Dependencies[field] = names
		}
	}
	if o.Format != nil && o.Format.Name == "regex" {
		o.Format = &jsonschema.Format{Name: "regex", Validate: isPattern}
	}
	return o
}

// below lists the subschemas that s leads to.
func below(s *jsonschema.Schema) []*jsonschema.Schema {
	subs := slices.Concat([]*jsonschema.Schema{s.Ref, s.RecursiveRef, s.Not, s.If, s.Then, s.Else, s.PropertyNames, s.UnevaluatedProperties, s.Contains, s.Items2020, s.UnevaluatedItems},
		s.AllOf, s.AnyOf, s.OneOf, s.PrefixItems)
	if s.DynamicRef != nil {
		subs = append(subs, s.DynamicRef.Ref)
	}
	for _, sub := range s.Properties {
		subs = append(subs, sub)
	}
	for _, sub := range s.PatternProperties {
		subs = append(subs, sub)
	}
	for _, sub := range s.DependentSchemas {
		subs = append(subs, sub)
	}
	more := []any{s.AdditionalProperties, s.Items, s.AdditionalItems}
	for _, d := range s.Dependencies {
		more = append(more, d)
	}
	for _, x := range more {
		switch x := x.(type) {
		case *jsonschema.Schema:
			subs = append(subs, x)
		case []*jsonschema.Schema:
			subs = append(subs, x...)
		}
	}
	return slices.DeleteFunc(subs, func(sub *jsonschema.Schema) bool { return sub == nil })
}
