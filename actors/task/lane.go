package task

import (
	"cmp"
	"fmt"

	"github.com/open-autoglm/autoglm/actors/tenant"
)

// EndpointTool is where tools are run: an endpoint of nodes, in no API. Its models are the kinds of
// tools and their targets; see Tool.Queue.
const EndpointTool = "tool"

// Lane is the lot, without a tenant, that the next question waits in: its step's, else the task's.
func (r *Record) Lane() Lot {
	own := r.ownLane()
	if !r.Spec.OwnLanes() && !r.Parallel && !r.IsReport() && r.Spec.Collection == "" {
		return own
	}
	at, _ := r.Spec.walk(r.Answers)
	lane := r.Spec.laneAt(at, own)
	if r.flowAt(at) != "" {
		return Lot{ToolModel(FlowKind, lane.Model), EndpointTool, own.Tenant}
	}
	return lane
}

func (r *Record) ownLane() Lot { return Lot{r.Model, r.Spec.EndpointOr(), tenant.Default} }

// laneAt returns the queue of a question. For a flow, it is the queue of the subtasks.
func (s *Spec) laneAt(at place, own Lot) Lot {
	step := s.step(at.question)
	switch {
	case step == nil:
	case step.tool():
		if flow, ok := step.Tool.(FlowTool); ok {
			model, _ := flow.Uses()
			own.Model = cmp.Or(model, own.Model)
			break
		}
		model, _ := toolQueue(step.tools()[0])
		return Lot{model, EndpointTool, own.Tenant}
	case step.Map != nil && at.part.Level == 0 && step.Map.Model != "":
		own.Model = step.Map.Model
	case step.Model != "":
		own.Model = step.Model
	}
	return own
}

// OwnLanes tells whether a step says where it waits: by a model of its own, or as a tool. Programs before it cannot read such steps.
func (s *Spec) OwnLanes() bool {
	for i := range s.Steps {
		if step := &s.Steps[i]; step.Model != "" || step.tool() || step.Map != nil && step.Map.Model != "" {
			return true
		}
	}
	return false
}

// Wanted is a lot that a task needs somebody to serve, and the field that names it.
type Wanted struct {
	Lot
	Field string
}

// Lanes are the lots that the questions of the task will wait in, each once. model is the task's queue; it counts where a question waits there,
// or the task names it.
func (s *Spec) Lanes(model string) (all []Wanted) {
	own := Lot{model, s.EndpointOr(), tenant.Default}
	seen := map[Lot]bool{}
	add := func(l Lot, field string) {
		if !seen[l] {
			seen[l] = true
			all = append(all, Wanted{l, field})
		}
	}
	if s.ModelOr("") != "" || !s.OwnLanes() {
		add(own, "model")
	}
	for q := range s.questions() {
		step, field := s.step(q), "model"
		levels := []int{1}
		if step != nil && step.Map != nil {
			levels = []int{0, 1}
		}
		for _, level := range levels {
			l := s.laneAt(place{question: q, part: Part{Level: level}}, own)
			switch {
			case step == nil || l == own:
			case step.tool() && l.Endpoint != EndpointTool:
				field = s.fieldOf(q) + "." + step.Tool.Kind() + ".model"
			case step.tool():
				_, path := toolQueue(step.tools()[0])
				field = s.fieldOf(q) + path
			case level == 0 && step.Map != nil && step.Map.Model != "":
				field = s.fieldOf(q) + ".map.model"
			default:
				field = s.fieldOf(q) + ".model"
			}
			add(l, field)
		}
		if step != nil {
			for _, t := range usedTools(step.Tool) {
				model, path := toolQueue(t)
				add(Lot{model, EndpointTool, own.Tenant}, s.fieldOf(q)+"."+step.Tool.Kind()+".tools"+path)
			}
		}
	}
	return all
}

// Name says which lot it is, as people read it.
func (l Lot) Name() string {
	switch {
	case l.Endpoint == EndpointTool:
		return toolTitle(l.Model)
	case l.Model == AnyModel:
		return "any model"
	}
	return fmt.Sprintf("model %q", l.Model)
}
