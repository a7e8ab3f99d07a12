package typed

import (
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// The orders of day, month and year.
const (
	dmy = "dmy"
	mdy = "mdy"
	ymd = "ymd"
)

var (
	monthNames = table("1|jan|january|januar|jän|janv|janvier|ene|enero", "2|feb|february|februar|févr|février|febrero",
		"3|mar|march|mär|märz|mrz|mars|marzo", "4|apr|april|avr|avril|abr|abril", "5|may|mai|mayo", "6|jun|june|juni|juin|junio",
		"7|jul|july|juli|juil|juillet|julio", "8|aug|august|août|ago|agosto", "9|sep|sept|september|septembre|septiembre",
		"10|oct|october|okt|oktober|octobre|octubre", "11|nov|november|novembre|noviembre",
		"12|dec|december|dez|dezember|déc|décembre|dic|diciembre")
	fillerWords = set("st|nd|rd|th|of|de|at|er|日|号|mon|tue|tues|wed|thu|thur|thurs|fri|sat|sun|" +
		"monday|tuesday|wednesday|thursday|friday|saturday|sunday")
	chineseQuarters = strings.NewReplacer("第", "", "一季度", "q1", "二季度", "q2", "三季度", "q3", "四季度", "q4",
		"1季度", "q1", "2季度", "q2", "3季度", "q3", "4季度", "q4")
	zoneNames = set("|z|utc|gmt|cet|cest|est|edt|cst|cdt|mst|mdt|pst|pdt|bst|jst|ist|uhr")
)

// writtenDate is a date as it is written. Its value can depend on the order of its parts.
type writtenDate struct {
	parts     [3]int
	order     string // of parts; empty if the text does not tell it
	yearFirst bool   // Without an order, the first part can also be the year.
	dotted    bool
	precision string // empty for a day
	clock     time.Duration
}

// parseDate reads a folded text.
func parseDate(text string, hint nameHint) (d writtenDate, ok bool) {
	if text, d.clock, ok = cutClock(text); !ok {
		return d, false
	}
	if allDigits(text) && (len(text) == 8 || len(text) == 6 && hint.period) && (text[:2] == "19" || text[:2] == "20") {
		text = strings.TrimSuffix(text[:4]+"-"+text[4:6]+"-"+text[6:], "-")
	}
	shape, n, sizes := shapeOf(text)
	set := func(order, precision string, a, b, c int) (writtenDate, bool) {
		d.order, d.precision, d.parts = order, precision, [3]int{a, b, c}
		return d, true
	}
	switch shape {
	case "Y-n-n", "Y/n/n", "Y.n.n", "Y.n.n.", "Y年n月n", "n年n月n", "YMn":
		return set(ymd, "", n[0], n[1], n[2])
	case "n-n-Y", "n/n/Y", "n.n.Y", "n-n-n", "n/n/n", "n.n.n":
		d.parts, d.dotted, d.yearFirst = n, shape[1] == '.', sizes[0] == 2 && sizes[2] == 2
		return d, sizes[2] > 1
	case "nMY", "nMn":
		return set(dmy, "", n[0], n[1], n[2])
	case "MnY", "Mnn":
		return set(mdy, "", n[0], n[1], n[2])
	case "Y-n", "Y/n", "Y.n", "Y年n月", "Y年n月份", "YM", "Ymn":
		return set(ymd, Month, n[0], n[1], 1)
	case "n-Y", "n/Y", "n.Y", "MY":
		return set(ymd, Month, n[1], n[0], 1)
	case "Mn": // Excel shows a month as Mar-25. Mar 25 is a day without a year.
		d, _ = set(ymd, Month, n[1], n[0], 1)
		return d, sizes[1] == 2 && strings.ContainsAny(text, "-'")
	case "Yqn", "Y年qn":
		return set(ymd, Quarter, n[0], 3*n[1]-2, 1)
	case "qnY", "nqY":
		return set(ymd, Quarter, n[1], 3*n[0]-2, 1)
	case "Y年", "Y年度":
		return set(ymd, Year, n[0], 1, 1)
	}
	return d, false
}

// shapeOf returns the form of a date, and its numbers with their lengths. In the form, Y is a year
// of four digits, n a number of one or two, and M the name of a month. Separators are kept only in
// a form without names. The form is empty for a text that can be no date.
func shapeOf(text string) (shape string, numbers, sizes [3]int) {
	if strings.Contains(text, "季度") {
		text = chineseQuarters.Replace(text)
	}
	form, count := make([]byte, 0, 16), 0
	for text != "" {
		r, size := utf8.DecodeRuneInString(text)
		for _, class := range []func(rune) bool{isDigit, unicode.IsLetter} {
			if class(r) {
				size = len(text) - len(strings.TrimLeftFunc(text, class))
			}
		}
		token, number := text[:size], ""
		switch text = text[size:]; {
		case isDigit(r) && size == 4 && token >= "1800" && token < "2200":
			form, number = append(form, 'Y'), token
		case isDigit(r) && size <= 2:
			form, number = append(form, 'n'), token
		case isDigit(r):
			return "", numbers, sizes
		case r == ' ' || r == ',' || r == '\'':
		case size > 1 && monthNames[token] != "":
			form, number = append(form, 'M'), monthNames[token]
		case size == 1 || !fillerWords[token]:
			form = append(form, token...)
		}
		if number != "" {
			if count == len(numbers) {
				return "", numbers, sizes
			}
			numbers[count], _ = strconv.Atoi(number) // It has only digits.
			sizes[count] = len(number)
			count++
		}
	}
	if shape = string(form); strings.ContainsAny(shape, "Mq") {
		shape = strings.Join(strings.FieldsFunc(shape, func(r rune) bool { return r == '-' || r == '.' || r == '/' }), "")
	}
	return shape, numbers, sizes
}

// cutClock removes the time of day and the time zone from the end of a date.
func cutClock(text string) (date string, clock time.Duration, ok bool) {
	colon := strings.IndexByte(text, ':')
	if colon < 0 {
		return text, 0, true
	}
	date = strings.TrimRightFunc(text[:colon], isDigit)
	rest := strings.TrimLeft(text[colon:], "0123456789:.")
	parts := strings.Split(text[len(date):len(text)-len(rest)], ":")
	if len(parts) > 3 {
		return "", 0, false
	}
	for i, part := range parts {
		v, err := strconv.ParseFloat(part, 64)
		if err != nil || v > [...]float64{23, 59, 60}[i] {
			return "", 0, false
		}
		clock += time.Duration(v*1e6+0.5) * time.Microsecond * [...]time.Duration{3600, 60, 1}[i]
	}
	date, rest = strings.TrimSpace(date), strings.TrimSpace(rest)
	for i, words := range [][2]string{{"am", "上午"}, {"pm", "下午"}} {
		if strings.HasPrefix(rest, words[0]) || strings.HasSuffix(date, words[1]) {
			clock = clock%(12*time.Hour) + time.Duration(i)*12*time.Hour
			date, rest = strings.TrimSuffix(date, words[1]), strings.TrimPrefix(rest, words[0])
		}
	}
	if n := len(date); n > 1 && date[n-1] == 't' && isDigit(rune(date[n-2])) {
		date = date[:n-1]
	}
	return strings.TrimSpace(date), clock, zoneNames[strings.Trim(rest, " +-:0123456789")]
}

// time returns the date if it is valid. The order is used only if the text does not tell it.
func (d writtenDate) time(order string) (time.Time, bool) {
	if d.order != "" {
		order = d.order
	} else if order == ymd && !d.yearFirst {
		return time.Time{}, false
	}
	part := func(letter byte) int { return d.parts[strings.IndexByte(order, letter)] }
	year, month, day := part('y'), time.Month(part('m')), part('d')
	if year < 69 { // as in POSIX
		year += 2000
	} else if year < 100 {
		year += 1900
	}
	t := time.Date(year, month, day, 0, 0, 0, 0, time.UTC)
	_, validMonth, validDay := t.Date()
	return t.Add(d.clock), validMonth == month && validDay == day
}

// parseSerial reads a day from 1982 to 2064 as Excel stores it.
func parseSerial(text string) (writtenDate, bool) {
	days, err := strconv.ParseFloat(strings.Replace(text, ",", ".", 1), 64)
	if err != nil || !(days >= 30000 && days < 60000) {
		return writtenDate{}, false
	}
	t := time.Date(1899, 12, 30, 0, 0, 0, 0, time.UTC).Add(time.Duration(days*86400+0.5) * time.Second)
	return writtenDate{parts: [3]int{t.Year(), int(t.Month()), t.Day()}, order: ymd, clock: t.Sub(t.Truncate(24 * time.Hour))}, true
}
