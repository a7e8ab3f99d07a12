package ecma

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPatterns(t *testing.T) {
	for _, c := range []struct {
		pattern      string
		right, wrong []string
	}{
		{`^[\u4e00-\u9fff]+$`, []string{"中文"}, []string{"ab", ""}},
		{`^[\u4E00-\u9FFF\u3400-\u4DBFa-z]{2}$`, []string{"中a"}, []string{"中", "中A"}},
		{`^\u{1F600}\uD83D\uDE00$`, []string{"😀😀"}, []string{"😀"}},
		{`^[\u{1F300}-\u{1FAFF}]$`, []string{"😀"}, []string{"a"}},
		{`^\p{Script=Han}\p{sc=Greek}\p{gc=Lu}\p{Letter}\P{L}$`, []string{"中αAb1"}, []string{"中αabc"}},
		{`^.{0,2000}$`, []string{"", strings.Repeat("é", 2000)}, []string{strings.Repeat("a", 2001)}},
		{`^a{1500}$`, []string{strings.Repeat("a", 1500)}, []string{strings.Repeat("a", 1499), strings.Repeat("a", 1501)}},
		{`^[ab]{1001,}?$`, []string{strings.Repeat("ab", 600)}, []string{strings.Repeat("ab", 500)}},
		{`^(?:[a-z]{1,10} ){2,300}$`, []string{"ab cd ", strings.Repeat("x ", 300)}, []string{"ab ", strings.Repeat("x ", 301)}},
		{`^((a{20}){20}){20}$`, []string{strings.Repeat("a", 8000)}, []string{strings.Repeat("a", 7999)}},
		{`^(?<year>\d{4})-(?<day>\d\d)$`, []string{"2026-01"}, []string{"26-1"}},
		{`^[^]$`, []string{"\n"}, []string{""}},
		{`^[[a]\/[\b]\cJ$`, []string{"[/\b\n"}, []string{"b/\b\n"}},
		{`^a{,5}{x}b{$`, []string{"a{,5}{x}b{"}, []string{"a"}},
		{`^(?i:ab)(c|de){2}$`, []string{"ABcde"}, []string{"ABc"}},
	} {
		text, _, err := Parse(c.pattern)
		require.NoError(t, err, c.pattern)
		re, err := regexp.Compile(text)
		require.NoError(t, err, c.pattern)
		for _, s := range c.right {
			require.True(t, re.MatchString(s), "%s should match %.20q", c.pattern, s)
		}
		for _, s := range c.wrong {
			require.False(t, re.MatchString(s), "%s should not match %.20q", c.pattern, s)
		}
	}
}

func TestWhatIsNoPattern(t *testing.T) {
	for pattern, want := range map[string]string{
		`(?=a)b`:                         "look-around",
		`(?<!a)b`:                        "look-around",
		`(a)\1`:                          "back references",
		`\u4e0`:                          "four hexadecimal digits",
		`\u{110000}`:                     "the number of a character",
		`[\uD800-\uDBFF][\uDC00-\uDFFF]`: `[\u{10000}-\u{10ffff}]`,
		`a{5,2}`:                         "ends before it begins",
		`((a{1000}){1000}){1000}`:        "too many",
		`a{999999999}`:                   "too many",
		`(a`:                             "missing closing )",
	} {
		_, _, err := Parse(pattern)
		require.ErrorContains(t, err, want, pattern)
	}
}

// What Go reads, it reads alike in both notations, unless the notation means something else; and nothing takes for ever.
func FuzzParse(f *testing.F) {
	for _, s := range []string{`^(a|b)*[^x]{2,3}$`, `\u4e00{1001}`, `((a{20}){20}){20}`, `[`, `\`, `(?`, `{`} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		if text, _, err := Parse(s); err == nil {
			require.LessOrEqual(t, len(text), 2*textMax)
		}
	})
}
