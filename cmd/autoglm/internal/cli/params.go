package cli

import (
	"encoding/json"
	"strings"
)

// Params reads the values of --param KEY=VALUE. A value that is valid JSON keeps its type, and any
// other value is a string. The result is nil if there are no values.
func Params(values []string) (map[string]json.RawMessage, error) {
	var params map[string]json.RawMessage
	for _, pair := range values {
		key, value, ok := strings.Cut(pair, "=")
		if key = strings.TrimSpace(key); !ok || key == "" {
			return nil, Usage("--param is %.100q: use KEY=VALUE, like top_k=20", pair)
		}
		raw := json.RawMessage(strings.TrimSpace(value))
		if !json.Valid(raw) {
			if strings.HasPrefix(string(raw), "{") || strings.HasPrefix(string(raw), "[") {
				return nil, Usage(`--param %s is not valid JSON: quote it for the shell, like --param 'stop_token_ids=[1, 2]'`, key)
			}
			raw, _ = json.Marshal(value) // A string can always be encoded.
		}
		if params == nil {
			params = map[string]json.RawMessage{}
		}
		params[key] = raw
	}
	return params, nil
}
