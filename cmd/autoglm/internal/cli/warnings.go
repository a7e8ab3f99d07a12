package cli

import (
	"fmt"
	"io"
	"regexp"
	"slices"
)

// warningsShown bounds the different warnings that a summary lists.
const warningsShown = 10

var numbers = regexp.MustCompile(`[0-9]+`)

// Warnings counts the warnings of many answers for a summary. Warnings that differ only in their
// numbers count as one. The zero value is ready to use.
type Warnings struct {
	kinds  []warningCount
	others int // answers whose warning is not in kinds
}

type warningCount struct {
	pattern, first string
	answers        int
}

// Add counts the warning of one answer. It ignores an empty text.
func (w *Warnings) Add(text string) {
	if text == "" {
		return
	}
	pattern := numbers.ReplaceAllString(text, "0")
	switch i := slices.IndexFunc(w.kinds, func(k warningCount) bool { return k.pattern == pattern }); {
	case i >= 0:
		w.kinds[i].answers++
	case len(w.kinds) < warningsShown:
		w.kinds = append(w.kinds, warningCount{pattern, text, 1})
	default:
		w.others++
	}
}

// Print writes one line for each kind of warning.
func (w *Warnings) Print(out io.Writer) {
	line := func(answers int, text string) {
		noun := "answers"
		if answers == 1 {
			noun = "answer"
		}
		fmt.Fprintf(out, "autoglm: warning for %d %s: %s\n", answers, noun, OneLine(text))
	}
	for _, k := range w.kinds {
		line(k.answers, k.first)
	}
	if w.others > 0 {
		line(w.others, "further warnings are in the output")
	}
}
