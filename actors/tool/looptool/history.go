package looptool

import (
	"fmt"
	"strings"
)

// resultFloor is the length to which an overflow can shorten a result, in bytes.
const resultFloor = 100

// turn is a reply of the model: an answer, or calls with their results.
type turn struct {
	text      string
	reasoning string // Engines with their own tool calls need it back.
	calls     []call
}

// call is one call as the model wrote it.
type call struct {
	id, name  string
	arguments string // may be invalid
	result    string
}

// history has the turns with calls.
type history []turn

// shrink halves the history after a context overflow. The oldest turns lose their text first. It
// reports false if nothing is left to shorten.
func (h history) shrink() bool {
	excess := 0
	for _, t := range h {
		excess += len(t.text) + len(t.reasoning)
		for _, c := range t.calls {
			excess += len(c.result)
		}
	}
	excess, changed := excess/2, false
	for i := 0; i < len(h) && excess > 0; i++ {
		t := &h[i]
		removed, size := len(t.text)+len(t.reasoning), 0
		t.text, t.reasoning = "", ""
		for _, c := range t.calls {
			size += len(c.result)
		}
		limit := max(resultFloor, (size+removed-excess)/len(t.calls))
		for j := range t.calls {
			short := clip(t.calls[j].result, limit)
			removed += len(t.calls[j].result) - len(short)
			t.calls[j].result = short
		}
		excess, changed = excess-removed, changed || removed > 0
	}
	return changed
}

// results returns the calls of a turn with their results, for a message of a user.
func (t *turn) results() string {
	var parts []string
	for _, c := range t.calls {
		parts = append(parts, fmt.Sprintf("Result of %s %s:\n%s", c.name, clip(c.arguments, resultsMin), c.result))
	}
	return strings.Join(parts, "\n\n")
}

// validArguments returns the arguments for a later request. Some engines parse them, and refuse the
// request if they are not a JSON object.
func (c *call) validArguments() string {
	if _, err := parseArguments(c.arguments); err != nil {
		return "{}"
	}
	return c.arguments
}

// describeCalls names calls in the title of a stage, like `search "harbour", order {"id":7}`.
func describeCalls(calls []*call) string {
	var parts []string
	for _, c := range calls {
		args, _ := parseArguments(c.arguments)
		if query, ok := args["query"].(string); ok && len(args) == 1 {
			parts = append(parts, fmt.Sprintf("%s %.80q", c.name, query))
		} else {
			parts = append(parts, fmt.Sprintf("%s %.80s", c.name, encode(args)))
		}
	}
	return clip(strings.Join(parts, ", "), 300)
}
