package typed

import (
	"math"
	"time"
)

// orderVotes collects what the dates of a column say about the order of their parts.
type orderVotes struct {
	rows          int // whose text does not tell the order
	dotted        bool
	dmy, mdy, ymd orderVote
}

// orderVote describes the dates that are valid in one order.
type orderVote struct {
	rows, firsts, lasts int     // firsts and lasts are days of a month
	sum, squares        float64 // of the days since 1970
}

// add tells whether a date is valid in any order.
func (v *orderVotes) add(d writtenDate, rows int) bool {
	if d.order != "" {
		_, valid := d.time(d.order)
		return valid
	}
	a, b, c := v.dmy.add(d, dmy, rows), v.mdy.add(d, mdy, rows), v.ymd.add(d, ymd, rows)
	if a || b || c {
		v.rows, v.dotted = v.rows+rows, v.dotted || d.dotted
	}
	return a || b || c
}

func (v *orderVote) add(d writtenDate, order string, rows int) bool {
	t, valid := d.time(order)
	if !valid {
		return false
	}
	if t.Day() == 1 {
		v.firsts += rows
	} else if t.AddDate(0, 0, 1).Day() == 1 {
		v.lasts += rows
	}
	days := float64(t.Unix() / 86400)
	v.rows, v.sum, v.squares = v.rows+rows, v.sum+days*float64(rows), v.squares+days*days*float64(rows)
	return true
}

// monthly tells whether the dates stand for months.
func (v orderVote) monthly() bool { return v.rows > 0 && nearlyAll(max(v.firsts, v.lasts), v.rows) }

// spread is the standard deviation in days. One wrong year changes it less than it does the range.
func (v orderVote) spread() float64 {
	mean := v.sum / float64(v.rows)
	return math.Sqrt(max(v.squares/float64(v.rows)-mean*mean, 0))
}

// decide returns the fields order, orderGuess and rivals of a format.
func (v *orderVotes) decide(chinese bool) (order, guess string, rivals []string) {
	best, other, bestOrder, otherOrder := v.mdy, v.dmy, mdy, dmy
	if other.rows > best.rows || other.rows == best.rows && other.spread() < best.spread() {
		best, other, bestOrder, otherOrder = other, best, otherOrder, bestOrder
	}
	switch {
	case !nearlyAll(other.rows, best.rows):
		order = bestOrder
	case other.monthly() && !best.monthly():
		best, guess = other, otherOrder
	case best.monthly() && !other.monthly(), best.rows > other.rows:
		guess = bestOrder
	case v.dotted:
		best, guess = v.dmy, dmy
	}
	if order == "" || v.dmy.rows < v.rows && v.mdy.rows < v.rows {
		rivals = []string{dmy, mdy}
	}
	fits := func(vote orderVote) bool { return enough(vote.rows, v.rows-vote.rows) }
	switch {
	case v.ymd.rows > best.rows && !fits(best):
		if !fits(v.ymd) || 2*best.rows >= v.rows { // A few impossible dates can cause this.
			return "", ymd, []string{dmy, mdy}
		}
		return "", ymd, nil
	case !fits(v.ymd):
		return order, guess, rivals
	case prefersYearFirst(v.ymd, best, chinese):
		return "", ymd, []string{dmy, mdy}
	}
	return order, guess, append(rivals, ymd)
}

// prefersYearFirst decides between ymd and another order that both fit. It prefers dates that stand
// for months, then clearly narrower ones, and then the custom of the language.
func prefersYearFirst(yearFirst, other orderVote, chinese bool) bool {
	switch {
	case yearFirst.monthly() != other.monthly() && other.rows > 1:
		return yearFirst.monthly()
	case chinese:
		return yearFirst.spread() <= 2*other.spread()
	}
	return 2*yearFirst.spread() < other.spread()
}

// withRivals returns the date in the preferred order. If it is impossible, day and month may swap,
// but the year never moves. differs tells that a rival order gives another date.
func withRivals(d writtenDate, preferred string, rivals []string) (t time.Time, ok, differs bool) {
	t, ok = d.time(preferred)
	for _, order := range rivals {
		switch other, valid := d.time(order); {
		case !valid:
		case ok:
			differs = differs || !other.Equal(t)
		case order != ymd && preferred != ymd:
			t, ok = other, true
		}
	}
	return t, ok, differs
}
