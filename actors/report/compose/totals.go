package compose

import (
	"fmt"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/report"
)

const otherMeasuresMax = 6

// totalsFact computes the measure, and the other columns with numbers, over all rows in the focus.
func (v view) totalsFact(others []*column) *fact {
	m := v.measure
	selects := []string{"COUNT(*) AS row_count", m.round(m.sql()) + " AS value"}
	add := func(m measure, name string) { selects = append(selects, m.round(m.sql())+" AS "+name) }
	switch m.aggregate {
	case sum:
		add(m.as(average), "average")
	case average:
		add(m.as(minimum), "minimum")
		add(m.as(maximum), "maximum")
	default:
	}
	if v.date != nil {
		selects = append(selects, "MIN("+v.daySQL()+") AS first_date", "MAX("+v.daySQL()+") AS last_date")
	}
	for i, c := range others {
		for _, a := range []aggregate{sum, average, minimum, maximum} {
			if a != sum || c.isAdditive() {
				add(measureOf(c).as(a), fmt.Sprintf("%s_%d", a, i+1))
			}
		}
	}
	return v.newFact(v.focusHeading(v.say("overall {0}", "{0}总体情况", v.what())),
		"SELECT "+strings.Join(selects, ",\n  ")+"\n"+v.fromSQL(v.focusSQL()))
}

// totals returns the key figures for the start of an analysis, and the table of other columns.
func (v view) totals() (first, last topic) {
	others := v.all(func(c *column) bool {
		return c.isMeasure() && c.Distinct > 1 && !slices.Equal(v.measure.factors, []*column{c})
	})
	others = others[:min(len(others), otherMeasuresMax)]
	f := v.totalsFact(others)
	first = topic{[]*fact{f}, func(w *writer) { v.writeTotals(w, f) }}
	last.write = func(w *writer) {
		if len(others) > 0 && f.at(0, "row_count").number() > 0 {
			v.writeOtherColumns(w, f, others)
		}
	}
	return first, last
}

// singleValue is the topic of a view that is not broken down.
func (v view) singleValue() topic {
	f := v.totalsFact(nil)
	return topic{[]*fact{f}, func(w *writer) {
		if f.at(0, "row_count").number() > 0 && f.at(0, "value").isNumber() {
			w.section(v.focusHeading(v.what()), v.state(w, important, v.totalSentence(w, f)), nil, nil)
		}
	}}
}

func (v view) totalSentence(w *writer, f *fact) text {
	rows, value := w.number(f.at(0, "row_count"), countFormat), w.number(f.at(0, "value"), v.measure.format())
	rows = v.say("{0} row"+plural(f.at(0, "row_count")), "{0}条记录", rows)
	switch {
	case v.measure.aggregate == count || !f.at(0, "value").isNumber():
		if v.only == nil {
			return v.inFocus(v.say("the data has {0}.", "数据共有{0}。", rows))
		}
	case v.measure.aggregate == sum:
		return v.inFocus(v.say("{0} totalled {1} across {2}.", "{0}合计{1}，共{2}。", v.subject(), value, rows))
	}
	return v.inFocus(v.say("{0}.", "{0}。", v.equals(value)))
}

func plural(c cell) string {
	if c.number() == 1 {
		return ""
	}
	return "s"
}

func (v view) writeTotals(w *writer, f *fact) {
	rows, form := f.at(0, "row_count"), v.measure.format()
	w.state(essential, v.about(v.totalSentence(w, f)))
	if first, last := f.at(0, "first_date"), f.at(0, "last_date"); first.value() != nil {
		u := v.timeline.finest
		from, to := parsePeriod(day, first.text()), parsePeriod(day, last.text())
		if from, to = periodAt(u, from.start), periodAt(u, to.start); from != to && !v.analysis.focus.isSet() {
			w.qualify(v.say("The data runs from {0} to {1}.", "数据时间范围为{0}至{1}。", v.period(from),
				v.period(to)))
		}
	}
	if v.measure.aggregate != count {
		label := v.what()
		if v.date != nil && !v.analysis.focus.isSet() {
			label = v.say("{0}, all periods", "全部期间{0}", label)
		}
		w.figure(v.focusHeading(label), w.number(f.at(0, "value"), form))
	}
	if len(v.prefix) == 0 || v.measure.aggregate == count {
		w.figure(v.heading(v.say("rows", "记录数")), w.number(rows, countFormat))
	}
	if low, high := f.at(0, "minimum"), f.at(0, "maximum"); low.number() < high.number() {
		single := v.measure.as(sum)
		v.state(w, important, v.inFocus(v.say("{0} ranged from {1} to {2}.", "{0}的范围是{1}至{2}。",
			v.language.measure(single), w.number(low, single.format()), w.number(high, single.format()))))
	} else if mean := f.at(0, "average"); mean.isNumber() && rows.number() > 1 {
		v.state(w, minor, v.inFocus(v.say("the average {0} per row was {1}.", "每条记录的平均{0}为{1}。",
			v.what(), w.number(mean, v.measure.as(average).format()))))
	}
}

func (v view) writeOtherColumns(w *writer, f *fact, others []*column) {
	t := &report.Table{Fact: w.cite(f), Header: []string{v.pick("Column", "列")}, Numeric: []bool{false}}
	aggregates := []aggregate{sum, average, minimum, maximum}
	if !slices.ContainsFunc(others, (*column).isAdditive) {
		aggregates = aggregates[1:]
	}
	headers := map[aggregate]string{sum: v.pick("Total", "合计"), average: v.pick("Average", "平均值"),
		minimum: v.pick("Minimum", "最小值"), maximum: v.pick("Maximum", "最大值")}
	for _, a := range aggregates {
		t.Header, t.Numeric = append(t.Header, headers[a]), append(t.Numeric, true)
	}
	for i, c := range others {
		row := []string{v.term(c.Name).title()}
		for _, a := range aggregates {
			row = append(row, w.number(f.at(0, fmt.Sprintf("%s_%d", a, i+1)), measureOf(c).as(a).format()).String())
		}
		t.Rows = append(t.Rows, row)
	}
	w.section(v.focusHeading(v.say("other figures", "其他指标")), nil, nil, t)
}
