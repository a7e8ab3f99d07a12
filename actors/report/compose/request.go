package compose

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// request is the prompt of a report.
type request string

const requestMax = 2000 // characters that are searched for names and periods

// Words of a request.
const (
	asksAverage wordList = "average averages avg mean 平均 *durchschnitt moyenne promedio"
	asksSum     wordList = "total totals sum 总 合计 *summe"
	asksCount   wordList = "how_many count counts number_of 多少条 多少个 多少人 条数 个数 笔数 *anzahl"
	asksLowest  wordList = "lowest worst least weakest smallest bottom fewest 最低 最差 最少 最小"
	asksThemes  wordList = "theme themes topic topics feedback complaints comments reviews say saying 主题 反馈 评论 评价 意见 投诉"
	aboutSales  wordList = "sales sale revenue revenues turnover sold selling 销售 营收 收入 营业额 *umsatz *verkauf ventes ventas"
)

var unitWords = [...]wordList{
	day:     "daily by_day per_day each_day 每日 每天 按日 按天 日报 *täglich",
	week:    "weekly week weeks 每周 按周 周报 周度 *wöchentlich *wochen hebdomadaire semanal",
	month:   "monthly month months 每月 每个月 按月 月度 月报 各月 *monat mensuel mensuelle mois mensual mes",
	quarter: "quarterly quarter quarters 季度 季报 *quartal *trimest",
	year:    "yearly annual annually by_year per_year each_year 年度 每年 按年 年报 历年 *jährlich *jahres annuel annuelle anual",
}

// languageWords are frequent words of requests that the other languages of the list do not have.
var languageWords = []struct {
	language language
	words    wordList
}{
	{english, "the of by and for report analysis sales what which how summary quarterly monthly"},
	{"de", "der das und für nach eine einen erstelle bitte über *bericht *umsatz *auswertung *quartals *monats"},
	{"fr", "le les et pour par une du rapport ventes trimestriel trimestrielle mensuel mensuelle"},
	{"es", "el los las por una del informe ventas análisis resumen mensual"},
	{"it", "il delle della dei vendite analisi rapporto trimestrale"},
	{"pt", "relatório vendas análise uma dos"},
}

// language guesses the language. It returns "und" for a script that it does not know.
func (r request) language() language {
	var han, latin, other int
	for _, c := range r {
		switch {
		case unicode.In(c, unicode.Hiragana, unicode.Katakana):
			return "ja"
		case isHan(c):
			han++
		case unicode.Is(unicode.Latin, c):
			latin++
		case unicode.IsLetter(c):
			other++
		}
	}
	words := wordsOf(string(r))
	best, bestCount := english, 0
	for _, l := range languageWords {
		if n := len(slices.DeleteFunc(slices.Clone(words), func(w string) bool { return !l.words.in(w) })); n > bestCount {
			best, bestCount = l.language, n
		}
	}
	switch {
	case han > 0 && (han*4 >= latin && han > bestCount*3 || bestCount == 0): // Either language can quote a name in the other.
		return chinese
	case other > latin:
		return "und"
	}
	return best
}

func (r request) has(words wordList) bool { return words.in(string(r)) }

// unit returns the unit that the request asks for, or 0.
func (r request) unit() unit {
	for u := day; u <= year; u++ {
		if r.has(unitWords[u]) {
			return u
		}
	}
	return 0
}

// names tells whether the request contains a name, also in the plural or in Chinese.
func (r request) names(name string) bool {
	words := wordsOf(name)
	if n := len(words); n > 1 && (words[n-1] == "name" || words[n-1] == "id" || words[n-1] == "eur" || words[n-1] == "元") {
		words = words[:n-1]
	}
	phrase := strings.TrimSuffix(strings.Join(words, "_"), "名称")
	if len([]rune(phrase)) < 2 || !strings.ContainsFunc(phrase, unicode.IsLetter) || stopWords[phrase] {
		return false
	}
	forms := []string{phrase, phrase + "s", phrase + "es", strings.TrimSuffix(phrase, "y") + "ies", chineseNames[strings.Join(words, " ")]}
	return r.has(wordList(strings.Join(forms, " ")))
}

var (
	topPattern     = regexp.MustCompile(`(?:\btop |前)(\d{1,3})\b`)
	yearPattern    = regexp.MustCompile(`(?:^|[^\d$¥€£#.,]|\D[.,])((?:19|20)\d\d)(?:\b|q)`)
	notYearPattern = regexp.MustCompile(`(?:\b(?:top|above|below|over|under|than) |前|超过|[大小高低]于)\d+|\d+(?: rows|元|条|%)`)
	quarterPattern = regexp.MustCompile(`(?:\b|\d)q([1-4])\b|\b(first|second|third|fourth|1st|2nd|3rd|4th) quarter|` +
		`(?:^|[^这上下每前近去同])([1-4一二三四])季度`)
	monthPattern = regexp.MustCompile(`\b(january|february|march|april|june|july|august|september|october|november|december)\b|` +
		`\b(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec) \d{4}|\b(?:in|for|of) (may)\b|` +
		`(?:^|[^这上下每前近同十\d])(1[0-2]|0?[1-9]|十[一二]?|[一二三四五六七八九])月|\d{4}-(\d\d)\b`)
	ordinals = [...]string{1: "一 first 1st jan january", "二 second 2nd feb february", "三 third 3rd mar march", "四 fourth 4th apr april",
		"五 may", "六 jun june", "七 jul july", "八 aug august", "九 sep september", "十 oct october", "十一 nov november", "十二 dec december"}
)

// mention is a number of a year, a quarter or a month, and its position in the request.
type mention struct{ number, at int }

func mentions(pattern *regexp.Regexp, s string) (all []mention) {
	for _, m := range pattern.FindAllStringSubmatchIndex(s, -1) {
		for i := 2; i < len(m); i += 2 {
			if m[i] < 0 {
				continue
			}
			word := s[m[i]:m[i+1]]
			n, err := strconv.Atoi(word)
			if err != nil {
				n = slices.IndexFunc(ordinals[:], func(words string) bool { return slices.Contains(strings.Fields(words), word) })
			}
			all = append(all, mention{n, m[i]})
		}
	}
	return all
}

// focus returns the range of the periods that the request names. A quarter or a month belongs to
// the nearest year in the request. Without a year, it is the latest one in the data.
func (r request) focus(t timeline) focus {
	s := strings.ToLower(string(r))
	years := mentions(yearPattern, notYearPattern.ReplaceAllStringFunc(s, func(m string) string { return strings.Repeat(" ", len(m)) }))
	u, months, parts := quarter, 3, mentions(quarterPattern, s)
	if len(parts) == 0 {
		u, months, parts = month, 1, mentions(monthPattern, s)
	}
	var named []period
	for _, part := range parts {
		p := periodAt(u, dateOf(t.last.Year(), part.number*months, 1))
		if len(years) > 0 {
			distance := func(y mention) int { return max(y.at-part.at, part.at-y.at-len("2025年第")) }
			nearest := slices.MinFunc(years, func(a, b mention) int { return cmp.Compare(distance(a), distance(b)) })
			p = periodAt(u, dateOf(nearest.number, part.number*months, 1))
		} else if p.start.After(t.last) {
			p = p.plus(-units[u].perYear)
		}
		if part.number >= 1 && part.number <= units[u].perYear {
			named = append(named, p)
		}
	}
	if len(named) == 0 {
		for _, y := range years {
			named = append(named, period{year, dateOf(y.number, 1, 1)})
		}
	}
	if len(named) == 0 {
		return focus{}
	}
	slices.SortFunc(named, func(a, b period) int { return a.start.Compare(b.start) })
	f := focus{named[0], named[len(named)-1]}
	switch {
	case !f.isSingle():
	case r.has("since onwards onward 以来 至今 seit depuis desde") && !f.first.start.After(t.last):
		f.last = periodAt(f.first.unit, t.last)
	case r.has("before after until except excluding without 之前 以前 之后 以后 截至 除"):
		return focus{} // The whole table is a better answer than the period that is excluded.
	case r.has("h1 first_half 上半年") && f.first.unit == year:
		f = focus{period{quarter, f.first.start}, period{quarter, f.first.start}.plus(1)}
	case r.has("h2 second_half 下半年") && f.first.unit == year:
		f = focus{period{quarter, f.first.start}.plus(2), period{quarter, f.first.start}.plus(3)}
	}
	return f
}
