package columns

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/format/jsonschema"
	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Split returns the values of an answer, one for each column, or nil. An answer that cannot be
// split becomes a failure.
func (a *Ask) Split(answer Answer) ([]string, Answer) {
	if !answer.Answered {
		return nil, answer
	}
	values, err := a.values(answer.Text)
	if err != nil {
		return nil, Answer{Failure: err.Error()}
	}
	return values, answer
}

// TakesExamples reports whether examples can precede the question. Templates of steps and the
// search of a collection need the question as the prompt of its task.
func (a *Ask) TakesExamples() bool { return len(a.Steps) == 0 && a.Collection == "" }

// Fits reports whether a text can be split into the columns.
func (a *Ask) Fits(text string) bool {
	_, err := a.values(text)
	return err == nil
}

// Join returns an answer in which some columns have other values. An empty value clears a column.
// Any other value must match the schema of its column.
func (a *Ask) Join(old Answer, values map[int]string) (string, error) {
	if a.Schema == nil {
		return values[0], nil
	}
	var fields map[string]json.RawMessage
	if old.Answered {
		_ = json.Unmarshal([]byte(old.Text), &fields) // The other columns of a broken answer stay empty.
	}
	for i := len(a.Written()); i < len(a.Columns); i++ {
		if _, ok := values[i]; ok {
			return "", fault.New(fault.Invalid, "table.correct", "", "is for the column %.100q, which is computed", a.Columns[i].Name)
		}
	}
	var members []string
	for i, c := range a.Written() {
		value := fields[c.Name]
		if text, ok := values[i]; ok {
			var err error
			if value, err = a.field(c, text); err != nil {
				return "", err
			}
		}
		if len(value) > 0 {
			name, _ := json.Marshal(c.Name) // A text has a JSON form.
			members = append(members, string(name)+": "+string(value))
		}
	}
	return "{" + strings.Join(members, ", ") + "}", nil
}

// field returns the JSON value of a cell that a person wrote.
func (a *Ask) field(c tablefile.Added, text string) (json.RawMessage, error) {
	if text = strings.TrimSpace(text); text == "" {
		return json.RawMessage("null"), nil
	}
	var quoted bytes.Buffer
	enc := json.NewEncoder(&quoted)
	enc.SetEscapeHTML(false)
	_ = enc.Encode(text) // A text has a JSON form.
	forms := []json.RawMessage{bytes.TrimSpace(quoted.Bytes())}
	if json.Valid([]byte(text)) {
		if forms = append(forms, json.RawMessage(text)); c.Bare {
			slices.Reverse(forms)
		}
	}
	var first error
	for _, form := range forms {
		err := a.checkField(c.Name, form)
		if err == nil {
			return form, nil
		}
		if first == nil {
			first = err
		}
	}
	return nil, fault.New(fault.Invalid, "table.correct", "", "is %.100q, which the column %.100q cannot have: %s", text, c.Name,
		fault.Plain(jsonschema.Words(first)))
}

// checkField checks one property against the schema, without the demand for the others.
func (a *Ask) checkField(name string, value json.RawMessage) error {
	var schema map[string]json.RawMessage
	if err := json.Unmarshal(a.Schema, &schema); err != nil {
		return err
	}
	delete(schema, "required")
	lenient, _ := json.Marshal(schema) // It was read from JSON.
	object, _ := json.Marshal(map[string]json.RawMessage{name: value})
	doc, err := jsonschema.Parse(lenient)
	if err != nil {
		return err
	}
	compiled, err := jsonschema.Compile(doc)
	if err != nil {
		return err
	}
	return compiled.Check(string(object))
}

// Find returns the column with a name. A column that a question fills has precedence over one of
// the table, because that is what the output shows.
func (q *Questions) Find(table []string, name string) (Input, error) {
	names, inputs := q.added()
	all := slices.Concat(names, table)
	switch at := tablefile.Find(all, name); {
	case at >= len(names):
		return Input{-1, at - len(names)}, nil
	case at >= 0:
		return inputs[at], nil
	}
	near, remedy := parse.Nearest(name, all), unknown(name, all, "").Remedy
	if near != "" {
		remedy = "did you mean " + shownName(near) + "?"
	}
	cause := &UnknownError{fmt.Sprintf("is %.100q, which is not one of the possible columns", name), near}
	return Input{}, fault.New(fault.Invalid, "table.column", "column", "%w", cause).WithRemedy("%s", remedy)
}
