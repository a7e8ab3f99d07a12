package task

import (
	"encoding/json"
	"fmt"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// ParallelPartsMax is the number of parts of a map that runs as a flow.
const ParallelPartsMax = 100_000

// HasMap tells whether a step has a map.
func (s *Spec) HasMap() bool {
	for i := range s.Steps {
		if s.Steps[i].Map != nil {
			return true
		}
	}
	return false
}

// MayAskInTurn tells whether a map whose flow could not read its data should ask its parts one
// after the other instead. The node of the model then reads the data. It may be the only node that
// has the file.
func (r *Record) MayAskInTurn(err error) bool {
	at, _ := r.Spec.walk(r.Answers)
	kind := fault.KindOf(err)
	return r.flowAt(at) == FlowMap && isFileURL(r.Spec.DataURL) && (kind == fault.Refused || kind == fault.NotFound)
}

// MapQuestions makes the subtasks of a map that runs as a flow. The answer of the flow is the input
// of the last merge, as a JSON list of texts. The task asks that merge itself, so its answer is
// checked, repaired and shown like the answer to any other step. MapQuestions is not safe for
// concurrent use.
type MapQuestions struct {
	record   *Record
	scene    *scene
	question int
	parts    []dataPart
}

// MapQuestions splits the data for the next question, which must be a map.
func (r *Record) MapQuestions(data string) (*MapQuestions, error) {
	at, past := r.Spec.walk(r.Answers)
	parts, err := r.Spec.step(at.question).Map.Split.upTo(data, ParallelPartsMax)
	if err != nil {
		return nil, err
	}
	if len(parts) == 0 {
		return nil, errNoData
	}
	return &MapQuestions{r, &scene{spec: r.Spec, past: past, data: &data, rendered: true}, at.question, parts}, nil
}

var errNoData = fault.New(fault.Invalid, "task.step", "data_url", "is empty, but a map needs data")

// Parts returns the number of parts.
func (m *MapQuestions) Parts() int { return len(m.parts) }

// Part returns the subtask for part i.
func (m *MapQuestions) Part(i int) (*Spec, error) {
	values := map[string]any{"part": m.parts[i].text(), "index": i, "of": len(m.parts)}
	return m.subtask(0, m.record.Spec.step(m.question).Map.Prompt, values)
}

// Groups divides answers into the merges of one level.
func (m *MapQuestions) Groups(answers []string) [][]string {
	return m.record.Spec.step(m.question).Reduce.groups(answers)
}

// Merge returns the subtask that merges a group.
func (m *MapQuestions) Merge(group []string) (*Spec, error) {
	return m.subtask(1, m.record.Spec.step(m.question).Reduce.Prompt, map[string]any{"parts": group})
}

func (m *MapQuestions) subtask(level int, template string, values map[string]any) (*Spec, error) {
	text, err := m.scene.nonEmptyText(m.question, template, values)
	if err != nil {
		return nil, err
	}
	parent, at := m.record.Spec, place{question: m.question, part: Part{Level: level}}
	s := parent.Question(m.question)
	s.Messages = append(s.Messages, Message{Role: "user", Content: text})
	s.Model, s.Format = parent.laneAt(at, m.record.ownLane()).Model, parent.formatAt(at)
	return s, nil
}

// Question returns a task with the system message and the parameters that apply to question q. The
// caller appends the user message.
func (s *Spec) Question(q int) *Spec {
	a, repair := s.parameters(s.step(q)), s.Repair
	if step := s.step(q); step != nil && step.Repair != nil {
		repair = step.Repair
	}
	return &Spec{Messages: a.Messages, MaxTokens: a.MaxTokens, Temperature: a.Temperature, TopP: s.TopP, Seed: s.Seed, Stop: s.Stop,
		Repair: repair, ReasoningEffort: a.ReasoningEffort, Params: a.Params}
}

// gathered decodes the answer of the flow of a map.
func gathered(a *Answer) (texts []string) {
	if err := json.Unmarshal([]byte(a.Text), &texts); err != nil {
		return []string{a.Text} // Only a damaged journal has other text here.
	}
	return texts
}

// CheckPart refuses an incomplete answer to a part or a merge, as CheckIntermediate does. name says
// which one it is.
func (m *MapQuestions) CheckPart(name string, reason Incomplete) error {
	return errIncomplete(fmt.Sprintf("%s, %s", m.record.Where(), name), reason)
}
