package columns

import (
	"encoding/json"

	"github.com/open-autoglm/autoglm/actors/format/textio"
)

// Choices returns the possible texts of a column, or nil if its schema does not list them.
func (a *Ask) Choices(column int) []string {
	properties, _ := topProperties(a.Schema) // A question without a schema has no choices.
	for name, schema := range textio.Members(properties) {
		if name == a.Columns[column].Name {
			return choicesOf(a.Schema, schema, new(subschemasMax))
		}
	}
	return nil
}

// choicesOf follows references and alternatives, as Pydantic writes them for an optional Enum.
func choicesOf(root, schema json.RawMessage, left *int) (choices []string) {
	var s struct {
		Enum  []any             `json:"enum"`
		Ref   string            `json:"$ref"`
		AllOf []json.RawMessage `json:"allOf"`
		AnyOf []json.RawMessage `json:"anyOf"`
	}
	if *left--; *left < 0 || json.Unmarshal(schema, &s) != nil {
		return nil
	}
	for _, v := range s.Enum {
		if text, ok := v.(string); ok {
			choices = append(choices, text)
		}
	}
	if s.Ref != "" {
		s.AllOf = append(s.AllOf, referenced(root, s.Ref))
	}
	for _, part := range append(s.AllOf, s.AnyOf...) {
		choices = append(choices, choicesOf(root, part, left)...)
	}
	return choices
}

// InputNames returns the columns that a question reads, in the order of Graph.Inputs.
func (q *Questions) InputNames(ask int) []string { return q.parsed[ask].inputs() }
