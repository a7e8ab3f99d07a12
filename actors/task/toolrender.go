package task

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Renderer renders the templates of a tool. field is the JSON name of the template in the tool. It
// is empty for a default of the kind, which validation skips. A Renderer keeps its first error for
// the caller of Tool.Render.
type Renderer interface {
	// Text renders one template.
	Text(field, template string) string

	// JSON renders a JSON string as a template for the complete text. In other JSON, it renders
	// each string. isJSON tells whether the result is valid JSON.
	JSON(field string, template json.RawMessage) (text []byte, isJSON bool)
}

// call makes the call of a step that is a tool.
func (e *scene) call(q int) (*Call, error) {
	root, err := e.root(q)
	if err != nil {
		return nil, e.failed(q, err)
	}
	r := &stepRenderer{scene: e, question: q, values: root}
	c := e.spec.step(q).tools()[0].Render(r)
	if r.err != nil {
		return nil, r.err
	}
	c.Question = q
	return &c, nil
}

// stepRenderer is the Renderer of an attempt. It inserts the answers of the previous steps.
type stepRenderer struct {
	scene    *scene
	question int
	values   map[string]any
	used     expense // The work counts for all fields together, the bytes for each field.
	err      error
}

func (r *stepRenderer) render(template string) (string, error) {
	return r.scene.textOf(r.question, template, r.values, nil, &r.used)
}

func (r *stepRenderer) Text(_, template string) (text string) {
	if r.err == nil {
		r.used.bytes = 0
		text, r.err = r.render(template)
	}
	return text
}

func (r *stepRenderer) JSON(_ string, template json.RawMessage) ([]byte, bool) {
	if r.err != nil {
		return nil, false
	}
	r.used.bytes = 0
	text, isJSON, err := renderJSON(template, r.render)
	if err == nil && !utf8.Valid(text) {
		err = errors.New("the resulting text is not UTF-8")
	}
	if err != nil && fault.KindOf(err) == fault.Unknown && !errors.Is(err, ErrNeedsData) {
		err = r.scene.failed(r.question, err)
	}
	r.err = err
	return text, isJSON
}

// templateFinder is the Renderer of validation. It collects the templates and renders nothing.
type templateFinder struct {
	path  string // of the tool
	found []stepText
	err   error
}

func findTemplates(t Tool, path string) *templateFinder {
	f := &templateFinder{path: path}
	t.Render(f)
	return f
}

func (f *templateFinder) Text(field, template string) string {
	if field != "" {
		f.found = append(f.found, stepText{f.path + "." + field, template, nil})
	}
	return ""
}

func (f *templateFinder) JSON(field string, template json.RawMessage) ([]byte, bool) {
	before := len(f.found)
	_, _, _ = renderJSON(template, func(text string) (string, error) { return f.Text(field, text), nil })
	switch n := len(f.found) - before; {
	case f.err != nil:
	case len(template) > 0 && !json.Valid(template):
		f.err = InvalidField(f.path+"."+field, "is not valid JSON")
	case n > ToolTextsMax:
		f.err = InvalidField(f.path+"."+field, "has %d strings with a template, the limit is %d", n, ToolTextsMax).
			WithRemedy("use a single string, as a template for the complete text")
	}
	return nil, false
}

// renderJSON makes what is sent of a body or input: a string is a text, and tells by itself whether it became JSON; of other JSON every string is rendered.
func renderJSON(raw json.RawMessage, render func(string) (string, error)) (out []byte, isJSON bool, err error) {
	if len(raw) == 0 {
		return nil, false, nil
	}
	d := json.NewDecoder(bytes.NewReader(raw))
	d.UseNumber()
	var v any
	if err := d.Decode(&v); err != nil {
		return nil, false, err
	}
	if text, ok := v.(string); ok {
		said, err := render(text)
		return []byte(said), json.Valid([]byte(said)), err
	}
	if v, err = renderIn(v, render); err != nil {
		return nil, false, err
	}
	var b limited
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		return nil, false, err
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), true, nil
}

func renderIn(v any, render func(string) (string, error)) (any, error) {
	var err error
	switch x := v.(type) {
	case string:
		if len(x) <= StepPromptMax && !strings.Contains(x, "{{") {
			return x, nil // nothing to render, and there may be very many
		}
		return render(x)
	case []any:
		for i := range x {
			if x[i], err = renderIn(x[i], render); err != nil {
				return nil, err
			}
		}
	case map[string]any:
		keys := make([]string, 0, len(x))
		for k := range x {
			keys = append(keys, k)
		}
		slices.Sort(keys) // so that an error is the same each time
		for _, k := range keys {
			if x[k], err = renderIn(x[k], render); err != nil {
				return nil, err
			}
		}
	}
	return v, nil
}
