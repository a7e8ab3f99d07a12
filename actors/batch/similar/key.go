package similar

import (
	"strings"
	"unicode"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"
)

// keyOf returns the normal form of a value: its words, separated by spaces. Values with the same
// key are the same without a question, so a key keeps everything that can change the meaning.
func keyOf(text string) string {
	cells := strings.Split(text, cellSeparator)
	for i, cell := range cells {
		if key := strings.Join(splitWords(fold(cell)), " "); key != "" { // "?" and "-" stay different.
			cells[i] = shortenLegalForm(key)
		}
	}
	return strings.Join(cells, cellSeparator)
}

// plainLetters replaces the letters and signs that Unicode does not decompose.
var plainLetters = strings.NewReplacer("ø", "o", "ł", "l", "đ", "d", "ı", "i", "æ", "ae", "œ", "oe", "&", " and ",
	"'", "", "’", "", "`", "", "−", "-", "–", "-")

// fold removes letter case, width, invisible characters and the accents of Latin and Greek letters.
// In other scripts, a mark makes another letter.
func fold(text string) []rune {
	var visible strings.Builder
	for _, r := range text {
		switch {
		case unicode.Is(unicode.Cf, r) || strings.ContainsRune("™®©´", r):
		case unicode.Is(unicode.No, r): // 10² must not become 102.
			visible.WriteString(" " + string(r) + " ")
		default:
			visible.WriteRune(r)
		}
	}
	var plain strings.Builder
	var base rune
	for _, r := range norm.NFKD.String(cases.Fold().String(norm.NFKC.String(visible.String()))) {
		if !unicode.IsMark(r) {
			base = r
		} else if unicode.In(base, unicode.Latin, unicode.Greek) {
			continue
		}
		plain.WriteRune(r)
	}
	return []rune(plainLetters.Replace(norm.NFC.String(plain.String())))
}

func isHan(r rune) bool    { return r >= 0x2E80 && unicode.Is(unicode.Han, r) }
func isLetter(r rune) bool { return (unicode.IsLetter(r) || unicode.IsMark(r)) && !isHan(r) }

// splitWords returns the words, numbers, Chinese characters and symbols of a folded text.
func splitWords(text []rune) (words []string) {
	at := func(i int) rune {
		if i < 0 || i >= len(text) {
			return ' '
		}
		return text[i]
	}
	for start, end := 0, 0; start < len(text); start = end {
		r := text[start]
		end = start + 1
		switch {
		case isLetter(r):
			for isLetter(at(end)) {
				end++
			}
			word := []rune{r}
			for single := end == start+1; single && at(end) == '.' && isLetter(at(end+1)) && !isLetter(at(end+2)); end += 2 {
				word = append(word, text[end+1]) // I.B.M. is IBM.
			}
			if len(word) > 1 {
				words = append(words, string(word))
				continue
			}
		case unicode.IsDigit(r) || (r == '-' || r == '.') && at(start-1) == ' ' && unicode.IsDigit(at(end)):
			for unicode.IsDigit(at(end)) || unicode.IsPunct(at(end)) && unicode.IsDigit(at(end+1)) {
				end++
			}
		case isHan(r) || unicode.IsSymbol(r) || unicode.IsNumber(r) || r == '%':
		case strings.ContainsRune("#-*", r) && isLetter(at(start-1)) && at(end) == ' ': // C# is not C, and A- is not A.
		default:
			continue
		}
		words = append(words, string(text[start:end]))
	}
	return words
}

// legalForms are endings of a key that have a short form with no other meaning.
var legalForms = [][2]string{{" corporation", " corp"}, {" incorporated", " inc"}, {" limited", " ltd"},
	{" 有 限 责 任 公 司", " 有 限 公 司"}}

func shortenLegalForm(key string) string {
	for _, form := range legalForms {
		if name, ok := strings.CutSuffix(key, form[0]); ok {
			return name + form[1]
		}
	}
	return key
}
