package task

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// ToolKind describes a kind of tool to the code that reads, checks and explains tasks.
type ToolKind struct {
	Name string      // the JSON field of a step, in lower case
	Doc  string      // the description of that field in the OpenAPI document
	New  func() Tool // returns a pointer to an empty struct

	// Title names the queue of a target in messages. It is optional.
	Title func(target string) string

	// Remedy says what to do if no node serves a step. targets are those that nodes do serve,
	// sorted. It is optional.
	Remedy func(targets []string) string
}

// toolKinds changes only while packages are initialized.
var toolKinds = []ToolKind{httpKind, wasmKind}

// RegisterTool adds a kind of tool, whose steps use the field TaskStep.Tool. It must be called from
// an init function, usually through tool.Register. It panics if the name is invalid or in use.
func RegisterTool(k ToolKind) {
	_, taken := ToolKindOf(k.Name)
	if taken || IsStepField(k.Name) || !identifier(k.Name) || k.Name != strings.ToLower(k.Name) || k.New().Kind() != k.Name {
		panic(fmt.Sprintf("task.RegisterTool: the name %q must be a new lower-case identifier, and equal to Kind()", k.Name))
	}
	toolKinds = append(toolKinds, k)
	parse.AddField(reflect.TypeFor[TaskStep](), k.Name, reflect.TypeOf(k.New()))
}

// AddedToolKinds returns the kinds of RegisterTool. Unlike http and wasm, they have no field of
// their own in TaskStep, and other nodes may not know them.
func AddedToolKinds() []ToolKind {
	return slices.DeleteFunc(slices.Clone(toolKinds), func(k ToolKind) bool { return IsStepField(k.Name) })
}

// ToolKindOf returns the kind with this name. For an unknown name, only Name is set.
func ToolKindOf(name string) (k ToolKind, known bool) {
	for _, k := range toolKinds {
		if k.Name == name {
			return k, true
		}
	}
	return ToolKind{Name: name}, false
}

// ToolModel returns the model of the queue for one target of a kind; see Tool.Queue.
func ToolModel(kind, target string) string { return kind + ":" + target }

// toolQueue returns the model of a tool's queue, and the path from its step to the field that
// selects the queue.
func toolQueue(t Tool) (model, path string) {
	target, field := t.Queue()
	if field == "" {
		return t.Kind(), "." + t.Kind()
	}
	return ToolModel(t.Kind(), target), "." + t.Kind() + "." + field
}

// toolTitle names the queue of a tool in messages.
func toolTitle(model string) string {
	name, target, _ := strings.Cut(model, ":")
	if name == FlowKind {
		return "steps with subtasks"
	}
	if k, _ := ToolKindOf(name); k.Title != nil {
		return k.Title(target)
	}
	return fmt.Sprintf("tool %q", model)
}

// ToolRemedy says what to do if no node serves the model of a tool. served are the models that the
// engines of tools do serve.
func ToolRemedy(model string, served []string) string {
	name, _, _ := strings.Cut(model, ":")
	var targets []string
	for _, m := range served {
		if target, ok := strings.CutPrefix(m, ToolModel(name, "")); ok && target != "" {
			targets = append(targets, target)
		}
	}
	slices.Sort(targets)
	targets = slices.Compact(targets)
	switch k, _ := ToolKindOf(name); {
	case k.Remedy != nil:
		return k.Remedy(targets)
	case len(targets) > 0:
		return "use one of: " + strings.Join(targets, ", ")
	}
	return "enable the tool on a node"
}

// IsStepField tells whether TaskStep has a field with this JSON name. As in encoding/json, case
// does not matter.
func IsStepField(name string) bool {
	for f := range reflect.TypeFor[TaskStep]().Fields() {
		if tag, _, _ := strings.Cut(f.Tag.Get("json"), ","); tag != "-" && strings.EqualFold(tag, name) {
			return true
		}
	}
	return false
}

// unmarshalWithTool decodes a step that may have a field for TaskStep.Tool. It returns otherwise if
// a field of the step is neither one of TaskStep nor a tool.
func (s *TaskStep) unmarshalWithTool(b []byte, otherwise error) error {
	type toolField struct {
		name  string
		value []byte
	}
	var tools []toolField
	var rest []byte // b, with a field that has no effect in place of each tool
	from := 0
	_, err := eachField(b, func(name string, key, value span) {
		if len(tools) <= len(toolKinds) && !IsStepField(name) { // The decoder refuses further ones.
			tools = append(tools, toolField{name, b[value.from:value.to]})
			rest, from = append(append(rest, b[from:key.from]...), `"name":null`...), value.to
		}
	})
	if err != nil || len(tools) == 0 {
		return otherwise
	}
	*s = TaskStep{}
	if err := decodeStrictly(append(rest, b[from:]...), (*stepObject)(s)); err != nil {
		return err
	}
	for _, f := range tools {
		switch k, known := ToolKindOf(f.name); {
		case !known && s.plain() && f.value[0] == '{' && identifier(f.name):
			s.Tool = &unknownTool{f.name, bytes.Clone(f.value)}
		case !known:
			return otherwise
		case string(f.value) == "null":
		case s.Tool != nil:
			return fmt.Errorf("a step has both %s and %s: use only one of them", s.Tool.Kind(), f.name)
		default:
			s.Tool = k.New()
			if err := decodeStrictly(f.value, s.Tool); err != nil {
				return err
			}
		}
	}
	return nil
}

// unknownTool keeps the JSON of a kind that this program has not registered, so that clients and
// older nodes can still show the task. Validate, Record.Apply and Record.Ask refuse such a task.
type unknownTool struct {
	kind string
	json.RawMessage
}

func (t *unknownTool) Kind() string                { return t.kind }
func (*unknownTool) Validate(string) error         { return nil }
func (t *unknownTool) Size() int                   { return len(t.RawMessage) }
func (*unknownTool) Queue() (target, field string) { return "", "" }
func (*unknownTool) TimeLimit() time.Duration      { return 0 }
func (*unknownTool) Render(Renderer) Call          { return Call{} }

func isRegistered(t Tool) bool {
	_, known := ToolKindOf(t.Kind())
	return known
}

// checkToolKinds refuses a task that only a newer program can run or keep in a queue.
func (s *Spec) checkToolKinds(op string) error {
	for i := range s.Steps {
		if t := s.Steps[i].Tool; t != nil && !isRegistered(t) {
			return fault.New(fault.Unavailable, op, "", "the task has a step of the kind %s, which this version does not know", t.Kind()).
				WithRemedy("upgrade this node")
		}
	}
	return nil
}
