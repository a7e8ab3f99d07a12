package parse

import (
	"errors"
	"math/big"
	"regexp"
	"strconv"
	"strings"
)

var (
	decimal   = regexp.MustCompile(`^[+-]?[0-9]+(_[0-9]+)*$`)
	fraction  = regexp.MustCompile(`^[+-]?[0-9]{1,40}(\.[0-9]{0,40})?([eE][+-]?[0-9]{1,2})?$`)
	thousands = regexp.MustCompile(`^[+-]?[0-9]{1,3}([.,'][0-9]{3})+$`)
)

var errInteger = errors.New("use a whole number")

// Integer reads a whole number. Zeros before it mean nothing, 012 is 12; 200.0 and 1e3 are whole, too. The error says what to write instead.
func Integer(text string) (int64, error) {
	text = strings.TrimSpace(text)
	if decimal.MatchString(text) {
		n, err := strconv.ParseInt(strings.ReplaceAll(text, "_", ""), 10, 64)
		if err != nil {
			return 0, errors.New("the number is too large")
		}
		return n, nil
	}
	if thousands.MatchString(text) {
		return 0, errors.New("use a whole number without separators")
	}
	if n, whole := wholeNumber(text); whole {
		return n, nil
	}
	n, err := strconv.ParseInt(text, 0, 64) // 0x10, 0o17
	if err != nil {
		return 0, errInteger
	}
	return n, nil
}

// wholeNumber reads what JSON writes for a whole number, 200.0 and 2e2 too.
func wholeNumber(text string) (int64, bool) {
	if !fraction.MatchString(text) {
		return 0, false
	}
	r, ok := new(big.Rat).SetString(text)
	if !ok || !r.IsInt() || !r.Num().IsInt64() {
		return 0, false
	}
	return r.Num().Int64(), true
}

// Bool reads true and false, yes and no, on and off, 1 and 0, in small or capital letters.
func Bool(text string) (bool, error) {
	text = strings.ToLower(strings.TrimSpace(text))
	switch text {
	case "yes", "y", "on":
		return true, nil
	case "no", "n", "off":
		return false, nil
	}
	v, err := strconv.ParseBool(text)
	if err != nil {
		return false, errors.New("use true or false")
	}
	return v, nil
}
