package task

import (
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// EffortNone is the reasoning_effort that switches thinking off.
const EffortNone = "none"

// ReasoningEfforts returns the values of reasoning_effort, from the least to the most thinking.
func ReasoningEfforts() []string {
	return []string{EffortNone, "minimal", "low", "medium", "high", "xhigh", "max"}
}

// Limits of the params of one task, step or engine.
const (
	ParamsMax     = 32       // fields
	ParamsSizeMax = 64 << 10 // bytes of all names and values
)

var paramName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_-]{0,63}$`)

// reservedParams maps each request field that the node writes itself to the remedy for a client
// that sets it in params.
var reservedParams = map[string]string{
	"model":                 "set model instead",
	"messages":              "set prompt, system or messages instead",
	"prompt":                "set prompt instead",
	"max_tokens":            "set max_tokens instead",
	"max_completion_tokens": "set max_tokens instead: the node uses the name that the engine needs",
	"temperature":           "set temperature instead",
	"reasoning_effort":      "set reasoning_effort instead",
	"response_format":       "set response_format instead",
	"stream":                "remove it: tasks are not streamed",
	"stream_options":        "remove it: tasks are not streamed",
	"n":                     "submit one task for each answer, or use a whole request",
}

// CheckReasoningEffort refuses a value that is not empty and not one of ReasoningEfforts. The error
// names field.
func CheckReasoningEffort(effort, field string) error {
	if effort == "" || slices.Contains(ReasoningEfforts(), effort) {
		return nil
	}
	return fault.New(fault.Invalid, "task.validate", field, "is %.40q", effort).
		WithRemedy("use one of %s", strings.Join(ReasoningEfforts(), ", "))
}

// CheckParams refuses further request fields that exceed the limits, are not JSON, or are written
// by the node itself. The error names field.
func CheckParams(params map[string]json.RawMessage, field string) error {
	if len(params) == 0 {
		return nil
	}
	bad := func(field, format string, args ...any) *fault.Error {
		return fault.New(fault.Invalid, "task.validate", field, format, args...)
	}
	if len(params) > ParamsMax {
		return bad(field, "has %d fields, the limit is %d", len(params), ParamsMax)
	}
	if size := paramsSize(params); size > ParamsSizeMax {
		return bad(field, "has %d bytes, the limit is %d", size, ParamsSizeMax)
	}
	for _, name := range slices.Sorted(maps.Keys(params)) {
		if !paramName.MatchString(name) {
			return bad(field, "has a field with the name %.80q", name).
				WithRemedy(`use at most 64 letters, digits, _ and -; ` +
					`write a nested field as an object, like {"thinking":{"type":"enabled"}}`)
		}
		// Some engines ignore the case of names.
		if remedy, reserved := reservedParams[strings.ToLower(name)]; reserved {
			return bad(field+"."+name, "is set by the node").WithRemedy("%s", remedy)
		}
		if value := params[name]; !json.Valid(value) || !utf8.Valid(value) {
			return bad(field+"."+name, "is not valid JSON").WithRemedy("put text in double quotes")
		}
	}
	return nil
}

// checkParams checks reasoning_effort and params of the task itself.
func (s *Spec) checkParams() error {
	if err := CheckReasoningEffort(s.ReasoningEffort, "reasoning_effort"); err != nil {
		return err
	}
	if err := CheckParams(s.Params, "params"); err != nil {
		return err
	}
	twice := ""
	switch {
	case s.TopP != nil && s.Params["top_p"] != nil:
		twice = "top_p"
	case s.Seed != nil && s.Params["seed"] != nil:
		twice = "seed"
	case len(s.Stop) > 0 && s.Params["stop"] != nil:
		twice = "stop"
	default:
		return nil
	}
	return fault.New(fault.Invalid, "task.validate", "params."+twice, "is also a field of the task").WithRemedy("remove one of the two")
}

// HasParams reports whether the task or one of its steps sets reasoning_effort or params. Nodes of
// earlier versions would ignore these fields of a task, and cannot read them in a step.
func (s *Spec) HasParams() bool {
	return s.ReasoningEffort != "" || len(s.Params) > 0 ||
		slices.ContainsFunc(s.Steps, func(step TaskStep) bool { return step.ReasoningEffort != "" || len(step.Params) > 0 })
}

// paramsSize returns the bytes of all names and values.
func paramsSize(params map[string]json.RawMessage) (size int) {
	for name, value := range params {
		size += len(name) + len(value)
	}
	return size
}

// paramsJSONSize bounds the JSON of reasoning_effort and params from above.
func paramsJSONSize(effort string, params map[string]json.RawMessage) int {
	return textSize(effort) + paramsSize(params) + (len(params)+1)*sizePart
}

// overrideParams returns the params of a task with those of a step in place of fields of the same
// name. It changes neither argument.
func overrideParams(ofTask, ofStep map[string]json.RawMessage) map[string]json.RawMessage {
	if len(ofStep) == 0 {
		return ofTask
	}
	params := make(map[string]json.RawMessage, len(ofTask)+len(ofStep))
	maps.Copy(params, ofTask)
	maps.Copy(params, ofStep)
	return params
}
