package flow

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/task"
)

const warningsMax = 8 // different warnings of parts that the task shows

// parallelMap asks about all parts of the data, and merges the answers until one merge is left.
func parallelMap(ctx context.Context, r Run) (Output, error) {
	questions, err := r.Task().MapQuestions(r.Call().Flow.Data)
	if err != nil {
		return Output{}, err
	}
	m := mapRun{run: r, questions: questions}
	answers, err := m.ask(ctx, "parts", "part", questions.Parts(), questions.Part)
	for level := 1; err == nil; level++ {
		groups := questions.Groups(answers)
		if len(groups) == 1 {
			text, err := json.Marshal(answers)
			return Output{Text: string(text), Warning: strings.Join(m.warnings, "; ")}, err
		}
		merge := func(i int) (*task.Spec, error) { return questions.Merge(groups[i]) }
		answers, err = m.ask(ctx, fmt.Sprintf("merges of level %d", level), "merge", len(groups), merge)
	}
	return Output{}, err
}

type mapRun struct {
	run       Run
	questions *task.MapQuestions
	warnings  []string
}

// ask runs one level. The first subtask without a complete answer ends the task.
func (m *mapRun) ask(ctx context.Context, title, noun string, count int, spec func(int) (*task.Spec, error)) ([]string, error) {
	check := func(i int, r *Result) error {
		name := fmt.Sprintf("%s %d of %d", noun, i+1, count)
		if failed, ok := errors.AsType[*task.FlowFailure](r.Err()); ok {
			failed.Failure.Message = name + ": " + failed.Failure.Message
			return failed
		}
		return m.questions.CheckPart(name, r.Incomplete)
	}
	results, err := m.run.Do(ctx, Stage{Title: title, Count: count, Spec: spec, Check: check})
	answers := make([]string, len(results))
	for i := range results {
		answers[i] = results[i].Text
		if w := results[i].Warning; w != "" && len(m.warnings) < warningsMax && !slices.Contains(m.warnings, w) {
			m.warnings = append(m.warnings, w)
		}
	}
	return answers, err
}
