package task

import (
	"errors"
	"fmt"

	"github.com/open-autoglm/autoglm/actors/format/jsonschema"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// checkTemplates parses every template, holds what it names against what comes before it, and renders it once with made-up answers:
// what a task would fail of after an hour, its client hears at once. It returns the work of that, as Effort counts it.
func (s *Spec) checkTemplates() (work int, err error) {
	if !s.NewForm() {
		return 0, nil
	}
	c := &rehearsal{spec: s, steps: map[string]any{}, vague: map[string]bool{}, order: map[string]int{}}
	for q := range s.questions() {
		if step := s.step(q); step != nil && step.Name != "" {
			c.order[step.Name] = q
		}
	}
	if s.asksFirst() {
		c.order[StepFirst] = 0
	}
	for q := range s.questions() {
		if step := s.step(q); step != nil && !step.plain() {
			field := ""
			for _, t := range step.templates() {
				if t.field != field { // a text of its own; the strings of a body are one
					field, c.used.bytes = t.field, 0
				}
				work += parseWork * len(t.text)
				if err := c.try(q, s.fieldOf(q)+t.field, t.text, t.more); err != nil {
					return work + c.used.work, err
				}
			}
		}
		c.answered(q)
	}
	return work + c.used.work, nil
}

// stepText is one template of a step.
type stepText struct {
	field string // behind the step's
	text  string
	more  map[string]any // of the root, beside what all templates see, with made-up values
}

// templates are all that the step has.
func (s *TaskStep) templates() (all []stepText) {
	switch {
	case s.tool():
		t := s.tools()[0]
		return findTemplates(t, "."+t.Kind()).found
	case s.Map != nil:
		return []stepText{{".map.prompt", s.Map.Prompt, map[string]any{"part": sampleText, "index": 0, "of": 1}},
			{".reduce.prompt", s.Reduce.Prompt, map[string]any{"parts": []string{sampleText, sampleText}}}}
	}
	return []stepText{{".prompt", s.Prompt, nil}}
}

// parseWork is the work of parsing a byte of a template, in bytes as RenderWork counts them.
const parseWork = 128

// Effort bounds what the templates of tasks that come together may do as they are checked: in a request, or in a batch. 200 MB of work are about a second.
// The value allows the least; more text allows more, so that many usual tasks are always within it.
type Effort struct{ Left int }

// Limits of Effort, in bytes as RenderWork counts them.
const (
	RequestWork = 4 * RenderWork  // of the tasks of one request, or of a piece of a stream
	BatchWork   = 32 * RenderWork // of the lines of a batch
	workOfByte  = 2 * parseWork   // more, for each byte of the tasks
)

// Spend counts a task of so many bytes that took so much work.
func (e *Effort) Spend(work, bytes int) { e.Left -= max(0, work-workOfByte*bytes) }

// Over returns an error once too much was spent: the next task is not to be checked.
func (e *Effort) Over() error {
	if e.Left > 0 {
		return nil
	}
	return fault.New(fault.TooLarge, "task.validate", "steps", "were not checked: the templates of the previous tasks are too complex").
		WithRemedy("send the task in another request, and use fewer loops in templates")
}

// rehearsal is the steps with answers that nobody gave.
type rehearsal struct {
	spec  *Spec
	steps map[string]any
	vague map[string]bool // the step's answer is JSON of which the schema says too little to make one up
	order map[string]int  // question by name
	used  expense         // work of all templates together: a client waits for them
}

// answered makes up an answer to question q.
func (c *rehearsal) answered(q int) {
	name := StepFirst
	step := c.spec.step(q)
	if step != nil {
		name = step.Name
	}
	if name == "" {
		return
	}
	said := map[string]any{"output": sampleText}
	if step != nil && step.tool() {
		said["json"], c.vague[name] = nil, true // whether it is JSON, it says itself
	}
	if format := c.spec.formatAt(place{question: q, part: Part{Level: 1}}); isJSON(format) {
		f, _ := parseFormat(format) // isJSON did
		doc, err := jsonschema.Parse(f.Schema.Schema)
		v, ok := any(nil), false
		if err == nil {
			v, ok = sample(doc, doc, 0)
		}
		said["json"], c.vague[name] = v, !ok
	}
	c.steps[name] = said
}

// try checks one template of question q.
func (c *rehearsal) try(q int, field, text string, more map[string]any) error {
	bad := func(err error) error {
		return fault.New(fault.Invalid, "task.validate", field, "is not a valid template: %w", err)
	}
	names := rootOf(c.spec)
	for _, group := range [][]string{mapRoot, reduceRoot} {
		if _, ok := more[group[0]]; ok {
			names = append(names, group...)
		}
	}
	f, err := parseForm(text, names...)
	if err != nil {
		return bad(err)
	}
	vague := f.any && len(c.vague) > 0
	for _, r := range f.refs {
		at, known := c.order[r.name]
		said, _ := c.steps[r.name].(map[string]any)
		_, json := said["json"]
		switch {
		case !known:
			return bad(fmt.Errorf("it refers to the step %q, which does not exist", r.name))
		case at >= q:
			if at == q {
				return bad(fmt.Errorf("it refers to the step %q, which is this step: use a previous one", r.name))
			}
			return bad(fmt.Errorf("it refers to the step %q, which comes later", r.name))
		case r.what != "" && r.what != "output" && r.what != "json":
			return bad(fmt.Errorf("it refers to .steps.%s.%s: use .output or .json", r.name, r.what))
		case r.what == "json" && !json:
			return bad(fmt.Errorf("it refers to .steps.%s.json, but that step has no response_format for JSON", r.name))
		}
		vague = vague || c.vague[r.name] && r.what != "output"
	}
	if vague {
		return nil
	}
	root, err := (&scene{spec: c.spec}).root(0)
	if err != nil {
		return bad(err)
	}
	root["steps"] = c.steps
	if f.data {
		root["data"] = sampleText
	}
	for k, v := range more {
		root[k] = v
	}
	f.used = &c.used
	if _, err := f.render(root); err != nil && !errors.Is(err, errRange) {
		return bad(err)
	}
	return nil
}
