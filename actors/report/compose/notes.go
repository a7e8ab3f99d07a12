package compose

import (
	"fmt"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/tool/sqltool"
	"github.com/open-autoglm/autoglm/actors/tool/sqltool/typed"
)

const (
	missingColumnsMax = 8
	duplicatesRowsMax = 200_000 // To count the duplicates of more rows takes too long.
)

// notes returns the topic with the assumptions and the notes on the data.
func (v view) notes() topic {
	incomplete := v.all(func(c *column) bool { return c.Missing > 0 && c.Distinct > 0 })
	slices.SortStableFunc(incomplete, func(a, b *column) int { return points(v.uses(b), 1) - points(v.uses(a), 1) })
	incomplete = incomplete[:min(len(incomplete), missingColumnsMax)]
	var selects []string
	for i, c := range incomplete {
		selects = append(selects, fmt.Sprintf("COUNT(*) - COUNT(%s) AS missing_%d", c.sql(), i+1))
	}
	hasNegative := func(c *column) bool { low, _ := c.Min.(float64); return low < 0 }
	if m := v.measure; m.aggregate == sum && slices.ContainsFunc(m.factors, hasNegative) {
		selects = append(selects, "SUM("+m.rowSQL()+" < 0) AS negative_rows", m.round("TOTAL(MIN("+m.rowSQL()+", 0))")+" AS negative_sum")
	}
	var t topic
	quality, duplicates := &fact{}, &fact{}
	if len(selects) > 0 {
		quality = newFact(v.heading(v.say("missing and negative values", "缺失值与负值")),
			"SELECT "+strings.Join(selects, ",\n  ")+"\n"+v.fromSQL())
		t.facts = append(t.facts, quality)
	}
	hasDuplicates := slices.ContainsFunc(v.tables[:v.appended+1], func(t *sqltool.TableInfo) bool {
		return slices.ContainsFunc(t.Notes, func(n sqltool.Note) bool { return n.Code == typed.NoteDuplicates })
	})
	if hasDuplicates && v.rows <= duplicatesRowsMax {
		var names []string
		for _, c := range v.columns {
			names = append(names, c.sql())
		}
		const query = "SELECT (SELECT COUNT(*) $from) - COUNT(*) AS duplicates\nFROM (SELECT DISTINCT $names $from)"
		duplicates = newFact(v.heading(v.say("duplicate rows", "重复行")),
			fill(query, "$from", v.fromSQL(), "$names", strings.Join(names, ", ")))
		duplicates.optional = true
		t.facts = append(t.facts, duplicates)
	}
	t.write = func(w *writer) {
		v.writeAssumptions(w)
		v.notePartialPeriods(w)
		v.noteQuality(w, quality, incomplete)
		if n := duplicates.at(0, "duplicates"); n.number() > 0 {
			w.note(v.about(v.say("Rows that repeat an earlier row exactly: {0}. They are counted.", "有{0}行与前面的行完全相同，已计入统计。",
				w.number(n, countFormat))))
		} else if hasDuplicates && !n.isNumber() {
			w.note(v.about(v.say("Some rows of the table repeat an earlier row exactly. They are counted.", "表中有些行与前面的行完全相同，已计入统计。")))
		}
		for _, table := range v.tables {
			v.noteReading(w, table)
		}
	}
	return t
}

func (a *analysis) uses(c *column) bool {
	return c == a.date || slices.Contains(a.measure.factors, c) || slices.Contains(a.categories, c)
}

// about starts a sentence with the name of its dataset, if the report has several.
func (v view) about(t text) text {
	if len(v.prefix) == 0 {
		return t
	}
	return v.say("{0}: {1}", "{0}：{1}", v.prefix, t.capital())
}

func (v view) writeAssumptions(w *writer) {
	for _, origin := range v.origins {
		w.assume(origin)
	}
	if v.rows == 0 {
		return
	}
	w.assume(v.about(v.formula(v.measure)))
	if c := v.first(func(c *column) bool { return wordList("discount *rabatt 折扣").in(c.Name) }); c != nil && len(v.measure.factors) > 1 {
		w.assume(v.about(v.say("The column {0} is not deducted.", "未扣除{0}列。", quoted(c.Name))))
	}
	if v.date == nil {
		w.assume(v.about(v.say("No column is used as the date of a row, so nothing is compared over time.", "未使用日期列，因此不做时间对比。")))
		return
	}
	names := []string{v.date.Name}
	if v.month != nil {
		names = append(names, v.month.Name)
	}
	periods := map[unit]text{day: v.say("days", "日"), week: v.say("weeks from Monday", "周（从周一开始）"), month: v.say("calendar months", "自然月"),
		quarter: v.say("calendar quarters", "自然季度"), year: v.say("calendar years", "自然年")}
	w.assume(v.about(v.say("The date of a row is taken from {0}. The periods are {1}.", "日期取自{0}列，按{1}汇总。",
		v.list(quotedAll(names)), periods[v.analysis.unit])))
	if v.askedUnit != 0 && v.askedUnit != v.analysis.unit {
		w.note(v.about(v.say("The dates are too coarse for a report by {0}.", "日期的精度不足以按{0}汇总。", v.language.unit(v.askedUnit))))
	}
	if f := v.analysis.focus; f.isSet() {
		w.assume(v.about(v.say("The request is read as being about {0}. Totals and rankings cover only that time.",
			"根据需求，合计与排名仅涵盖{0}。", v.language.focus(f))))
	}
	if v.outside.isSet() {
		missing := v.about(v.say("The request names {0}, but the data has no dates in that time. The report covers all dates instead.",
			"需求中提到{0}，但数据中没有该时段的记录，因此本报告涵盖全部日期。", v.language.focus(v.outside)))
		w.note(missing)
		w.warnings = append(w.warnings, missing)
	}
}

func (v view) notePartialPeriods(w *writer) {
	if v.date == nil || v.timeline.first.After(v.timeline.last) {
		return
	}
	t, f := v.timeline, v.analysis.focus
	shown := func(p period) bool {
		return !v.showsOnlyFocus(p.unit) || p.start.Before(f.last.end()) && p.end().After(f.first.start)
	}
	if p := periodAt(v.analysis.unit, t.first); t.startsLate(p) && shown(p) {
		w.note(v.about(v.say("The data starts with {0}, so {1} may be incomplete.", "数据始于{0}，因此{1}可能不完整。",
			v.period(periodAt(t.finest, t.first)), v.period(p))))
	}
	if p := periodAt(v.analysis.unit, t.last); t.endsEarly(p) && shown(p) {
		w.note(v.about(v.say("The data ends with {0}, so {1} may be incomplete.", "数据截至{0}，因此{1}可能不完整。",
			v.period(periodAt(t.finest, t.last)), v.period(p))))
	}
}

func (v view) noteQuality(w *writer, f *fact, incomplete []*column) {
	var others []text
	for i, c := range incomplete {
		n := f.at(0, fmt.Sprintf("missing_%d", i+1))
		if n.number() == 0 {
			continue
		}
		rows := v.say("{0} row"+plural(n), "{0}行", w.number(n, countFormat))
		switch {
		case c == v.date:
			w.note(v.about(v.say("{0} is missing in {1}. Such rows belong to no period.", "{0}列有{1}缺失，这些行不属于任何期间。", quoted(c.Name), rows)))
		case slices.Contains(v.measure.factors, c):
			w.note(v.about(v.say("{0} is missing in {1}. Such rows are left out of sums and averages.", "{0}列有{1}缺失，这些行不计入合计与平均值。",
				quoted(c.Name), rows)))
		default:
			others = append(others, v.say("{0} ({1})", "{0}（{1}）", quoted(c.Name), rows))
		}
	}
	if len(others) > 0 {
		w.note(v.about(v.say("Values are missing in {0}.", "以下列有缺失值：{0}。", v.list(others))))
	}
	if n := f.at(0, "negative_rows"); n.number() > 0 {
		w.note(v.about(v.say("The sums include {0} negative value"+plural(n)+", together {1}.", "合计中包含{0}个负值，共{1}。",
			w.number(n, countFormat), w.number(f.at(0, "negative_sum"), v.measure.format()))))
	}
	currencies := v.first(func(c *column) bool {
		return c.Distinct > 1 && wordList("currency währung devise moneda 币种 货币").in(c.Name)
	})
	if currencies != nil && len(v.measure.factors) > 0 && currencies != v.by {
		mixed := v.about(v.say("The column {0} has several currencies. Amounts are not converted, so totals mix them.",
			"{0}列包含多种货币。金额未经换算，合计中混有不同货币。", quoted(currencies.Name)))
		w.note(mixed)
		w.warnings = append(w.warnings, mixed)
	}
}

// noteReading reports what the step sql guessed or left out. No query can count what a table no
// longer has, so these notes have examples instead of numbers.
func (v view) noteReading(w *writer, table *sqltool.TableInfo) {
	for _, n := range table.Notes {
		var t, examples text
		name := quoted(n.Column)
		if len(n.Examples) > 0 {
			examples = v.say(" (such as {0})", "（如{0}）", v.list(quotedAll(n.Examples[:min(len(n.Examples), 2)])))
		}
		switch n.Code {
		case typed.NoteAmbiguousDates:
			order := map[string]text{"dmy": v.say("day, month, year", "日、月、年"), "mdy": v.say("month, day, year", "月、日、年"),
				"ymd": v.say("year, month, day", "年、月、日")}
			t = v.say("The dates in {0}{1} are ambiguous. They are read as {2}.", "{0}列的日期{1}有歧义，已按{2}的顺序读取。", name, examples,
				order[n.Assumed])
		case typed.NoteAmbiguousNumbers:
			if n.Assumed == "." && strings.ContainsAny(strings.Join(n.Examples, ""), "$£¥￥元") {
				continue // With these currencies, a comma separates thousands.
			}
			t = v.say("The numbers in {0}{1} are ambiguous. {2} is read as the decimal separator.", "{0}列的数字{1}有歧义，已将{2}视为小数点。",
				name, examples, quoted(n.Assumed))
		case typed.NoteUnreadable:
			t = v.say("Some cells in {0}{1} could not be read, and count as missing.", "{0}列有些单元格{1}无法识别，按缺失值处理。", name, examples)
		case typed.NoteMixedUnits:
			t = v.say("The column {0} has several currencies or units{1}. They are not converted.", "{0}列包含多种货币或单位{1}，未经换算。", name,
				examples)
			if slices.Contains(namesOf(v.measure.factors), n.Column) {
				w.warnings = append(w.warnings, t)
			}
		case typed.NoteTotals:
			t = v.say("Rows of totals{0} are left out, so that nothing is counted twice.", "已排除汇总行{0}，以免重复计算。", examples)
		case typed.NoteKeptTotals:
			t = v.say("Some rows{0} may be totals, but are counted as data.", "有些行{0}可能是汇总行，但已按数据计入。", examples)
		case typed.NoteMixedTypes:
			t = v.say("The column {0} is read as text, because too many of its cells{1} are not numbers or dates.",
				"{0}列中不是数字或日期的单元格{1}过多，已按文本读取。", name, examples)
		case typed.NoteRepeatedHeaders:
			t = v.say("Rows that repeat the header are left out.", "已排除重复的表头行。")
		case typed.NoteFooters:
			t = v.say("Remarks below the table{0} are left out.", "已排除表格下方的备注{0}。", examples)
		case typed.NoteUnits:
			t = v.say("The row of units below the header is left out.", "已排除表头下方的单位行。")
		case typed.NoteSerialDates:
			t = v.say("Numbers in {0}{1} are read as dates of Excel.", "{0}列中的数字{1}已按Excel日期读取。", name, examples)
		case typed.NoteDuplicates:
			continue
		default:
			t = v.readerNote(n.Text)
		}
		if len(v.prefix) > 0 || len(v.tables) > 1 {
			t = v.say("{0}: {1}", "{0}：{1}", quoted(fileOf(table)), t)
		}
		w.note(t)
	}
}

// readerNote words a remark of the file reader, which exists only in English.
func (v view) readerNote(remark string) text {
	if strings.Contains(remark, "is taken as the header, and the rows above it as titles") {
		return v.say("The lines above the header are read as a title, and left out.", "表头上方的内容视为标题，未计入数据。")
	}
	return v.say("The file reader notes: {0}", "读取文件时的提示：{0}", pieceOf(termPiece, "“"+clip(remark, 300)+"”"))
}
