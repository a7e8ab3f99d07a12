package engine

import (
	"encoding/json"
	"fmt"
	"unicode"
	"unicode/utf8"

	"github.com/open-autoglm/autoglm/actors/task"
)

// Some engines leave out a part of a prompt that does not fit, and say nothing. The tokens that they counted tell it.
const (
	truncatedFrom = 512     // least tokens of a prompt that is looked at: nobody cuts a short one
	truncatedRaw  = 4 << 10 // bytes of a whole request that is read for it
	wordPart      = 0.75    // tokens that a word has at least; a few tokenizers put some words together
	runesPerToken = 8       // characters without spaces between words that are one token at most
)

// leastTokens is how many tokens any tokenizer makes of s at least. Those in use split text at words first, and make one or more of each: an estimate by
// bytes is right on average, and wrong by three times for tables or code.
func leastTokens(s string) float64 {
	words, runes, inWord := 0, 0, false
	var size int
	for i := 0; i < len(s); i += size {
		if c := s[i]; c < utf8.RuneSelf { // most of long prompts; the tables of unicode take ten times as long
			size = 1
			in := 'a' <= c|0x20 && c|0x20 <= 'z' || '0' <= c && c <= '9'
			if in && !inWord {
				words++
			}
			inWord = in
			continue
		}
		var r rune
		r, size = utf8.DecodeRuneInString(s[i:])
		switch {
		case isCJK(r):
			runes++
			inWord = false
		case unicode.IsLetter(r) || unicode.IsDigit(r):
			if !inWord {
				words++
			}
			inWord = true
		default:
			inWord = unicode.IsMark(r) && inWord
		}
	}
	return wordPart*float64(words) + float64(runes)/runesPerToken
}

// warn adds to an answer what may be wrong with it.
func warn(q *Request, res *Response) {
	warning := truncated(q, res)
	res.Truncated = warning != ""
	res.addWarning(warning)
	if finishOf(res.FinishReason) == finishHeld {
		res.addWarning("the engine's content filter ended the answer early")
	}
}

// addWarning appends a warning, unless it is empty.
func (res *Response) addWarning(warning string) {
	if res.Warning != "" && warning != "" {
		res.Warning += "; "
	}
	res.Warning += warning
}

// truncated returns a warning where an engine counted fewer tokens in a prompt than it can have; "" otherwise, and where the engine did not count.
func truncated(q *Request, res *Response) string {
	counted := res.PromptTokens + res.cached // which some count beside the others
	if counted == 0 {
		return ""
	}
	least := 0.0
	for _, text := range promptOf(q) {
		least += leastTokens(text)
	}
	if least < truncatedFrom || float64(counted) >= least {
		return ""
	}
	return fmt.Sprintf("truncated prompt: the engine read %d tokens of at least %.0f; raise its context length (num_ctx of Ollama), or shorten the prompt", counted, least)
}

// promptOf returns the texts of a request.
func promptOf(q *Request) (texts []string) {
	for _, m := range q.Messages {
		texts = append(texts, m.Content)
	}
	if len(q.Raw) < truncatedRaw {
		return texts
	}
	var body struct {
		Messages lenient[[]struct {
			Content lenient[task.Content] `json:"content"`
		}] `json:"messages"`
		Prompt lenient[string]          `json:"prompt"`
		Input  lenient[json.RawMessage] `json:"input"` // of embeddings: a text, or several
	}
	if json.Unmarshal(q.Raw, &body) != nil {
		return texts
	}
	for _, m := range body.Messages.V {
		texts = append(texts, m.Content.V.Text)
	}
	var one lenient[string]
	var many lenient[[]string]
	if len(body.Input.V) > 0 {
		_, _ = one.UnmarshalJSON(body.Input.V), many.UnmarshalJSON(body.Input.V)
	}
	return append(append(texts, body.Prompt.V, one.V), many.V...)
}
