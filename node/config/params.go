package config

import (
	"encoding/json"
	"errors"
	"reflect"

	"go.yaml.in/yaml/v3"
)

// The params of an engine are JSON values, while parse.Texts reads every YAML scalar as text. To
// keep their types, paramsToJSON replaces the mapping by its JSON text, and decodeParams reads that
// text.

// paramsToJSON replaces the value of each key params below n.
func paramsToJSON(n *yaml.Node) {
	for i, child := range n.Content {
		isValue := n.Kind == yaml.MappingNode && i%2 == 1
		switch {
		case isValue && (n.Content[i-1].Value == "env" || n.Content[i-1].Value == "headers"): // their keys are the user's
		case isValue && n.Content[i-1].Value == "params":
			var values map[string]any
			if child.Decode(&values) != nil { // decodeParams reports it
				continue
			}
			if text, err := json.Marshal(values); err == nil {
				n.Content[i] = &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: string(text)}
			}
		default:
			paramsToJSON(child)
		}
	}
}

// decodeParams is a hook of the decoder of settings.
func decodeParams(_, to reflect.Type, v any) (any, error) {
	var params map[string]json.RawMessage
	if to != reflect.TypeOf(params) {
		return v, nil
	}
	if text, _ := v.(string); json.Unmarshal([]byte(text), &params) != nil {
		return nil, errors.New("is not a mapping of names to JSON values (write it like {top_k: 20})")
	}
	return params, nil
}
