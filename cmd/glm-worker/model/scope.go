package model

import (
	_ "embed"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// OutOfScope is the warning for a prompt that the model was not trained on.
const OutOfScope = "the shipped model " + Name + " knows only twelve kinds of demo prompts, and answers others wrongly: " +
	"run autoglm model pull to get a real model"

// promptBytesMax is longer than all prompts of the training. It also bounds the time of the check.
const promptBytesMax = 1000

//go:embed instructions.txt
var instructions string

// instruction matches a text that begins with an instruction of the training.
var instruction = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?im)\A(?:Task: )?(?:` + strings.ReplaceAll(strings.TrimSpace(instructions), "\n", "|") + `)`)
})

// choice matches the values that the model can choose from: its labels, and ISO codes.
var choice = regexp.MustCompile(`^(billing|shipping|technical|account|returns|positive|negative|true|false|[A-Z]{2,3}|de|en|es|fr|it|pt)$`)

// Warning returns OutOfScope unless a line of the prompt begins with one of the model's
// instructions, and the model can fill the response format, which may be nil.
func Warning(prompt string, format json.RawMessage) string {
	if len(prompt) > promptBytesMax || !canFill(format) {
		return OutOfScope
	}
	for rest := strings.TrimSpace(prompt); rest != ""; _, rest, _ = strings.Cut(rest, "\n") {
		if instruction().MatchString(rest) {
			return ""
		}
	}
	return OutOfScope
}

// canFill reports whether a response format asks for at most one value, with no unknown choices.
func canFill(format json.RawMessage) bool {
	type value struct{ Enum []any }
	var f struct {
		JSONSchema struct {
			Schema struct {
				value
				Properties map[string]value
			}
		} `json:"json_schema"`
	}
	_ = json.Unmarshal(format, &f) // Parts of another form stay empty.
	schema := f.JSONSchema.Schema
	choices := schema.Enum
	for _, property := range schema.Properties {
		choices = append(choices, property.Enum...)
	}
	return len(schema.Properties) <= 1 && !slices.ContainsFunc(choices, func(v any) bool {
		text, isText := v.(string)
		return isText && !choice.MatchString(text)
	})
}
