package chat

import (
	"fmt"
	"slices"
	"strings"
)

// glmArchitectures are the values of general.architecture that this template fits.
var glmArchitectures = []string{"chatglm", "glm4", "glm4moe"}

// glmRoles open turns; in an answer each of them ends it.
var glmRoles = []string{"<|system|>", "<|user|>", "<|assistant|>", "<|observation|>"}

// roles are those a request may use.
var roles = []string{"system", "user", "assistant"}

// glm writes conversations as GLM models read them. Its tokens are known, so no template of the file is needed.
type glm struct {
	userText
	begin   []int32            // [gMASK]<sop>
	role    map[string][]int32 // the token that opens a turn
	nothink []int32            // closes a user turn; empty where the model does not think
	thought []int32            // opens an answer: "<think></think>"
	think   []int32            // opens the thinking; empty where the model cannot think
	markers Markers
}

// newGLM looks the template's tokens up. It refuses a model that lacks one of them.
func newGLM(from Source, vocab Tokenizer) (Template, error) {
	t := &glm{userText: userText{vocab: vocab}, role: map[string][]int32{}, markers: markersOf(from)}
	find := func(spellings ...string) ([]int32, error) {
		for _, text := range spellings {
			if id, ok := vocab.Special(text); ok {
				t.reserved = append(t.reserved, reserved{id, text})
				return []int32{id}, nil
			}
		}
		return nil, fmt.Errorf("chat.new: the vocabulary has no token %s: this file is not a GLM chat model, or was converted without its special tokens",
			strings.Join(spellings, " or "))
	}
	mask, err := find("[gMASK]")
	if err != nil {
		return nil, err
	}
	sop, err := find("<sop>", "sop") // ChatGLM 3 spells it bare
	if err != nil {
		return nil, err
	}
	t.begin = append(mask, sop...)
	for _, role := range roles {
		if t.role[role], err = find("<|" + role + "|>"); err != nil {
			return nil, err
		}
	}
	for _, text := range []string{"<|observation|>", "<|endoftext|>", "<eop>", "[MASK]", "[sMASK]"} {
		_, _ = find(text) // not every model has them
	}
	if t.markers.Begin == thinkTags.Begin {
		t.think = t.either(thinkTags.Begin)
	}
	if from.Architecture == "glm4moe" {
		t.nothink, t.thought = t.either("/nothink"), slices.Concat(t.think, t.either(thinkTags.End))
	}
	return t, nil
}

// either is a token by name or, where the vocabulary has none, the text's tokens.
func (t *glm) either(text string) []int32 {
	if id, ok := t.vocab.Special(text); ok {
		t.reserved = append(t.reserved, reserved{id, text})
		return []int32{id}
	}
	return t.vocab.Tokenize(text)
}

// Encode writes the conversation and opens the answer.
func (t *glm) Encode(messages []Message, options Options) (Prompt, error) {
	if len(messages) == 0 {
		return Prompt{}, fmt.Errorf("chat.encode: no messages")
	}
	out := slices.Clone(t.begin)
	for _, m := range messages {
		role, ok := t.role[m.Role]
		if !ok {
			return Prompt{}, fmt.Errorf("chat.encode: role %q: only %s are known", m.Role, strings.Join(roles, ", "))
		}
		out = append(out, role...)
		switch {
		case m.Role == "assistant" && t.thought != nil:
			out = append(append(out, t.vocab.Tokenize("\n")...), t.thought...)
			out = append(out, t.Text("\n"+m.Text)...)
		default:
			out = append(out, t.Text("\n"+m.Text)...)
		}
		if m.Role == "user" && !options.Think {
			out = append(out, t.nothink...)
		}
	}
	out = append(out, t.role["assistant"]...)
	out = append(out, t.vocab.Tokenize("\n")...)
	begun := options.Think && t.think != nil
	switch {
	case begun:
		out = append(out, t.think...)
	case t.thought != nil:
		out = append(append(out, t.thought...), t.vocab.Tokenize("\n")...)
	}
	return Prompt{Tokens: out, Markers: t.markers, Begun: begun}, nil
}

// Document implements Template.
func (t *glm) Document(text string) []int32 { return t.Text(text) }

// Begin is what every prompt starts with, for prompts that are no conversation.
func (t *glm) Begin() []int32 { return slices.Clone(t.begin) }
