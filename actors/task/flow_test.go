package task

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

func TestStagesOfRepeatedAttempts(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	r := into(t, Running, now)
	report := func(s Stage) bool {
		if !r.Advances(&s) {
			return false
		}
		var err error
		r, err = r.Apply(Fact{Event: Progressed, At: now, Stage: &s})
		require.NoError(t, err)
		return true
	}
	parts := Stage{Title: "parts", Count: 10, Ended: 10, Tokens: Tokens{Prompt: 7}}
	require.True(t, report(parts))
	require.True(t, report(Stage{Title: "merges", First: 10, Count: 5, Ended: 1, Tokens: Tokens{Prompt: 2}}))
	require.Equal(t, 9, r.Tokens().Prompt)

	require.False(t, report(Stage{Title: "parts", Count: 10}), "the next attempt starts again")
	require.False(t, report(parts))
	require.True(t, report(Stage{Title: "merges", First: 10, Count: 2}), "another version merges differently")
	require.Len(t, r.Stages, 2)
	require.Equal(t, 15, r.Subtasks().Count, "the earlier subtasks must still be deleted")
	require.Equal(t, []int{0, 12}, []int{r.FirstSubtask(0), r.FirstSubtask(1)})
	require.True(t, IsSubtask(r.Subtasks().ID(14)))
	require.False(t, IsSubtask("sub_total_1"))
}

func TestASubtaskHasThePositionOfItsParent(t *testing.T) {
	since := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	r, err := Record{}.Apply(Fact{Event: Submitted, At: since.Add(time.Hour), Spec: &Spec{Prompt: "p"}, Parent: &Parent{Since: since}})
	require.NoError(t, err)
	require.Equal(t, since, r.Place())
	require.Equal(t, since.Add(time.Hour), r.NotBefore, "its time in the queue counts from its own submission")
}

func TestAParallelMapAsksItsLastMergeItself(t *testing.T) {
	object := json.RawMessage(`{"type":"json_object"}`)
	r := Record{Parallel: true, Model: "own", Spec: &Spec{DataURL: "http://d/", System: "brief", MaxTokens: 9, Steps: Steps{{
		Map:    &Map{Over: "data", Split: Split{By: "lines", Size: 1}, Prompt: "{{ .index }}/{{ .of }}", Model: "small", Format: object},
		Reduce: &Reduce{Prompt: `{{ join .parts "+" }}`}}, {Text: "and?"}}}}
	require.Equal(t, Lot{"flow:small", EndpointTool, "default"}, r.Lane())
	require.True(t, Serves(Offers([]string{FlowQueues}, []string{EndpointTool}, false), QueueOf(r.Lane())))
	require.False(t, Serves(Offers([]string{FlowQueues}, []string{EndpointTool}, false), QueueOf(Lot{"http", EndpointTool, "default"})))
	require.Empty(t, r.FormatOr())

	questions, err := r.MapQuestions("a\nb\n")
	require.NoError(t, err)
	part, err := questions.Part(1)
	require.NoError(t, err)
	require.Equal(t, &Spec{Messages: []Message{{"system", "brief"}, {"user", "1/2"}}, Model: "small", MaxTokens: 9, Format: object}, part)

	ask, err := r.Ask(new("a\nb\n"))
	require.NoError(t, err)
	r.Answers = []Answer{{Text: `["x","y"]`, Part: ask.Part}}
	require.Equal(t, "own", r.Lane().Model)
	require.Equal(t, "step 1 of 2 (steps[0]), last merge", r.Where())
	r.Answers = append(r.Answers, Answer{Text: "merged"})
	ask, err = r.Ask(nil)
	require.NoError(t, err)
	require.Equal(t, []Message{{"system", "brief"}, {"user", "x+y"}, {"assistant", "merged"}, {"user", "and?"}}, ask.Messages)
}

func TestLiteralRendersAsItsText(t *testing.T) {
	for _, text := range []string{"plain", "{{ .prompt }}", "{{{ x }}}", "a {{- b -}} c", `{"a":{"b":1}}`, "{{", "{{{{{"} {
		r := Record{Spec: &Spec{Steps: Steps{{Prompt: Literal(text)}}}}
		require.NoError(t, r.Spec.Validate(), text)
		ask, err := r.Ask(nil)
		require.NoError(t, err)
		require.Equal(t, text, ask.Messages[0].Content)
	}
}

func TestAMapAsksInTurnIfItsFileIsOnAnotherNode(t *testing.T) {
	missing, broken := fault.New(fault.NotFound, "fetch", "", "no file"), fault.New(fault.Invalid, "fetch", "", "no text")
	over := func(url string) Record {
		spec := &Spec{DataURL: url, Steps: Steps{{Map: &Map{}, Reduce: &Reduce{}}}}
		return Record{State: Running, Parallel: true, Model: "own", Spec: spec}
	}
	file, web := over("file:///d"), over("http://d/")
	require.True(t, file.MayAskInTurn(missing))
	require.False(t, file.MayAskInTurn(broken))
	require.False(t, web.MayAskInTurn(missing))
	r, err := file.Apply(Fact{Event: Returned, InTurn: true})
	require.NoError(t, err)
	require.Equal(t, "own", r.Lane().Model)
	require.False(t, r.MayAskInTurn(missing), "the next failure is final")
}
