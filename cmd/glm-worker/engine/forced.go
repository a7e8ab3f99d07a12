package engine

import (
	"slices"
	"strings"
	"unicode/utf8"
)

const (
	forcedBytesMax = 512 // that are looked for at once
	longerMax      = 256 // tokens that are tried for the end of a forced text; with more, the model chooses
)

// forcer finds the tokens of an answer that its grammar leaves no choice about. They are computed
// together with the token before them, and not at all at the end of an answer.
type forcer struct {
	vocab  *Vocab
	bytes  []int32 // the tokens of one byte
	sorted []int32 // all tokens with a text, in the order of their texts
}

// newForcer returns nil if single bytes cannot show everything that a grammar allows next.
func newForcer(v *Vocab) *forcer {
	f := &forcer{vocab: v}
	for id, piece := range v.Pieces {
		if piece != "" && v.Kinds[id] == Speaks {
			f.sorted = append(f.sorted, int32(id))
		}
	}
	slices.SortFunc(f.sorted, func(a, b int32) int { return strings.Compare(v.Pieces[a], v.Pieces[b]) })
	last := -1
	for _, id := range f.sorted {
		if piece := v.Pieces[id]; int(piece[0]) != last {
			if len(piece) > 1 {
				return nil
			}
			f.bytes, last = append(f.bytes, id), int(piece[0])
		}
	}
	if v.Tokenize == nil {
		return nil
	}
	return f
}

// follow calls add with each forced token, until add or inTime returns false. add must let m accept
// the token.
func (f *forcer) follow(m Matcher, inTime func() bool, add func(token int32) bool) {
	text := f.text(m, inTime)
	for _, token := range f.split(text) {
		// A model that writes `":"` as one token must not get `":` instead.
		if !inTime() || f.continues(m, text) || !add(token) {
			return
		}
		text = text[len(f.vocab.Pieces[token]):]
	}
	if m.Allows(f.vocab.End) && len(m.Allowed(f.bytes)) == 0 {
		add(f.vocab.End)
	}
}

// text returns the whole characters with which every continuation begins.
func (f *forcer) text(m Matcher, inTime func() bool) string {
	var text []byte
	for len(text) < forcedBytesMax && inTime() && !m.Allows(f.vocab.End) {
		next := m.Allowed(f.bytes)
		if len(next) != 1 {
			break
		}
		if text == nil {
			m = m.Clone()
			defer m.Close()
		}
		m.Accept(next[0])
		text = append(text, f.vocab.Pieces[next[0]]...)
	}
	for !utf8.Valid(text) {
		text = text[:len(text)-1]
	}
	return string(text)
}

// split returns the tokens of a text in the middle of an answer, or none if they have another text.
func (f *forcer) split(text string) []int32 {
	if text == "" {
		return nil
	}
	tokens := f.vocab.Tokenize("\n" + text) // Some tokenizers put a space before a text.
	for i := len(tokens) - 1; i >= 0; i-- {
		var ok bool
		if text, ok = strings.CutSuffix(text, f.vocab.Pieces[tokens[i]]); !ok || f.vocab.Kinds[tokens[i]] != Speaks {
			break
		}
		if text == "" {
			return tokens[i:]
		}
	}
	return nil
}

// continues reports whether the next token may be one that has the text and more.
func (f *forcer) continues(m Matcher, text string) bool {
	at, _ := slices.BinarySearchFunc(f.sorted, text+"\x00", func(id int32, s string) int { return strings.Compare(f.vocab.Pieces[id], s) })
	end := at
	for ; end < len(f.sorted) && strings.HasPrefix(f.vocab.Pieces[f.sorted[end]], text); end++ {
		if end-at == longerMax {
			return true
		}
	}
	return end > at && len(m.Allowed(f.sorted[at:end])) > 0
}
