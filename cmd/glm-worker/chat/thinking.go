package chat

import (
	"slices"
	"strings"
)

// Options are the wishes of a request that change its prompt. The zero value asks for no thinking.
type Options struct {
	Think     bool
	Effort    string         // reasoning_effort for the template; may be empty
	Variables map[string]any // further variables for the template: strings, booleans, int64, float64 or nil
}

// Prompt is an encoded conversation.
type Prompt struct {
	Tokens []int32
	// Markers surround the thinking with which the output may begin. They are empty for a model
	// that cannot think.
	Markers Markers
	// Begun is true if the prompt ends with Markers.Begin.
	Begun bool
}

// Markers are the texts before and after a model's thinking.
type Markers struct {
	Begin, End string
	Controls   map[int32]string // the control tokens in them, with their spellings
}

// thinkTags are the markers of most models, including GLM, Qwen and DeepSeek.
var thinkTags = Markers{Begin: "<think>", End: "</think>"}

// harmony are the markers of gpt-oss, which names the channel of everything that it writes.
var harmony = Markers{Begin: "<|channel|>analysis<|message|>", End: "<|end|><|start|>assistant" + harmonyAnswer}

const harmonyAnswer = "<|channel|>final<|message|>"

// knownMarkers are looked for in a model's template and vocabulary.
var knownMarkers = []Markers{
	thinkTags,
	{Begin: "<seed:think>", End: "</seed:think>"},
	{Begin: "[THINK]", End: "[/THINK]"},
	{Begin: "<|START_THINKING|>", End: "<|END_THINKING|>"},
}

// markersOf returns the markers of a model, or none if nothing in its file suggests that it can
// think.
func markersOf(from Source) Markers {
	i := slices.IndexFunc(knownMarkers, func(m Markers) bool {
		return strings.Contains(from.Template, m.Begin) || strings.Contains(from.Template, m.End) ||
			slices.ContainsFunc(from.Marks, func(mark Mark) bool { return mark.Text == m.Begin })
	})
	var m Markers
	switch {
	case from.Architecture == "gpt-oss":
		m = harmony
	case from.Architecture == "glm4moe":
		m = thinkTags
	case i >= 0:
		m = knownMarkers[i]
	default:
		return m
	}
	m.Controls = map[int32]string{}
	for _, mark := range from.Marks {
		if mark.Control && mark.Text != "" && strings.Contains(m.Begin+m.End, mark.Text) {
			m.Controls[mark.ID] = mark.Text
		}
	}
	return m
}
