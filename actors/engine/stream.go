package engine

import (
	"bytes"
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"github.com/open-autoglm/autoglm/actors/task"
)

// An engine may stream its answer although it was asked not to. Then the whole answer is put together from its server-sent events.

// errStreamEnds is of a stream that has no end: its connection was closed in order, but its answer is not whole.
var errStreamEnds = errors.New("the stream ended before the answer was complete")

// responseEnds are the events that have a whole response.
var responseEnds = []any{"response.completed", "response.incomplete", "response.failed", "response.cancelled"}

// isStream tells whether a body has server-sent events; its Content-Type may say anything.
func isStream(body []byte) bool {
	body = bytes.TrimSpace(body)
	for _, field := range []string{"data:", "event:", "id:", "retry:", ":"} {
		if bytes.HasPrefix(body, []byte(field)) {
			return true
		}
	}
	return false
}

// joinStream returns the answer that an endpoint would have given in one piece.
func joinStream(endpoint string, body []byte) ([]byte, error) {
	whole, choices, done := map[string]any{}, map[int64]map[string]any{}, false
	for line := range bytes.Lines(body) {
		data, ok := bytes.CutPrefix(bytes.TrimSpace(line), []byte("data:"))
		if data = bytes.TrimSpace(data); !ok || len(data) == 0 {
			continue
		}
		if string(data) == "[DONE]" {
			done = true
			continue
		}
		var piece map[string]any
		d := json.NewDecoder(bytes.NewReader(data))
		d.UseNumber()
		if err := d.Decode(&piece); err != nil {
			return nil, err
		}
		if e, _ := json.Marshal(piece["error"]); saysError(e) {
			return data, nil
		}
		if endpoint == task.EndpointResponses {
			if r, ok := piece["response"].(map[string]any); ok { // each time as far as it is
				whole, done = r, slices.Contains(responseEnds, piece["type"])
			}
			continue
		}
		list, _ := piece["choices"].([]any)
		delete(piece, "choices")
		for k, v := range piece {
			if v != nil {
				whole[k] = v
			}
		}
		for _, x := range list {
			c, _ := x.(map[string]any)
			at := indexOf(c)
			if choices[at] == nil {
				choices[at] = map[string]any{}
			}
			join(choices[at], c)
		}
	}
	if endpoint == task.EndpointResponses {
		if !done {
			return nil, errStreamEnds
		}
		return json.Marshal(whole)
	}
	all := []any{}
	for _, at := range slices.Sorted(maps.Keys(choices)) {
		c := choices[at]
		if !done && c["finish_reason"] == nil {
			return nil, errStreamEnds
		}
		if delta, ok := c["delta"]; ok {
			c["message"] = delta
			delete(c, "delta")
		}
		all = append(all, c)
	}
	whole["choices"] = all
	if endpoint == task.EndpointChat {
		whole["object"] = "chat.completion"
	}
	answer, err := json.Marshal(whole)
	if err == nil && !done && len(all) == 0 && decodeError(answer).message == "" { // it ended before the first piece
		return nil, errStreamEnds
	}
	return answer, err
}

// wholeFields are of pieces that have the whole text, if any; that of all others goes behind what came before.
var wholeFields = []string{"role", "id", "type", "name", "object", "finish_reason"}

// join puts a piece of a choice, or of something in it, behind those before it.
func join(into, piece map[string]any) {
	for k, v := range piece {
		old := into[k]
		switch v := v.(type) {
		case nil:
			into[k] = old
		case string:
			if text, ok := old.(string); ok && (v == "" || !slices.Contains(wholeFields, k)) {
				v = text + v
			}
			into[k] = v
		case map[string]any:
			m, ok := old.(map[string]any)
			if !ok {
				m = map[string]any{}
			}
			join(m, v)
			into[k] = m
		case []any:
			list, _ := old.([]any)
			for _, x := range v {
				list = joinItem(list, x)
			}
			into[k] = list
		default:
			into[k] = v
		}
	}
}

// joinItem puts an item of a list to the one of its index, as calls of tools come in pieces, or at the end.
func joinItem(list []any, item any) []any {
	piece, ok := item.(map[string]any)
	if _, counted := piece["index"]; !ok || !counted {
		return append(list, item)
	}
	for _, x := range list {
		if m, ok := x.(map[string]any); ok && indexOf(m) == indexOf(piece) {
			join(m, piece)
			return list
		}
	}
	return append(list, item)
}

func indexOf(m map[string]any) int64 {
	n, _ := m["index"].(json.Number)
	i, _ := n.Int64() // 0 where there is none
	return i
}
