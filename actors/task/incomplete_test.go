package task

import (
	"encoding/json"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestIncompleteAnswers(t *testing.T) {
	prompt, tool := &Spec{Prompt: "p"}, &Spec{Steps: Steps{{HTTP: &HTTPTool{URL: "http://h"}}}}
	for name, c := range map[string]struct {
		spec    *Spec
		answer  Answer
		want    Incomplete
		warning string
	}{
		"complete":        {prompt, Answer{Text: "a", FinishReason: "stop"}, "", ""},
		"cut off":         {prompt, Answer{Text: "a", FinishReason: "length"}, CutOff, "raise max_tokens"},
		"another word":    {prompt, Answer{Text: "a", FinishReason: "MAX_TOKENS"}, CutOff, "raise max_tokens"},
		"filtered":        {prompt, Answer{Text: "a", FinishReason: "sensitive", Warning: "filter"}, Filtered, "filter"},
		"only thinking":   {prompt, Answer{Text: " \n", Reasoning: "hm", FinishReason: "stop"}, Empty, "empty"},
		"output of tools": {tool, Answer{FinishReason: "stop"}, "", ""},
		"embeddings":      {&Spec{Request: json.RawMessage(`{}`)}, Answer{Body: json.RawMessage(`{"data":[]}`)}, "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := &Record{State: Completed, Spec: c.spec, Answers: []Answer{c.answer}}
			require.Equal(t, c.want, r.Incomplete())
			require.Contains(t, r.Warning(), c.warning)
			require.Equal(t, c.warning == "", r.Warning() == "")
			require.Equal(t, c.want == "", (&Record{Spec: c.spec}).CheckIntermediate(&c.answer) == nil)
		})
	}
}

func TestWarningsOfAllAnswersAreShown(t *testing.T) {
	r := &Record{State: Completed, Spec: &Spec{Prompt: "p", Steps: Texts("a", "b", "c")},
		Answers: []Answer{{Text: "1", Warning: "one"}, {Text: "2", Warning: "two"}, {Text: "3", Warning: "one"}, {Warning: "four"}}}
	require.Equal(t, "the answer is empty; one; two; four", r.Warning())

	r = &Record{}
	for i := range PartsMax {
		r.Answers = append(r.Answers, Answer{Warning: strconv.Itoa(i)})
	}
	require.Contains(t, r.Warning(), "; 15; 240 more warnings")
}
