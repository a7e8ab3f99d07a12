package typed

import (
	"cmp"
	"strconv"
	"strings"
)

// digitsMax is the number of digits that a float64 holds. A longer whole number is an identifier.
const digitsMax = 15

var (
	currencies = table("$|USD|US$|美元|dollars", "€|EUR|euro|euros|欧元", "£|GBP|英镑", "¥|元|RMB|CNY|CN¥|人民币|块",
		"JPY|円|日元|JP¥", "₹|INR|Rs|Rs.", "₩|KRW|원", "₽|RUB|руб|руб.", "R$|BRL", "HK$|HKD|港元|港币", "NT$|TWD", "C$|CA$|CAD",
		"A$|AU$|AUD", "S$|SGD", "NZ$|NZD", "MX$|MXN", "CHF|Fr.", "kr|kr.", "SEK", "NOK", "DKK", "zł|PLN", "Kč|CZK", "Ft|HUF", "₺|TL",
		"₫|VND", "฿|THB", "₪|ILS", "₱", "₦|NGN", "ZAR", "AED", "SAR", "Rp|IDR", "RM|MYR")

	// Units other than currencies can only follow a number.
	otherUnits = table(Percent, "kg|公斤|千克", "g|克", "t|吨", "lb|lbs", "km|公里", "cm", "mm", "ml", "kWh", "h|hours|小时", "min|分钟",
		"days|天", "pcs|件|个|台|units", "人", "次")

	// A word that is the start of another one follows that one.
	multipliers = []struct {
		word       string
		power      int
		afterMoney bool // 5m can also be metres.
	}{
		{"万亿", 12, false}, {"千万", 7, false}, {"百万", 6, false}, {"亿", 8, false}, {"億", 8, false}, {"万", 4, false}, {"萬", 4, false},
		{"千", 3, false}, {"million", 6, false}, {"billion", 9, false}, {"mio.", 6, false}, {"mio", 6, false}, {"k", 3, false},
		{"m", 6, true}, {"bn", 9, true}, {"b", 9, true},
	}
)

// numeral is a number as it is written. Its value can depend on the decimal separator.
type numeral struct {
	digits   string // with their separators
	power    int    // of ten
	negative bool
	unit     string
}

// parseNumeral splits a folded text into the sign, the digits and the unit.
func parseNumeral(text string) (n numeral, ok bool) {
	first, last := strings.IndexFunc(text, isDigit), strings.LastIndexFunc(text, isDigit)
	if first < 0 { // The accounting format of Excel shows 0 as "$ -" or "- €".
		symbol := strings.Trim(text, "-— ")
		return numeral{digits: "0", unit: currencies[symbol]}, currencies[symbol] != "" && strings.ContainsAny(text, "-—")
	}
	if first > 0 && text[first-1] == '.' && (first == 1 || !isLetter(rune(text[first-2]))) {
		first--
	}
	before, after := text[:first], text[last+1:]
	n.digits = text[first : last+1]
	if digits, power, found := strings.Cut(n.digits, "e"); found {
		var err error // 12E3 is more often a code than a number.
		if n.power, err = strconv.Atoi(power); err != nil || !strings.ContainsAny(n.digits, ".,+-") || len(power) > 4 {
			return n, false
		}
		n.digits = digits
	}
	if before == "" && after == "" {
		return n, true
	}
	before, after, n.negative = cutSign(before, after)
	if n.unit = currencies[before]; before != "" && n.unit == "" {
		return n, false
	}
	if unitOf(after) == "" {
		for _, m := range multipliers {
			if rest, found := strings.CutPrefix(after, m.word); found && (!m.afterMoney || n.unit != "") {
				after, n.power = strings.TrimSpace(rest), n.power+m.power
				break
			}
		}
	}
	if after != "" {
		n.unit = unitOf(after)
	}
	return n, after == "" || n.unit != ""
}

func unitOf(word string) string { return cmp.Or(currencies[word], otherUnits[word]) }

// cutSign removes the sign from the texts around the digits: -$5, $-5, 5-, ($5) and (5) €.
func cutSign(before, after string) (_, _ string, negative bool) {
	after = strings.TrimPrefix(strings.TrimPrefix(after, ",-"), ".-") // 12,- is a whole amount.
	switch {
	case strings.Contains(before, "(") && strings.Contains(after, ")"):
		before, after, negative = strings.Replace(before, "(", "", 1), strings.Replace(after, ")", "", 1), true
	case strings.Contains(before, "-"):
		before, negative = strings.Replace(before, "-", "", 1), true
	case strings.HasPrefix(after, "-"):
		after, negative = after[1:], true
	default:
		before = strings.Replace(before, "+", "", 1)
	}
	return strings.TrimSpace(before), strings.TrimSpace(after), negative
}

// isCode tells whether the digits would lose something as a number, like 007.
func (n numeral) isCode() bool {
	return allDigits(n.digits) && n.unit == "" && (len(n.digits) > digitsMax || len(n.digits) > 1 && n.digits[0] == '0')
}

// fits tells whether the digits are valid with this decimal separator.
func (n numeral) fits(decimal byte) bool {
	whole, fraction, _ := strings.Cut(n.digits, string(decimal))
	at := strings.IndexAny(whole, "., '")
	if !allDigits(fraction) || at < 0 {
		return allDigits(fraction) && allDigits(whole)
	}
	if at == 0 || at > 3 || whole[0] == '0' || !allDigits(whole[:at]) {
		return false
	}
	separator, size := whole[at:at+1], 0
	for group := range strings.SplitSeq(whole[at+1:], separator) {
		// India writes 12,34,567.
		if size = len(group); !allDigits(group) || size != 3 && (size != 2 || separator != ",") {
			return false
		}
	}
	return size == 3
}

// separators tells with which decimal separators the digits are valid. Both are false if the
// separator makes no difference.
func (n numeral) separators() (point, comma bool) {
	if !strings.ContainsAny(n.digits, ".,") {
		return false, false
	}
	return n.fits('.'), n.fits(',')
}

// value returns the number and its decimal places. It uses the preferred decimal separator if the
// digits are valid with it, and otherwise the other one.
func (n numeral) value(decimal byte) (v float64, places int, ok bool) {
	if !n.fits(decimal) {
		if decimal = '.' + ',' - decimal; !n.fits(decimal) {
			return 0, 0, false
		}
	}
	plain := make([]byte, 0, shortMax+8)
	for i := range len(n.digits) {
		if c := n.digits[i]; c == decimal {
			plain, places = append(plain, '.'), len(n.digits)-i-1
		} else if isDigit(rune(c)) {
			plain = append(plain, c)
		}
	}
	if n.power != 0 {
		plain = strconv.AppendInt(append(plain, 'e'), int64(n.power), 10)
	}
	v, err := strconv.ParseFloat(string(plain), 64)
	if n.negative && v != 0 {
		v = -v
	}
	return v, max(places-n.power, 0), err == nil
}

func isDigit(r rune) bool  { return r >= '0' && r <= '9' }
func isLetter(r rune) bool { return r >= 'a' && r <= 'z' }

func allDigits(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return !isDigit(r) })
}
