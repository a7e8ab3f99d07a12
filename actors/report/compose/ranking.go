package compose

import (
	"slices"
	"strconv"
	"strings"

	"github.com/open-autoglm/autoglm/actors/report"
	"github.com/open-autoglm/autoglm/actors/tool/sqltool"
)

const (
	rankedDefault = 10
	rankedMax     = 50
	lowestShown   = 3
	fewRows       = 5 // An average of fewer rows gets a caveat, if most groups are larger.
)

const rankingQuery = `WITH by_value AS (
  SELECT $name AS name, $value AS value, COUNT(*) AS row_count
  $from
  GROUP BY 1),
ranked AS (
  SELECT *, ROW_NUMBER() OVER (ORDER BY ROUND(value, $decimals) DESC, name) AS position, COUNT(*) OVER () AS value_count$sums
  FROM by_value WHERE value IS NOT NULL)
SELECT position, substr(name, 1, 200) AS name, ROUND(value, $decimals) AS value, row_count, value_count$shares
FROM ranked
WHERE $shown
ORDER BY position`

// Shares have a meaning only if no value is negative.
const (
	rankingSums = `,
    CASE WHEN MIN(value) OVER () >= 0 THEN SUM(value) OVER () END AS total,
    SUM(value) OVER (ORDER BY ROUND(value, $decimals) DESC, name) AS running_total`
	rankingShares = `,
  ROUND(100.0 * value / total, 1) AS share_percent, ROUND(100.0 * running_total / total, 1) AS running_percent`
)

// ranking is the measure for each value of a column, the highest first.
type ranking struct {
	view
	*fact
	column *column
}

func (v view) ranking(c *column) topic {
	top := rankedDefault
	if asked := mentions(topPattern, strings.ToLower(string(v.request))); len(asked) > 0 {
		top = min(max(top, asked[0].number), rankedMax)
	}
	if c == v.by {
		top = partsMax
	}
	shown := "position <= " + strconv.Itoa(top) + " OR value_count <= " + strconv.Itoa(top+lowestShown)
	if v.request.has(asksLowest) || !v.measure.addsUp() {
		shown += " OR position > value_count - " + strconv.Itoa(lowestShown)
	}
	for _, value := range v.namedValues(c) {
		shown += " OR name = " + sqltool.QuoteText(value)
	}
	decimals, sums, shares := strconv.Itoa(v.measure.format().decimals), "", ""
	if v.measure.addsUp() {
		sums, shares = fill(rankingSums, "$decimals", decimals), rankingShares
	}
	query := fill(rankingQuery, "$name", textSQL(c), "$value", v.measure.sql(), "$from", v.fromSQL(v.focusSQL()),
		"$decimals", decimals, "$sums", sums, "$shares", shares, "$shown", shown)
	heading := v.focusHeading(v.say("{0} by {1}", "各{1}{0}", v.what(), v.term(c.Name)))
	r := ranking{v, v.newFact(heading, query), c}
	return topic{[]*fact{r.fact}, func(w *writer) { r.write(w, heading) }}
}

func (r ranking) valueAt(row int) float64 { return r.at(row, "value").number() }

func (r ranking) write(w *writer, heading text) {
	last := len(r.Rows) - 1
	if last < 1 || r.byModel && r.valueAt(0) == r.valueAt(last) {
		return
	}
	rows := r.allRows()
	top := slices.DeleteFunc(r.allRows(), func(row int) bool { return int(r.at(row, "position").number()) != row+1 })
	label := func(row int) string { return w.label(r.at(row, "name")) }
	columns := []tableColumn{showing(r.language.measure(r.measure), "value", r.measure.format()),
		showing(r.say("share", "占比"), "share_percent", percentFormat)}
	if r.measure.aggregate != count {
		columns = append(columns, showing(r.say("rows", "记录数"), "row_count", countFormat))
	}
	if len(top) < len(rows) {
		columns = append(columns, showing(r.say("position", "名次"), "position", countFormat))
	}
	w.section(heading, r.describe(w, len(top)), w.chart(report.Bars, r.fact, top[:min(len(top), 2*rankedDefault)], label,
		r.measure.format()),
		w.table(r.fact, rows, r.term(r.column.Name), label, columns...))
}

// describe words the ranking. Its first top rows have no gaps.
func (r ranking) describe(w *writer, top int) text {
	last, total := len(r.Rows)-1, r.at(0, "value_count")
	hasLowest := r.at(last, "position").number() == total.number()
	if hasLowest && r.valueAt(0) == r.valueAt(last) {
		return r.inFocus(r.say("each {0} had the same {1}: {2}.", "各{0}的{1}相同，均为{2}。",
			r.term(r.column.Name), r.what(), w.number(r.at(0, "value"), r.measure.format())))
	}
	highest, lowest := minor, minor
	if i := slices.Index(r.categories, r.column); i < 2 {
		highest = important
	}
	if r.isMain() && r.request.names(r.column.Name) {
		highest = essential
	}
	if r.request.has(asksLowest) {
		lowest = highest
	}
	body := r.extreme(w, 0, 1, r.say("highest", "最高"), highest)
	var next []text
	for row := 1; row < min(top, 3) && (row < last || !hasLowest); row++ {
		next = append(next, r.say("{0} ({1})", "{0}（{1}）", w.name(r.at(row, "name")), w.number(r.at(row, "value"), r.measure.format())))
	}
	if len(next) > 0 {
		body = r.sentences(body, r.say("Next came {0}.", "其后是{0}。", r.list(next)))
	}
	if hasLowest {
		body = r.sentences(body, r.extreme(w, last, last-1, r.say("lowest", "最低"), lowest))
	}
	if share := r.at(top-1, "running_percent"); share.isNumber() && top < int(total.number()) {
		body = r.sentences(body, r.say("The top {0} of {1} account for {2} of the total.", "{1}项中的前{0}项合计占{2}。",
			w.number(r.at(top-1, "position"), countFormat), w.number(total, countFormat), w.number(share, percentFormat)))
	} else if len(r.Rows) < int(total.number()) {
		body = r.sentences(body, r.say("The table shows a part of the {0} values.", "下表仅列出{0}项中的一部分。", w.number(total, countFormat)))
	}
	return body
}

// extreme describes the first or the last row. neighbour is the row next to it.
func (r ranking) extreme(w *writer, row, neighbour int, word text, p priority) text {
	if r.valueAt(row) == r.valueAt(neighbour) {
		word = r.say("joint {0}", "并列{0}", word)
	}
	size := w.number(r.at(row, "value"), r.measure.format())
	if share := r.at(row, "share_percent"); share.isNumber() {
		size = r.say("{0}, a share of {1}", "{0}，占{1}", size, w.number(share, percentFormat))
	}
	sentence := r.state(w, p, r.inFocus(r.say("the {0} with the {1} {2} was {3}, at {4}.", "{2}{1}的{0}是{3}，为{4}。",
		r.term(r.column.Name), word, r.what(), w.name(r.at(row, "name")), size)))
	if n := r.at(row, "row_count"); r.measure.aggregate == average && n.number() < fewRows && r.rows > fewRows*r.column.Distinct {
		return r.sentences(sentence, w.qualify(r.say("This average is based on only {0} row"+plural(n)+".", "该平均值仅基于{0}条记录。",
			w.number(n, countFormat))))
	}
	return sentence
}

const moversQuery = `WITH by_value AS (
  SELECT $name AS name,
    $earlier AS earlier,
    $later AS later,
    MIN($date) AS first_date, MAX($date) AS last_date
  $from
  GROUP BY 1),
changes AS (SELECT substr(name, 1, 200) AS name, ROUND(earlier, $decimals) AS earlier, ROUND(later, $decimals) AS later,
  ROUND(later - earlier, $decimals) AS value FROM by_value
  WHERE (SELECT MIN(first_date) < $start AND MAX(last_date) >= $start FROM by_value))
SELECT * FROM (SELECT * FROM changes WHERE value > 0 ORDER BY value DESC, name LIMIT 4)
UNION ALL
SELECT * FROM (SELECT * FROM changes WHERE value < 0 ORDER BY value, name LIMIT 4)
ORDER BY value DESC, name`

// movers returns the topic with the values of a column that changed most from the period before
// p. It is empty if one of the two periods has no rows.
func (v view) movers(c *column, p period) topic {
	part := func(operator string) string {
		call, value := "TOTAL", v.measure.rowSQL()
		switch v.measure.aggregate {
		case count:
			value = "1"
		case average:
			call = "AVG"
		default:
		}
		return call + "(CASE WHEN " + v.dateSQL() + operator + "'" + iso(p.start) + "' THEN " + value + " END)"
	}
	query := fill(moversQuery, "$name", textSQL(c), "$earlier", part(" < "), "$later", part(" >= "),
		"$date", v.dateSQL(), "$start", sqltool.QuoteText(iso(p.start)),
		"$from", v.fromSQL(v.betweenSQL(p.plus(-1), p)), "$decimals", strconv.Itoa(v.measure.format().decimals))
	heading := v.heading(v.say("largest changes by {0}, {1} to {2}", "各{0}的主要变化（{2}较{1}）", v.term(c.Name),
		v.period(p.plus(-1)), v.period(p)))
	r := ranking{v, v.newFact(heading, query), c}
	return topic{[]*fact{r.fact}, func(w *writer) { r.writeMovers(w, heading, p) }}
}

func (r ranking) writeMovers(w *writer, heading text, p period) {
	last := len(r.Rows) - 1
	if last < 0 {
		return
	}
	mover := func(row, neighbour int, en, zh string) text {
		word := r.say("largest", "最多")
		if r.at(neighbour, "value").value() == r.at(row, "value").value() {
			word = r.say("joint {0}", "并列{0}", word)
		}
		defer w.qualify(r.caveat(p.plus(-1), p))
		return r.state(w, minor, r.say(en, zh, r.during(p), r.term(r.column.Name), word, r.subject(), w.name(r.at(row, "name")),
			w.number(r.at(row, "value"), r.difference().withoutSign()), r.period(p.plus(-1))))
	}
	var body text
	if r.valueAt(0) > 0 {
		body = mover(0, 1, "{0}, the {1} with the {2} increase in {3} was {4}, up {5} from {6}.", "{0}{3}增加{2}的{1}是{4}，较{6}增加{5}。")
	}
	if r.valueAt(last) < 0 {
		body = r.sentences(body,
			mover(last, last-1, "{0}, the {1} with the {2} decrease in {3} was {4}, down {5} from {6}.", "{0}{3}减少{2}的{1}是{4}，较{6}减少{5}。"))
	}
	label, form := func(row int) string { return w.label(r.at(row, "name")) }, r.measure.format()
	body = r.sentences(body, r.caveat(p.plus(-1), p))
	w.section(heading, body, w.chart(report.Bars, r.fact, r.allRows(), label, r.difference().withSign()),
		w.table(r.fact, r.allRows(), r.term(r.column.Name), label, showing(plain(r.periodLabel(p.plus(-1))), "earlier", form),
			showing(plain(r.periodLabel(p)), "later", form), showing(r.say("change", "增减"), "value", r.difference().withSign())))
}
