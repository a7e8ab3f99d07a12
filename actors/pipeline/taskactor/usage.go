package taskactor

import (
	"cmp"
	"math"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/usage"
	"github.com/open-autoglm/autoglm/persistence"
)

// indexWithUsage returns the index rows of an event, and the row with its usage if it has any.
// Erasing a task has no usage, so the figures outlive the task.
func indexWithUsage(id string, before, after task.Record) []persistence.Index {
	rows := index(id, before, after)
	var buffer [2]usage.Entry
	if entries := appendUsageOf(buffer[:0], &before, &after); len(entries) > 0 {
		rows = append(rows, usage.Pending(after.UpdatedAt, id, after.Version, entries...))
	}
	return rows
}

// appendUsageOf appends the difference between two records in what the task's result shows: the
// tokens and cost of a new answer, and the end of the task.
func appendUsageOf(entries []usage.Entry, before, after *task.Record) []usage.Entry {
	if after.State == task.None || before.State == task.None || before.State.Final() {
		return entries
	}
	var used task.Charge
	if n := len(after.Answers); n > len(before.Answers) {
		used = after.Answers[n-1].Charge()
	} else if after.Lost != before.Lost && after.Error != nil {
		used = after.Error.Charge()
	}
	entry := usage.Entry{Model: used.Model, Currency: used.Cost.Currency,
		Counts: usage.Counts{PromptTokens: int64(used.Prompt), OutputTokens: int64(used.Output), Cost: used.Cost.Nanos}}
	if entry.Counts != (usage.Counts{}) {
		if entry.Model == "" {
			entry.Model = before.Lane().Model
		}
		entries = append(entries, entry)
	}
	if !after.State.Final() || after.Parent != nil { // A subtask counts only with its tokens.
		return entries
	}
	if model := after.ResultModel(); len(entries) == 0 || entries[0].Model != model {
		entries = append(entries, usage.Entry{Model: model, Currency: cmp.Or(used.Cost.Currency, after.Costs().Single().Currency)})
	}
	switch end := &entries[len(entries)-1]; after.State {
	case task.Completed:
		end.Completed = 1
	case task.Failed:
		end.Failed = 1
	default:
		end.Cancelled = 1
	}
	return entries
}

// setUsage fills in the tokens and the cost of a task, as its result has them.
func (r *LineRow) setUsage(of *task.Record) {
	tokens, costs := of.Tokens(), of.Costs()
	r.PromptTokens, r.OutputTokens = tokens.Prompt, tokens.Output
	r.Cost, r.Currency = int(min(costs.Single().Nanos, math.MaxInt32*CostUnit)), costs.Single().Currency
	if len(costs) > 1 {
		r.Currency = SeveralCurrencies
	}
	if r.Currency == "" {
		return
	}
	r.Unpriced = of.Lost != task.Tokens{} && len(of.LostCosts) == 0
	for i := range of.Answers {
		a := &of.Answers[i]
		r.Unpriced = r.Unpriced || a.PromptTokens+a.OutputTokens > 0 && a.Currency != r.Currency
	}
}
