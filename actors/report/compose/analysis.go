package compose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tool/sqltool"
	"github.com/open-autoglm/autoglm/actors/tool/sqltool/typed"
)

const (
	categoriesMax = 3      // rankings that the code chooses
	groupsMax     = 20_000 // values of a column that is ranked
	partsMax      = 50     // values of the column "by"
)

// analysis holds the decisions about one dataset.
type analysis struct {
	*dataset
	request request
	prefix  text // names the dataset in headings, if the report has several

	measure    measure
	categories []*column
	freeText   *column // nil: there are no themes
	by         *column
	filters    []string // SQL conditions from the fields value, from and to

	date      *column // nil: there are no periods, and the fields below are not set
	month     *column // If it is set, date has the year and this column has the month.
	timeline  timeline
	unit      unit
	askedUnit unit // differs from unit if the dates are too coarse
	focus     focus
	outside   focus // The request names it, but the data has no such dates.
}

// analyse makes the decisions for all datasets. A field of options applies to the datasets that
// have its columns, and is an error if there is none.
func analyse(sets []*dataset, r request, options *task.Report) (all []*analysis, err error) {
	for _, f := range [][2]string{{"report.by", options.By}, {"report.date", options.Date}} {
		has := func(d *dataset) bool { return d.column(f[1]) != nil }
		if f[1] != "" && f != [2]string{"report.date", "none"} && !slices.ContainsFunc(sets, has) {
			return nil, unknownColumn(f[0], f[1], sets)
		}
	}
	var unknown []string
	for _, d := range sets {
		a := &analysis{dataset: d, request: r, measure: guessMeasure(d, r)}
		if options.Measure != "" {
			switch m, name, err := parseMeasure(d, options.Measure); {
			case err != nil:
				return nil, err
			case name != "":
				unknown = append(unknown, name)
			default:
				a.measure = m
			}
		}
		a.measure.isRevenue = len(a.measure.factors) == 2 && slices.ContainsFunc(a.measure.factors, isSalesPrice) &&
			aboutSales.in(string(r)+" "+strings.Join(d.files(), " "))
		if err := cmp.Or(a.chooseDate(options), a.chooseBy(options)); err != nil {
			return nil, err
		}
		a.chooseCategories(options)
		if options.Value == nil || a.by != nil {
			all = append(all, a)
		}
	}
	switch {
	case len(unknown) == len(sets):
		return nil, unknownColumn("report.measure", unknown[0], sets)
	case options.From+options.To != "" && !slices.ContainsFunc(all, func(a *analysis) bool { return a.date != nil || a.rows == 0 }):
		return nil, task.InvalidField("report", "has from or to, but no column with dates: remove them, or set report.date")
	}
	return all, nil
}

func isSalesPrice(c *column) bool {
	return c.role == priceRole && !wordList("cost purchase 成本 采购").in(c.Name)
}

// guessDate returns the column that most likely says when a row happened, or nil.
func (a *analysis) guessDate() *column {
	const (
		eventWords wordList = "date order invoice sale transaction created *datum 日期 下单"
		otherWords wordList = "ship shipped shipping due delivery delivered updated modified end closed expiry 发货 到期 更新"
		// These dates describe a person or a thing. The other columns say nothing about that time.
		attributeWords wordList = "birth born dob birthday hire hired joined founded built *geburt *eintritt 出生 生日 入职 成立"
	)
	score := func(c *column) int {
		return points(a.request.names(c.Name), 4) + points(eventWords.in(c.Name), 1) - points(otherWords.in(c.Name), 2) -
			points(c.isNumber(), 3) - points(c.Missing*2 > a.rows, 4)
	}
	dates := a.all(func(c *column) bool {
		return c.role == dateRole && (!attributeWords.in(c.Name) || a.request.names(c.Name))
	})
	if len(dates) == 0 {
		return nil
	}
	return slices.MaxFunc(dates, func(x, y *column) int { return cmp.Compare(score(x), score(y)) })
}

func points(condition bool, n int) int {
	if condition {
		return n
	}
	return 0
}

func (a *analysis) chooseDate(options *task.Report) error {
	switch c := a.column(options.Date); {
	case options.Date == "none" || a.rows == 0:
	case options.Date == "" || c == nil:
		a.date = a.guessDate()
	case c.role != dateRole:
		dates := namesOf(a.all(func(c *column) bool { return c.role == dateRole }))
		return task.InvalidField("report.date", "names the column %q, which has no dates: use %s", c.Name,
			strings.Join(append(dates, "none"), " or "))
	default:
		a.date = c
	}
	if a.date == nil {
		return nil
	}
	first, last := a.date.dateRange()
	precision := unitNamed(a.date.Precision)
	if a.date.isNumber() || precision == year {
		precision = year
		a.month = a.first(func(c *column) bool {
			return c.role == calendar && monthWords.in(c.Name) && c.Missing == 0 && c.Min.(float64) >= 1 && c.Max.(float64) <= 12
		})
	}
	a.timeline = newTimeline(first, last, a.date.Distinct, precision)
	if a.month != nil {
		a.timeline.finest = month // setRange corrects the first and the last month.
	}
	if options.From != "" {
		a.filters = append(a.filters, a.dateSQL()+" >= "+sqltool.QuoteText(options.From))
	}
	if to, err := time.Parse(time.DateOnly, options.To); err == nil {
		a.filters = append(a.filters, a.daySQL()+" <= "+sqltool.QuoteText(iso(to)))
	}
	a.choosePeriods(options)
	return nil
}

// setRange corrects the timeline with the first and the last month that a query has found.
func (a *analysis) setRange(first, last string, options *task.Report) {
	a.timeline.first, a.timeline.last = parsePeriod(month, first).start, parsePeriod(month, last).lastDay()
	a.choosePeriods(options)
}

func (a *analysis) choosePeriods(options *task.Report) {
	t := &a.timeline
	if from, err := time.Parse(time.DateOnly, options.From); err == nil && from.After(t.first) {
		t.first = from
	}
	if to, err := time.Parse(time.DateOnly, options.To); err == nil && to.Before(t.last) {
		t.last = to
	}
	a.focus, a.outside = focus{}, focus{}
	switch f := a.request.focus(*t); {
	case !f.isSet() || options.From+options.To != "":
	case f.first.start.After(t.last) || f.last.lastDay().Before(t.first):
		a.outside = f
	case f.first.unit < t.finest:
		a.focus = focus{periodAt(t.finest, f.first.start), periodAt(t.finest, f.last.start)}
	default:
		a.focus = f
	}
	a.askedUnit = cmp.Or(unitNamed(options.Period), a.request.unit())
	a.unit = max(t.finest, cmp.Or(a.askedUnit, min(a.focus.first.unit, quarter), t.defaultUnit()))
}

// dateSQL returns an expression for the date of a row. It can end with a time.
func (a *analysis) dateSQL() string {
	switch {
	case a.month != nil:
		return fmt.Sprintf("(substr(%s, 1, 4) || printf('-%%02d-01', %s))", a.date.sql(), a.month.sql())
	case a.date.isNumber():
		return fmt.Sprintf("(%s || '-01-01')", a.date.sql())
	}
	return a.date.sql()
}

// daySQL is dateSQL without a time.
func (a *analysis) daySQL() string {
	if a.date.Type == typed.Timestamp {
		return "substr(" + a.date.sql() + ", 1, 10)"
	}
	return a.dateSQL()
}

func (a *analysis) chooseBy(options *task.Report) error {
	if options.By != "" {
		a.by = a.column(options.By)
	}
	switch {
	case a.by == nil:
	case options.Value != nil:
		a.filters = append(a.filters, equalsSQL(a.by, *options.Value))
	case a.by.Distinct > partsMax && len(a.filters) == 0:
		return tooManyParts(a.by.Name)
	}
	return nil
}

func tooManyParts(column string) error {
	return task.InvalidField("report.by", "names the column %q, which has more than %d values: "+
		"use a column with fewer values, or set report.value for one of them", column, partsMax)
}

// chooseCategories prefers the columns that the request names, and then those with few values.
func (a *analysis) chooseCategories(options *task.Report) {
	const usualWords wordList = "product category region country channel department team type segment genre store brand " +
		"*produkt *kategorie 产品 商品 类 地区 区域 渠道 部门 门店"
	score := func(c *column) int {
		words := append([]string{""}, wordsOf(c.Name)...)
		return points(a.request.names(words[len(words)-1]), 8) + // "by owner" can mean the column HospitalOwner.
			points(c == a.by, 100) + points(a.request.names(c.Name), 20) + points(len(a.namedValues(c)) > 0, 10) +
			points(usualWords.in(c.Name), 2) + points(c.Distinct <= 30, 3) + points(c.Distinct <= 300, 1) - points(c.Distinct == 2, 1) -
			points(c.Distinct == a.rows, 4) - points(c.Missing*2 > a.rows, 5) - points((idWords+" email url address 地址").in(c.Name), 6)
	}
	candidates := a.all(func(c *column) bool {
		if c == a.by {
			return options.Value == nil
		}
		asked := (c.role == unused || c.role == calendar && c != a.month) && a.request.names(c.Name) &&
			a.request.has("by per each top which 按 各")
		return a.canGroupBy(c, a.measure) && (c.role == category || asked)
	})
	slices.SortStableFunc(candidates, func(x, y *column) int { return cmp.Compare(score(y), score(x)) })
	for i, c := range candidates {
		if i == 0 && score(c) > -3 || i < categoriesMax && score(c) >= 0 || i < 2*categoriesMax && score(c) >= 10 {
			a.categories = append(a.categories, c)
		}
	}
	a.freeText = cmp.Or(a.first(func(c *column) bool { return c.role == freeText && a.request.names(c.Name) }),
		a.first(func(c *column) bool { return c.role == freeText }))
}

// canGroupBy tells whether a ranking of the values of c can show a difference.
func (a *analysis) canGroupBy(c *column, m measure) bool {
	return c.Distinct > 1 && c.Distinct <= groupsMax && (c.Distinct < a.rows-c.Missing || m.aggregate != count && m.aggregate != distinct)
}

// namedValues returns the frequent values of a category that the request names.
func (a *analysis) namedValues(c *column) (values []string) {
	for _, v := range c.Frequent {
		if s, ok := v.Value.(string); ok && c.role == category && a.request.names(s) && !(aboutSales + " report total data").in(s) {
			values = append(values, s)
		}
	}
	return values
}

// current returns the latest period of a unit that the report is about.
func (a *analysis) current(u unit) period {
	if a.focus.isSet() && a.focus.last.lastDay().Before(a.timeline.last) {
		return periodAt(u, a.focus.last.lastDay())
	}
	return periodAt(u, a.timeline.last)
}

// seriesUnits returns the units of the tables over time, the most important one first.
func (a *analysis) seriesUnits() []unit {
	if a.date == nil || a.timeline.first.Equal(a.timeline.last) {
		return nil
	}
	all, t := []unit{a.unit}, a.timeline
	finer := map[unit]unit{week: day, month: week, quarter: month, year: quarter}[a.unit]
	switch {
	case a.focus.isSet() && a.focus.first.unit > a.unit:
		all = append(all, a.focus.first.unit)
	case finer >= t.finest && (t.count(a.unit, 3) < 3 || a.focus.isSingle() && a.unit > month):
		all = append(all, finer)
	case a.unit < year && !a.focus.isSet() && daysBetween(t.first, t.last) > 600:
		all = append(all, year)
	}
	return all
}

// comparison returns the period whose change is broken down by category.
func (a *analysis) comparison() (p period, ok bool) {
	candidates := a.seriesUnits()
	if len(candidates) > 1 && candidates[1] == a.focus.first.unit {
		slices.Reverse(candidates)
	}
	for _, u := range candidates {
		if p = a.current(u); !a.timeline.comparable(p) && !a.focus.isSingle() {
			p = p.plus(-1)
		}
		if a.timeline.comparable(p) && a.timeline.comparable(p.plus(-1)) && !p.plus(-1).end().Before(a.timeline.first.AddDate(0, 0, 1)) {
			return p, true
		}
	}
	return p, false
}
