package looptool

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/format/jsonschema"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const argumentsMax = 16 << 10 // bytes of the arguments of one call

const (
	noParameters    = `{"type":"object","properties":{},"additionalProperties":false}`
	anyParameters   = `{"type":"object"}`
	queryParameters = `{"type":"object","properties":{"query":{"type":"string","minLength":1}},` +
		`"required":["query"],"additionalProperties":false}`
)

// parameters is the schema of the arguments of a function.
type parameters struct {
	Properties map[string]json.RawMessage `json:"properties"`
	Required   []string                   `json:"required"`

	text   json.RawMessage
	schema *jsonschema.Schema
}

// arguments are those of one call. Numbers are of the type json.Number.
type arguments map[string]any

func compileParameters(text json.RawMessage) (*parameters, error) {
	if len(text) == 0 {
		text = json.RawMessage(noParameters)
	}
	p := &parameters{text: text}
	if len(text) > task.SchemaMax || json.Unmarshal(text, p) != nil || !jsonschema.RequiresObject(text) {
		return nil, fmt.Errorf("is not the JSON schema of an object, of at most %d bytes", task.SchemaMax)
	}
	var err error
	if _, p.schema, err = task.CompileFormat(schemaFormat(string(text))); err != nil {
		return nil, fmt.Errorf("is not a usable schema: %s", fault.Plain(err))
	}
	return p, nil
}

// schemaFormat returns the response_format with a schema.
func schemaFormat(schema string) json.RawMessage {
	return json.RawMessage(`{"type":"json_schema","json_schema":{"name":"turn","schema":` + schema + `}}`)
}

// parseArguments reads the JSON object of a call.
func parseArguments(text string) (args arguments, err error) {
	if len(text) > argumentsMax {
		return nil, fmt.Errorf("the arguments have more than %d bytes", argumentsMax)
	}
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	if !json.Valid([]byte(text)) || d.Decode(&args) != nil || args == nil {
		return nil, errors.New("the arguments are not a JSON object")
	}
	return args, nil
}

// check refuses arguments that do not match the schema. With onlyDeclared, it also refuses those
// that the schema merely allows.
func (p *parameters) check(args arguments, onlyDeclared bool) error {
	for _, name := range slices.Sorted(maps.Keys(args)) {
		if onlyDeclared && p.Properties[name] == nil {
			return fmt.Errorf("there is no argument %.80q; use: %s", name, strings.Join(slices.Sorted(maps.Keys(p.Properties)), ", "))
		}
	}
	if err := p.schema.Check(encode(args)); err != nil {
		if mismatch, ok := errors.AsType[*jsonschema.Mismatch](err); ok {
			err = jsonschema.Words(mismatch.Err)
		}
		return fmt.Errorf("the arguments do not match the schema: %w", err)
	}
	return nil
}

// encode returns the JSON of a value that has one. The keys of maps are sorted.
func encode(v any) string {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false) // Models read it.
	_ = e.Encode(v)
	return strings.TrimSuffix(b.String(), "\n")
}

// template returns a body or an input that renders as the JSON of the arguments.
func (a arguments) template() json.RawMessage {
	return json.RawMessage(encode(task.Literal(encode(a))))
}

var placeholder = regexp.MustCompile(`\{[^{}]*\}`)

// checkPlaceholders refuses a URL with a template or an unknown argument. The validation of the
// HTTP step refuses braces in the host.
func checkPlaceholders(url string, p *parameters, field string) error {
	if strings.ContainsAny(placeholder.ReplaceAllString(url, ""), "{}#") {
		return task.InvalidField(field, "has a template, a single brace or a fragment").WithRemedy("write an argument like {id}")
	}
	for _, match := range placeholder.FindAllString(url, -1) {
		if name := strings.Trim(match, "{}"); p.Properties[name] == nil || !slices.Contains(p.Required, name) {
			return task.InvalidField(field, "has %.80s, which is not a required property of parameters", match)
		}
	}
	return nil
}

// fillRequest puts the arguments into the URL and the body of a request.
func fillRequest(h *task.HTTPTool, args arguments) (err error) {
	rest := maps.Clone(args)
	h.URL = placeholder.ReplaceAllStringFunc(h.URL, func(match string) string {
		name := strings.Trim(match, "{}")
		delete(rest, name)
		value := valueText(args[name])
		// Some servers decode a path before they resolve its dots.
		if parts := strings.FieldsFunc(value, isSeparator); value == "" || slices.Contains(parts, ".") || slices.Contains(parts, "..") {
			err = fmt.Errorf("the argument %s must not be empty or a relative path", name)
		}
		return task.EscapeURL(value)
	})
	if h.Method != "" && h.Method != http.MethodGet && h.Method != http.MethodDelete {
		h.Body = rest.template()
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(rest)) {
		values, isList := rest[name].([]any)
		if !isList && rest[name] != nil {
			values = []any{rest[name]}
		}
		for _, value := range values {
			separator := "?"
			if strings.Contains(h.URL, "?") {
				separator = "&"
			}
			h.URL += separator + task.EscapeURL(name) + "=" + task.EscapeURL(valueText(value))
		}
	}
	return err
}

func isSeparator(r rune) bool { return r == '/' || r == '\\' }

func valueText(v any) string {
	if text, ok := v.(string); ok {
		return text
	}
	return encode(v)
}
