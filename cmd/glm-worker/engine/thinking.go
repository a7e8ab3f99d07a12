package engine

import (
	"strings"
	"unicode"
)

// Thinking says how a model marks the thinking that may precede its answer. The zero value means
// that everything is the answer.
type Thinking struct {
	Begin, End string           // the markers, such as <think> and </think>
	Begun      bool             // the prompt ends with Begin
	Controls   map[int32]string // banned tokens in the markers, with their spellings; allowed until End
}

// phase is the part of an output that the next token belongs to.
type phase uint8

const (
	answering phase = iota // stop texts and the grammar apply only here
	undecided              // the output may still begin with Thinking.Begin
	thinking
	separating // white space between Thinking.End and the answer
)

// spaceMax is how many bytes of white space are skipped before the thinking, and after it.
const spaceMax = 8

// thought separates the thinking at the start of an output from the answer.
type thought struct {
	markers Thinking
	phase   phase
	held    string // undecided: the output so far; otherwise white space that may turn out to be the last
	text    text   // finds markers.End
	shown   bool   // some thinking has been returned
}

func newThought(markers Thinking) thought {
	t := thought{markers: markers, text: text{stops: []string{markers.End}}}
	switch {
	case markers.Begun:
		t.phase = thinking
	case markers.Begin != "":
		t.phase = undecided
	}
	return t
}

// isAnswer reports whether a token with this text would be part of the answer.
func (t *thought) isAnswer(piece string) bool {
	switch t.phase {
	case thinking:
		return false
	case answering:
		return true
	}
	start := trimLeft(t.held + piece)
	if start == "" {
		return piece == "" || len(t.held+piece) > spaceMax
	}
	return t.phase == separating || !strings.HasPrefix(t.markers.Begin, start) && !strings.HasPrefix(start, t.markers.Begin)
}

// beginAnswer ends the thinking, and returns held text that has turned out to be part of the
// answer.
func (t *thought) beginAnswer() (answer string) {
	if t.phase == undecided {
		answer = t.held
	}
	t.phase, t.held = answering, ""
	return answer
}

// push takes a token for which isAnswer is false. It returns more of the thinking, without white
// space at its ends, and any text that follows the end marker in the same token.
func (t *thought) push(piece string) (reasoning, rest string) {
	if t.phase != thinking {
		t.held += piece
		var begun bool
		if piece, begun = strings.CutPrefix(trimLeft(t.held), t.markers.Begin); !begun || t.phase == separating {
			return "", ""
		}
		t.phase, t.held = thinking, ""
	}
	unshown := string(t.text.held) + piece
	show, ended := t.text.push(piece)
	if !t.shown {
		show = trimLeft(show)
	}
	show = t.held + show
	reasoning = strings.TrimRightFunc(show, unicode.IsSpace)
	t.held, t.shown = show[len(reasoning):], t.shown || reasoning != ""
	if ended {
		_, rest, _ = strings.Cut(unshown, t.markers.End)
		t.phase, t.held = separating, ""
	}
	return reasoning, trimLeft(rest)
}

// flush returns the thinking that was held back, when the output ends before the end marker.
func (t *thought) flush() string {
	if t.phase != thinking {
		return ""
	}
	return strings.TrimRightFunc(t.held+t.text.flush(), unicode.IsSpace)
}

func trimLeft(s string) string { return strings.TrimLeftFunc(s, unicode.IsSpace) }
