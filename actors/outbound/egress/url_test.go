package egress

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestParseURL(t *testing.T) {
	for raw, want := range map[string][2]string{ // URL and charset
		"file:///d/plan.txt#2":            {"file:///d/plan.txt%232", ""},
		"file:///d/percent 50%.csv":       {"file:///d/percent%2050%25.csv", ""},
		"file:///d/percent%2050%25.csv":   {"file:///d/percent%2050%25.csv", ""},
		"file:///d/why?.txt":              {"file:///d/why%3F.txt", ""},
		"file:///d/a.csv?v=2":             {"file:///d/a.csv", ""},
		"file:///d/a#1.csv#charset=gbk":   {"file:///d/a%231.csv", "gbk"},
		"FILE://localhost/d/a.csv":        {"file://localhost/d/a.csv", ""},
		"https://h/a.csv?x=1#charset=gbk": {"https://h/a.csv?x=1", "gbk"},
		"https://h/a.csv?x=1#row=1":       {"https://h/a.csv?x=1#row=1", ""},
	} {
		u, charset, err := ParseURL(raw)
		require.NoError(t, err, raw)
		require.Equal(t, want, [2]string{u.String(), charset}, raw)
	}
	for raw, want := range map[string]string{
		" file:///d/a.csv":      "starts or ends with a space: remove it",
		"https://h/100%.csv":    `is not a valid URL: invalid URL escape "%.c": use %25 for a percent sign`,
		"https://u:secret@h:x/": `is not a valid URL: invalid port ":x" after host`,
	} {
		_, _, err := ParseURL(raw)
		require.EqualError(t, err, want)
	}
}
