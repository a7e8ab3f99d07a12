package compose

import "strings"

// sense is what a word contributes to a statement.
type sense uint8

const (
	neutral sense = iota + 1

	// These words say how the next number or period is meant.
	levelCue // the value itself: "to 125.86"
	deltaCue // a difference: "by 11.5%"
	baseCue  // the other side of a comparison: "from Q3 2025"

	// A rewording must have exactly the same of these senses as its statement.
	rise
	fall
	steady
	highest
	lowest
	tie
	mean
	share
	extent
	different
	themeSense
	revenueSense
	amountSense
	rowSense
	numberSense
	extremeChange // A superlative stands next to a direction, as in "largest increase".

	// A rewording may omit these senses, but must not add one.
	totalSense
	eachSense
	daySense
	weekSense
	monthSense
	quarterSense
	yearSense
)

// vocabulary has all words that a sentence of the model may contain, besides the numbers, names and
// periods of its statement. It has no negations, causes, judgements or words for numbers.
type vocabulary struct {
	name   string // of the language, in English
	senses map[string]sense
}

func newVocabulary(name string, words map[sense]string) vocabulary {
	v := vocabulary{name, map[string]sense{}}
	for s, list := range words {
		for word := range strings.FieldsSeq(list) {
			v.senses[word] = s
		}
	}
	return v
}

var vocabularies = map[language]vocabulary{
	english: newVocabulary("English", map[sense]string{
		neutral: "the a an in on of for with and was were is are has had have which that its it this during across among stayed " +
			"remained came recorded saw showed shows posted generated data value values texts " +
			"representing represents accounted accounting based at reached reaching stood amounted amounting",
		levelCue: "to", numberSense: "number",
		deltaCue: "by",
		baseCue:  "from than compared against versus vs over",
		rise:     "up rose rise rising risen grew growth growing grown increase increased increasing gain gained climbed higher",
		fall:     "down fell fall falling fallen drop dropped dropping decrease decreased decreasing decline declined declining lower",
		steady:   "unchanged flat", highest: "highest largest biggest greatest top most led leading peak peaked maximum",
		lowest: "lowest smallest least minimum", tie: "joint jointly tied", mean: "average averaged averaging mean", share: "share",
		extent: "ranged ranging range ranges", different: "different distinct", themeSense: "theme topic frequent common",
		revenueSense: "revenue revenues sales", amountSense: "amount", totalSense: "total totalled totaled totalling totaling overall",
		rowSense: "row rows records entries", eachSense: "per each", daySense: "day daily", weekSense: "week weekly",
		monthSense: "month monthly", quarterSense: "quarter quarterly", yearSense: "year annual yearly",
	}),
	chinese: newVocabulary("Chinese", map[sense]string{
		neutral:  "的 在 是 了 中 其中 其 有 共有 共 相比 数据 实现 录得 期间 方面 来看 为 达 达到",
		levelCue: "至 到", numberSense: "个数", baseCue: "较 比 与 相较 相较于 对比",
		rise: "增长 增加 上升 上涨 提高 提升 增幅 涨幅", fall: "下降 减少 下滑 下跌 降低 回落 降幅 跌幅", steady: "持平",
		highest: "最高 最多 最大 最大值 居首 领先 最常见", lowest: "最低 最少 最小 最小值", tie: "并列", mean: "平均 均值", share: "占 占比 份额",
		extent: "范围", different: "不同", themeSense: "主题", revenueSense: "销售额 销售收入 营收", amountSense: "金额",
		totalSense: "合计 总计 共计 总 累计", rowSense: "条 记录 记录数", eachSense: "每", daySense: "日", weekSense: "周 当周",
		monthSense: "月份", quarterSense: "季度", yearSense: "年份 全年",
	}),
	"de": newVocabulary("German", map[sense]string{
		neutral: "der die das den dem des ein eine einem einen im in am mit und war ist hat hatte wurde lag betrug beträgt belief sich " +
			"erzielte erreichte von für zu zum daten bei texte",
		levelCue: "auf", numberSense: "anzahl", deltaCue: "um", baseCue: "gegenüber als vergleich verglichen",
		rise: "stieg gestiegen wuchs anstieg zuwachs plus mehr höher", fall: "sank gesunken fiel gefallen rückgang minus weniger niedriger",
		steady: "unverändert", highest: "höchste höchsten größte größten stärkste stärksten häufigste",
		lowest: "niedrigste niedrigsten geringsten",
		tie:    "gleichauf", mean: "durchschnitt durchschnittlich durchschnittliche durchschnittlichen", share: "anteil",
		themeSense:   "thema",
		revenueSense: "umsatz umsatzes", amountSense: "betrag", totalSense: "insgesamt summe",
		rowSense:  "zeilen zeile datensätze datensätzen",
		eachSense: "pro je", daySense: "tag", weekSense: "woche", monthSense: "monat", quarterSense: "quartal", yearSense: "jahr",
	}),
	"fr": newVocabulary("French", map[sense]string{
		neutral: "le la les l un une de d du des en au avec et a est était été s sur pour soit par plus données textes affaires " +
			"atteint atteindre élève",
		levelCue: "à", numberSense: "nombre", baseCue: "rapport contre",
		rise: "hausse augmenté augmentation progressé", fall: "baisse baissé diminué reculé recul", steady: "inchangé stable",
		highest: "élevé élevée forte fréquent", lowest: "faible bas", mean: "moyen moyenne", share: "part", themeSense: "thème",
		revenueSense: "chiffre ventes", amountSense: "montant", totalSense: "total totalisé", rowSense: "lignes ligne",
		daySense: "jour", weekSense: "semaine", monthSense: "mois", quarterSense: "trimestre", yearSense: "année",
	}),
	"es": newVocabulary("Spanish", map[sense]string{
		neutral:  "el la los las un una de del en con y fue fueron es son tuvo se para al datos textos alcanzó alcanzaron",
		levelCue: "a hasta", numberSense: "número", baseCue: "respecto frente",
		rise: "aumento aumentó aumentaron subió subieron creció crecieron", fall: "caída cayó cayeron bajó bajaron disminuyó descenso",
		highest: "mayor mayores", lowest: "menor menores", mean: "promedio media medio", share: "cuota participación", themeSense: "tema",
		revenueSense: "ingresos ventas", amountSense: "importe", totalSense: "total totales sumaron", rowSense: "filas fila",
		daySense: "día", weekSense: "semana", monthSense: "mes", quarterSense: "trimestre", yearSense: "año",
	}),
}

// linkWords are the only words that can stand between a baseCue and the base of the comparison.
var linkWords = setOf("to with the week of zu zum dem à au a al de la")

// inEnglish returns the name of the language for a prompt.
func (l language) inEnglish() string { return vocabularies[l].name }

// own returns the language of the sentences that the code writes.
func (l language) own() language { return language(l.pick(string(english), string(chinese))) }

// claimWords turn a name into a statement about size or change.
const claimWords wordList = "zero one two three four five six seven eight nine ten dozen twenty thirty forty fifty hundred hundreds " +
	"thousand thousands million millions billion percent half third twice *doubl *tripl all none everyone nobody majority best worst " +
	"*soar *surg *plummet *collaps *skyrocket 一 二 两 三 四 五 六 七 八 九 十 百 千 万 亿 半 倍 翻番 最 全部 所有 暴涨 暴跌"

// makesClaim tells whether the name of a theme has a number, a direction or a superlative.
func makesClaim(name string) bool {
	for _, l := range []language{english, chinese} {
		for word, s := range vocabularies[l].senses {
			if s >= rise && s <= lowest && word != "top" && word != "up" && wordList(word).in(name) {
				return true
			}
		}
	}
	return claimWords.in(name)
}
