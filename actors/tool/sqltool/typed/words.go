package typed

import (
	"slices"
	"strings"
	"unicode"
)

const shortMax = 60 // bytes of a cell that can be a number, a date or a label

// set makes a set of words that are separated by |.
func set(words string) map[string]bool {
	all := map[string]bool{}
	for word := range strings.SplitSeq(words, "|") {
		all[word] = true
	}
	return all
}

// table makes a map from each word of a line to the first word of that line.
func table(lines ...string) map[string]string {
	all := map[string]string{}
	for _, line := range lines {
		first, _, _ := strings.Cut(line, "|")
		for word := range strings.SplitSeq(line, "|") {
			all[strings.ToLower(word)] = first
		}
	}
	return all
}

// fold returns a text in lower case, with ASCII for full-width characters, spaces and minus signs.
func fold(text string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r >= 0xFF01 && r <= 0xFF5E:
			r -= 0xFF01 - '!'
		case r == 0xFFE5:
			return '¥'
		case r == '−' || r == '–':
			return '-'
		case r == '’':
			return '\''
		case unicode.IsSpace(r):
			return ' '
		case r > unicode.MaxASCII && unicode.Is(unicode.Cf, r):
			return -1
		}
		return unicode.ToLower(r)
	}, text)
}

var (
	missingWords = set("|n/a|#n/a|n.a.|null|(null)|<null>|<na>|\\n|-|--|---|—|——")

	// In a column of texts these words can be values: NA is also a region, and none an answer.
	missingValues = set("na|nan|nat|none|nil|?|/|.|..|...|…|unknown|missing|tbd|k.a.|无|暂无|未知|空|缺失")
)

// isMissing tells whether a cell stands for no value in any column.
func isMissing(text string) bool {
	return len(text) < 12 && (text == "NaN" || missingWords[fold(text)])
}

// nameHint is what the name of a column says about its cells.
type nameHint struct {
	code    bool // Digits are no quantity, as in a phone number.
	id      bool
	date    bool // A day can be a serial number of Excel.
	period  bool // 202503 and 2025.03 are months.
	chinese bool
}

var (
	codeWords   = set("phone|telephone|tel|fax|zip|zipcode|postcode|postal|plz|telefon|postleitzahl|iban|isbn|ean|barcode")
	idWords     = set("id|no|nr|code|sku|key|ref|number")
	dateWords   = set("date|datum|fecha|dt")
	periodWords = set("month|period|monat|yyyymm|ym")
)

func hintOf(name string) nameHint {
	var spaced strings.Builder // OrderDate has two words.
	previous := ' '
	for _, r := range name {
		if unicode.IsUpper(r) && unicode.IsLower(previous) {
			spaced.WriteByte(' ')
		}
		spaced.WriteRune(r)
		previous = r
	}
	words := strings.FieldsFunc(fold(spaced.String()), func(r rune) bool { return !unicode.IsLetter(r) })
	if len(words) == 0 {
		return nameHint{}
	}
	// The last word says what a column is: "phone sales" is a quantity.
	last, before := words[len(words)-1], words[max(len(words)-2, 0)]
	endsWith := func(suffixes ...string) bool {
		return slices.ContainsFunc(suffixes, func(s string) bool { return strings.HasSuffix(last, s) })
	}
	h := nameHint{chinese: strings.ContainsFunc(name, func(r rune) bool { return unicode.Is(unicode.Han, r) })}
	h.id = idWords[last] || endsWith("号", "码", "nummer")
	h.code = codeWords[last] || h.id && (codeWords[before] || before == "post" || before == "mobile") ||
		endsWith("电话", "电话号码", "手机号", "手机号码", "邮编", "邮政编码", "身份证号", "telefonnummer")
	h.date = (dateWords[last] || dateWords[words[0]] || endsWith("日期", "datum", "orderdate")) && before != "to"
	h.period = h.date || periodWords[last] && before != "per" || endsWith("月份", "年月", "期间")
	return h
}
