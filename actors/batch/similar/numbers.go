package similar

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// numberWords are the words that count as numbers. I, V and X are more often letters.
var numberWords = func() map[string]string {
	words := map[string]string{}
	for _, list := range []string{"one two three four five six seven eight nine ten eleven twelve",
		"first second third fourth fifth sixth seventh eighth ninth tenth eleventh twelfth", "_ ii iii iv _ vi vii viii ix"} {
		for i, word := range strings.Fields(list) {
			words[word] = strconv.Itoa(i + 1)
		}
	}
	delete(words, "_")
	return words
}()

var (
	thousands = regexp.MustCompile(`^-?\d{1,3}(,\d{3})+(\.\d+)?$`)
	decimal   = regexp.MustCompile(`^-?\pN*[.,]\pN+$|^-\pN+$`)
)

// numbersOf returns the numbers in a key, in the form that numbersConflict takes: separated by
// spaces, cell by cell. Among several cells, a cell without a word is left out. It can be an id or
// an amount, in which two tables may differ.
func numbersOf(key string) string {
	cells := strings.Split(key, cellSeparator)
	for i, cell := range cells {
		if cells[i] = ""; len(cells) == 1 || hasWord(cell) {
			cells[i] = strings.Join(cellNumbers(strings.Fields(cell)), " ")
		}
	}
	return strings.TrimRight(strings.Join(cells, cellSeparator), cellSeparator)
}

func hasWord(cell string) bool {
	return slices.ContainsFunc(strings.Fields(cell), func(word string) bool { return unicode.IsLetter(firstRune(word)) && len(word) > 1 })
}

func firstRune(word string) rune {
	r, _ := utf8.DecodeRuneInString(word)
	return r
}

func cellNumbers(words []string) (numbers []string) {
	for len(words) > 0 {
		if value, length := chineseNumber(words); length > 0 {
			numbers, words = append(numbers, strconv.Itoa(value)), words[length:]
			continue
		}
		word := words[0]
		if words = words[1:]; numberWords[word] != "" {
			word = numberWords[word]
		}
		if !strings.ContainsFunc(word, unicode.IsDigit) {
			continue
		}
		if thousands.MatchString(word) {
			word = strings.ReplaceAll(word, ",", "")
		}
		if decimal.MatchString(word) {
			if word = strings.ReplaceAll(word, ",", "."); strings.Contains(word, ".") {
				word = strings.TrimSuffix(strings.TrimRight(word, "0"), ".")
			}
			numbers = append(numbers, withoutZeros(word))
			continue
		}
		for _, digits := range strings.FieldsFunc(word, unicode.IsPunct) {
			numbers = append(numbers, withoutZeros(digits))
		}
	}
	return numbers
}

func withoutZeros(number string) string {
	if number = strings.TrimLeft(number, "0"); number == "" {
		return "0"
	}
	return number
}

var chineseNumerals = map[string]int{"〇": 0, "零": 0, "一": 1, "二": 2, "三": 3, "四": 4, "五": 5, "六": 6, "七": 7, "八": 8, "九": 9,
	"十": 10, "百": 100}

// chineseNumber reads a number such as 二十一 or 三〇一 from the first words, and says how many it has.
func chineseNumber(words []string) (value, length int) {
	digits := 0
	for _, word := range words[:min(len(words), 9)] {
		n, ok := chineseNumerals[word]
		if !ok || n == 100 && length == 0 { // 百 alone begins many names.
			break
		}
		if length++; n >= 10 {
			value, digits = value+max(digits, 1)*n, 0
		} else {
			digits = 10*digits + n
		}
	}
	return value + digits, length
}

// phoneDigitsMin is the length from which the same digits in other groups can be the same number.
const phoneDigitsMin = 7

// numbersConflict reports whether two values differ in a number. They do not if one of them only
// lacks some numbers of the other.
func numbersConflict(a, b string) bool {
	for a != "" && b != "" && a != b {
		var x, y string
		x, a, _ = strings.Cut(a, cellSeparator)
		y, b, _ = strings.Cut(b, cellSeparator)
		if !containsInOrder(x, y) && !containsInOrder(y, x) && !samePhone(x, y) {
			return true
		}
	}
	return false
}

func containsInOrder(all, some string) bool {
	for all != "" && some != "" {
		var number string
		number, all, _ = strings.Cut(all, " ")
		if wanted, rest, _ := strings.Cut(some, " "); wanted == number {
			some = rest
		}
	}
	return some == ""
}

func samePhone(a, b string) bool {
	return len(a) >= phoneDigitsMin && len(b) >= phoneDigitsMin && strings.ReplaceAll(a, " ", "") == strings.ReplaceAll(b, " ", "")
}
