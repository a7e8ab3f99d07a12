package chat

import (
	"fmt"
	"slices"
)

// Tokenizer is what a template needs of a vocabulary.
type Tokenizer interface {
	// Tokenize splits text with special tokens off.
	Tokenize(text string) []int32
	// Special finds the token that is spelled like this.
	Special(text string) (int32, bool)
}

// Message is one turn.
type Message struct {
	Role string // system, user or assistant
	Text string
}

// Template turns conversations into tokens for one model. Its methods may be called from any goroutine.
type Template interface {
	// Encode writes the conversation and opens the answer.
	Encode(messages []Message, options Options) (Prompt, error)
	// Text tokenizes plain text.
	Text(text string) []int32
	// Begin is what every prompt starts with, for prompts that are no conversation.
	Begin() []int32
	// Document tokenizes a text that stands alone, for its embedding.
	Document(text string) []int32
}

// Source is what a model file says about conversations.
type Source struct {
	Architecture string
	Template     string // in Jinja; empty where the file has none
	Marks        []Mark
	Begin, End   Mark // tokens that begin and end a text; without Text where the vocabulary has none
	AddsBegin    bool // whether prompts begin with Begin even if the template does not write it
}

// Mark is a token with a meaning, found by its spelling before text is split into tokens.
type Mark struct {
	ID                    int32
	Text                  string
	Control               bool // not found in text that is tokenized with special tokens off
	StripLeft, StripRight bool // takes the white space beside it along
}

// New makes the template of a model: the built-in one for GLM, else the file's own, else a default.
func New(from Source, vocab Tokenizer) (Template, error) {
	if slices.Contains(glmArchitectures, from.Architecture) {
		return newGLM(from, vocab)
	}
	return newFile(from, vocab)
}

// Ends are the texts of tokens that end an answer besides those that the file marks.
func Ends(architecture string) []string {
	if slices.Contains(glmArchitectures, architecture) {
		return glmRoles
	}
	return nil
}

// unusable explains why a file's template cannot be used, and what to do.
func unusable(err error) error {
	return fmt.Errorf("the file's chat template (tokenizer.chat_template) cannot be used: %w; "+
		"run the file with llama-server --chat-template-file, and name that server with --engine", err)
}
