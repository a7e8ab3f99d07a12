package task

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
)

func TestSplitThinking(t *testing.T) {
	for _, c := range []struct {
		text, answer, thinking string
		cut                    bool
	}{
		{text: "<think>It mentions a bill.</think>\n\nA wrong bill", answer: "A wrong bill", thinking: "It mentions a bill."},
		{text: "\n<think>\n\n</think>\nyes", answer: "yes"},
		{text: "<think> one two </think> three", answer: "three", thinking: "one two"},
		{text: "<think>Explain `</think>`.</think>It ends with </think>.", answer: "It ends with </think>.",
			thinking: "Explain `</think>`."},
		{text: "<think>done</think>", thinking: "done"},
		{text: "<think> not yet", thinking: "not yet", cut: true},
		{text: "<think>\nnot yet", thinking: "not yet"},
		{text: "First add.\n</think>\n\n4", answer: "4", thinking: "First add."},
		{text: "First add. </think> 4", answer: "4", thinking: "First add."},
		{text: `The topic is "billing"</think>{"topic":"billing"}`, answer: `{"topic":"billing"}`, thinking: `The topic is "billing"`},
		{text: "先加。</think>四", answer: "四", thinking: "先加。"},
		{text: "</think>4", answer: "4"},
	} {
		answer, thinking := SplitThinking(c.text, c.cut, true)
		require.Equal(t, []string{c.answer, c.thinking}, []string{answer, thinking}, c.text)
	}
	for _, text := range []string{
		"  plain text\n",
		"<think> is a tag of some models.",
		"Models write <think>their thoughts</think> first.",
		"The tag </think> ends the thinking.",
		"It ends with `</think>`.",
		`It ends with "</think>".`,
		"Example:\n```\n</think>\n```",
		`{"text":"a</think>b"}`,
	} {
		answer, thinking := SplitThinking(text, false, true)
		require.Equal(t, []string{text, ""}, []string{answer, thinking})
	}
}

func TestTheAnswerOfAWholeRequestHasNoThinking(t *testing.T) {
	for _, body := range []string{
		`{"choices":[{"message":{"content":"4","reasoning_content":"add"}}]}`,
		`{"choices":[{"message":{"content":"<think>add</think>4"}}]}`,
		`{"choices":[{"text":"add\n</think>\n4"}]}`,
		`{"output":[{"type":"reasoning","content":[{"text":"add"}]},{"type":"message","content":[{"type":"output_text","text":"4"}]}]}`,
	} {
		r := &Record{Answers: []Answer{{Body: json.RawMessage(body)}}}
		require.Equal(t, []string{"4", "add"}, []string{r.Text(), r.Reasoning()}, body)
	}
}

func TestStoredThinkingIsBounded(t *testing.T) {
	long := strings.Repeat("ö", ReasoningMax/5)
	r := &Record{}
	total := 0
	for range 5 {
		kept := r.LimitReasoning(long, false)
		require.True(t, utf8.ValidString(kept))
		r.Answers, total = append(r.Answers, Answer{Reasoning: kept}), total+len(kept)
	}
	require.Equal(t, long, r.Answers[1].Reasoning)
	require.InDelta(t, ReasoningMax, total, 16)
	require.Empty(t, r.LimitReasoning("", false), "an answer without thinking gets no mark of truncation")
	require.Equal(t, long, r.LimitReasoning(long, true), "the last answer has its own limit")
	require.InDelta(t, ReasoningMax, len(r.LimitReasoning(strings.Repeat(long, 3), true)), 4)
}
