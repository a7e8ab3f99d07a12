package task

import (
	"bytes"
	"cmp"
	"encoding/json"
	"strings"
	"unicode/utf8"
)

// The tags around the thinking of a model, where an engine leaves it in the text.
const (
	ThinkOpen  = "<think>"
	ThinkClose = "</think>"
)

// ReasoningMax bounds the thinking that is stored with the last answer of a task, and also that of
// all earlier answers together, in bytes. The record of a task must fit in one message.
const ReasoningMax = 512 << 10

// SplitThinking separates the thinking at the start of a model's text from the answer. A text that
// only mentions the tags is returned unchanged.
//
// cut reports that the length limit ended the text. opened reports that the chat template may have
// written the opening tag, so that the text has only the closing one.
func SplitThinking(text string, cut, opened bool) (answer, thinking string) {
	if rest, ok := strings.CutPrefix(strings.TrimSpace(text), ThinkOpen); ok {
		end := closingTag(rest)
		if end < 0 {
			end = strings.Index(rest, ThinkClose)
		}
		switch {
		case end >= 0:
			return strings.TrimSpace(rest[end+len(ThinkClose):]), strings.TrimSpace(rest[:end])
		case cut || !strings.HasPrefix(rest, " "):
			return "", strings.TrimSpace(rest)
		}
		return text, "" // a finished sentence that starts with the name of the tag
	}
	if !opened {
		return text, ""
	}
	end := closingTag(text)
	if end < 0 || strings.Contains(text[:end], ThinkOpen) || json.Valid([]byte(text)) {
		return text, ""
	}
	return strings.TrimSpace(text[end+len(ThinkClose):]), strings.TrimSpace(text[:end])
}

// closingTag returns the index of the first closing tag that is not quoted, not in a code block and
// not a word of a sentence, or -1.
func closingTag(text string) int {
	fences := 0
	for from := 0; ; {
		i := strings.Index(text[from:], ThinkClose)
		if i < 0 {
			return -1
		}
		before := text[from : from+i]
		fences += strings.Count(before, "```")
		trimmed := strings.TrimRight(before, " \t")
		last, _ := utf8.DecodeLastRuneInString(trimmed)
		next, _ := utf8.DecodeRuneInString(text[from+i+len(ThinkClose):])
		inSentence := trimmed != "" && trimmed != before && !strings.ContainsRune("\n.!?。！？", last)
		quoted := strings.ContainsRune("`'\"“‘(（「", last) && strings.ContainsRune("`'\"”’)）」", next)
		if fences%2 == 0 && !inSentence && !quoted {
			return from + i
		}
		from += i + len(ThinkClose)
	}
}

// Content is the content of a message as engines write it: a string, null, or a list of parts.
type Content struct {
	Text     string
	Thinking string // of the parts that have thinking
	Set      bool   // the content was not null
}

// contentPart is one part of a Content, or of an item in the output of /v1/responses.
type contentPart struct {
	Type     string          `json:"type"`
	Text     string          `json:"text"`
	Thinking json.RawMessage `json:"thinking"` // a string, or a list of parts with text
}

// UnmarshalJSON takes each of the three forms.
func (c *Content) UnmarshalJSON(b []byte) error {
	if bytes.Equal(b, []byte("null")) {
		return nil
	}
	c.Set = true
	if len(b) == 0 || b[0] != '[' {
		return json.Unmarshal(b, &c.Text)
	}
	var parts []contentPart
	if err := json.Unmarshal(b, &parts); err != nil {
		return err
	}
	c.Text, c.Thinking = joinParts(parts)
	return nil
}

func joinParts(parts []contentPart) (text, thinking string) {
	var texts, thoughts strings.Builder
	for _, p := range parts {
		if !strings.Contains(p.Type, "thinking") && !strings.HasPrefix(p.Type, "reasoning") {
			texts.WriteString(p.Text)
			continue
		}
		var plain string
		var inner []struct {
			Text string `json:"text"`
		}
		if json.Unmarshal(p.Thinking, &plain) != nil && json.Unmarshal(p.Thinking, &inner) == nil {
			for _, q := range inner {
				thoughts.WriteString(q.Text)
			}
		}
		thoughts.WriteString(cmp.Or(plain, p.Text))
	}
	return texts.String(), thoughts.String()
}

// Reply is the message of a model in a chat completion.
type Reply struct {
	Content Content `json:"content"`

	// Engines have three names for the field with the thinking. Some give it another type.
	ReasoningContent any `json:"reasoning_content"`
	Reasoning        any `json:"reasoning"`
	Thinking         any `json:"thinking"`
}

// Split returns the answer and the thinking of the message, wherever the engine put the thinking.
// SplitThinking describes the arguments.
func (m *Reply) Split(cut, opened bool) (answer, thinking string) {
	text := func(v any) string {
		s, _ := v.(string)
		return strings.TrimSpace(s)
	}
	apart := cmp.Or(text(m.ReasoningContent), text(m.Reasoning), text(m.Thinking), text(m.Content.Thinking))
	answer, thinking = SplitThinking(m.Content.Text, cut, opened && apart == "")
	switch {
	case apart == "":
		return answer, thinking
	case thinking != "" && thinking != apart:
		apart += "\n\n" + thinking
	}
	return strings.TrimLeft(answer, "\r\n"), apart // the line breaks that followed the closing tag
}

// LimitReasoning returns as much of the thinking of the next answer as the task may store. last
// reports that the answer ends the task.
func (r *Record) LimitReasoning(thinking string, last bool) string {
	capacity := ReasoningMax
	if !last {
		for i := range r.Answers {
			capacity -= len(r.Answers[i].Reasoning)
		}
	}
	if len(thinking) <= max(capacity, 0) {
		return thinking
	}
	return thinking[:runeStart(thinking, capacity)] + "…"
}

// Reasoning returns the thinking before the last answer, or "".
func (r *Record) Reasoning() string {
	if len(r.Answers) == 0 {
		return ""
	}
	a := &r.Answers[len(r.Answers)-1]
	// The search avoids decoding large bodies without thinking, such as embeddings.
	if !bytes.Contains(a.Body, []byte("think")) && !bytes.Contains(a.Body, []byte("reasoning")) {
		return a.Reasoning
	}
	_, thinking := a.split()
	return thinking
}
