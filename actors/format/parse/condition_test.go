package parse

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestConditions(t *testing.T) {
	row := map[string]string{"topic": " Billing ", "n": "2.50", "day": "2024-03-04", "none": "", "zip": "0800", "a and b": "bed and board"}
	for text, want := range map[string]bool{
		"":                          true,
		"{topic} = billing|refund":  true,
		"{topic} = refund｜billing":  true,
		"{topic}=='billing'":        true,
		"{topic} != billing":        false,
		"{topic} contains ILL":      true,
		"{topic} > 5":               false,
		"{topic} < 5":               false,
		"{n} = 2.5":                 true,
		"{n} < 10":                  true,
		"{n} >= 2.5":                true,
		"{n} > 2.5":                 false,
		"{zip} = 800":               false,
		"{day} <= 2024-12-31":       true,
		"{none} < 2024-12-31":       false,
		"{none} is empty":           true,
		"{none} IS NOT EMPTY":       false,
		"{a and b} = bed and board": true,

		"{n} > 3 and {none} is empty":                      false,
		"{n} > 3 and {none} is empty or {topic} = billing": true,
		"{n} > 3 or {none} is empty and {topic} = other":   false,

		`{zip} matches \d{4}`:                       true,
		`{zip} matches \d{3}|8`:                     false,
		"{topic} matches billing":                   false,
		"{topic} matches '(?i)billing' and {n} > 1": true,
		"{n} between 1 and 2.5 and {zip} = 0800":    true,
		"{n} between -3 and 2":                      false,
		"{day} between 2024-01-01 and 2024-12-31":   true,
		"{none} between 0 and 1":                    false,
		"{zip} > {n}":                               true,
		"{n} > {none}":                              false,
		"{topic} contains {none}":                   false,
		"{topic} != {none}":                         true,
		"{topic} = '{topic}'":                       false,
		"{zip} = 797.5 + {n}":                       true,
		"{zip} = 805 - {n} * 2":                     true,
		"{n} = {zip}/3*3/320 - 0.1 - 0.2 + 0.3":     true,
		"{n} != {zip} / 0":                          false,
		"{n} < {topic} + 1 or {n} >= {n} * -1":      true,
	} {
		c, err := ReadCondition(text, "when")
		require.NoError(t, err, text)
		var cells []string
		for _, name := range c.Names {
			require.Contains(t, row, name)
			cells = append(cells, row[name])
		}
		require.Equal(t, want, c.Holds(cells), text)
	}
	for _, text := range []string{"topic = a", "{topic}", "{topic} =", "{a} = {b} c", "{a} <> 1", "{a} > 1|2", "{a} is empty x",
		"{a} = 1 and {", "{a} = {b} +", "{a} contains {b} + 1", "{a} between 1", "{a} between {b} and 2", "{a} matches "} {
		_, err := ReadCondition(text, "when")
		require.ErrorContains(t, err, "cannot be read", text)
	}
}

func TestPatternsAndLevels(t *testing.T) {
	for _, pattern := range []string{"(", "a)|(b", `\pL{1000}\d{1000}a{1000}`} {
		_, err := ReadCondition("{a} matches "+pattern, "when")
		require.ErrorContains(t, err, "invalid pattern", pattern)
	}
	for text, want := range map[string]bool{"{a} = '{b}' or {a} = between 1 and 2": false, "{a} = {b}": true, "{a} matches b": true,
		"{a} between 1 and 2": true} {
		c, err := ReadCondition(text, "when")
		require.NoError(t, err)
		require.Equal(t, want, c.Extended, text)
	}
}
