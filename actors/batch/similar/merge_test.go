package similar

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// scripted is a Model that records its questions.
type scripted struct {
	answer  func(Pair) Verdict
	vectors map[string][]float32 // nil: there are no embeddings
	err     error
	asked   []Pair
}

func (s *scripted) Embed(texts []string) (vectors [][]float32, err error) {
	for i := 0; i < len(texts) && s.vectors != nil; i++ {
		vectors = append(vectors, s.vectors[texts[i]])
	}
	return vectors, nil
}

func (s *scripted) Ask(pairs []Pair) (verdicts []Verdict, err error) {
	for _, p := range pairs {
		s.asked, verdicts = append(s.asked, p), append(verdicts, s.answer(p))
	}
	return verdicts, s.err
}

func always(v Verdict) *scripted { return &scripted{answer: func(Pair) Verdict { return v }} }

// knowing answers from the thing that each text stands for.
func knowing(truth map[string]int) *scripted {
	return &scripted{answer: func(p Pair) Verdict {
		if truth[p.A] == truth[p.B] {
			return Same
		}
		return Different
	}}
}

func valuesOf(t testing.TB, rows ...string) *Values {
	var v Values
	for _, row := range rows {
		if _, err := v.Add(1, strings.Split(row, "|")...); err != nil {
			t.Fatal(err)
		}
	}
	return &v
}

// merged returns "group spelling decider" for each distinct value.
func merged(t *testing.T, m Model, rows ...string) (out []string) {
	v := valuesOf(t, rows...)
	members, _, err := Merge(t.Context(), v, m)
	require.NoError(t, err)
	for _, member := range members {
		out = append(out, fmt.Sprint(member.Group, " ", v.Text(member.Spelling), " ", member.By))
	}
	return out
}

// variants returns seeded names with typos, abbreviations, another order and legal forms, and the
// thing that each one stands for.
func variants(seed uint64, things int) (rows []string, truth map[string]int) {
	r := rand.New(rand.NewPCG(seed, 0))
	pick := func(list string) string { all := strings.Fields(list); return all[r.IntN(len(all))] }
	short := strings.NewReplacer("Technologies", "Tech.", "Manufacturing", "Mfg", "Services", "Svcs", "Northern", "N.", "Pacific", "Pac")
	truth = map[string]int{}
	for thing := 1; thing <= things; thing++ {
		name := pick("Bal Cor Dun Fer Gal Hol Kin Lor Mar Nor Pel Ros Sil Tor Val Wes") + pick("a e i o u an er il") +
			pick("ton by ford wick dale mont tex via ron gate")
		words := []string{name, pick("Northern Pacific United Global Royal"), pick("Technologies Manufacturing Services Foods Energy")}
		full := strings.Join(words, " ")
		typo := []byte(full)
		typo[1+r.IntN(len(name)-1)] = byte('a' + r.IntN(26))
		forms := []string{full, strings.ToUpper(full), string(typo), short.Replace(full), full + " " + pick("Inc. LLC GmbH"),
			words[1] + " " + words[2] + ", " + name, short.Replace(string(typo)) + " Ltd"}
		if thing%5 == 0 {
			city, brand := pick("北京 上海 广州 成都"), pick("华 金 东 新 天 海 宏 瑞")+pick("达 通 泰 源 丰 盛 信 龙")
			trade := pick("科技 贸易 物流 食品")
			forms = []string{city + brand + trade + "有限公司", city + "市" + brand + trade + "公司", brand + trade + "（" + city + "）有限公司"}
		}
		if slices.ContainsFunc(forms, func(form string) bool { return truth[form] != 0 }) {
			continue
		}
		for range 1 + r.IntN(6) {
			rows = append(rows, forms[r.IntN(len(forms))])
		}
		for _, form := range forms {
			truth[form] = thing
		}
	}
	r.Shuffle(len(rows), func(i, j int) { rows[i], rows[j] = rows[j], rows[i] })
	return rows, truth
}

// pairwiseF1 compares the pairs of distinct values in one group with those that are one thing.
func pairwiseF1(v *Values, members []Member, truth map[string]int) float64 {
	var both, found, wanted float64
	groups, things, cells := map[int]float64{}, map[int]float64{}, map[[2]int]float64{}
	for i, m := range members {
		thing := truth[v.Text(i)]
		found, wanted, both = found+groups[m.Group], wanted+things[thing], both+cells[[2]int{m.Group, thing}]
		groups[m.Group]++
		things[thing]++
		cells[[2]int{m.Group, thing}]++
	}
	return 2 * both / (found + wanted)
}

func TestMergeFindsVariantsWithFewQuestions(t *testing.T) {
	rows, truth := variants(1, 150)
	v, model, again := valuesOf(t, rows...), knowing(truth), knowing(truth)
	members, counts, err := Merge(t.Context(), v, model)
	require.NoError(t, err)
	t.Logf("F1 %.3f, %+v", pairwiseF1(v, members, truth), counts)
	require.GreaterOrEqual(t, pairwiseF1(v, members, truth), 0.95)
	require.Less(t, len(model.asked), 2*v.Len())
	require.Len(t, model.asked, counts.Questions)

	same, _, err := Merge(t.Context(), v, again)
	require.NoError(t, err)
	require.Equal(t, members, same)
	require.Equal(t, model.asked, again.asked, "a job that continues after a crash needs the same questions")
}

func TestOneWrongAnswerMovesOneItem(t *testing.T) {
	rows := []string{"Marshall North", "Marshal North", "North Marshall", "Marshall Nrth",
		"Marshall South", "Marshal South", "South Marshall", "Marshall Soth"}
	truth := map[string]int{}
	for i, row := range rows {
		truth[row] = i / 4
	}
	right := knowing(truth)
	merged(t, right, rows...)
	lies := slices.DeleteFunc(slices.Clone(right.asked), func(p Pair) bool { return right.answer(p) == Same })
	require.NotEmpty(t, lies)
	for _, lie := range lies {
		model := &scripted{answer: func(p Pair) Verdict {
			if p == lie {
				return Same
			}
			return right.answer(p)
		}}
		members, _, err := Merge(t.Context(), valuesOf(t, rows...), model)
		require.NoError(t, err)
		things := map[int][2]int{}
		for i, m := range members {
			n := things[m.Group]
			n[i/4]++
			things[m.Group] = n
			require.LessOrEqual(t, min(n[0], n[1]), 1, lie)
		}
	}
}

func TestAModelThatAcceptsEverythingMakesNoChain(t *testing.T) {
	words := strings.Fields("amber birch cedar delta ember flint grove heron ivory jolly kayak lunar maple night ocean pluto quilt")
	var rows []string
	for i := range len(words) - 2 { // Each value is similar to the next one.
		rows = append(rows, strings.Join(words[i:i+3], " "))
	}
	members, counts, err := Merge(t.Context(), valuesOf(t, rows...), always(Same))
	require.NoError(t, err)
	require.Positive(t, counts.Questions)
	for i := range len(members) - 5 {
		require.NotEqual(t, members[i].Group, members[i+5].Group)
	}
}

func TestNumbersSeparateGroups(t *testing.T) {
	model := always(Same)
	require.Equal(t, []string{"1 Store 12 text", "2 Store 13 text"}, merged(t, model, "Store 12", "Store 13"))
	require.Empty(t, model.asked)

	members, _, err := Merge(t.Context(), valuesOf(t, "Store", "Store", "Store 12", "Store 13"), model)
	require.NoError(t, err)
	require.NotEqual(t, members[1].Group, members[2].Group, "not through a value without a number either")
}

func TestSpellingsAndDeciders(t *testing.T) {
	require.Equal(t, []string{"1 Acme Corporation text", "1 Acme Corporation text", "2 Zürich text", "2 Zürich text", "2 Zürich text"},
		merged(t, always(Different), "ACME Corp.", " Acme  Corporation", "", "ZÜRICH", "Zurich", "Zürich"))
	require.Equal(t, []string{"1 Boston model", "1 Boston text"}, merged(t, always(Same), "Bostonn", "Boston", "Boston"))
	require.Equal(t, []string{"1 Austria model", "2 Australia model"}, merged(t, always(Different), "Austria", "Australia"))
	require.Equal(t, []string{"1 Austria unanswered", "2 Australia unanswered"}, merged(t, always(Unanswered), "Austria", "Australia"))
	require.Empty(t, merged(t, always(Same), " "))
}

func TestKindsOfCandidates(t *testing.T) {
	for _, pair := range []Pair{
		{"IBM", "International Business Machines Corp."}, {"Intl Mgmt Ctr", "International Management Center"}, {"北大", "北京大学"},
		{"Wal-Mart", "Walmart"}, {"Meyer, J.", "Jonathan Meyer"}, {"opp", "oxp"}, {"华为", "华为技术有限公司"}, {"Москва", "Масква"},
	} {
		model := always(Same)
		merged(t, model, pair.A, pair.B, "Quiz Zone", "天津港")
		require.Len(t, model.asked, 1, pair)
		require.Contains(t, []Pair{pair, {pair.B, pair.A}}, model.asked[0])
	}
}

func TestEmbeddingsAddCandidates(t *testing.T) {
	model := always(Same)
	require.Len(t, slices.Compact(merged(t, model, "Peking", "北京", "Oslo")), 3)
	require.Empty(t, model.asked)
	model.vectors = map[string][]float32{"Peking": {100, 10, 0}, "北京": {100, 0, 10}, "Oslo": {0, 100, 0}}
	require.Equal(t, []string{"1 Peking text", "1 Peking model", "2 Oslo text", "3 failed text", "4 too text"},
		merged(t, model, "Peking", "北京", "Oslo", "failed", "too"))
}

func TestQuestionsStayBelowTwoForEachValue(t *testing.T) {
	var rows []string
	for _, letter := range "abcdefghijklmnopqrstuvwxyz" {
		rows = append(rows, "warehouse"+string(letter))
	}
	_, counts, err := Merge(t.Context(), valuesOf(t, rows...), always(Different))
	require.NoError(t, err)
	require.Equal(t, 2*len(rows)-1, counts.Questions)
	require.Positive(t, counts.Unasked)
}

func TestLimits(t *testing.T) {
	long := strings.Repeat("word ", LengthMax)
	members, counts, err := Merge(t.Context(), valuesOf(t, long, strings.ToUpper(long), long+"s"), always(Same))
	require.NoError(t, err)
	require.Equal(t, []Member{{1, 0, ByText}, {1, 0, ByText}, {2, 2, ByText}}, members)
	require.Equal(t, Counts{Values: 3, Long: 3}, counts)

	_, err = (&Values{bytes: BytesMax}).Add(1, "a")
	require.ErrorIs(t, err, ErrTooMany)
	_, err = (&Values{texts: make([]string, ValuesMax)}).Add(1, "a")
	require.ErrorIs(t, err, ErrTooMany)
}

func TestErrorsEndTheWork(t *testing.T) {
	model := always(Same)
	model.err = errors.New("paused")
	_, _, err := Merge(t.Context(), valuesOf(t, "Boston", "Bostn"), model)
	require.ErrorIs(t, err, model.err)
	_, _, err = Match(t.Context(), valuesOf(t, "Boston"), valuesOf(t, "Bostn"), model)
	require.ErrorIs(t, err, model.err)

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, _, err = Merge(ctx, valuesOf(t, "Boston", "Bostn"), always(Same))
	require.ErrorIs(t, err, context.Canceled)
}

func TestMatch(t *testing.T) {
	left := valuesOf(t, "acme corp|Bern", "ACME Corp.|Bern", "Globex Intl|Rome", "Store 13|Oslo", "Initech|Austin", "Umbrella|")
	right := valuesOf(t, "Acme Corporation|Bern", "ACME Corp.|Bern", "Globex Inc|Rome", "Globex International|Roma", "Store 12|Oslo",
		"Intech|Austin")
	model := knowing(map[string]int{"Globex Intl; Rome": 1, "Globex International; Roma": 1, "Initech; Austin": 2})
	found, counts, err := Match(t.Context(), left, right, model)
	require.NoError(t, err)
	require.Equal(t, []Counterpart{{0, ByText}, {1, ByText}, {3, ByModel}, {-1, ByText}, {-1, ByModel}, {-1, ByText}}, found)
	require.Len(t, model.asked, counts.Questions)

	found, _, err = Match(t.Context(), valuesOf(t, "a"), &Values{}, model)
	require.NoError(t, err)
	require.Equal(t, []Counterpart{{-1, ByText}}, found)
}

func BenchmarkMerge(b *testing.B) {
	for _, things := range []int{4000, 60000} {
		rows, truth := variants(2, things)
		v := valuesOf(b, rows...)
		b.Run(fmt.Sprint(v.Len()), func(b *testing.B) {
			for b.Loop() {
				members, counts, err := Merge(b.Context(), v, knowing(truth))
				require.NoError(b, err)
				b.ReportMetric(pairwiseF1(v, members, truth), "F1")
				b.ReportMetric(float64(counts.Questions)/float64(v.Len()), "questions/value")
			}
		})
	}
}
