package compose

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	sentenceMax = 600 // bytes of a sentence of the model
	hanWordMax  = 4   // characters of the longest Chinese word in the vocabulary
	punctuation = ` ,.:()，。：、（）'’"“”`
)

// anchor is a number, a name or a period in a sentence, and the way in which the sentence uses it.
type anchor struct {
	text string
	kind pieceKind
	cue  sense // levelCue, deltaCue, baseCue, or rowSense for a number of rows
}

// reading is what a sentence says, reduced to what a rewording must keep.
type reading struct {
	text    text
	anchors []anchor
	terms   map[string]bool
	senses  map[sense]int // how often each occurs
}

// reword returns the sentence of a model with the facts of a statement, if both say the same.
//
// The sentence must consist of the numbers, names and periods of the statement, and of words from
// the vocabulary. It must use them in the same roles, and have the same directions and
// superlatives. Everything else is refused, so the check needs no list of wrong things.
func reword(statement text, l language, sentence string) (text, bool) {
	want, known := read(statement.String(), statement, l.own())
	got, ok := read(strings.Join(strings.Fields(sentence), " "), statement, l)
	if !known || !ok || len(sentence) > sentenceMax || !maps.Equal(want.terms, got.terms) || !slices.Equal(want.roles(), got.roles()) {
		return nil, false
	}
	for s := rise; s <= yearSense; s++ {
		has, needs := got.senses[s], want.senses[s]
		if has > 0 && needs == 0 || has == 0 && needs > 0 && s < totalSense || has != needs && s <= fall {
			return nil, false
		}
	}
	if s := got.text.String(); !strings.HasSuffix(s, ".") && !strings.HasSuffix(s, "。") {
		got.text = append(got.text, l.say(".", "。")...)
	}
	return got.text, true
}

// roles returns the anchors in an order that is the same for all correct wordings. Anchors of
// different kinds can change places, but not across the base of a comparison.
func (r *reading) roles() []anchor {
	all := slices.Clone(r.anchors)
	for start, i := 0, 0; i <= len(all); i++ {
		if i == len(all) || all[i].cue == baseCue {
			slices.SortStableFunc(all[start:i], func(a, b anchor) int { return cmp.Compare(a.kind, b.kind) })
			start = i + 1
		}
	}
	return all
}

// read splits a sentence into the pieces of a statement and the words of a language.
func read(sentence string, statement text, l language) (r reading, ok bool) {
	r.terms, r.senses = map[string]bool{}, map[sense]int{}
	cue, previous, afterNumber := levelCue, neutral, false
	for rest := sentence; rest != ""; {
		p, size := pieceAt(rest, statement)
		word, s := wordAt(rest, l)
		first, firstSize := utf8.DecodeRuneInString(rest)
		isPiece := size > 0 && size >= len(word)
		switch {
		case cue == baseCue && first != ' ' && (!isPiece || p.kind == termPiece) && s != baseCue && !linkWords[strings.ToLower(word)]:
			return r, false // As in "higher than that was Q3", the comparison could be reversed.
		case isPiece && p.kind == termPiece:
			r.terms[strings.ToLower(p.Text)], p.Text, afterNumber = true, rest[:size], false
		case isPiece:
			if afterNumber = p.kind >= numberPiece; !afterNumber && cue == deltaCue {
				r.anchors = append(r.anchors, anchor{p.Text, p.kind, levelCue}) // The cue waits for a number.
			} else {
				r.anchors, cue = append(r.anchors, anchor{p.Text, p.kind, cue}), levelCue
			}
		case s != 0:
			p, size = plain(word)[0], len(word)
			r.senses[s]++
			if pair := min(previous, s); (pair == rise || pair == fall) && max(previous, s) == highest {
				r.senses[extremeChange]++
			}
			cue, afterNumber = r.cueAfter(cue, previous, s, afterNumber), false
		case strings.ContainsRune(punctuation, first) && !startsWithDigit(rest[firstSize:], first):
			p, size = plain(rest[:firstSize])[0], firstSize
			if afterNumber = afterNumber && first == ' '; (first == '.' || first == '。') && rest[size:] != "" {
				return r, false // A second sentence could give a number to another subject.
			}
		default:
			return r, false
		}
		if first != ' ' {
			previous = s
		}
		r.text, rest = append(r.text, p), rest[size:]
	}
	return r, true
}

// cueAfter returns the cue for the next anchor after a word.
func (r *reading) cueAfter(cue, previous, word sense, afterNumber bool) sense {
	switch {
	case (word == rise || word == fall) && afterNumber: // as in "an 11.5% increase"
		r.anchors[len(r.anchors)-1].cue = deltaCue
	case word == rowSense && afterNumber:
		r.anchors[len(r.anchors)-1].cue = rowSense
	case word == rise || word == fall:
		return deltaCue
	case word == levelCue && previous != rise && previous != fall: // as in "compared to" or "growth came to"
	case word >= levelCue && word <= baseCue:
		return word
	}
	return cue
}

// startsWithDigit tells whether a comma would join the number after it to the one before it.
func startsWithDigit(s string, before rune) bool {
	first, _ := utf8.DecodeRuneInString(s)
	return before == ',' && unicode.IsDigit(first)
}

// pieceAt returns the longest number, name, period or term of a statement with which s starts.
func pieceAt(s string, statement text) (found piece, size int) {
	for _, p := range statement {
		for _, form := range []string{p.Text, strings.Trim(p.Text, "“”")} {
			if p.kind == plainPiece || len(form) <= size || len(form) > len(s) || !strings.EqualFold(s[:len(form)], form) {
				continue
			}
			last, _ := utf8.DecodeLastRuneInString(form)
			if next, _ := utf8.DecodeRuneInString(s[len(form):]); !isWordRune(last) || !isWordRune(next) {
				found, size = p, len(form)
			}
		}
	}
	return found, size
}

// wordAt returns the word of the vocabulary with which s starts, and its sense. Otherwise it
// returns "" and 0.
func wordAt(s string, l language) (string, sense) {
	senses := vocabularies[l].senses
	end := strings.IndexFunc(s+" ", func(r rune) bool { return !isWordRune(r) })
	if found := senses[strings.ToLower(s[:end])]; found != 0 {
		return s[:end], found
	}
	for n := min(len(s), hanWordMax*len("字")); end == 0 && n > 0; n-- {
		if found := senses[s[:n]]; found != 0 {
			return s[:n], found
		}
	}
	return "", 0
}
