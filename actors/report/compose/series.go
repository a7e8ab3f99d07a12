package compose

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/open-autoglm/autoglm/actors/report"
)

const (
	periodsMax      = 400 // the latest ones, in a fact and in a chart
	periodsShownMax = 24  // the latest ones, in a table
	columnsChartMax = 24
)

const seriesQuery = `WITH by_period AS (
  SELECT $key AS period, $position AS position,
    $value AS value, COUNT(*) AS row_count
  $from
  GROUP BY 1)
SELECT p.period, ROUND(p.value, $decimals) AS value, p.row_count,
  $changes
FROM by_period AS p
$joins
WHERE $window
ORDER BY p.period DESC LIMIT $limit`

// percentChange compares with the period @. A percentage has a meaning only for positive values.
const percentChange = `,
  CASE WHEN ROUND(@.value, 6) > 0 AND p.value >= 0 THEN ROUND(100.0 * (p.value - @.value) / @.value, 1) END AS `

// series is the measure for each period, with its changes. Its fact has the latest period first.
type series struct {
	view
	*fact
	unit    unit
	primary bool
}

// series returns the topic with the measure for each period of a unit.
func (v view) series(u unit) topic {
	var changes, joins []string
	compare := func(alias, name string, back int) {
		change := v.measure.round("p.value - "+alias+".value") + " AS " + name
		if v.measure.addsUp() {
			change += fill(percentChange, "@", alias) + name + "_percent"
		}
		changes = append(changes, change)
		joins = append(joins, fill("LEFT JOIN by_period AS @ ON @.position = p.position - ", "@", alias)+strconv.Itoa(back))
	}
	compare("previous", "change", 1)
	if back := units[u].perYear; back > 0 {
		compare("year_ago", "year_change", back)
	}
	window, title := "p.value IS NOT NULL", v.heading
	if f := v.analysis.focus; v.showsOnlyFocus(u) {
		window += " AND p.period BETWEEN '" + periodAt(u, f.first.start).key() + "' AND '" + periodAt(u, f.last.lastDay()).key() + "'"
		title = v.focusHeading
	}
	query := fill(seriesQuery, "$key", fill(units[u].key, "@", v.dateSQL()), "$position",
		fill(units[u].position, "@", "MIN("+v.dateSQL()+")"),
		"$value", v.measure.sql(), "$from", v.fromSQL(v.date.sql()+" IS NOT NULL"), "$decimals", strconv.Itoa(v.measure.format().decimals),
		"$changes", strings.Join(changes, ",\n  "), "$joins", strings.Join(joins, "\n"), "$window", window, "$limit",
		strconv.Itoa(periodsMax))
	heading := title(v.say("{0} by {1}", "各{1}{0}", v.what(), v.language.unit(u)))
	s := series{v, v.newFact(heading, query), u, u == v.analysis.unit}
	return topic{[]*fact{s.fact}, func(w *writer) { s.write(w, heading) }}
}

// showsOnlyFocus tells whether a series leaves out the periods outside the focus. A focus within
// one period is shown among all others.
func (a *analysis) showsOnlyFocus(u unit) bool {
	f := a.focus
	return f.isSet() && (periodAt(u, f.first.start) != periodAt(u, f.last.lastDay()) || u < month)
}

func (s series) periodOf(row int) period { return parsePeriod(s.unit, s.at(row, "period").text()) }

func (s series) write(w *writer, heading text) {
	if len(s.Rows) == 0 {
		return
	}
	rows := s.allRows()
	slices.Reverse(rows)
	label := func(row int) string { return s.periodLabel(s.periodOf(row)) }
	kind := report.Line
	if len(rows) <= columnsChartMax && s.measure.addsUp() {
		kind = report.Columns
	}
	chart := w.chart(kind, s.fact, rows, label, s.measure.format())
	for i, row := range rows {
		chart.Points[i].Partial = s.timeline.incomplete(s.periodOf(row))
	}
	body := s.sentences(s.latest(w), s.extremes(w))
	if len(rows) > periodsShownMax+periodsShownMax/3 {
		rows = rows[len(rows)-periodsShownMax:]
		body = s.sentences(body, s.say("The table shows the latest periods.", "下表列出最近的期间。"))
	}
	if len(s.Rows) == periodsMax {
		body = s.sentences(body, s.say("The chart starts with {0}.", "图表从{0}开始。", s.period(s.periodOf(periodsMax-1))))
	}
	w.section(heading, body, chart, s.table(w, rows))
	if s.primary && s.isMain() {
		s.noteGaps(w)
	}
}

// markedLabel names a period, and says if it is incomplete.
func (s series) markedLabel(p period) string {
	if s.timeline.incomplete(p) {
		return s.periodLabel(p) + s.pick(" (partial)", "（不完整）")
	}
	return s.periodLabel(p)
}

func (s series) table(w *writer, rows []int) *report.Table {
	label := func(row int) string { return s.markedLabel(s.periodOf(row)) }
	change, yearChange := s.say("change", "环比"), s.say("year on year", "同比")
	if s.unit == year {
		change = s.say("change", "同比")
	}
	columns := []tableColumn{showing(s.language.measure(s.measure), "value", s.measure.format())}
	if s.measure.addsUp() {
		columns = append(columns, showing(s.say("change", "增减"), "change", s.measure.format().withSign()),
			showing(s.say("{0} %", "{0}", change), "change_percent", percentFormat.withSign()),
			showing(s.say("{0} %", "{0}", yearChange), "year_change_percent", percentFormat.withSign()))
	} else {
		columns = append(columns, showing(change, "change", s.difference().withSign()),
			showing(yearChange, "year_change", s.difference().withSign()))
	}
	if s.measure.aggregate != count {
		columns = append(columns, showing(s.say("rows", "记录数"), "row_count", countFormat))
	}
	header := s.language.unit(s.unit)
	if s.unit == week {
		header = s.say("week of", "周（起始日）")
	}
	backs := map[string]int{"change": 1, "year_change": units[s.unit].perYear}
	for i, c := range columns {
		if name := strings.TrimSuffix(c.name, "_percent"); backs[name] > 0 {
			columns[i].hides = func(row int) bool { return !s.canCompare(row, name, backs[name]) }
		}
	}
	return w.table(s.fact, rows, header, label, columns...)
}

// difference returns the format for the difference of two values of the measure.
func (v view) difference() format {
	f := v.measure.format()
	if f.unit == percentFormat.unit {
		f.unit = v.pick("percentage points", "个百分点")
	}
	return f
}

// latest describes the current period. If much of it is missing, the period before it follows.
func (s series) latest(w *writer) text {
	current := s.current(s.unit)
	row := slices.IndexFunc(s.allRows(), func(row int) bool { return !s.periodOf(row).start.After(current.start) })
	if row < 0 {
		return nil
	}
	p, first, second := s.periodOf(row), minor, minor
	if s.primary || s.unit == s.analysis.focus.first.unit {
		first, second = essential, important
	}
	var body, said text
	// The section gives a caveat only once. In the summary, each statement has its own.
	add := func(rank priority, sentence, caveat text) {
		body = s.sentences(body, s.state(w, rank, sentence))
		if w.qualify(caveat); caveat.String() != said.String() {
			body, said = s.sentences(body, caveat), caveat
		}
	}
	caveat := s.caveatOf(row, "change", 1)
	if p != current {
		caveat = s.sentences(caveat, s.say("There are no values for {0}.", "{0}没有数据。", s.period(current)))
	}
	add(first, s.valueSentence(w, row), caveat)
	if !s.timeline.comparable(p) && row+1 < len(s.Rows) && !s.analysis.focus.isSingle() {
		row++
		add(first, s.valueSentence(w, row), s.caveatOf(row, "change", 1))
	}
	back := units[s.unit].perYear
	if change := s.change(w, row, "year_change", back, asVerb); change != nil {
		add(second, s.say("{1} {0} {2}.", "{0}{1}{2}。", s.during(s.periodOf(row)), s.subject(), change),
			s.caveatOf(row, "year_change", back))
	}
	if p = s.periodOf(row); s.primary && s.isMain() && len(s.prefix) == 0 && len(s.Rows) > 1 {
		if s.analysis.focus != (focus{p, p}) {
			w.figure(s.say("{0}, {1}", "{1}{0}", s.what(), plain(s.markedLabel(p))), w.number(s.at(row, "value"), s.measure.format()))
		}
		if s.canCompare(row, "change", 1) {
			label := s.say("change from {0}", "较{0}", s.period(p.plus(-1)))
			if len(s.caveatOf(row, "change", 1)) > 0 {
				label = s.say("{0} (partial data)", "{0}（数据不完整）", label)
			}
			w.figure(label, w.number(s.at(row, "change_percent"), percentFormat.withSign()))
		}
	}
	return body
}

func (s series) valueSentence(w *writer, row int) text {
	sentence := s.say("{0}, {1}", "{0}{1}", s.during(s.periodOf(row)), s.equals(w.number(s.at(row, "value"), s.measure.format())))
	if change := s.change(w, row, "change", 1, asAdverb); change != nil {
		return s.say("{0}, {1}.", "{0}，{1}。", sentence, change)
	}
	return s.say("{0}.", "{0}。", sentence)
}

// directions are the English words for a change.
type directions struct{ up, down, same string }

var (
	asAdverb = directions{"up", "down", "unchanged"}
	asVerb   = directions{"rose by", "fell by", "stayed unchanged"}
)

// canCompare tells whether a row has a change that missing days do not explain.
func (s series) canCompare(row int, column string, back int) bool {
	p, t := s.periodOf(row), s.timeline
	percent := s.at(row, column+"_percent")
	return s.at(row, column).isNumber() && t.comparable(p) && t.comparable(p.plus(-back)) &&
		!(percent.isNumber() && t.mayExplain(percent.number(), p, p.plus(-back)))
}

// caveatOf returns the caveat for the period of a row, and for the one that it is compared with.
func (s series) caveatOf(row int, column string, back int) text {
	if p := s.periodOf(row); s.canCompare(row, column, back) {
		return s.caveat(p.plus(-back), p)
	}
	return s.caveat(s.periodOf(row))
}

// change returns a phrase like "up 11.5% from Q3 2025", or nil if the comparison would mislead.
func (s series) change(w *writer, row int, column string, back int, words directions) text {
	change, percent := s.at(row, column), s.at(row, column+"_percent")
	if !s.canCompare(row, column, back) {
		return nil
	}
	base, size := s.period(s.periodOf(row).plus(-back)), w.number(change, s.difference().withoutSign())
	up, down := "较{1}增加{0}", "较{1}减少{0}"
	if percent.number() != 0 {
		size, up, down = w.number(percent, percentFormat.withoutSign()), "较{1}增长{0}", "较{1}下降{0}"
	} else if !s.measure.addsUp() {
		up, down = "较{1}上升{0}", "较{1}下降{0}"
	}
	switch {
	case change.number() > 0:
		return s.say(words.up+" {0} from {1}", up, size, base)
	case change.number() < 0:
		return s.say(words.down+" {0} from {1}", down, size, base)
	}
	return s.say(words.same+" from {0}", "与{0}持平", base)
}

// extremes names the periods with the highest and the lowest value.
func (s series) extremes(w *writer) (body text) {
	value := func(row int) float64 { return s.at(row, "value").number() }
	rows := s.allRows()
	slices.SortStableFunc(rows, func(a, b int) int { return cmp.Compare(value(b), value(a)) })
	if len(rows) < 3 || len(rows) == periodsMax || value(rows[0]) == value(rows[len(rows)-1]) {
		return nil
	}
	for i, word := range []text{s.say("highest", "最高"), s.say("lowest", "最低")} {
		if value(rows[0]) == value(rows[1]) {
			word = s.say("joint {0}", "并列{0}", word)
		}
		if p := s.periodOf(rows[0]); s.timeline.comparable(p) && (i == 0 || !s.timeline.incomplete(p)) {
			sentence := s.say("the {0} with the {1} {2} was {3}, at {4}.", "{2}{1}的{0}是{3}，为{4}。",
				s.language.unit(s.unit), word, s.what(), s.period(p), w.number(s.at(rows[0], "value"), s.measure.format()))
			if s.showsOnlyFocus(s.unit) {
				sentence = s.inFocus(sentence)
			}
			body = s.sentences(body, s.state(w, minor, sentence), w.qualify(s.caveat(p)))
		}
		slices.Reverse(rows)
	}
	return body
}

// noteGaps names the periods without values. Days without rows are usual.
func (s series) noteGaps(w *writer) {
	var gaps []text
	for row := len(s.Rows) - 1; row > 0 && s.unit > day; row-- {
		if gap := (focus{s.periodOf(row).plus(1), s.periodOf(row - 1).plus(-1)}); !gap.first.start.After(gap.last.start) {
			gaps = append(gaps, s.language.focus(gap))
		}
	}
	const gapsMax = 4
	if len(gaps) > gapsMax {
		gaps = append(gaps[:gapsMax], s.say("further periods", "其他一些期间"))
	}
	if len(gaps) > 0 {
		w.note(s.heading(s.say("There are no values for {0}. Such periods are skipped, and nothing is compared with them.",
			"{0}没有数据。图表中不含这些期间，也不与其对比。", s.list(gaps))))
	}
}
