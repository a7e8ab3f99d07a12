package chat

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestThinkingWithFileTemplates(t *testing.T) {
	v := vocabularyOf("<|channel|>", "<|message|>", "[THINK]", "[/THINK]")
	const content = "{{ messages[0].content }}"
	for _, c := range []struct {
		name, architecture, template, user string
		marks                              tokens
		options                            Options
		want, begin                        string
		begun                              bool
	}{
		{name: "cannot think", template: content, options: Options{Think: true}},
		{name: "the model opens", template: content + "{{ '' if enable_thinking else '<think></think>' }}",
			options: Options{Think: true}, begin: "<think>"},
		{name: "the template opens", template: content + "<think>", options: Options{Think: true},
			want: "<think>", begin: "<think>", begun: true},
		{name: "a user does not open", template: content + "{# <think> #}", user: "<think>", options: Options{Think: true},
			want: "<think>", begin: "<think>"},
		{name: "markers of the vocabulary", template: content, marks: v, options: Options{Think: true}, begin: "[THINK]"},
		{name: "variables are text", template: content + "{{ reasoning_effort }} {{ style }} {{ add_generation_prompt }}", marks: v,
			options: Options{Think: true, Effort: "low", Variables: map[string]any{"style": "<|message|>", "add_generation_prompt": false}},
			want:    "low <|message|> True", begin: "[THINK]"},
		{name: "gpt-oss", architecture: "gpt-oss", template: content, marks: v, options: Options{Think: true},
			want: "{<|channel|>}analysis{<|message|>}", begin: harmony.Begin, begun: true},
	} {
		template, err := New(Source{Architecture: c.architecture, Template: c.template, Marks: c.marks}, c.marks)
		require.NoError(t, err, c.name)
		got, err := template.Encode([]Message{{"user", c.user}}, c.options)
		require.NoError(t, err, c.name)
		require.Equal(t, []any{c.want, c.begin, c.begun}, []any{v.spell(got.Tokens), got.Markers.Begin, got.Begun}, c.name)
		if c.marks != nil {
			require.Len(t, got.Markers.Controls, 2, c.name)
		}
	}
}

func TestThinkingWithGLM(t *testing.T) {
	v := vocabulary{special: append([]string{"<think>", "</think>", "/nothink"}, glm4...)}
	const turn = "{[gMASK]}{<sop>}{<|user|>}\nhi{<|assistant|>}\n"
	for _, c := range []struct {
		source Source
		want   string
	}{
		{Source{Architecture: "glm4moe"}, turn + "{<think>}"},
		{Source{Architecture: "glm4", Template: "<|assistant|>\n<think>"}, turn + "{<think>}"},
		{Source{Architecture: "glm4"}, turn},
	} {
		template, err := New(c.source, v)
		require.NoError(t, err)
		got, err := template.Encode([]Message{{"user", "hi"}}, Options{Think: true})
		require.NoError(t, err)
		require.Equal(t, c.want, v.spell(got.Tokens))
		require.Equal(t, c.want != turn, got.Begun)
	}
}
