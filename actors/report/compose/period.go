package compose

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// unit is the length of a period. Zero is no unit.
type unit uint8

const (
	day unit = iota + 1
	week
	month
	quarter
	year
)

// unitInfo describes a unit. In the SQL expressions, @ stands for a date like 2025-03-04.
type unitInfo struct {
	name, adjective, zh, zhAdjective string
	perYear                          int    // 0: there is no comparison with the previous year
	key                              string // SQL for period.key
	position                         string // SQL for a number that grows by one with each period
}

var units = [...]unitInfo{
	day:   {"day", "daily", "日", "每日", 0, "substr(@, 1, 10)", "CAST(julianday(@) + 0.5 AS INTEGER)"},
	week:  {"week", "weekly", "周", "每周", 0, "date(@, '-6 days', 'weekday 1')", "CAST(julianday(@) + 0.5 AS INTEGER) / 7"},
	month: {"month", "monthly", "月份", "月度", 12, "substr(@, 1, 7)", "substr(@, 1, 4) * 12 + substr(@, 6, 2)"},
	quarter: {"quarter", "quarterly", "季度", "季度", 4, "substr(@, 1, 4) || '-Q' || ((substr(@, 6, 2) + 2) / 3)",
		"substr(@, 1, 4) * 4 + (substr(@, 6, 2) + 2) / 3"},
	year: {"year", "annual", "年份", "年度", 0, "substr(@, 1, 4)", "substr(@, 1, 4) + 0"},
}

func unitNamed(name string) unit {
	return unit(max(0, slices.IndexFunc(units[:], func(u unitInfo) bool { return u.name == name })))
}

func (l language) unit(u unit) text { return l.say(units[u].name, units[u].zh) }

// period is a day, a week from Monday, or a month, quarter or year of the calendar.
type period struct {
	unit  unit
	start time.Time
}

func dateOf(y, m, d int) time.Time { return time.Date(y, time.Month(m), d, 0, 0, 0, 0, time.UTC) }

func iso(t time.Time) string { return t.Format(time.DateOnly) }

func daysBetween(from, to time.Time) int { return int((to.Unix() - from.Unix()) / (24 * 60 * 60)) }

// periodAt returns the period that contains a day.
func periodAt(u unit, t time.Time) period {
	switch m := int(t.Month()); u {
	case week:
		t = t.AddDate(0, 0, -(int(t.Weekday())+6)%7)
	case month:
		t = dateOf(t.Year(), m, 1)
	case quarter:
		t = dateOf(t.Year(), m-(m-1)%3, 1)
	case year:
		t = dateOf(t.Year(), 1, 1)
	}
	return period{u, t}
}

// parsePeriod is the inverse of period.key.
func parsePeriod(u unit, key string) period {
	parts := []int{1, 1, 1}
	for i, s := range strings.SplitN(strings.Replace(key, "Q", "", 1), "-", len(parts)) {
		parts[i], _ = strconv.Atoi(s) // The key comes from a query of this package.
	}
	if u == quarter {
		parts[1] *= 3
	}
	return periodAt(u, dateOf(parts[0], parts[1], parts[2]))
}

func (p period) plus(n int) period {
	months := map[unit]int{month: 1, quarter: 3, year: 12}[p.unit]
	days := map[unit]int{day: 1, week: 7}[p.unit]
	return period{p.unit, p.start.AddDate(0, n*months, n*days)}
}

// end returns the first day after the period.
func (p period) end() time.Time { return p.plus(1).start }

func (p period) lastDay() time.Time { return p.end().AddDate(0, 0, -1) }

func (p period) quarter() int { return (int(p.start.Month()) + 2) / 3 }

// key names the period in the result of a query. Keys sort by time.
func (p period) key() string {
	switch p.unit {
	case year:
		return p.start.Format("2006")
	case quarter:
		return fmt.Sprintf("%04d-Q%d", p.start.Year(), p.quarter())
	case month:
		return p.start.Format("2006-01")
	}
	return iso(p.start)
}

// periodLabel names a period in a table or a chart.
func (l language) periodLabel(p period) string {
	switch y := p.start.Year(); {
	case p.unit == year:
		return p.key() + l.pick("", "年")
	case p.unit == quarter:
		return l.pick(fmt.Sprintf("Q%d %d", p.quarter(), y), fmt.Sprintf("%d年第%d季度", y, p.quarter()))
	case p.unit == month && (l == english || l == chinese):
		return p.start.Format(l.pick("Jan 2006", "2006年1月"))
	}
	return p.key()
}

// period names a period in a sentence.
func (l language) period(p period) text {
	label := pieceOf(periodPiece, l.periodLabel(p))
	if p.unit == week {
		return l.say("the week of {0}", "{0}当周", label)
	}
	return label
}

// during returns "in Q3 2025", or "on 2025-03-04".
func (l language) during(p period) text {
	if p.unit == day {
		return l.say("on {0}", "{0}", l.period(p))
	}
	return l.say("in {0}", "{0}", l.period(p))
}

// timeline is the time that a table covers.
type timeline struct {
	first, last time.Time
	step        int  // usual number of days from one date of the table to the next
	finest      unit // Shorter periods make no sense for these dates.
}

func newTimeline(first, last time.Time, distinct int, precision unit) timeline {
	t := timeline{first: first, last: last, step: 1, finest: max(precision, day)}
	if distinct > 1 {
		t.step = max(1, int(math.Ceil(float64(daysBetween(first, last))/float64(distinct-1))))
	}
	// Dates like the first or the last day of each month stand for whole periods.
	for _, u := range []unit{month, quarter, year} {
		from, to := periodAt(u, first), periodAt(u, last)
		onEdges := from.start.Equal(first) && to.start.Equal(last) || from.lastDay().Equal(first) && to.lastDay().Equal(last)
		monthly := u == month && first.Day() == last.Day() && t.count(month, distinct+1) == distinct
		if monthly && distinct > 2 || onEdges && distinct > 1 && t.step >= daysBetween(from.start, from.end())*9/10 {
			t.finest = max(t.finest, u)
		}
	}
	if t.finest > day {
		t.first, t.last, t.step = periodAt(t.finest, first).start, periodAt(t.finest, last).lastDay(), 1
	}
	return t
}

// count returns the number of periods from the first date to the last one, up to limit.
func (t timeline) count(u unit, limit int) (n int) {
	for p := periodAt(u, t.first); n < limit && !p.start.After(t.last); p = p.plus(1) {
		n++
	}
	return n
}

// tolerance returns the days at an edge of a period that usually have no rows. It is bounded,
// because one date far from all others makes the mean step large.
func (t timeline) tolerance(p period) int {
	return max(1, min(t.step, daysBetween(p.start, p.end())/10))
}

// startsLate tells whether the data begins so late in a period that rows may be missing.
func (t timeline) startsLate(p period) bool { return daysBetween(p.start, t.first) >= t.tolerance(p) }

// endsEarly tells whether the data ends so early in a period that rows may be missing.
func (t timeline) endsEarly(p period) bool { return daysBetween(t.last, p.lastDay()) >= t.tolerance(p) }

func (t timeline) incomplete(p period) bool { return t.startsLate(p) || t.endsEarly(p) }

// missingPercent returns the share of the days of an incomplete period that are outside the data.
func (t timeline) missingPercent(p period) float64 {
	missing := max(0, daysBetween(p.start, t.first)) + max(0, daysBetween(t.last, p.lastDay()))
	return float64(points(t.incomplete(p), 100*missing)) / float64(daysBetween(p.start, p.end()))
}

// comparable tells whether the data covers enough of a period for a sentence about its change.
func (t timeline) comparable(p period) bool {
	const missingPercentMax = 15
	return t.missingPercent(p) <= missingPercentMax
}

// mayExplain tells whether missing days could be the cause of a change of a sum. Days that the
// period lacks can cause a fall, and days that its base lacks can cause a rise.
func (t timeline) mayExplain(percent float64, p, base period) bool {
	const margin = 2 // Rows are not spread evenly over the days.
	if percent < 0 {
		return -percent < margin*t.missingPercent(p)
	}
	return percent < margin*t.missingPercent(base)
}

// defaultUnit returns the shortest unit that gives a readable number of periods.
func (t timeline) defaultUnit() unit {
	limits := [...]int{day: 21, week: 10, month: 25, quarter: 24}
	for u := t.finest; u < year; u++ {
		if t.count(u, limits[u]+1) <= limits[u] && (u >= month || t.step <= 3*int(u)) {
			return u
		}
	}
	return year
}

// focus is a range of periods that the request names. The zero value is no focus.
type focus struct{ first, last period }

func (f focus) isSet() bool    { return f.first.unit != 0 }
func (f focus) isSingle() bool { return f.isSet() && f.first == f.last }

func (l language) focus(f focus) text {
	if f.isSingle() {
		return l.period(f.first)
	}
	return l.say("{0} to {1}", "{0}至{1}", l.period(f.first), l.period(f.last))
}
