package engine

import (
	"errors"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// errLongAnswer is of an answer that its request asked to be so long.
var errLongAnswer = errors.New("the answer is too long")

// tooLong tells whether an engine says that a prompt does not fit: another one may have a longer context.
func tooLong(err error) bool {
	return fault.KindOf(err) == fault.TooLarge && !errors.Is(err, errLongAnswer)
}

// lengthCodes are the codes by which engines say that a prompt does not fit, or leaves no room for max_tokens.
var lengthCodes = []string{
	"context_length_exceeded",    // OpenAI
	"exceed_context_size_error",  // llama-server
	"contextwindowexceedederror", // LiteLLM
	"1261",                       // Z.ai
}

// lengthWords are what their messages say, in lower case. Many send no code.
var lengthWords = []string{
	"context length", "context window", "context size", "context_length", "contextwindowexceeded", "exceed_context_size",
	"maximum model length", "max_model_len", "must be at least 1, got -", // vLLM; the last is the room that a prompt leaves for its answer
	"maximum allowed length", "maximum allowed input length", "multimodal prompt is too long", // SGLang
	"physical batch size",                      // llama-server, of an embedding's input
	"exceeds max length", "prompt is too long", // Z.ai, Anthropic
	"exceeds the maximum number of tokens allowed",  // Google
	"reduce the length of the messages",             // Groq
	"range of input length",                         // DashScope
	"`inputs` tokens + `max_new_tokens` must be <=", // TGI
}

func (e engineError) isTooLong() bool {
	codes, message := strings.Fields(strings.ToLower(e.code)), strings.ToLower(e.message)
	return slices.ContainsFunc(codes, func(c string) bool { return slices.Contains(lengthCodes, c) }) ||
		slices.ContainsFunc(lengthWords, func(w string) bool { return strings.Contains(message, w) })
}

// isOverRate tells whether one request has more tokens than the engine's account may use in a minute (OpenAI, Groq): it is refused however long it waits.
func (e engineError) isOverRate() bool {
	return strings.Contains(strings.ToLower(e.message), "request too large for")
}

// isFull tells whether llama-server broke off all that it ran, as all together needed more than its whole context.
func (e engineError) isFull() bool {
	return strings.Contains(strings.ToLower(e.message), "context size has been exceeded")
}
