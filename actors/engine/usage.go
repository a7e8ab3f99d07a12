package engine

import (
	"bytes"
	"encoding/json"

	"github.com/open-autoglm/autoglm/actors/task"
)

// What an engine counts is charged to tenants, so a wrong count may cost a tenant no more than its request and the answer can have.
const (
	unseenMax  = 4 << 10   // tokens that the node does not see, on each side: a chat template, a system prompt of the engine, thoughts that are not sent
	foreignMax = 128 << 10 // tokens that a request may name and not hold, as images behind URLs; also of thoughts that the engine counts and does not send
)

// choicesMax and bestMax bound what multiplies max_tokens, so that nothing overflows.
const (
	choicesMax = 1 << 16
	bestMax    = 1 << 10
)

// foreignKeys are in whole requests that name something which they do not hold. Text cannot have them: JSON escapes its quotes.
var foreignKeys = [][]byte{[]byte(`_url"`), []byte(`_id"`), []byte(`_ids"`), []byte(`"conversation"`), []byte(`"web_search`)}

// boundUsage corrects the tokens of an answer of so many bytes. A token has a byte at least; a count beyond that is wrong, and an estimate takes its place.
func boundUsage(q *Request, res *Response, size, choices int) {
	most, rough := promptBounds(q)
	if res.PromptTokens > most {
		res.PromptTokens = rough
	}
	if q.Endpoint == task.EndpointEmbeddings {
		size = 0 // no model wrote the vectors
	}
	if res.OutputTokens > size+unseenMax+min(res.thoughts, foreignMax) {
		res.OutputTokens = size / bytesPerASCIIToken
	}
	if res.OutputTokens == 0 {
		return
	}
	if most := outputMax(q, choices); most > 0 {
		res.OutputTokens = min(res.OutputTokens, most)
	}
}

// promptBounds returns the most tokens that the prompt of a request can have, and an estimate.
func promptBounds(q *Request) (most, rough int) {
	if q.Raw == nil {
		most = unseenMax + len(q.Format) + len(q.format.prompt)
		for _, m := range q.Messages {
			most += len(m.Content) + 4*tokensPerMessage
		}
		return most, RoughTokensOf(q.Messages)
	}
	most = unseenMax + len(q.Raw)
	for _, key := range foreignKeys {
		if bytes.Contains(q.Raw, key) {
			return most + foreignMax, len(q.Raw) / bytesPerASCIIToken
		}
	}
	return most, len(q.Raw) / bytesPerASCIIToken
}

// outputMax is how many tokens a request lets its answer of so many choices have; 0: it does not say.
func outputMax(q *Request, choices int) int {
	if q.Raw == nil {
		return q.MaxTokens
	}
	var body struct {
		Max        count `json:"max_tokens"`
		Completion count `json:"max_completion_tokens"`
		Output     count `json:"max_output_tokens"`
		Best       count `json:"best_of"`
	}
	if json.Unmarshal(q.Raw, &body) != nil {
		return 0
	}
	return int(max(body.Max, body.Completion, body.Output)) * min(max(choices, 1), choicesMax) * int(min(max(body.Best, 1), bestMax))
}
