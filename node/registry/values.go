package registry

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// documents are the endings of names whose entries have several settings.
var documents = []string{".yaml", ".yml", ".json", ".properties"}

// valuesOf returns the settings of the entries of a source, by key, with texts as in --set KEY=VALUE.
//
// An entry without a name, or with an ending in documents, is a document. Else its name is a key (batch.size_max or batch/size_max) and its
// content the value. Names that start with _ are comments.
func valuesOf(entries map[string]string) (map[string]string, error) {
	all := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(entries)) {
		if strings.HasPrefix(path.Base(name), "_") {
			continue
		}
		text := string(parse.Text([]byte(entries[name])))
		of := map[string]string{strings.ReplaceAll(name, "/", "."): strings.TrimRight(text, "\r\n")}
		if name == "" || slices.Contains(documents, path.Ext(name)) {
			var err error
			if of, err = document(text); err != nil {
				return nil, fmt.Errorf("%s%w", strings.TrimPrefix(name+": ", ": "), err)
			}
		}
		for key, value := range of {
			if _, twice := all[key]; twice {
				return nil, fault.New(fault.Invalid, "config", key, "is set twice in the source").WithRemedy("remove one of the entries")
			}
			all[key] = value
		}
	}
	return all, nil
}

// document reads YAML as in the file of a node, or lines with KEY=VALUE.
func document(text string) (map[string]string, error) {
	docs, err := parse.Documents([]byte(text))
	if err == nil {
		docs = slices.DeleteFunc(docs, func(d *yaml.Node) bool { return d.Content[0].Tag == "!!null" })
	}
	if err != nil || len(docs) == 1 && docs[0].Content[0].Kind == yaml.ScalarNode {
		if all := properties(text); all != nil {
			return all, nil
		}
	}
	all := map[string]string{}
	switch {
	case err != nil:
		return nil, err
	case len(docs) == 0:
		return nil, errors.New("the document is empty: write {} for no settings")
	case len(docs) > 1:
		return nil, fmt.Errorf("the document has %d parts: put all settings into one, without --- between them", len(docs))
	case docs[0].Content[0].Kind != yaml.MappingNode:
		return nil, errors.New("the document contains no settings: write each as NAME: VALUE, as autoglm serve --print-config does")
	}
	return all, flatten("", docs[0].Content[0], all)
}

// properties reads KEY=VALUE lines; nil when there is another one. Lines that start with # or ! are comments.
func properties(text string) map[string]string {
	all := map[string]string{}
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' || line[0] == '!' {
			continue
		}
		key, value, ok := strings.Cut(line, "=")
		if !ok {
			return nil
		}
		all[strings.TrimSpace(key)] = strings.TrimSpace(value)
	}
	return all
}

// flatten adds the settings of a YAML mapping. A value stays as it is written.
func flatten(before string, n *yaml.Node, all map[string]string) error {
	for i := 0; i+1 < len(n.Content); i += 2 {
		key, v := before+n.Content[i].Value, n.Content[i+1]
		for v.Kind == yaml.AliasNode {
			v = v.Alias
		}
		if _, twice := all[key]; twice {
			return fault.New(fault.Invalid, "config", key, "is set twice")
		}
		switch {
		case v.Kind == yaml.MappingNode:
			if err := flatten(key+".", v, all); err != nil {
				return err
			}
		case v.Tag == "!!null": // as by default
		case v.Kind == yaml.ScalarNode:
			all[key] = v.Value
		default:
			text, err := list(v)
			if err != nil {
				return fmt.Errorf("%s: %w", key, err)
			}
			all[key] = text
		}
	}
	return nil
}

// list is a JSON array of the texts, or YAML where an element is more than a text, as an engine is.
func list(n *yaml.Node) (string, error) {
	texts := make([]string, len(n.Content))
	for i, v := range n.Content {
		if v.Kind != yaml.ScalarNode {
			b, err := yaml.Marshal(n)
			return string(b), err
		}
		texts[i] = v.Value
	}
	if len(texts) == 0 {
		return "", nil
	}
	b, err := json.Marshal(texts)
	return string(b), err
}

// limited reads at most sourceMax bytes, and one more, so that the excess is noticed.
func limited(r io.Reader) (string, error) {
	b, err := io.ReadAll(io.LimitReader(r, sourceMax+1))
	return string(b), err
}
