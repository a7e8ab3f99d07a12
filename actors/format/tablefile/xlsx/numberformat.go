package xlsx

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

type formatKind uint8

const (
	plainNumber formatKind = iota
	digitMask              // 00000 or 000-0000
	date
	dateAndTime
	timeOfDay
	duration
)

// numberFormat is the part of a cell's number format that changes what the number means.
type numberFormat struct {
	kind           formatKind
	percent        bool
	milliseconds   bool
	prefix, suffix string   // currency or unit
	positiveOnly   bool     // other numbers have another prefix or suffix, as in 0" CR";0" DR"
	mask           []string // "0" and "#" are digits; any other element is a quote and a literal
	blank          [4]bool  // see blankSections
}

// builtinFormat returns a format that workbooks use without defining it.
func builtinFormat(id int) numberFormat {
	switch {
	case id == 9, id == 10, id == 67, id == 68:
		return numberFormat{percent: true, suffix: "%"}
	case id == 22, id == 77:
		return numberFormat{kind: dateAndTime}
	case id == 46, id == 79:
		return numberFormat{kind: duration}
	case id == 47, id == 80:
		return numberFormat{kind: timeOfDay, milliseconds: true}
	// 34, 35, 55 and 56 are times in Chinese Excel, and dates in Japanese and Korean Excel. The
	// kind timeOfDay covers both, because it includes the date of a large value.
	case id >= 18 && id <= 21, id >= 32 && id <= 35, id == 45, id == 55, id == 56, id == 75, id == 76, id == 78:
		return numberFormat{kind: timeOfDay}
	case id >= 14 && id <= 17, id >= 27 && id <= 36, id >= 50 && id <= 58, id >= 71 && id <= 81:
		return numberFormat{kind: date}
	}
	return numberFormat{}
}

const formatCodeMax = 1024 // bytes; Excel allows 255 characters

var (
	formatToken = regexp.MustCompile(`(?is)"[^"]*"|\[[^\]]*\]|[\\_*].|general|standard|am/pm|a/p|e[+-]|.`)
	elapsedTime = regexp.MustCompile(`(?i)^\[(h+|m+|s+)\]$`)
)

// parseFormat interprets a format code. Its first section, for positive numbers, decides the kind.
func parseFormat(code string) numberFormat {
	if len(code) > formatCodeMax {
		return numberFormat{}
	}
	tokens := formatToken.FindAllString(code, -1)
	f, rest := parseSection(tokens)
	f.blank = blankSections(tokens)
	if len(rest) > 0 {
		negative, _ := parseSection(rest)
		f.positiveOnly = !strings.Contains(negative.prefix+negative.suffix, strings.TrimSpace(f.prefix)) ||
			!strings.Contains(negative.prefix+negative.suffix, strings.TrimSpace(f.suffix))
	}
	return f
}

// parseSection interprets the tokens before the first ";", and returns those after it.
func parseSection(tokens []string) (f numberFormat, rest []string) {
	if end := slices.Index(tokens, ";"); end >= 0 {
		tokens, rest = tokens[:end], tokens[end+1:]
	}
	var symbols string // the tokens that are not literal, in lower case
	var parts []string // as numberFormat.mask
	elapsed, conditional := false, false
	for _, token := range tokens {
		switch lower := strings.ToLower(token); {
		case elapsedTime.MatchString(token):
			elapsed, symbols = true, symbols+lower[1:2]
		case strings.HasPrefix(token, "[$"):
			currency, _, _ := strings.Cut(token[2:len(token)-1], "-")
			parts = append(parts, `"`+currency)
		case token[0] == '[':
			conditional = conditional || strings.ContainsAny(token, "<=>")
		case token[0] == '"':
			parts = append(parts, `"`+strings.Trim(token, `"`))
		case token[0] == '\\':
			parts = append(parts, `"`+token[1:])
		case token[0] == '_', token[0] == '*', lower == "am/pm", lower == "a/p":
		case lower == "general", lower == "standard", token == "#", token == "?":
			symbols, parts = symbols+"#", append(parts, "#")
		case token == "0":
			symbols, parts = symbols+"0", append(parts, "0")
		case token == ".", token == ",":
			symbols += token
		default:
			symbols, parts = symbols+lower, append(parts, `"`+token)
		}
	}
	if f, ok := timeFormat(symbols, elapsed); ok {
		return f, rest
	}
	if conditional {
		return numberFormat{}, rest
	}
	return unitFormat(symbols, parts), rest
}

var secondFraction = regexp.MustCompile(`s[.,]0+`)

func timeFormat(symbols string, elapsed bool) (numberFormat, bool) {
	whole := secondFraction.ReplaceAllString(symbols, "s")
	f := numberFormat{milliseconds: whole != symbols}
	hasTime := strings.ContainsAny(whole, "hs")
	hasDate := strings.ContainsAny(whole, "yde") || strings.Contains(whole, "aaa") || !hasTime && strings.Contains(whole, "m")
	switch {
	case elapsed:
		f.kind = duration
	case strings.ContainsAny(whole, "0#"):
	case hasDate && hasTime:
		f.kind = dateAndTime
	case hasDate:
		f.kind = date
	case hasTime:
		f.kind = timeOfDay
	}
	return f, f.kind != plainNumber
}

// rescaled matches formats whose unit does not apply to the stored number: numbers that are
// displayed in thousands, with an exponent, or as a fraction.
var rescaled = regexp.MustCompile(`[0#],+($|[^0#,])|e[+-]|[0#]/[#1-9]|%.*%`)

// grouped matches the digits of a format such as "# ##0.00", in which spaces group the thousands.
var grouped = regexp.MustCompile(`^ *#[# ]*0($|[. ])`)

func unitFormat(symbols string, parts []string) numberFormat {
	isDigit := func(part string) bool { return part[0] != '"' }
	first, last := slices.IndexFunc(parts, isDigit), len(parts)-1
	if first < 0 || rescaled.MatchString(symbols) {
		return numberFormat{}
	}
	for !isDigit(parts[last]) {
		last--
	}
	literal := func(parts []string) (text string) {
		for _, part := range parts {
			text += part[1:]
		}
		return text
	}
	f := numberFormat{percent: strings.Contains(symbols, "%")}
	between := literal(parts[first : last+1])
	separated := between != "" && (strings.TrimSpace(between) != "" || !grouped.MatchString(symbols))
	switch {
	case !strings.ContainsAny(symbols, ".,%") && (separated || strings.Count(symbols, "0") > 1):
		f.kind, f.mask = digitMask, parts
	case !separated || f.percent:
		f.prefix, f.suffix = strings.TrimLeft(literal(parts[:first]), " +-"), strings.TrimRight(literal(parts[last+1:]), " ")
	}
	return f
}

// text returns what a stored number means. A value that is no number is returned unchanged.
func (f *numberFormat) text(stored string, date1904 bool) string {
	digits, negative := strings.CutPrefix(stored, "-")
	prefix, suffix := f.prefix, f.suffix
	if f.positiveOnly && (negative || digits == "0") {
		if prefix, suffix = "", ""; f.percent {
			suffix = "%"
		}
	}
	if negative && digits != "0" {
		prefix = "-" + prefix
	}
	integer := digits != "" && strings.Trim(digits, "0123456789") == ""
	if f.kind == digitMask && integer && !negative {
		return fillMask(f.mask, stored)
	}
	if f.kind == plainNumber && integer && !f.percent { // an identifier can exceed 15 digits
		return prefix + digits + suffix
	}
	n, err := strconv.ParseFloat(stored, 64)
	if err != nil || math.IsNaN(n) || math.IsInf(n*100, 0) {
		return stored
	}
	if f.kind >= date {
		if text, ok := f.timeText(n, date1904); ok {
			return text
		}
	}
	if f.kind == digitMask && n >= 0 && n < 1e15 && n == math.Trunc(n) {
		return fillMask(f.mask, decimal(math.Abs(n)))
	}
	if f.percent {
		n *= 100
	}
	return prefix + decimal(math.Abs(n)) + suffix
}

// decimal returns n >= 0 with the 15 significant digits that spreadsheet programs show at most.
func decimal(n float64) string {
	if n != 0 && (n < 1e-9 || n >= 1e21) {
		return strconv.FormatFloat(n, 'g', DigitsMax, 64)
	}
	text := strconv.FormatFloat(n, 'f', -1, 64)
	if len(text) <= DigitsMax {
		return text
	}
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(n, 'e', DigitsMax-1, 64), 64) // it is a number
	return strconv.FormatFloat(rounded, 'f', -1, 64)
}

// fillMask puts digits into a mask from the right. The first position takes all remaining digits.
func fillMask(mask []string, digits string) string {
	first := slices.IndexFunc(mask, func(part string) bool { return part[0] != '"' })
	out := make([]string, len(mask))
	for i, part := range slices.Backward(mask) {
		switch {
		case part[0] == '"':
			out[i] = part[1:]
		case digits == "":
			out[i] = strings.Trim(part, "#")
		case i == first:
			out[i] = digits
		default:
			out[i], digits = digits[len(digits)-1:], digits[:len(digits)-1]
		}
	}
	return strings.TrimSpace(strings.Join(out, ""))
}

const dayMilliseconds = 24 * 60 * 60 * 1000

// timeText returns a number of days in ISO 8601. It fails outside the years 1 to 9999.
func (f *numberFormat) timeText(days float64, date1904 bool) (string, bool) {
	if math.Abs(days) > 1e7 {
		return "", false
	}
	ms := int64(math.Round(days*dayMilliseconds/1000)) * 1000
	if f.milliseconds {
		ms = int64(math.Round(days * dayMilliseconds))
	}
	day := ms / dayMilliseconds
	// A time within a year of the epoch is a sum or a difference of times, not a date in 1900.
	if f.kind == duration || f.kind == timeOfDay && (ms < 0 || day > 0 && day <= 365) {
		return durationText(ms), true
	}
	epoch := time.Date(1899, 12, 30, 0, 0, 0, 0, time.UTC)
	if date1904 {
		epoch = time.Date(1904, 1, 1, 0, 0, 0, 0, time.UTC)
	} else if day > 0 && day < 60 {
		epoch = epoch.AddDate(0, 0, 1)
	}
	t := time.UnixMilli(epoch.UnixMilli() + ms).UTC()
	calendar, clock := t.Format(time.DateOnly), t.Format("15:04:05.999")
	if day == 60 && !date1904 { // Excel counts a day that did not exist.
		calendar = "1900-02-29"
	}
	switch {
	case t.Year() < 1 || t.Year() > 9999:
		return "", false
	case day == 0 && ms >= 0 && (f.kind == timeOfDay || !date1904):
		return clock, true
	case ms%dayMilliseconds == 0 && f.kind != dateAndTime:
		return calendar, true
	}
	return calendar + "T" + clock, true
}

func durationText(ms int64) string {
	if ms < 0 {
		return "-" + durationText(-ms)
	}
	return fmt.Sprintf("PT%dH%dM%sS", ms/3600_000, ms/60_000%60, decimal(float64(ms%60_000)/1000))
}
