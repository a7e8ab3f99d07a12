package similar

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEqualKeysAreSafe(t *testing.T) {
	for _, pair := range [][2]string{
		{"ACME Corp.", "Acme Corporation"}, {"Café Müller", "CAFE MULLER"}, {"ＡＢＣ１２", "abc 12"}, {"Straße", "STRASSE"},
		{"I.B.M.", "IBM"}, {"O'Neil & Sons", "O’Neil and Sons"}, {"Store #12", "store 12"}, {"Łódź", "Lodz"}, {"Acme™", "Ac\u200bme"},
		{"华为技术（北京）有限责任公司", "华为技术 (北京) 有限公司"}, {"张 三", "张三"}, {"ｶﾞｽ", "ガス"}, {"Hewlett-Packard", "Hewlett Packard"},
	} {
		require.Equal(t, keyOf(pair[0]), keyOf(pair[1]))
	}
	for _, pair := range [][2]string{
		{"C++", "C"}, {"C#", "C"}, {"A-", "A"}, {"A+", "A-"}, {"-5", "5"}, {".5", "5"}, {"1.5", "15"}, {"1-2", "1/2"}, {"$5", "€5"},
		{"5%", "5"}, {"10²", "102"}, {"?", "-"}, {"Li Nan", "Lin An"}, {"Acme Inc", "Acme Ltd"}, {"はし", "ばし"}, {"мой", "мои"},
		{"कम", "काम"}, {"北京大学", "南京大学"}, {"a\tb c", "a b\tc"}, {"Smith, John", "John Smith"},
	} {
		require.NotEqual(t, keyOf(pair[0]), keyOf(pair[1]), pair)
	}
}

func TestNumbersConflict(t *testing.T) {
	for pair, want := range map[[2]string]bool{
		{"Store 12", "Store 13"}: true, {"Store 12", "Store 120"}: true, {"A12", "A21"}: true, {"Henry II", "Henry III"}: true,
		{"1.5 l", "15 l"}: true, {"-5", "5"}: true, {"2024-03-04", "2024-04-03"}: true, {"First Bank", "Second Bank"}: true,
		{"第一医院", "第二医院"}: true, {"第十二中学", "第二十中学"}: true, {"Store 12\tBern", "Store 13\tBern"}: true, {"v1.05", "v1.5"}: true,

		{"Store 12", "Store 012"}: false, {"Store", "Store 12"}: false, {"12 Main St", "12 Main St 90210"}: false,
		{"Fifth Avenue", "5th Ave"}: false, {"第二十一中学", "21中"}: false, {"三〇一医院", "301医院"}: false, {"1,000 g", "1000 g"}: false,
		{"1,50 l", "1.5 l"}: false, {"555-1234", "5551234"}: false, {"17\tAcme", "903\tAcme Corp"}: false,
	} {
		a, b := numbersOf(keyOf(pair[0])), numbersOf(keyOf(pair[1]))
		require.Equal(t, want, numbersConflict(a, b), pair)
		require.Equal(t, want, numbersConflict(b, a), pair)
	}
}

func FuzzScore(f *testing.F) {
	f.Add("I.B.M. Corp.", "第一 有限公司\t-1,5")
	f.Add("\xff\u0301", "?\t\t公司")
	f.Fuzz(func(t *testing.T, a, b string) {
		c, tables := newCorpus(valuesOf(t, a, b))
		for _, at := range tables[0].items {
			require.InDelta(t, 0.5, c.score(tables[0].items[0], at), 0.5001)
		}
		_, err := c.candidates(t.Context(), tables[0].items, tables[0].items)
		require.NoError(t, err)
	})
}
