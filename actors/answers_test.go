package actors_test

import (
	"context"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors"
	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/outbound/fetch"
	"github.com/open-autoglm/autoglm/actors/task"
	results "github.com/open-autoglm/autoglm/actors/task/result"
	"github.com/open-autoglm/autoglm/persistence/persisttest"
)

// limitedEngine echoes with some thinking. It cuts off the answer to "long", and has none for
// "blank".
type limitedEngine struct {
	*engine.Echo
	prompts sync.Map // the last message of each request
}

func (e *limitedEngine) Do(_ context.Context, r *engine.Request) (*engine.Response, error) {
	prompt := strings.TrimSpace(r.Messages[len(r.Messages)-1].Content)
	e.prompts.Store(prompt, true)
	res := &engine.Response{Text: prompt, Reasoning: "about " + prompt, FinishReason: "stop", OutputTokens: 1}
	switch prompt {
	case "long":
		res.Text, res.FinishReason = "lo", "length"
	case "blank":
		res.Text = ""
	}
	return res, nil
}

func TestIncompleteAnswersAreNotPassedOn(t *testing.T) {
	engine := &limitedEngine{Echo: engine.NewEcho(engine.EchoOptions{})}
	sys := startWith(t, persisttest.NewStore(1), func(o *actors.Options) {
		o.Runner.Fetch = func(context.Context, string) (fetch.Data, error) {
			return fetch.Data{Text: "short\nlong\nshort\n"}, nil
		}
	}, actors.Engine{Engine: engine, Concurrency: 1})
	run := func(spec *task.Spec) results.Result {
		submit(t, sys, spec)
		record := await(t, sys, spec.ID)
		return results.Of(spec.ID, &record, false)
	}

	r := run(&task.Spec{ID: "complete", Prompt: "short", Steps: task.Texts("more")})
	require.True(t, r.Complete())
	require.Equal(t, []string{"more", "about more", ""}, []string{r.Answer, r.Reasoning, r.Warning})

	r = run(&task.Spec{ID: "last", Prompt: "short", Steps: task.Texts("long")})
	require.Equal(t, task.Completed, r.State)
	require.False(t, r.Complete())
	require.Equal(t, []string{"lo", "length", "cut_off"}, []string{r.Answer, r.Finish, string(r.Incomplete)})
	require.Contains(t, r.Warning, "max_tokens")

	parts := task.TaskStep{
		Map:    &task.Map{Over: "data", Split: task.Split{By: "lines", Size: 1}, Prompt: "{{ .part }}"},
		Reduce: &task.Reduce{Prompt: "never"},
	}
	for message, spec := range map[string]*task.Spec{
		"step 1 of 2 (prompt) was cut off": {ID: "cut", Prompt: "long", Steps: task.Texts("never")},
		"step 1 of 2 (prompt) is empty":    {ID: "empty", Prompt: "blank", Steps: task.Texts("never")},
		"part 2 of 3 was cut off":          {ID: "map", DataURL: "http://data/", Steps: task.Steps{parts}},
	} {
		r = run(spec)
		require.Equal(t, task.Failed, r.State, message)
		require.Contains(t, r.Error.Message, message)
		require.NotEmpty(t, r.Error.Remedy)
		require.EqualValues(t, r.Attempt, r.Usage.CompletionTokens, "the tokens of the refused answer count")
	}
	_, asked := engine.prompts.Load("never")
	require.False(t, asked)
}
