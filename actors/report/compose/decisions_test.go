package compose

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/open-autoglm/autoglm/actors/tool/sqltool"
	"github.com/open-autoglm/autoglm/actors/tool/sqltool/typed"
)

func TestLanguageOfARequest(t *testing.T) {
	for r, want := range map[request]language{
		"Quarterly sales analysis": english, "Overview": english, "Report on the sales of 华东 by product": english,
		"请根据提供的销售数据生成季度分析报告": chinese, "按 country 和 unit_price 分析": chinese,
		"Monatsbericht über die Ausgaben": "de", "Rapport trimestriel des ventes": "fr", "Informe de ventas por región": "es",
		"売上のレポート": "ja", "Отчёт о продажах": "und",
	} {
		assert.Equal(t, want, r.language(), r)
	}
}

func TestFocusOfARequest(t *testing.T) {
	dates := timeline{first: dateOf(2021, 1, 1), last: dateOf(2025, 8, 20)}
	for r, want := range map[request]string{
		"Quarterly sales": "", "请生成季度分析报告": "", "上一季度的销售": "", "What may explain the top 2000?": "", "orders above $2000": "",
		"上一月的销售": "", "11月": "Nov 2024", "十二月": "Dec 2024",
		"Sales before 2024": "", "Sales in 2024": "2024", "Compare 2023, 2024": "2023 to 2024", "Sales since 2023": "2023 to 2025",
		"Q3 report": "Q3 2025", "Q4 report": "Q4 2024", "the third quarter of 2023": "Q3 2023", "2024Q2": "Q2 2024",
		"Q4 2023 against Q1 2024": "Q4 2023 to Q1 2024", "2024年第三季度报告": "Q3 2024", "2024年上半年": "Q1 2024 to Q2 2024",
		"March 2024": "Mar 2024", "2024年11月": "Nov 2024", "2024-05": "May 2024",
	} {
		got := ""
		if f := r.focus(dates); f.isSet() {
			got = english.focus(f).String()
		}
		assert.Equal(t, want, got, r)
	}
}

func TestRolesOfNumbers(t *testing.T) {
	for want, names := range map[role][]string{
		unused:      {"id", "OrderID", "customer_id", "invoice", "ZipCode", "PhoneNumber", "订单编号", "latitude"},
		amountRole:  {"amount", "Total Price", "invoice_total", "Umsatz", "销售额", "cost"},
		quantity:    {"qty", "units_sold", "visits", "order_count", "数量"},
		priceRole:   {"unit_price", "UnitCost", "单价", "Einzelpreis"},
		levelRole:   {"score", "temperature", "tax_rate", "sales_per_day", "balance", "增长率", "分数"},
		otherNumber: {"x", "wind"},
	} {
		for _, name := range names {
			assert.Equal(t, want, roleOf(&sqltool.ColumnInfo{Name: name, Type: typed.Integer, Distinct: 40, Min: 1.0, Max: 500.0},
				100), name)
		}
	}
	assert.Equal(t, dateRole, roleOf(&sqltool.ColumnInfo{Name: "Year", Type: typed.Integer, Distinct: 5, Min: 2020.0, Max: 2024.0}, 100))
	assert.Equal(t, unused, roleOf(&sqltool.ColumnInfo{Name: "n", Type: typed.Integer, Distinct: 100, Min: 1.0, Max: 100.0}, 100))
}

func TestIncompletePeriods(t *testing.T) {
	q4 := period{quarter, dateOf(2025, 10, 1)}
	for name, c := range map[string]struct {
		dates                  timeline
		incomplete, comparable bool
	}{
		"every day":            {newTimeline(dateOf(2025, 1, 1), dateOf(2025, 12, 31), 365, 0), false, true},
		"nine days are absent": {newTimeline(dateOf(2025, 1, 1), dateOf(2025, 12, 22), 356, 0), true, true},
		"half is absent":       {newTimeline(dateOf(2025, 1, 1), dateOf(2025, 11, 15), 319, 0), true, false},
		"every Monday":         {newTimeline(dateOf(2025, 1, 6), dateOf(2025, 12, 29), 52, 0), false, true},
		"first of each month":  {newTimeline(dateOf(2025, 1, 1), dateOf(2025, 12, 1), 12, 0), false, true},
		"middle of each month": {newTimeline(dateOf(2025, 1, 15), dateOf(2025, 12, 15), 12, 0), false, true},
		"no December":          {newTimeline(dateOf(2025, 1, 31), dateOf(2025, 11, 30), 11, 0), true, false},
	} {
		assert.Equal(t, []bool{c.incomplete, c.comparable}, []bool{c.dates.incomplete(q4), c.dates.comparable(q4)}, name)
	}
}

func TestFormat(t *testing.T) {
	assert.Equal(t, "-$1,234,567.50", format{decimals: 2, unit: "$"}.write(-1234567.5))
	assert.Equal(t, "+123 EUR", format{unit: "EUR"}.withSign().write(123))
	assert.Equal(t, "1,200元", format{unit: "元"}.write(1200))
	assert.Equal(t, "0.0%", percentFormat.withSign().write(-0.01))
	assert.Equal(t, "3.2%", percentFormat.withoutSign().write(-3.2))
}
