package explain

import (
	"time"

	"github.com/open-autoglm/autoglm/actors/task"
)

// Step is one journaled event of a task, and the times that it tells of. Seconds are those of the clocks that journaled both ends.
type Step struct {
	Version uint64        `json:"version"`
	At      time.Time     `json:"at"`
	Event   task.Event    `json:"event"`
	Attempt uint32        `json:"attempt,omitempty" doc:"For a callback: the number of the attempt."`
	Step    int           `json:"step,omitempty" doc:"For a task with steps: the number of answers before the attempt. A step with map has several."`
	Place   string        `json:"place,omitempty" doc:"For a task with steps: the step, with its name and part."`
	Epoch   uint64        `json:"epoch,omitempty" doc:"Epoch of the shard's owner that claimed the attempt."`
	Node    string        `json:"node,omitempty"`
	Engine  string        `json:"engine,omitempty"`
	Queued  *float64      `json:"queued_seconds,omitempty" doc:"For a claim: how long the task had been ready to run, in seconds."`
	Fetched *float64      `json:"fetched_seconds,omitempty" doc:"For an answer: time from the claim until the request was sent, in seconds. It includes waiting for a batch and a slot, and downloading data_url."`
	Ran     *float64      `json:"ran_seconds,omitempty" doc:"For an answer: time in the engine, in seconds."`
	Took    *float64      `json:"took_seconds,omitempty" doc:"For the end of an attempt: time since its claim, in seconds."`
	Prompt  int           `json:"prompt_tokens,omitempty"`
	Output  int           `json:"completion_tokens,omitempty"`
	Until   *time.Time    `json:"until,omitempty" doc:"For a claim: end of the lease. For a failed attempt or callback: earliest time of the next one."`
	Error   *task.Failure `json:"error,omitempty"`
	Reason  string        `json:"reason,omitempty"`
}

// Story is a task's facts, all of them from its first one on, as steps, with the record that they add up to. Pure.
func Story(facts []task.Fact) (steps []Step, r task.Record, err error) {
	var visible, claimed time.Time
	var stage *task.Stage // the newest one
	for _, f := range facts {
		next, err := r.Apply(f)
		if err != nil {
			return nil, r, err
		}
		s := Step{Version: next.Version, At: f.At, Event: f.Event, Attempt: f.Attempt, Epoch: f.Epoch, Node: f.Node, Engine: f.Engine, Error: short(f.Error), Reason: f.Reason}
		if !f.Until.IsZero() {
			s.Until = &f.Until
		}
		switch {
		case f.Event == task.Claimed:
			s.Step, s.Place, s.Queued, claimed = len(r.Answers), r.Where(), between(visible, f.At), f.At
		case r.State == task.Running:
			s.Step, s.Place, s.Took = len(r.Answers), r.Where(), between(claimed, f.At)
			if n := len(r.Attempts); n > 0 { // who had it: the event itself does not say
				s.Node, s.Engine = r.Attempts[n-1].Node, r.Attempts[n-1].Engine
			}
		}
		if f.Stage != nil {
			s.Reason, s.Prompt, s.Output = next.Describe(f.Stage), f.Stage.Tokens.Prompt, f.Stage.Tokens.Output
			if n := len(steps); stage != nil && steps[n-1].Event == task.Progressed && stage.First == f.Stage.First {
				steps = steps[:n-1] // A stage has one entry, with its newest progress.
			}
			stage = f.Stage
		}
		if e := f.Error; e != nil { // of an answer that broke its form
			s.Prompt, s.Output = e.PromptTokens, e.OutputTokens
		}
		if a := f.Answer; a != nil {
			s.Prompt, s.Output = a.PromptTokens, a.OutputTokens
			if p := a.Second; p != nil {
				s.Node, s.Engine, s.Reason = p.Node, p.Engine, "a second run of the attempt, because it took much longer than similar ones at "+s.Node+"/"+s.Engine
			}
			s.Fetched, s.Ran = between(claimed, a.StartedAt), between(a.StartedAt, a.EndedAt)
		}
		if next.State == task.Pending && r.State != task.Pending {
			visible = next.NotBefore
			if next.AtOnce || visible.Before(f.At) {
				visible = f.At
			}
		}
		steps, r = append(steps, s), next
	}
	return steps, r, nil
}

// between is never negative: the two may be of clocks that differ. nil where one end is not known.
func between(from, to time.Time) *float64 {
	if from.IsZero() || to.IsZero() {
		return nil
	}
	s := max(0, to.Sub(from).Seconds())
	return &s
}

// short leaves out what an engine said at length: the task itself has it.
func short(f *task.Failure) *task.Failure {
	if f == nil || f.Body == nil {
		return f
	}
	c := *f
	c.Body = nil
	return &c
}
