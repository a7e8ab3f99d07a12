package engine

import (
	"encoding/json"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
)

func TestConfidences(t *testing.T) {
	type odds = map[string]float64
	choices := task.Choices{"a": {"card_lost", "card_new", "fee", "é", "è"}, "b": {"true", "false"}}
	for name, c := range map[string]struct {
		tokens string       // separated by bars
		top    map[int]odds // by the position of the token; other tokens are certain
		want   odds
	}{
		"a shared first token": {`{"a":| "|card|_lost|"}`, map[int]odds{2: {"card": 0.8, "fee": 0.2}, 3: {"_lost": 0.75, "_new": 0.25}},
			odds{"a": 0.6}},
		"tokens that the grammar forbids": {`{"a":| "|fee|"}`, map[int]odds{1: {` "`: 0.1, " null": 0.9},
			2: {"fee": 0.3, "card": 0.1, "The": 0.6}, 3: {`"}`: 0.5, "s": 0.5}}, odds{"a": 0.75}},
		"a leading space and capitals": {`{"a": "|fee|"}`, map[int]odds{1: {"fee": 0.2, " Fee": 0.2, " card": 0.6}}, odds{"a": 0.4}},
		"the quote in the token":       {`{"a"|:"fee|"}`, map[int]odds{1: {`:"fee`: 0.3, `: "card`: 0.1, `:"`: 0.6}}, odds{"a": 0.75}},
		"a forced token":               {`{"a": "|fee|"}`, map[int]odds{1: {"fee": -0.01, "The": 0.6, "A": 0.09}}, odds{"a": 0.1}},
		"no alternatives":              {`{"a": "|fee|"}`, map[int]odds{1: {"fee": -0.7}}, odds{"a": 0.7}},
		"a part of a character":        {"{\"a\": \"|\xc3|\xa9|\"}", map[int]odds{2: {"\xa9": 0.9, "\xa8": 0.1}}, odds{"a": 0.9}},
		"a boolean, a fence and a nested field": {"```json\n|" + `{"c": {"b": false}, "b":| true|}` + "|\n```",
			map[int]odds{2: {" true": 0.5, "true": 0.2, " false": 0.3}}, odds{"b": 0.7}},
		"no choice": {`{"a":| null|}`, nil, odds{}},
	} {
		token := func(text string, p float64) map[string]any {
			var numbers []int
			for _, b := range []byte(text) {
				numbers = append(numbers, int(b))
			}
			return map[string]any{"token": text, "bytes": numbers, "logprob": math.Log(math.Abs(p))}
		}
		var content []any
		for i, text := range strings.Split(c.tokens, "|") {
			top, listed := c.top[i], []any{}
			if top == nil {
				top = odds{text: 1}
			}
			for alternative, p := range top {
				if p > 0 { // A negative number is the probability of a token that is not listed.
					listed = append(listed, token(alternative, p))
				}
			}
			chosen := token(text, top[text])
			chosen["top_logprobs"], content = listed, append(content, chosen)
		}
		logprobs, err := json.Marshal(map[string]any{"content": content})
		require.NoError(t, err)
		got := confidences(strings.ReplaceAll(c.tokens, "|", ""), logprobs, choices)
		assert.InDeltaMapValues(t, c.want, got, 1e-9, name)
	}
	for _, logprobs := range []string{"", "null", `{"content":null}`, `{"content":[{"token":"{\"a\": \"fee\"}"}]}`, `[1]`} {
		assert.Empty(t, confidences(`{"a": "fee"}`, []byte(logprobs), choices), logprobs)
	}
}
