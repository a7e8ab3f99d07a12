package question

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// stemLength is the number of letters by which words are compared, so "director" equals "directed".
const stemLength = 5

const ellipsis = "…"

// stopWords and stopHan say nothing about the subject of a text.
var stopWords = strings.Fields("a an the of in on at to for from by with as and or but so than then that this these those it its " +
	"is are was were be been has have had do does did can will he she they his her their i we you my our s " +
	"who whom whose what which when where why how many much both same yes no not true false")

const stopHan = "的了是在有和与吗呢什么多少哪谁几怎如何个不否对没"

var (
	// A token is a run of Chinese characters, a number or a word.
	tokenPattern = regexp.MustCompile(`\p{Han}+|\p{Nd}+(?:,\p{Nd}{3})*(?:\.\p{Nd}+)*|(?:[^\P{L}\p{Han}]\p{M}*)+`)

	// A period after an initial or a short abbreviation does not end a sentence.
	sentenceEnd = regexp.MustCompile(`(?:\p{L}{3}|[\p{Nd})"”])[.!?]["”]?\s+|[。！？]|\n`)
)

// termsOf returns the different terms of a text: stems, numbers and pairs of Chinese characters.
func termsOf(text string) (terms []string) {
	for _, token := range tokenPattern.FindAllString(strings.ToLower(text), -1) {
		switch first, _ := utf8.DecodeRuneInString(token); {
		case isHan(first):
			for _, part := range strings.FieldsFunc(token, func(r rune) bool { return strings.ContainsRune(stopHan, r) }) {
				runes := []rune(part)
				for i := range max(1, len(runes)-1) {
					terms = append(terms, string(runes[i:min(i+2, len(runes))]))
				}
			}
		case unicode.IsDigit(first):
			terms = append(terms, numberTerms(token)...)
		case !slices.Contains(stopWords, token):
			runes := []rune(token)
			if len(runes) > 3 && runes[len(runes)-1] == 's' {
				runes = runes[:len(runes)-1]
			}
			terms = append(terms, string(runes[:min(len(runes), stemLength)]))
		}
	}
	slices.Sort(terms)
	return slices.Compact(terms)
}

// numberTerms writes a number without separators and needless zeros. A token with several points,
// like a date, is several numbers.
func numberTerms(token string) []string {
	parts := strings.Split(strings.ReplaceAll(token, ",", ""), ".")
	fraction := ""
	if len(parts) == 2 {
		parts, fraction = parts[:1], strings.TrimRight("."+parts[1], ".0")
	}
	for i, part := range parts {
		parts[i] = cmp.Or(strings.TrimLeft(part, "0"), "0") + fraction
	}
	return parts
}

// missingIn returns those of the terms that a text lacks.
func missingIn(text string, terms []string) []string {
	present := termsOf(text)
	return slices.DeleteFunc(slices.Clone(terms), func(term string) bool {
		_, found := slices.BinarySearch(present, term)
		return found || isChinese(term) && strings.Contains(text, term)
	})
}

// countIn returns how many of the terms a text has.
func countIn(text string, terms []string) int { return len(terms) - len(missingIn(text, terms)) }

func isHan(r rune) bool { return unicode.Is(unicode.Han, r) }

func isChinese(text string) bool { return strings.ContainsFunc(text, isHan) }

func isNumber(term string) bool { return strings.ContainsFunc(term, unicode.IsDigit) }

// sentencesOf splits a text without losing a byte.
func sentencesOf(text string) (sentences []string) {
	from := 0
	for _, end := range sentenceEnd.FindAllStringIndex(text, -1) {
		sentences, from = append(sentences, text[from:end[1]]), end[1]
	}
	if from < len(text) {
		sentences = append(sentences, text[from:])
	}
	return sentences
}

func lastSentence(text string) string {
	sentences := sentencesOf(strings.TrimSpace(text))
	if len(sentences) == 0 {
		return ""
	}
	return sentences[len(sentences)-1]
}

// excerpt shortens a text to about limit bytes. It keeps the first sentence, which usually names
// the subject, and then prefers sentences with terms of the query that the first one lacks.
func excerpt(text, query string, limit int) string {
	if len(text) <= limit {
		return text
	}
	sentences := sentencesOf(text)
	wanted := missingIn(sentences[0], termsOf(query))
	order, scores := make([]int, len(sentences)), make([]int, len(sentences))
	for i, sentence := range sentences {
		order[i], scores[i] = i, countIn(sentence, wanted)
	}
	slices.SortStableFunc(order[1:], func(a, b int) int { return scores[b] - scores[a] })
	chosen := make([]string, len(sentences))
	for n, i := range order {
		if n > 1 && len(sentences[i]) > limit || limit < excerptMin/2 {
			break
		}
		if chosen[i] = sentences[i]; len(chosen[i]) > limit {
			chosen[i] = strings.ToValidUTF8(chosen[i][:limit], "")
		}
		limit -= len(chosen[i])
	}
	var b strings.Builder
	for i, part := range chosen {
		if b.WriteString(part); part != sentences[i] && !strings.HasSuffix(b.String(), ellipsis+" ") {
			b.WriteString(ellipsis + " ")
		}
	}
	return strings.TrimSpace(b.String())
}
