package cli

import (
	"strconv"
	"strings"

	"github.com/open-autoglm/autoglm/actors/task"
)

// Count formats a whole number with a comma between groups of three digits, as the dashboard does.
func Count(n int64) string { return withCommas(strconv.FormatInt(n, 10)) }

// Cost formats an amount of money as the dashboard does. It has two decimal places, and a small
// amount gets as many more as it needs for two significant digits. The currency may be empty.
func Cost(amount float64, currency string) string {
	nanos, step := task.NanosOf(amount), task.NanosOf(0.01)
	for step > 1 && nanos < 10*step {
		step /= 10
	}
	rounded := nanos.Plus(step/2) / step * step
	whole, fraction, _ := strings.Cut(rounded.String(), ".")
	return strings.TrimSpace(withCommas(whole) + "." + fraction + " " + currency)
}

// Tokens formats the numbers of tokens of prompts and of answers.
func Tokens(input, output int64) string {
	return Count(input) + " tokens in, " + Count(output) + " out"
}

func withCommas(digits string) string {
	for i := len(digits) - 3; i > 0 && digits[i-1] != '-'; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}
