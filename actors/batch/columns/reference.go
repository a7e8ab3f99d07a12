package columns

import (
	"encoding/json"
	"net/url"
	"strings"
)

// referencesMax bounds a chain of references, which may be a cycle.
const referencesMax = 16

// topProperties returns the properties of the object that a schema describes, or nil. It follows a
// reference at the top, which Pydantic writes for a model that contains itself.
func topProperties(root json.RawMessage) (json.RawMessage, error) {
	schema := root
	for range referencesMax {
		var s struct {
			Properties json.RawMessage   `json:"properties"`
			Ref        string            `json:"$ref"`
			AllOf      []json.RawMessage `json:"allOf"`
		}
		err := json.Unmarshal(schema, &s)
		switch {
		case err != nil || s.Properties != nil:
			return s.Properties, err
		case s.Ref != "":
			schema = referenced(root, s.Ref)
		case len(s.AllOf) == 1:
			schema = s.AllOf[0]
		default:
			return nil, nil
		}
	}
	return nil, nil
}

// referenced returns the part of a schema that a reference like "#/$defs/Part" names, or nil.
func referenced(schema json.RawMessage, ref string) json.RawMessage {
	pointer, err := url.PathUnescape(ref)
	pointer, local := strings.CutPrefix(pointer, "#/")
	if err != nil || !local {
		return nil
	}
	unescape := strings.NewReplacer("~1", "/", "~0", "~")
	for name := range strings.SplitSeq(pointer, "/") {
		var members map[string]json.RawMessage
		if json.Unmarshal(schema, &members) != nil {
			return nil
		}
		schema = members[unescape.Replace(name)]
	}
	return schema
}
