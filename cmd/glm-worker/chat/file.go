package chat

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/cmd/glm-worker/jinja"
)

// file writes conversations with the Jinja template of a model file.
type file struct {
	userText
	marks    marks
	markers  Markers
	source   Source
	template *jinja.Template
	vars     map[string]any // the same in every conversation
	parts    bool           // the template wants content as a list of parts
	noSystem bool           // the template refuses or ignores system messages

	rendering chan struct{} // has one element for each running rendering
}

// Limits for a template from an unknown source, in addition to those of package jinja.
const (
	// A template may add to a prompt and to each message, and repeat the text of a request. More is
	// refused, because the time of some tokenizers grows with the square of the length.
	addedBytesMax = 64 << 10
	turnBytesMax  = 256
	growthMax     = 4
	// renderingsMax is how many requests render at once. Each may use all the memory that jinja
	// allows.
	renderingsMax = 2
)

func newFile(from Source, vocab Tokenizer) (Template, error) {
	if strings.TrimSpace(from.Template) == "" {
		d := defaultFor(from.Marks)
		slog.Warn("the model file has no chat template, so answers may be poor: a default is used", "template", d.name)
		from.Template = d.template
	}
	t := &file{userText: userText{vocab: vocab}, marks: newMarks(from), markers: markersOf(from), source: from,
		rendering: make(chan struct{}, renderingsMax)}
	for _, m := range t.marks.all {
		if !m.Control {
			t.reserved = append(t.reserved, reserved{m.ID, m.Text})
		}
	}
	t.vars = map[string]any{"bos_token": from.Begin.Text, "eos_token": from.End.Text,
		"add_generation_prompt": true, "tools": nil, "documents": nil}
	var err error
	if t.template, err = jinja.Parse(from.Template); err != nil {
		return nil, unusable(err)
	}
	return t, t.probe()
}

// probe finds out what the template takes: content as text or in parts, and system messages or none.
func (t *file) probe() error {
	const question, order = "the question", "the order"
	writes := func(text string, messages ...Message) (bool, error) {
		out, err := t.render(messages, Options{})
		return err == nil && strings.Contains(out.String(), text), err
	}
	user := Message{"user", question}
	ok, err := writes(question, user)
	last := err
	for _, other := range []func(){
		func() { t.parts = true },
		func() { t.parts = false; delete(t.vars, "tools"); delete(t.vars, "documents") }, // some go over them unasked
	} {
		if ok || errors.Is(last, jinja.ErrLimit) {
			break
		}
		other()
		ok, last = writes(question, user)
	}
	switch {
	case !ok && err != nil:
		return unusable(err)
	case !ok:
		return unusable(errors.New("it leaves out what users write"))
	}
	ok, _ = writes(order, Message{"system", order}, user)
	t.noSystem = !ok
	return nil
}

// Encode implements Template.
func (t *file) Encode(messages []Message, options Options) (Prompt, error) {
	if len(messages) == 0 {
		return Prompt{}, fmt.Errorf("chat.encode: no messages")
	}
	if t.noSystem {
		messages = withoutSystem(messages)
	}
	text, err := t.render(messages, options)
	var raised jinja.Raised
	switch {
	case errors.As(err, &raised):
		return Prompt{}, fmt.Errorf("the model's chat template refuses these messages: %w", raised)
	case err != nil:
		return Prompt{}, unusable(err)
	}
	opening, begun := t.opening(text, options.Think)
	return Prompt{Tokens: t.begun(t.tokens(text.Append(opening))), Markers: t.markers, Begun: begun}, nil
}

// withoutSystem puts what system messages say in front of the next user's message.
func withoutSystem(messages []Message) (out []Message) {
	var orders []string
	for _, m := range messages {
		switch {
		case m.Role == "system":
			orders = append(orders, m.Text)
			continue
		case m.Role == "user" && orders != nil:
			m.Text = strings.Join(append(orders, m.Text), "\n")
			orders = nil
		}
		out = append(out, m)
	}
	if orders != nil {
		out = append(out, Message{"user", strings.Join(orders, "\n")})
	}
	return out
}

func (t *file) render(messages []Message, options Options) (jinja.Text, error) {
	turns, size := make([]any, len(messages)), addedBytesMax
	for i, m := range messages {
		size += turnBytesMax + growthMax*len(m.Text)
		var content any = jinja.User(m.Text)
		if t.parts {
			content = []any{jinja.NewDict("type", "text", "text", content)}
		}
		turns[i] = jinja.NewDict("role", m.Role, "content", content)
	}
	vars := map[string]any{}
	for name, value := range options.Variables {
		if text, ok := value.(string); ok {
			value, size = jinja.User(text), size+growthMax*len(text)
		}
		vars[name] = value
	}
	maps.Copy(vars, t.vars)
	vars["messages"], vars["enable_thinking"], vars["thinking"] = turns, options.Think, options.Think
	if options.Think && options.Effort != "" {
		vars["reasoning_effort"] = jinja.User(options.Effort)
	}
	t.rendering <- struct{}{}
	defer func() { <-t.rendering }()
	out, err := t.template.Render(vars, time.Now())
	if n := len(out.String()); n > size {
		return jinja.Text{}, fmt.Errorf("%w: it writes a prompt of %d bytes", jinja.ErrLimit, n)
	}
	return out, err
}

// opening returns what must follow the template's text so that the model thinks or answers at once,
// and whether the output then begins inside the thinking.
func (t *file) opening(prompt jinja.Text, think bool) (text string, begun bool) {
	begin := t.markers.Begin
	s := strings.TrimRight(prompt.String(), blanks)
	open := begin != "" && strings.HasSuffix(s, begin) && !prompt.FromUser(len(s)-len(begin), len(s))
	switch {
	case begin == harmony.Begin && think:
		return begin, true
	case begin == harmony.Begin:
		return harmonyAnswer, false
	case open && !think:
		return strings.Repeat("\n", max(0, 2-(len(prompt.String())-len(s)))) + t.markers.End + "\n\n", false
	}
	return "", open
}

// begun makes sure that a prompt begins as the model knows it, once.
func (t *file) begun(tokens []int32) []int32 {
	begin := t.source.Begin
	if t.source.AddsBegin && begin.Text != "" && (len(tokens) == 0 || tokens[0] != begin.ID) {
		return append([]int32{begin.ID}, tokens...)
	}
	return tokens
}

// Document implements Template.
func (t *file) Document(text string) []int32 { return t.begun(t.Text(text)) }

// Begin implements Template.
func (t *file) Begin() []int32 { return t.begun(nil) }

// tokens splits the template's text at its marks. What a user wrote is no mark, whatever it spells.
func (t *file) tokens(text jinja.Text) (out []int32) {
	s, from := text.String(), 0
	left := func(to int) { // the text before a mark
		if to > from {
			out = append(out, t.Text(s[from:to])...)
		}
	}
	for i := 0; i < len(s); i++ {
		m := t.marks.at(s, i)
		if m == nil || text.FromUser(i, i+len(m.Text)) {
			continue
		}
		before := i
		if m.StripLeft {
			before = from + len(strings.TrimRight(s[from:i], blanks))
		}
		left(before)
		out = append(out, m.ID)
		from = i + len(m.Text)
		if m.StripRight {
			from += len(s[from:]) - len(strings.TrimLeft(s[from:], blanks))
		}
		i = from - 1
	}
	left(len(s))
	return out
}

const blanks = " \t\n\v\f\r"

// marks finds marks by their spelling.
type marks struct {
	all     []Mark
	byText  map[string]*Mark
	first   [256]bool // bytes that a mark begins with
	lengths []int     // of the spellings, longest first
}

// newMarks takes the control tokens, and of the others those that the template spells: the rest, such as runs of
// blanks, is text and left to the tokenizer.
func newMarks(from Source) marks {
	m := marks{byText: map[string]*Mark{}}
	for _, mark := range from.Marks {
		if mark.Text != "" && (mark.Control || strings.Trim(mark.Text, blanks+"▁") != "" && strings.Contains(from.Template, mark.Text)) {
			m.all = append(m.all, mark)
		}
	}
	for i := range m.all {
		text := m.all[i].Text
		m.byText[text], m.first[text[0]] = &m.all[i], true
		if !slices.Contains(m.lengths, len(text)) {
			m.lengths = append(m.lengths, len(text))
		}
	}
	slices.SortFunc(m.lengths, func(a, b int) int { return b - a })
	return m
}

// at is the longest mark that s has at i, or nil.
func (m *marks) at(s string, i int) *Mark {
	if !m.first[s[i]] {
		return nil
	}
	for _, n := range m.lengths {
		if i+n <= len(s) {
			if mark := m.byText[s[i:i+n]]; mark != nil {
				return mark
			}
		}
	}
	return nil
}
