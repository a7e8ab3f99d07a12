package score

import (
	"encoding/json"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// scored returns a Scorer with a case for each word. The answer FAIL is a failure.
func scored(o Options, known, answers string) *Scorer {
	s := New(o)
	for i, answer := range strings.Fields(answers) {
		c := Case{Row: uint64(i + 1), Known: strings.Trim(strings.Fields(known)[i], "_"), Answer: answer}
		if answer == "FAIL" {
			c.Answer, c.Failure = "", "cut off"
		}
		s.Add(c)
	}
	return s
}

// The expected figures are those of scikit-learn and statsmodels.
func TestFiguresOfChoices(t *testing.T) {
	r := scored(Options{Kind: Choice, Choices: []string{"a", "b", "c", "e", "unused"}, WrongRows: 2},
		"a A a a a b b b b c c d _", "a a a b FAIL b b b a c e a a").Result()
	require.Equal(t, []int{12, 7, 1, 1}, []int{r.Scored, r.Right, r.Failed, r.Unknown})
	require.InDeltaSlice(t, []float64{0.5833333333333334, 0.31951131254954973, 0.8067396863412435, 0.4033333333333333, 5.0 / 12},
		[]float64{r.Accuracy, r.Low, r.High, *r.MacroF1, *r.Baseline}, 1e-12)
	require.Equal(t, []ValueScore{{"a", 5, 5, 3, 0.6, 0.6, 0.6}, {"b", 4, 4, 3, 0.75, 0.75, 0.75}, {"c", 2, 1, 1, 1, 0.5, 2.0 / 3},
		{"d", 1, 0, 0, 0, 0, 0}, {"e", 0, 1, 0, 0, 0, 0}}, r.Values)
	require.Equal(t, []Confusion{{"a", "b", 1}, {"b", "a", 1}, {"c", "e", 1}, {"d", "a", 1}}, r.Confusions)
	require.Equal(t, []WrongRow{{Row: 4, Known: "a", Answer: "b"}, {Row: 5, Known: "a", Error: "cut off"}}, r.Wrong)
	require.Equal(t, []string{`known answers like "d" are not among the choices, so 1 of the rows cannot be right`}, r.Notes)
}

// The expected figures are those of statsmodels.
func TestStatistics(t *testing.T) {
	for counts, want := range map[[2]int][]float64{{0, 0}: {0, 1}, {0, 10}: {0, 0.27753279986288926}, {10, 10}: {0.7224672001371106, 1},
		{9000, 10003}: {0.8936897046549067, 0.9054635579313525}} {
		low, high := Wilson(counts[0], counts[1])
		assert.InDeltaSlice(t, want, []float64{low, high}, 1e-12, counts)
	}
	for only, want := range map[[2]int]float64{{0, 0}: 1, {0, 6}: 0.03125, {12, 3}: 0.03515625, {5, 5}: 1,
		{4900, 5100}: 0.04658552770494645} {
		assert.InDelta(t, want, McNemar(only[0], only[1]), 1e-9, only)
	}
	assert.InDeltaSlice(t, []float64{0.03, 0.06, 0.06}, holm([]float64{0.01, 0.04, 0.03}), 1e-12)
}

func TestCompareUsesTheRowsOfBoth(t *testing.T) {
	o, known := Options{Kind: Text}, strings.Repeat("a ", 70)
	first := scored(o, known, strings.Repeat("a ", 63)+strings.Repeat("b ", 7))
	better := scored(o, strings.Repeat("a ", 69)+"_", known)
	test := Compare(first, []*Scorer{better})[0]
	require.Equal(t, []any{69, 6, 0, 6.0 / 69, true}, []any{test.Rows, test.Better, test.Worse, test.Difference, test.Significant})
	tests := Compare(first, []*Scorer{better, first})
	require.InDelta(t, 0.0625, tests[0].Adjusted, 1e-12)
	require.False(t, tests[0].Significant, "two comparisons need more evidence")
}

func TestComparisons(t *testing.T) {
	for _, c := range []struct {
		kind                           Kind
		tolerance, known, answer, want string
	}{
		{Text, "", "Straße  1", ` "STRASSE 1". `, "right"}, {Text, "", "ＡＢ", "ab", "right"}, {Text, "", "12.50", "12.5", "right"},
		{Text, "", "007", "7", "wrong"}, {Text, "", "100.0", "1", "wrong"}, {Text, "", "Bern", "It is Bern", "wrong"},
		{Text, "", ".", "*", "wrong"}, {Text, "", " ", "a", "unknown"},
		{Boolean, "", "Yes", "true", "right"}, {Boolean, "", "0", "true", "wrong"}, {Boolean, "", "maybe", "true", "unreadable"},
		{Number, "", "$1,234.50", "1234.5", "right"}, {Number, "", "1.234,5 €", "1234.5", "right"}, {Number, "", "0,125", "0.125", "right"},
		{Number, "", "4.0", "4", "right"}, {Number, "", "-0", "0.0", "right"}, {Number, "", "1e3", "1000", "right"},
		{Number, "", "12345678901234567891", "12345678901234567892", "wrong"}, {Number, "", "0", "", "wrong"},
		{Number, "", "NaN", "1", "unreadable"}, {Number, "0.1", "1", "1.1", "right"}, {Number, "0.1", "1", "1.11", "wrong"},
		{Number, "2%", "-200", "-204", "right"}, {Number, "2%", "200", "205", "wrong"}, {Number, "1", "0", "", "wrong"},
		{Number, "", "1e308", "-1e308", "wrong"},
		{Date, "", "4.3.2024", "2024-03-04", "right"}, {Date, "", "March 4, 2024", "2024-03-04", "right"},
		{Date, "", "2024-03-04T10:00:00Z", "2024-03-04", "right"}, {Date, "", "13/4/2024", "2024-04-13", "right"},
		{Date, "", "3/4/2024", "2024-03-04", "unreadable"}, {Date, "5", "2024-03-04", "2024-03-05", "wrong"},
		{Choice, "", "MB", "MB", "right"}, {Choice, "", "MB", "Mb", "wrong"}, {Choice, "", "mb", "MB", "wrong"},
		{Choice, "", "kb", "KB", "right"},
	} {
		tolerance, err := ParseTolerance(c.tolerance)
		require.NoError(t, err)
		o := Options{Kind: c.kind, Tolerance: tolerance}
		if c.kind == Choice {
			o.Choices = []string{"MB", "Mb", "mb", "KB"}
		}
		s := New(o)
		s.Add(Case{Known: c.known, Answer: c.answer})
		r := s.Result()
		counts := map[string]int{"right": r.Right, "wrong": r.Scored - r.Right, "unknown": r.Unknown, "unreadable": r.Unreadable}
		assert.Equal(t, 1, counts[c.want], c)
		_, err = json.Marshal(r)
		assert.NoError(t, err, c)
	}
	for _, text := range []string{"-1", "x", "NaN", "%"} {
		_, err := ParseTolerance(text)
		assert.Error(t, err, text)
	}
}

func TestMeans(t *testing.T) {
	assert.InDelta(t, 1.5, *scored(Options{Kind: Number}, "1 2 3", "1 5 FAIL").Result().MeanError, 1e-12)
	assert.InDelta(t, 2, *scored(Options{Kind: Date}, "2024-02-28", "2024-03-01").Result().MeanError, 1e-12)
	r := scored(Options{Kind: Text}, "new-york 北京市 bern", "york 北京 FAIL").Result()
	assert.InDelta(t, (2.0/3+0.8)/3, *r.Overlap, 1e-12)
	assert.Empty(t, r.Values, "no value repeats")
}

func TestValuesAreBounded(t *testing.T) {
	s := New(Options{Kind: Text})
	for i := range 2 * valuesMax {
		s.Add(Case{Known: "0", Answer: strconv.Itoa(i)})
	}
	r := s.Result()
	require.Equal(t, []int{2 * valuesMax, 1}, []int{r.Scored, r.Right})
	require.Empty(t, r.Values)
	require.Empty(t, s.confusions)
}
