// Package flowtest runs a flow.Func without a cluster.
package flowtest

import (
	"context"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tool"
	"github.com/open-autoglm/autoglm/actors/tool/flow"
)

// Run is a flow.Run that answers subtasks one after the other with a function.
type Run struct {
	Record *task.Record
	Answer func(*task.Spec) flow.Result
	Node   tool.Host

	Titles   []string     // of the stages so far
	Subtasks []*task.Spec // so far

	call *task.Call
}

// New returns the Run for the first question of a task, which must be a flow.
func New(spec *task.Spec, answer func(*task.Spec) flow.Result) (*Run, error) {
	if err := spec.Validate(); err != nil {
		return nil, err
	}
	record := &task.Record{State: task.Running, Spec: spec, Model: spec.ModelOr(task.AnyModel)}
	ask, err := record.Ask(nil)
	return &Run{Record: record, Answer: answer, call: ask.Tool}, err
}

// Task implements flow.Run.
func (r *Run) Task() *task.Record { return r.Record }

// Call implements flow.Run.
func (r *Run) Call() *task.Call { return r.call }

// Host implements flow.Run.
func (r *Run) Host() *tool.Host { return &r.Node }

// Do implements flow.Run.
func (r *Run) Do(_ context.Context, s flow.Stage) ([]flow.Result, error) {
	if s.Count > 0 {
		r.Titles = append(r.Titles, s.Title)
	}
	results := make([]flow.Result, s.Count)
	for i := range results {
		spec, err := s.Spec(i)
		if err != nil {
			return nil, err
		}
		r.Subtasks = append(r.Subtasks, spec)
		if err := spec.Validate(); err != nil {
			results[i].Failure = task.FailureOf("", err)
		} else {
			results[i] = r.Answer(spec)
		}
		if s.Check != nil {
			if err := s.Check(i, &results[i]); err != nil {
				return nil, err
			}
		}
	}
	return results, nil
}
