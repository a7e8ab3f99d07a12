package parse

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"reflect"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/open-autoglm/autoglm/actors/format/textio"
)

// Documents reads the documents of a YAML file. With an error, which says in a user's words what is wrong, it returns those before.
func Documents(b []byte) (docs []*yaml.Node, err error) {
	b = Text(b)
	dec := yaml.NewDecoder(bytes.NewReader(b))
	for {
		doc := new(yaml.Node)
		switch err := dec.Decode(doc); {
		case errors.Is(err, io.EOF):
			return docs, nil
		case err != nil:
			return docs, errors.New(whyNoYAML(err, b))
		}
		if line := noBreakSpace(doc); line > 0 {
			return docs, errNoBreakSpace(line)
		}
		docs = append(docs, doc)
	}
}

// noBreakSpace returns the line of a text that was meant as a setting, and has a no-break space after its colon; 0 where there is none.
func noBreakSpace(n *yaml.Node) int {
	if n.Kind == yaml.ScalarNode && n.Style == 0 && noBreakAfterKey.MatchString(n.Value) {
		return n.Line
	}
	for _, inner := range n.Content {
		if line := noBreakSpace(inner); line > 0 {
			return line
		}
	}
	return 0
}

var noBreakAfterKey = regexp.MustCompile(`^[a-z0-9_.]+:\x{a0}`)

func errNoBreakSpace(line int) error {
	return fmt.Errorf("line %d contains a no-break space, which is common in text from web pages: replace it with a normal space", line)
}

var twiceInYAML = regexp.MustCompile(`mapping key "([^"]*)" already defined at`)

// YAMLWords is what a YAML parser said of a document whose form is right, for people.
func YAMLWords(err error) string {
	text := strings.TrimPrefix(strings.TrimPrefix(err.Error(), "yaml: "), "unmarshal errors:\n  ")
	return twiceInYAML.ReplaceAllString(text, "$1 is set twice, first in")
}

// indentedByTab is a line that has a tab before its text.
var indentedByTab = regexp.MustCompile(`(?m)^ *\t\s*\S`)

// whyNoYAML says what is wrong with a file that a YAML parser refused with err. Tabs, which nobody sees, are named.
func whyNoYAML(err error, file []byte) string {
	text := strings.TrimPrefix(err.Error(), "yaml: ")
	if strings.Contains(text, "UTF-8") || strings.Contains(text, "control characters") {
		if other, ok := errors.AsType[*NoJSON](NotUTF8(file)); ok {
			return other.Err.Err.Error() + ": " + other.Err.Remedy
		}
		if at := bytes.IndexFunc(file, func(r rune) bool { return r < ' ' && !strings.ContainsRune("\t\r\n", r) }); at >= 0 {
			return fmt.Sprintf("line %d contains the control character 0x%02X: remove it", 1+textio.LineEnds(file[:at]), file[at])
		}
	}
	if before, _, found := bytes.Cut(file, []byte("\u00a0")); found && (strings.Contains(text, "mapping values") || strings.Contains(text, "expected ':'")) {
		return errNoBreakSpace(1 + bytes.Count(before, []byte("\n"))).Error()
	}
	at := indentedByTab.FindIndex(file)
	head, token := strings.CutSuffix(text, "found character that cannot start any token")
	switch {
	case at != nil && (token || strings.Contains(text, "tab character")):
		return fmt.Sprintf("line %d is indented with a tab: use spaces", 1+bytes.Count(file[:at[0]], []byte("\n")))
	case token && bytes.Contains(file, []byte("```")):
		return head + "it contains ``` from a chat: remove these lines"
	case token: // %, @ and ` may not either, and hardly anybody begins a value with them
		return head + "it contains a tab or a reserved character (% @ `): indent with spaces, and put such text in quotes"
	}
	return text
}

// Nest gives keys with dots, like retention.tasks: 720h, the form of a mapping in a mapping, wherever the type t has fields of such names. tag is the
// struct tag that names fields.
func Nest(n *yaml.Node, t reflect.Type, tag string) {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch {
	case n.Kind == yaml.DocumentNode:
		Nest(n.Content[0], t, tag)
	case n.Kind == yaml.SequenceNode && t.Kind() == reflect.Slice:
		for _, item := range n.Content {
			Nest(item, t.Elem(), tag)
		}
	case n.Kind == yaml.MappingNode && t.Kind() == reflect.Struct:
		fields := taggedFields(t, tag)
		split(n, fields)
		for i := 0; i+1 < len(n.Content); i += 2 {
			if of := fields[n.Content[i].Value]; of != nil {
				Nest(n.Content[i+1], of, tag)
			}
		}
	}
}

// split moves the value of each key like a.b into the mapping under a.
func split(n *yaml.Node, fields map[string]reflect.Type) {
	under := map[string]*yaml.Node{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		if n.Content[i+1].Kind == yaml.MappingNode {
			under[n.Content[i].Value] = n.Content[i+1]
		}
	}
	pairs := n.Content
	n.Content = nil
	for i := 0; i+1 < len(pairs); i += 2 {
		key, value := pairs[i], pairs[i+1]
		head, rest, dotted := strings.Cut(key.Value, ".")
		if of := fields[head]; !dotted || of == nil || !hasFields(of) {
			n.Content = append(n.Content, key, value)
			continue
		}
		inner := *key
		inner.Value = rest
		if under[head] == nil {
			outer := *key
			outer.Value = head
			under[head] = &yaml.Node{Kind: yaml.MappingNode, Tag: "!!map", Line: key.Line, Column: key.Column}
			n.Content = append(n.Content, &outer, under[head])
		}
		under[head].Content = append(under[head].Content, &inner, value)
	}
}

func hasFields(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t.Kind() == reflect.Struct
}

// taggedFields are the fields of a struct by their names in a tag, those of a struct that is squashed into it too.
func taggedFields(t reflect.Type, tag string) map[string]reflect.Type {
	all := map[string]reflect.Type{}
	for f := range t.Fields() {
		name, option, _ := strings.Cut(f.Tag.Get(tag), ",")
		switch {
		case option == "squash":
			for inner, of := range taggedFields(f.Type, tag) {
				all[inner] = of
			}
		case name != "":
			all[name] = f.Type
		}
	}
	return all
}

// Texts makes every value of a YAML file the text that is written there: 1.10, 0064, yes and 2024-01-01 are no numbers, truths or dates before whoever takes them
// wants one. What is empty stays so, and null, but among the items of a list and under free names, where it would be an empty one.
func Texts(n *yaml.Node, t reflect.Type, tag string) {
	for t != nil && t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if n.Kind == yaml.ScalarNode && n.Tag != "!!null" {
		n.Tag = "!!str"
	}
	var each reflect.Type // of items, and of values under free names
	if t != nil && (t.Kind() == reflect.Slice || t.Kind() == reflect.Map) {
		each = t.Elem()
	}
	item := func(v *yaml.Node) {
		if v.Kind == yaml.ScalarNode && v.Tag == "!!null" && v.Value != "" && v.Value != "~" {
			v.Tag = "!!str"
		}
		Texts(v, each, tag)
	}
	switch n.Kind {
	case yaml.DocumentNode:
		Texts(n.Content[0], t, tag)
	case yaml.SequenceNode:
		for _, v := range n.Content {
			item(v)
		}
	case yaml.MappingNode:
		var fields map[string]reflect.Type
		if t != nil && t.Kind() == reflect.Struct {
			fields = taggedFields(t, tag)
		}
		for i := 0; i+1 < len(n.Content); i += 2 {
			if n.Content[i].Tag != "!!merge" {
				n.Content[i].Tag = "!!str"
			}
			if t != nil && t.Kind() == reflect.Map {
				item(n.Content[i+1])
			} else {
				Texts(n.Content[i+1], fields[n.Content[i].Value], tag)
			}
		}
	}
}
