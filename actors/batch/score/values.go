package score

import (
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Kind says how two values are compared.
type Kind string

// The kinds of columns.
const (
	Choice  Kind = "choice"
	Boolean Kind = "boolean"
	Number  Kind = "number"
	Date    Kind = "date"
	Text    Kind = "text"
)

// Tolerance is how far a number may be from the known one.
type Tolerance struct {
	Amount   float64
	Relative bool // Amount is a share of the known number.
}

// ParseTolerance reads a text like "0.5" or "2%". An empty text is no tolerance.
func ParseTolerance(text string) (t Tolerance, err error) {
	if text == "" {
		return t, nil
	}
	digits, relative := strings.CutSuffix(strings.TrimSpace(text), "%")
	amount, err := strconv.ParseFloat(strings.TrimSpace(digits), 64)
	if err != nil || amount < 0 || math.IsNaN(amount) || math.IsInf(amount, 0) {
		return t, fault.New(fault.Invalid, "score.tolerance", "tolerance", "is %.40q", text).
			WithRemedy("use a number like 0.5, or a percentage like 2%%")
	}
	if relative {
		amount /= 100
	}
	return Tolerance{amount, relative}, nil
}

func (t Tolerance) allows(known, answer float64) bool {
	limit := t.Amount
	if t.Relative {
		limit *= math.Abs(known)
	}
	return limit > 0 && math.Abs(answer-known) <= limit*(1+1e-9) // In binary, 1.1 - 1 is above 0.1.
}

// value is a cell in the form in which it is compared.
type value struct {
	key    string  // is the same for equal values
	number float64 // of a number; the days of a date
}

var booleans = map[string]string{"true": "true", "yes": "true", "y": "true", "t": "true", "1": "true",
	"false": "false", "no": "false", "n": "false", "f": "false", "0": "false"}

// read reports false if the text is no value of the kind.
func (k Kind) read(text string) (v value, ok bool) {
	switch text = folded(text); k {
	case Boolean:
		v.key, ok = booleans[text]
		return v, ok
	case Number:
		return readNumber(text)
	case Date:
		return readDate(text)
	case Text:
		if bare := strings.Trim(strings.TrimRight(strings.Trim(text, quotes), ".。 "), quotes); bare != "" {
			text = bare
		}
		if decimal.MatchString(text) { // 12.50 equals 12.5, but 007 may be a code.
			text = strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
		}
	}
	return value{key: text}, true
}

const quotes = "\"'`*“”‘’ "

// folded removes differences of letter case, white space and Unicode forms.
func folded(text string) string {
	return strings.Join(strings.Fields(cases.Fold().String(norm.NFKC.String(text))), " ")
}

var (
	decimal      = regexp.MustCompile(`^-?\d+\.\d+$`)
	integer      = regexp.MustCompile(`^-?[1-9]\d*$`)
	plainNumber  = regexp.MustCompile(`^[-+]?(\d+\.?\d*|\.\d+)(e[-+]?\d+)?$`)
	commaGroups  = regexp.MustCompile(`^[-+]?[1-9]\d{0,2}(,\d{3})+(\.\d+)?$`)
	decimalComma = regexp.MustCompile(`^[-+]?(\d+|[1-9]\d{0,2}(\.\d{3})+),\d+$`)
)

// readNumber ignores currency symbols, a percent sign and separators of thousands.
func readNumber(text string) (value, bool) {
	text = strings.Map(func(r rune) rune {
		if unicode.Is(unicode.Sc, r) || strings.ContainsRune(" '’%", r) {
			return -1
		}
		return r
	}, strings.ReplaceAll(text, "−", "-"))
	if commaGroups.MatchString(text) {
		text = strings.ReplaceAll(text, ",", "")
	} else if decimalComma.MatchString(text) {
		text = strings.NewReplacer(".", "", ",", ".").Replace(text)
	}
	n, err := strconv.ParseFloat(text, 64)
	switch {
	case err != nil || !plainNumber.MatchString(text):
		return value{}, false
	case n == 0:
		return value{key: "0"}, true
	case integer.MatchString(text): // It may have more digits than a float64.
		return value{text, n}, true
	}
	return value{strconv.FormatFloat(n, 'f', -1, 64), n}, true
}

var (
	timeOfDay   = regexp.MustCompile(`[t ]\d{1,2}:\d\d.*$`)
	dateLayouts = []string{"2006-1-2", "2006/1/2", "2006.1.2", "20060102", "2006年1月2日", "2.1.2006", "2/1/2006", "1/2/2006",
		"2-1-2006", "1-2-2006", "2 January 2006", "2 Jan 2006", "2-Jan-2006", "January 2, 2006", "Jan 2, 2006"}
)

// readDate ignores a time of day. It refuses a text like 3/4/2024, which has two meanings.
func readDate(text string) (v value, ok bool) {
	text = timeOfDay.ReplaceAllString(text, "")
	for _, layout := range dateLayouts {
		t, err := time.Parse(layout, text)
		if err != nil {
			continue
		}
		if ok && v.key != t.Format(time.DateOnly) {
			return value{}, false
		}
		v, ok = value{t.Format(time.DateOnly), float64(t.Unix()) / (24 * 60 * 60)}, true
	}
	return v, ok
}

// overlap returns the F1 score of the words of two folded texts.
func overlap(known, answer string) float64 {
	if known == answer {
		return 1
	}
	a, b := words(known), words(answer)
	left, common := map[string]int{}, 0
	for _, w := range a {
		left[w]++
	}
	for _, w := range b {
		if left[w]--; left[w] >= 0 {
			common++
		}
	}
	return ratio(2*common, len(a)+len(b))
}

// word matches a character of a script without spaces, or else a run of letters and digits.
var word = regexp.MustCompile(`[\p{Han}\p{Hiragana}\p{Katakana}]|[^\p{Han}\p{Hiragana}\p{Katakana}\p{P}\p{S}\p{Z}\p{C}]+`)

func words(text string) []string { return word.FindAllString(text, -1) }
