package batch

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"

	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/actors/format/textio"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Limits of a recipe. They also apply after the aliases of YAML are expanded.
const (
	RecipeBytesMax = 4 << 20
	recipeDepthMax = 64
)

const quoteRemedy = `put a text in quotes if it begins with { or contains ": "`

// ReadRecipe reads a Table from YAML or JSON, and checks its questions. An error names the line.
// A recipe may have no questions, because a client can add them.
func ReadRecipe(b []byte) (*Table, error) {
	root, err := recipeRoot(b)
	if err != nil {
		return nil, err
	}
	r := recipeReader{lines: map[string]int{}}
	if err := r.value(root, reflect.TypeFor[Table](), "table", 0); err != nil {
		return nil, err
	}
	t := new(Table)
	if err := json.Unmarshal(r.json, t); err != nil {
		return nil, recipeError(root.Line, "%s", fault.Plain(err))
	}
	if t.Evaluate != nil { // Each run of the recipe would skip the rows without a known answer.
		return nil, recipeError(r.lines["table.evaluate"], "evaluate cannot be part of a recipe").WithRemedy("use autoglm eval --truth")
	}
	if t.asks() == 0 {
		return t, nil
	}
	q, err := t.Parse()
	if err == nil {
		err = q.CheckMistakes()
	}
	if err != nil {
		return nil, r.locate(err)
	}
	return t, nil
}

// YAML returns the table as a file that ReadRecipe reads.
func (t *Table) YAML() ([]byte, error) {
	b, err := json.Marshal(t)
	if err != nil {
		return nil, err
	}
	root, err := newJSONNodes(b).next(0)
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	enc := yaml.NewEncoder(&out)
	enc.SetIndent(2)
	if err := enc.Encode(root); err != nil {
		return nil, err
	}
	err = enc.Close()
	return out.Bytes(), err
}

func recipeError(line int, format string, args ...any) *fault.Error {
	return fault.New(fault.Invalid, "bulk.recipe", "", "line %d: %s", line, fmt.Sprintf(format, args...))
}

func recipeRoot(b []byte) (*yaml.Node, error) {
	if len(b) > RecipeBytesMax {
		return nil, fault.New(fault.TooLarge, "bulk.recipe", "", "the recipe has more than %d bytes, which is the limit", RecipeBytesMax)
	}
	if b = parse.Text(b); json.Valid(b) { // The YAML parser refuses some escapes of JSON.
		return newJSONNodes(b).next(0)
	}
	docs, err := parse.Documents(b)
	switch {
	case err != nil:
		return nil, fault.New(fault.Invalid, "bulk.recipe", "", "%v", err).WithRemedy("check the indentation, and %s", quoteRemedy)
	case len(docs) == 0:
		return nil, recipeError(1, "the recipe is empty").WithRemedy("begin with questions:")
	case len(docs) > 1:
		return nil, recipeError(docs[1].Line, "a second document begins").WithRemedy("put each recipe into its own file")
	}
	return docs[0].Content[0], nil
}

// recipeReader converts YAML to the JSON of a Table.
type recipeReader struct {
	json  []byte
	lines map[string]int // of each field, by its path in errors: table.questions[0].when
}

var (
	rawJSON         = reflect.TypeFor[json.RawMessage]()
	jsonUnmarshaler = reflect.TypeFor[json.Unmarshaler]()
)

// value converts a node that has to fit a type.
func (r *recipeReader) value(n *yaml.Node, t reflect.Type, path string, depth int) error {
	line, start := n.Line, len(r.json)
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	if depth > recipeDepthMax || start > RecipeBytesMax {
		return recipeError(line, "the recipe is too large or too deeply nested")
	}
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	name, form := path[strings.LastIndexByte(path, '.')+1:], t
	if reflect.PointerTo(t).Implements(jsonUnmarshaler) {
		form = rawJSON
	}
	free := form == rawJSON
	var err error
	switch kind := form.Kind(); {
	case n.Kind == yaml.ScalarNode:
		err = r.scalar(n, kind == reflect.String)
	case n.Kind == yaml.SequenceNode && kind == reflect.Slice:
		err = r.sequence(n, form, path, depth)
	case n.Kind == yaml.MappingNode && (free || kind == reflect.Struct || kind == reflect.Map):
		err = r.mapping(n, form, path, depth)
	case kind == reflect.String:
		return recipeError(line, "%s must be a text", name).WithRemedy("%s", quoteRemedy)
	default:
		return recipeError(line, "%s must be %s", name, expected(t))
	}
	if err != nil || t == rawJSON || !free && n.Kind != yaml.ScalarNode {
		return err
	}
	if err = json.Unmarshal(r.json[start:], reflect.New(t).Interface()); err != nil && free {
		return recipeError(line, "%s: %s", name, strings.TrimPrefix(fault.Shown(err), "json: "))
	} else if err != nil {
		return recipeError(line, "%s is %.40q, but must be %s", name, n.Value, expected(t))
	}
	return nil
}

func expected(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Bool:
		return "true or false"
	case reflect.Int:
		return "a whole number"
	case reflect.Float64:
		return "a number"
	case reflect.Slice:
		return "a list, whose items begin with -"
	default:
		return "fields like name: value"
	}
}

// scalar converts a single value. Where a text is expected, 2024 and true are texts.
func (r *recipeReader) scalar(n *yaml.Node, text bool) error {
	var v any = n.Value
	switch tag := n.ShortTag(); {
	case tag == "!!null":
		v = nil
	case text || tag != "!!int" && tag != "!!float" && tag != "!!bool":
	case json.Valid([]byte(n.Value)):
		v = json.RawMessage(n.Value)
	default:
		_ = n.Decode(&v) // The value stays a text.
	}
	b, err := json.Marshal(v)
	if err != nil {
		return recipeError(n.Line, "%.40q is not a finite number", n.Value)
	}
	r.json = append(r.json, b...)
	return nil
}

func (r *recipeReader) sequence(n *yaml.Node, t reflect.Type, path string, depth int) error {
	r.json = append(r.json, '[')
	for i, item := range n.Content {
		if i > 0 {
			r.json = append(r.json, ',')
		}
		of, at := t, path
		if t != rawJSON {
			of, at = t.Elem(), path+"["+strconv.Itoa(i)+"]"
			r.lines[at] = item.Line
		}
		if err := r.value(item, of, at, depth+1); err != nil {
			return err
		}
	}
	r.json = append(r.json, ']')
	return nil
}

func (r *recipeReader) mapping(n *yaml.Node, t reflect.Type, path string, depth int) error {
	fields, seen := jsonFields(t), map[string]bool{}
	r.json = append(r.json, '{')
	for i := 0; i+1 < len(n.Content); i += 2 {
		key, of, at := n.Content[i], rawJSON, path
		switch {
		case key.Kind != yaml.ScalarNode:
			return recipeError(key.Line, "the name of a field must be a text").WithRemedy("%s", quoteRemedy)
		case seen[key.Value]:
			return recipeError(key.Line, "%.40q is set twice", key.Value).WithRemedy("remove one, or begin a new question with -")
		case fields != nil && fields[key.Value] == nil:
			return unknownField(key, slices.Sorted(maps.Keys(fields)))
		case fields != nil:
			of, at = fields[key.Value], path+"."+key.Value
			r.lines[at] = key.Line
		}
		if seen[key.Value] = true; i > 0 {
			r.json = append(r.json, ',')
		}
		name, _ := json.Marshal(key.Value) // A text has a JSON form.
		r.json = append(append(r.json, name...), ':')
		if err := r.value(n.Content[i+1], of, at, depth+1); err != nil {
			return err
		}
	}
	r.json = append(r.json, '}')
	return nil
}

// jsonFields returns the fields of a struct by their names in JSON, or nil for another type.
func jsonFields(t reflect.Type) map[string]reflect.Type {
	if t.Kind() != reflect.Struct {
		return nil
	}
	fields := map[string]reflect.Type{}
	for _, f := range reflect.VisibleFields(t) {
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" && name != "-" {
			fields[name] = f.Type
		}
	}
	return fields
}

func unknownField(key *yaml.Node, names []string) error {
	err := recipeError(key.Line, "there is no field %.40q here", key.Value)
	if near := parse.Nearest(key.Value, names); near != "" {
		return err.WithRemedy("did you mean %s?", near)
	}
	return err.WithRemedy("use one of: %s", strings.Join(names, ", "))
}

// locate adds the line to an error about a field of the table.
func (r *recipeReader) locate(err error) error {
	text, field := fault.Plain(err), ""
	for path := range r.lines {
		if strings.HasPrefix(text, path) && len(path) > len(field) {
			field = path
		}
	}
	if field == "" {
		return err
	}
	path, rest, _ := strings.Cut(text, " ")
	return recipeError(r.lines[field], "%s %s", path[strings.LastIndexByte(path, '.')+1:], rest).WithRemedy("%s", fault.RemedyOf(err))
}

// jsonNodes converts valid JSON to YAML nodes, and keeps the order of fields.
type jsonNodes struct {
	*json.Decoder
	text         []byte
	offset, line int // of the last token
}

func newJSONNodes(text []byte) *jsonNodes {
	j := &jsonNodes{Decoder: json.NewDecoder(bytes.NewReader(text)), text: text, line: 1}
	j.UseNumber()
	return j
}

func (j *jsonNodes) next(depth int) (*yaml.Node, error) {
	token, err := j.Token()
	if err != nil {
		return nil, err
	}
	end := int(j.InputOffset())
	j.line, j.offset = j.line+textio.LineEnds(j.text[j.offset:end]), end
	if depth > recipeDepthMax {
		return nil, recipeError(j.line, "the recipe is too deeply nested")
	}
	n := &yaml.Node{Kind: yaml.ScalarNode, Line: j.line}
	switch v := token.(type) {
	case nil:
		n.Value = "null"
	case string:
		if n.Tag, n.Value = "!!str", v; strings.IndexFunc(v, unicode.IsSpace) == 0 || v == "<<" {
			n.Style = yaml.DoubleQuotedStyle // A block would lose the white space at its start.
		}
	case json.Delim:
		if n.Kind = yaml.SequenceNode; v == '{' {
			n.Kind = yaml.MappingNode
		}
		for j.More() {
			inner, err := j.next(depth + 1)
			if err != nil {
				return nil, err
			}
			n.Content = append(n.Content, inner)
		}
		_, err = j.Token()
	default:
		n.Value = fmt.Sprint(v)
	}
	return n, err
}
