package api

import (
	"maps"
	"reflect"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/open-autoglm/autoglm/actors/task"
)

// describeTools adds a field to the schema of a step for each added kind of tool. The names of a
// kind's schemas start with the name of the kind, so that its types can have any name. It runs
// after openAnswers, because unknown fields of a tool are refused.
func describeTools(reg huma.Registry) {
	step := reg.Map()["TaskStep"]
	for _, k := range task.AddedToolKinds() {
		own := huma.NewMapRegistry("#/components/schemas/", func(t reflect.Type, hint string) string {
			return strings.ToUpper(k.Name[:1]) + k.Name[1:] + "Tool" + huma.DefaultSchemaNamer(t, hint)
		})
		field := own.Schema(reflect.TypeOf(k.New()), true, "")
		field.Description = k.Doc
		maps.Copy(reg.Map(), own.Map())
		step.Properties[k.Name] = field
	}
}
