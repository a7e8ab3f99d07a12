package columns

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
	} {
		c, err := parseCondition(text)
		require.NoError(t, err, text)
		var cells []string
		for _, name := range c.names {
			require.Contains(t, row, name)
			cells = append(cells, row[name])
		}
		require.Equal(t, want, c.holds(cells), text)
	}
	for _, text := range []string{"topic = a", "{topic}", "{topic} =", "{a} = {b}", "{a} <> 1", "{a} > 1|2", "{a} is empty x",
		"{a} = 1 and {"} {
		_, err := parseCondition(text)
		require.ErrorContains(t, err, "cannot be read", text)
	}
}
