package compose

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/task"
)

// aggregate is how the values of many rows become one number.
type aggregate string

const (
	sum      aggregate = "sum"
	average  aggregate = "average"
	minimum  aggregate = "minimum"
	maximum  aggregate = "maximum"
	count    aggregate = "count"
	distinct aggregate = "distinct"
)

// measure is a number that is computed for a group of rows.
type measure struct {
	aggregate aggregate
	factors   []*column // They are multiplied in each row. A count has none.
	isRevenue bool      // The product is known to be about sales.
}

// measureOf returns the usual measure for a column.
func measureOf(c *column) measure {
	if c.isAdditive() {
		return measure{aggregate: sum, factors: []*column{c}}
	}
	return measure{aggregate: average, factors: []*column{c}}
}

// guessMeasure chooses the measure for a request.
func guessMeasure(d *dataset, r request) measure {
	usable := func(matches func(*column) bool) *column {
		return d.first(func(c *column) bool { return c.isMeasure() && c.Missing*2 <= d.rows && matches(c) })
	}
	price := usable(func(c *column) bool { return c.role == priceRole })
	pieces := usable(func(c *column) bool { return c.role == quantity && quantityWords.in(c.Name) })
	named := d.first(func(c *column) bool {
		return c.isMeasure() && r.names(c.Name) && !asksSum.in(c.Name) && !(r.has(aboutSales) && !c.isAdditive())
	})
	amount := func(words wordList) *column {
		const deductions wordList = "tax vat cost costs fee fees refund refunds returns commission target *steuer 税 成本 退 费 目标"
		return usable(func(c *column) bool { return c.role == amountRole && words.in(c.Name) && !deductions.in(c.Name) })
	}
	revenue := cmp.Or(amount(aboutSales), amount(revenueWords+" "+totalWords))
	var m measure
	switch {
	case named != nil:
		if m = measureOf(named); named.role == otherNumber && r.has(asksSum) {
			m.aggregate = sum
		}
	case r.has(asksCount) && !r.has(aboutSales):
		return measure{aggregate: count}
	case revenue != nil:
		m = measureOf(revenue)
	case price != nil && pieces != nil:
		m = measure{aggregate: sum, factors: []*column{price, pieces}}
	default:
		isMoney := func(c *column) bool { return c.role == levelRole && c.Unit != "" && c.Unit != percentFormat.unit }
		c := cmp.Or(usable(func(c *column) bool { return c.role == amountRole }), usable(isMoney),

			usable(func(c *column) bool { return c.role == quantity }),
			usable(func(c *column) bool { return c.role != otherNumber && !wordList("age 年龄").in(c.Name) }), usable((*column).isMeasure))
		if c == nil {
			return measure{aggregate: count}
		}
		m = measureOf(c)
	}
	if r.has(asksAverage) && !r.has(asksSum) {
		m.aggregate = average
	}
	return m
}

var measureCall = regexp.MustCompile(`(?i)^(sum|avg|average|mean)\s*\((.+)\)$`)

// parseMeasure reads the field report.measure. unknown is a name in it that d does not have.
func parseMeasure(d *dataset, field string) (m measure, unknown string, err error) {
	field = strings.TrimSpace(field)
	m.aggregate = sum
	if call := measureCall.FindStringSubmatch(field); call != nil && d.column(field) == nil {
		if field = call[2]; !strings.EqualFold(call[1], "sum") {
			m.aggregate = average
		}
	} else if c := d.column(field); c != nil && (c.role == levelRole || c.role == priceRole) {
		m.aggregate = average
	} else if c == nil && (strings.EqualFold(field, "count") || strings.EqualFold(field, "count(*)")) {
		return measure{aggregate: count}, "", nil
	}
	names := []string{field}
	if d.column(field) == nil {
		names = strings.Split(strings.ReplaceAll(field, "×", "*"), "*")
	}
	for _, name := range names {
		c := d.column(strings.Trim(name, ` "`))
		switch {
		case c == nil:
			return m, cmp.Or(strings.TrimSpace(name), field), nil
		case !c.isNumber() && d.rows > 0:
			return m, "", task.InvalidField("report.measure", "names the column %q, which has no numbers: use count, or one of: %s",
				c.Name, clip(strings.Join(namesOf(d.all((*column).isNumber)), ", "), 400))
		}
		m.factors = append(m.factors, c)
	}
	return m, "", nil
}

// addsUp tells whether the measure of a whole is the sum of the measures of its parts.
func (m measure) addsUp() bool { return m.aggregate == sum || m.aggregate == count }

func (m measure) equals(o measure) bool {
	return m.aggregate == o.aggregate && slices.Equal(m.factors, o.factors)
}

// rowSQL returns the value of one row.
func (m measure) rowSQL() string {
	var names []string
	for _, c := range m.factors {
		names = append(names, c.sql())
	}
	return cmp.Or(strings.Join(names, " * "), "*")
}

// sql returns the value of a group.
func (m measure) sql() string {
	calls := map[aggregate]string{sum: "SUM(", average: "AVG(", minimum: "MIN(", maximum: "MAX(", count: "COUNT(",
		distinct: "COUNT(DISTINCT "}
	return calls[m.aggregate] + m.rowSQL() + ")"
}

func (m measure) as(a aggregate) measure { m.aggregate = a; return m }

func (m measure) format() (f format) {
	if m.aggregate == count || m.aggregate == distinct {
		return countFormat
	}
	for _, c := range m.factors {
		f.decimals, f.unit = max(f.decimals, c.format().decimals), cmp.Or(f.unit, c.Unit)
		if len(m.factors) > 1 && c.Unit == percentFormat.unit {
			return format{decimals: 2}
		}
	}
	if m.aggregate == average {
		f.decimals = max(f.decimals, 2)
	}
	return f
}

// round returns SQL that rounds an expression to the decimals that the reader sees.
func (m measure) round(expression string) string {
	return fmt.Sprintf("ROUND(%s, %d)", expression, m.format().decimals)
}

// measure names a measure without an article, like "average score".
func (l language) measure(m measure) text {
	var name text
	switch {
	case m.aggregate == count:
		return l.say("number of rows", "记录数")
	case len(m.factors) == 1:
		name = l.term(m.factors[0].Name)
	case m.isRevenue:
		name = l.say("revenue", "销售额")
	case m.factors[0].role == priceRole && m.factors[1].role == quantity && len(m.factors) == 2:
		name = l.say("amount", "金额")
	default:
		name = pieceOf(termPiece, clip(strings.Join(namesOf(m.factors), " × "), nameMax))
	}
	switch m.aggregate {
	case average:
		return l.say("average {0}", "平均{0}", name)
	case minimum:
		return l.say("minimum {0}", "{0}最小值", name)
	case maximum:
		return l.say("maximum {0}", "{0}最大值", name)
	case distinct:
		return l.say("number of different {0} values", "不同{0}的个数", name)
	}
	return name
}

// formula says how a measure is computed.
func (l language) formula(m measure) text {
	product := pieceOf(termPiece, "“"+strings.Join(namesOf(m.factors), "” × “")+"”")
	switch {
	case m.aggregate == count:
		return l.say("The measure is the number of rows.", "统计指标为记录数。")
	case m.aggregate == average:
		return l.say("The measure is the average of {0} over the rows, without weights.", "统计指标为各行{0}的简单平均值。", product)
	case len(m.factors) > 1:
		return l.say("{0} is the sum of {1}.", "{0}按{1}求和计算。", l.measure(m), product)
	}
	return l.say("The measure is the sum of {0}.", "统计指标为{0}之和。", product)
}
