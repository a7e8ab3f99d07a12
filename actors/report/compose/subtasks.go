package compose

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tool/flow"
	"github.com/open-autoglm/autoglm/actors/tool/sqltool"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// modelAttempts is low, because a report is complete without the answers of the model.
const modelAttempts = 2

// subtasks runs the queries and the questions of a report.
type subtasks struct {
	run     flow.Run
	tables  []task.Table // with their hashes, after describe
	model   string       // that gave the latest answer
	failure string       // why the latest question has no answer
	down    bool         // The engine has failed, so further questions would only delay the report.
}

func (s *subtasks) sqlSpec(query string) *task.Spec {
	step := &sqltool.Step{Query: task.Literal(query), Tables: slices.Clone(s.tables)}
	return &task.Spec{DataURL: s.run.Task().Spec.DataURL, Steps: task.Steps{{Tool: step}}}
}

func decodeResult(r *flow.Result) (out sqltool.Result, err error) {
	if err := r.Err(); err != nil {
		return out, err
	}
	if err := json.Unmarshal([]byte(r.Text), &out); err != nil {
		return out, fault.New(fault.Corrupt, "report.query", r.ID, "the output of the step sql cannot be read: %w", err)
	}
	return out, nil
}

// describe returns the descriptions of the tables. Later queries fail if a table has changed.
func (s *subtasks) describe(ctx context.Context) ([]sqltool.TableInfo, error) {
	results, err := s.run.Do(ctx, flow.StageOf("description of the tables", s.sqlSpec("")))
	if err != nil {
		return nil, err
	}
	if overflow, f := s.run.Task().Overflow, results[0].Failure; overflow != nil && f != nil && f.Kind != fault.Unavailable.String() {
		results[0].Failure = overflow // The data is no table, so the task fails as if there were no reports.
	}
	out, err := decodeResult(&results[0])
	if err != nil {
		return nil, err
	}
	if len(out.Tables) != len(s.tables) {
		return nil, fault.New(fault.Corrupt, "report.query", results[0].ID, "the step sql described %d of %d tables",
			len(out.Tables), len(s.tables))
	}
	for i := range s.tables {
		s.tables[i].SHA256 = out.Tables[i].SHA256
	}
	return out.Tables, nil
}

// query fills in the results of facts.
func (s *subtasks) query(ctx context.Context, title string, facts ...*fact) error {
	_, err := s.run.Do(ctx, flow.Stage{Title: title, Count: len(facts),
		Spec: func(i int) (*task.Spec, error) { return s.sqlSpec(facts[i].Query), nil },
		Check: func(i int, r *flow.Result) error {
			out, err := decodeResult(r)
			if err != nil && !facts[i].optional {
				return err
			}
			facts[i].Columns, facts[i].Rows = out.Columns, out.Rows
			return nil
		}})
	return err
}

// ask returns an answer for each question. It is "" if the question is nil or the model has failed.
func (s *subtasks) ask(ctx context.Context, title string, questions ...*question) ([]string, error) {
	answers := make([]string, len(questions))
	var asked []int
	for i, q := range questions {
		if q != nil && !s.down {
			asked = append(asked, i)
		}
	}
	results, err := s.run.Do(ctx, flow.Stage{Title: title, Count: len(asked),
		Spec: func(i int) (*task.Spec, error) { return s.questionSpec(questions[asked[i]]) }})
	for i, r := range results {
		if f := r.Failure; f != nil {
			s.failure, s.down = clip(f.Message, 200), s.down || f.Answer == "" && f.Kind == fault.Unavailable.String()
		} else {
			answers[asked[i]], s.model = r.Text, r.Model
		}
	}
	return answers, err
}

func (s *subtasks) questionSpec(q *question) (*task.Spec, error) {
	schema, err := json.Marshal(q.schema)
	spec := flow.Question(s.run, task.Message{Role: "user", Content: q.prompt})
	spec.Format = fmt.Appendf(nil, `{"type":"json_schema","json_schema":{"name":"report","schema":%s}}`, schema)
	spec.ReasoningEffort = cmp.Or(spec.ReasoningEffort, task.EffortNone)
	if spec.ReasoningEffort != task.EffortNone {
		const thinkingTokens = 2000
		spec.MaxTokens = max(spec.MaxTokens, q.maxTokens+thinkingTokens)
	}
	spec.MaxTokens, spec.Stop, spec.Repair = max(spec.MaxTokens, q.maxTokens), nil, cmp.Or(spec.Repair, new(0))
	spec.Retry = cmp.Or(s.run.Task().Spec.Retry, &task.Retry{Attempts: modelAttempts})
	return spec, err
}
