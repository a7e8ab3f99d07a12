package typed

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// tableOf builds a table from rows that are separated by " / ", with cells that are separated by |.
// A cell that starts with = is stored as a number.
func tableOf(text string, o Options) *Table {
	lines := strings.Split(text, " / ")
	var b Builder
	for _, line := range lines[1:] {
		cells := strings.Split(line, "|")
		numbers := make([]bool, len(cells))
		for i := range cells {
			cells[i], numbers[i] = strings.CutPrefix(cells[i], "=")
		}
		b.Add(cells, numbers...)
	}
	return b.Finish(strings.Split(lines[0], "|"), o)
}

// valuesOf returns the values of one of the Fields. A negative position counts from the end.
func valuesOf(t *Table, field int) string {
	var values []string
	for row := range t.All() {
		v := row[(field+len(row))%len(row)]
		if f, ok := v.(float64); ok {
			v = strconv.FormatFloat(f, 'f', -1, 64)
		}
		values = append(values, fmt.Sprint(v))
	}
	return strings.Join(values, "; ")
}

func codesOf(t *Table) string {
	var codes []string
	for _, n := range t.Notes {
		codes = append(codes, strings.TrimSuffix(n.Code+":"+n.Assumed, ":"))
	}
	return strings.Join(codes, " ")
}

func TestColumns(t *testing.T) {
	for _, c := range []struct{ table, kind, values, notes string }{
		{"x / 1 / -2 / +3 / N/A / - / null / ", "integer", "1; -2; 3; <nil>; <nil>; <nil>; <nil>", ""},
		{"x / 1.234,50 / 1.234 / 12,- €", "number €", "1234.5; 1234; 12", ""},
		{"x / 1,234.50 / 1,234 / 12,34,567 / .5", "number", "1234.5; 1234; 1234567; 0.5", ""},
		{"x / 1 234,5 / 1\u202f000 / −7", "number", "1234.5; 1000; -7", ""},
		{"x / CHF 1'234.50 / 5 CHF", "number CHF", "1234.5; 5", ""},
		{"x / ¥1,200 / 1200元 / 1.2万 / 3亿元 / \uffe5\uff11\uff12\uff0e\uff15", "number ¥", "1200; 1200; 12000; 300000000; 12.5", ""},
		{"x / (350) / ($1.5) / -$2 / $-3 / 4- / $1.5M / 2k", "number $", "-350; -1.5; -2; -3; -4; 1500000; 2000", ""},
		{"x / 12% / 7.5 % / 0", "number %", "12; 7.5; 0", ""},
		{"x / 12% / 0.5", "number", "12; 0.5", "mixed_currencies"},
		{"x / $5 / 6 €", "number", "5; 6", "mixed_currencies"},
		{"x / 12 kg / 3kg", "number", "12; 3", ""},
		{"x / 1e-05 / 1.5E+3", "number", "0.00001; 1500", ""},
		{"x / 1,234 / 5", "integer", "1234; 5", "ambiguous_numbers:."},
		{"x / 1.234 / 0.123", "number", "1.234; 0.123", ""},
		{"x|y / 1.234|1,5 / 5|2", "integer", "1234; 5", "ambiguous_numbers:,"},
		{"x / 1 / 2 / 3 / about 4", "integer", "1; 2; 3; <nil>", "unreadable_cells:integer"},
		{"x / 1 / 2 / a / b", "text", "1; 2; a; b", ""},
		{"x / 10115 / 80331 / 01067", "text", "10115; 80331; 01067", ""},
		{"x / +4917612345678 / +4917612345679", "text", "+4917612345678; +4917612345679", ""},
		{"x / 110101199003074518 / 5", "text", "110101199003074518; 5", ""},
		{"Phone number / 13800138000", "text", "13800138000", ""},
		{"Phone sales / 138", "integer", "138", ""},
		{"InvoiceNo / 1 / 2 / 3 / 4 / C5", "text", "1; 2; 3; 4; C5", ""},
		{"x / NA / None /  EU  / n/a", "text", "NA; None; EU; <nil>", ""},
		{"x / 1.2.3 / 10.0.0.1 / 12E3", "text", "1.2.3; 10.0.0.1; 12E3", ""},

		{"x / 2025年3月4日 / 2025/3/5 / Mar 6, 2025 / 7. März 2025 / 8-Mar-25 / Sun, March 9th 2025 / 20250310", "date",
			"2025-03-04; 2025-03-05; 2025-03-06; 2025-03-07; 2025-03-08; 2025-03-09; 2025-03-10", ""},
		{"x / 04.03.2025 / 13.03.2025", "date", "2025-03-04; 2025-03-13", ""},
		{"x / 04.03.2025", "date", "2025-03-04", "ambiguous_dates:dmy"},
		{"x / 3/4/25 / 3/13/25", "date", "2025-03-04; 2025-03-13", ""},
		{"x / 3/4/25 / 5/6/25", "date", "2025-03-04; 2025-05-06", "ambiguous_dates:mdy"},
		{"x / 01/02/2025 / 01/03/2025", "date", "2025-02-01; 2025-03-01", "ambiguous_dates:dmy"},
		{"x|y / 3/4/2025|13/4/2025", "date", "2025-04-03", "ambiguous_dates:dmy"},
		{"x / 13/4/2025 / 4/14/2025 / 3/4/2025", "date", "2025-04-13; 2025-04-14; 2025-03-04", "ambiguous_dates:mdy"},
		{"日期 / 25/03/04", "date", "2025-03-04", "ambiguous_dates:ymd"},
		{"x / 2025-03 / 2025年4月 / May 2025 / Jun-25 / 07/2025", "date month",
			"2025-03-01; 2025-04-01; 2025-05-01; 2025-06-01; 2025-07-01", ""},
		{"x / 2025Q1 / Q2 2025 / 2025年第三季度 / 2025-Q4", "date quarter", "2025-01-01; 2025-04-01; 2025-07-01; 2025-10-01", ""},
		{"x / 2025-03-04T23:30:00+08:00 / 2025-03-04 01:02:03.25Z / 3/14/2025 12:05 AM / 2025/3/4 下午3:00", "timestamp",
			"2025-03-04 23:30:00; 2025-03-04 01:02:03.25; 2025-03-14 00:05:00; 2025-03-04 15:00:00", ""},
		{"x / 2025-03-04T00:00:00", "date", "2025-03-04", ""},
		{"x / 2025-01-01 / 2025-01-02 / 2025-01-03 / 2025-02-30", "date",
			"2025-01-01; 2025-01-02; 2025-01-03; <nil>", "unreadable_cells:date"},
		{"Order date / 45720", "date", "2025-03-04", "serial_dates"},
		{"Sales to date / 45720", "integer", "45720", ""},
		{"月份 / 202503 / 2025.04", "date month", "2025-03-01; 2025-04-01", ""},
		{"x / 2025.03 / 1999.10", "number", "2025.03; 1999.1", ""},
		{"x / 18:00 / 1:2:3:4", "text", "18:00; 1:2:3:4", ""},
	} {
		table := tableOf(c.table, Options{})
		info := table.Columns[0]
		kind := strings.TrimSpace(fmt.Sprint(info.Type, " ", info.Unit, info.Precision))
		notes := strings.TrimSpace(strings.Replace(codesOf(table), NoteDuplicates, "", 1))
		assert.Equal(t, []string{c.kind, c.values, c.notes}, []string{kind, valuesOf(table, 0), notes}, c.table)
	}
}

func TestGuessesAreNoted(t *testing.T) {
	many := func(cell string) string { return "x" + strings.Repeat(" / "+cell, 60) }
	for _, c := range []struct {
		table       string
		decimal     byte
		last, notes string // last has the values of the last rows
	}{
		{"x / 16.03.25 / 17.03.25 / 18.04.25 / 30.02.25 / 15.03.25", 0, "<nil>; 2025-03-15", "ambiguous_dates:dmy unreadable_cells:date"},
		{"x / 25/03/04 / 25/03/17 / 25/03/28", 0, "2025-03-28", "ambiguous_dates:ymd"},
		{"x / 25/03/04 / 25/03/17 / 25/03/28 / 25/02/30", 0, "2025-03-28; <nil>", "ambiguous_dates:ymd unreadable_cells:date"},
		{"x / 01.01.20 / 01.01.22 / 01.01.24", 0, "2024-01-01", "ambiguous_dates:dmy"},
		{"x / 31.12.20 / 31.12.22 / 31.12.24", 0, "2024-12-31", "ambiguous_dates:dmy"},
		{"x / 03/14/25 / 03/04/25 / 03/28/25", 0, "2025-03-04; 2025-03-28", ""},
		{"x / 98/03/04 / 99/05/06", 0, "1999-05-06", ""},
		{"x|y / 3/4/2025|98/03/04", 0, "2025-03-04", "ambiguous_dates:mdy"},
		{many("01/02/2025") + " / 01/13/2025 / 01/03/2025", 0, "2025-03-01", "ambiguous_dates:dmy"},

		{many("1,200") + " / 12,00", 0, "1200; 12", "ambiguous_numbers:."},
		{many("1.200") + " / 12.5", 0, "1200; 12.5", "ambiguous_numbers:,"},
		{many("1.234") + " / 0.125", 0, "1.234; 0.125", "ambiguous_numbers:."},
		{many("1,200") + " / 12.5", 0, "1200; 12.5", "ambiguous_numbers:."},
		{many("1,200") + " / 1,200,000", 0, "1200; 1200000", ""},
		{many("1,200") + " / 12,00", ',', "1.2; 12", ""},
		{"x / 1.231 / 1.232 / 1.233 / 1.234 / 1.235 / 12.5", 0, "1.235; 12.5", "ambiguous_numbers:."},

		{"x / =1.234 / 1.200 / =12.5", ',', "1.234; 1200; 12.5", ""},
		{"x / =1.234 / 1.200 / 12,5", 0, "1.234; 1200; 12.5", ""},
		{"x / =1.234 / =5", 0, "1.234; 5", ""},
		{"x / =1.234 / 1.234", ',', "1.234; 1.234", "ambiguous_numbers:,"},

		{"x / $5.50 / $ - / $-   / -", 0, "5.5; 0; 0; <nil>", ""},
		{"x / 5,50 € / - € / –\u00a0€ / EUR —", 0, "5.5; 0; 0; 0", ""},
		{"x / a / b / 1 / 2 / 3", 0, "3", "mixed_types:number"},
		{"x / 1.5 / 2.5 / 3.5 / 4.5 / 012", 0, "012", "mixed_types:number"},
		{"x / soon / later / 2025-01-01 / 2025-01-02 / 2025-01-03", 0, "2025-01-03", "mixed_types:date"},
	} {
		table := tableOf(c.table, Options{Decimal: c.decimal})
		values := valuesOf(table, 0)
		assert.True(t, strings.HasSuffix("; "+values, "; "+c.last), "%s: %s", c.table, values)
		assert.Equal(t, c.notes, strings.TrimSpace(strings.Replace(codesOf(table), NoteDuplicates, "", 1)), c.table)
	}
}

func TestDoubtfulTotals(t *testing.T) {
	const dropped, kept, both = NoteTotals, NoteKeptTotals, NoteTotals + " " + NoteKeptTotals
	for _, c := range []struct{ table, rows, notes string }{
		{"name|n / a|12 / b|13 / c|14 / 华东小计|40 / d|1 / e|2 / 华北小计|3", "1; 2; 3; 5; 6", dropped},
		{"name|n / a|1 / b|2 / East subtotal|9 / East 合计|9", "1; 2", dropped},
		{"name|n / 华东合计|5 / 华北合计|6 / 华南合计|7 / 总计|18", "1; 2; 3", both},
		{"r|p|n / N|a|12 / N|b|13 / N|c|14 / N Total||40", "1; 2; 3", dropped},
		{"r|p|n / N|a|1 / N|b|2 / N Total||9 / S|a|4 / S|b|1 / S Total||5", "1; 2; 3; 4; 5", both},
		{"name|n / a|1 / b|2 / Gesamtbetrag|3", "1; 2", dropped},
		{"name|n / a|1 / b|2 / Gesamtumsatz|4", "1; 2", dropped},
		{"name|n / a|1 / b|2 / 总金额|3 / 本年累计|30", "1; 2", dropped},
		{"name|n / a|1 / b|3 / Total|4 / Average|2", "1; 2", dropped},
		{"name|city|n / a|x|1 / b|y|3 / 平均||7", "1; 2", dropped},
		{"rating|n / Good|5 / Poor|3 / Average|9", "1; 2; 3", kept},
		{"rating|n / Good|5 / Average|5 / Poor|3", "1; 2; 3", ""},
		{"name|n / a|1 / b|2 / 总部|3 / Gesamtschule|6 / c|4", "1; 2; 3; 4; 5", ""},
		{"name|n / a|1 / b|2 / Total|7 / c|3", "1; 2; 3; 4", kept},
		{"land|sex|n / a|Insgesamt|1 / b|Insgesamt|2", "1; 2", ""},
		{"sex|land|n / Insgesamt|a|1 / Insgesamt|b|2 / Insgesamt|Insgesamt|3", "1; 2", dropped},
		{"sex|age|n / Insgesamt|young|1 / Insgesamt|old|2 / m|Insgesamt|2 / f|Insgesamt|1", "1; 2; 3; 4", kept},
	} {
		table := tableOf(c.table, Options{})
		assert.Equal(t, []string{c.rows, c.notes}, []string{valuesOf(table, -1), codesOf(table)}, c.table)
	}
}

func TestOptionsDecideWhatIsAmbiguous(t *testing.T) {
	for o, want := range map[Options]string{
		{}:                             "2025-03-04 1.234 ambiguous_dates:mdy ambiguous_numbers:.",
		{Semicolons: true}:             "2025-04-03 1234 ambiguous_dates:dmy ambiguous_numbers:,",
		{DateOrder: dmy, Decimal: ','}: "2025-04-03 1234 ",
	} {
		table := tableOf("a|b / 3/4/2025|1.234", o)
		assert.Equal(t, want, valuesOf(table, 0)+" "+valuesOf(table, 1)+" "+codesOf(table))
	}
}

func TestTheLastRowDecidesToo(t *testing.T) {
	var b Builder
	for i := range 3000 {
		b.Add([]string{strconv.Itoa(i), fmt.Sprintf("%d/%d/2025", 1+i%12, 1+i%11), strconv.Itoa(10000 + i)})
	}
	b.Add([]string{"0.5", "13/1/2025", "01067", "late"})
	table := b.Finish([]string{"a", "b", "c", "d"}, Options{})
	require.Equal(t, "ambiguous_dates:dmy", codesOf(table))
	require.Equal(t, []any{Number, 3001, "2025-11-12", Text, 3000},
		[]any{table.Columns[0].Type, table.Columns[0].Distinct, table.Columns[1].Max, table.Columns[2].Type, table.Columns[3].Missing})
}

func TestTotals(t *testing.T) {
	for text, kept := range map[string]string{
		"name|n / a|1 / b|2 / Total|3":                                                "1; 2",
		"name|n / a|1 / b|2 / TOTAL:|99":                                              "1; 2",
		"name|n / a|1 / b|2 / 合 计|3 / 制表人:张三|":                                        "1; 2",
		"name|n / Total|3 / a|1 / b|2":                                                "2; 3",
		"name|n / a|1 / b|2 / |3":                                                     "1; 2",
		"name|n / a|1 / b|2 / |4":                                                     "1; 2; 3",
		"name|n / a|1 / b|2 / c|3":                                                    "1; 2; 3",
		"name|n / a|100 / b|200 / Total Energies|300":                                 "1; 2; 3",
		"name|n / a|1 / b|2 / Total|7 / c|3":                                          "1; 2; 3; 4",
		"name|city|n / a|x|1 / b|y|2 / Total|Paris|9":                                 "1; 2; 3",
		"name|city|n / a|x|1 / Total Energies||9 / b|y|2 / Summe||12":                 "1; 2; 3",
		"name|n / a|1 / b|2 / 华东小计|3 / c|4 / d|5 / 华北小计|9 / 总计|12":                    "1; 2; 4; 5",
		"r|p|n / N|a|1 / N|b|2 / N Total||3 / S|a|4 / S Total||4 / Grand Total||7":    "1; 2; 4",
		"r|p|n / N|a|1 / N|b|2 / N|Total|3 / S|a|4 / S|b|1 / S|Total|5":               "1; 2; 4; 5",
		"y|sex|n / a|Total|3 / a|m|1 / a|f|2 / b|Total|9 / b|m|4 / b|f|5":             "2; 3; 5; 6",
		"loss|n / part|1 / part|1 / total|2 / total|7 / total|8 / part|5":             "1; 2; 3; 4; 5; 6",
		"name|n / a|1 / name|n / b|2 / Source: ERP|":                                  "1; 3",
		"id|price|n / 1|0.5|1 / 2|0.25|2 / Total|0.75|3":                              "1; 2",
		"name|n|w / -|EUR|[kg] / a|1|2":                                               "2",
		"name|n / (none)|(5) / a|1":                                                   "1; 2",
		"name|note / a|x / Total|y":                                                   "1; 2",
		"name|n / a|10.01 / b|20.01 / Total sales|30.03 / c|1 / d|1 / Total 2025|2.0": "1; 2; 4; 5",
	} {
		table := tableOf(text, Options{})
		assert.Equal(t, kept, valuesOf(table, -1), text)
		noted := slices.ContainsFunc(table.Notes, func(n Note) bool { return n.Code != NoteDuplicates && n.Code != NoteKeptTotals })
		assert.Equal(t, table.Rows < strings.Count(text, " / "), noted, text)
	}
}

func TestDescription(t *testing.T) {
	table := tableOf("Day|day|Day_year|Unit\n price / 2024-12-30|ab|1|$1.5 / "+
		"2025-07-01|ab||$1.50 / 2025-07-01|ab||$1.50 / |c|2|$-2", Options{})
	var names []string
	for _, f := range table.Fields() {
		names = append(names, f.Name)
	}
	require.Equal(t, "Day,day_2,Day_year,Unit price,Day_year_2,Day_quarter,Day_month,Day_week,_row", strings.Join(names, ","))
	require.Equal(t, "2024-Q4; 2025-Q3; 2025-Q3; <nil>", valuesOf(table, 5))
	require.Equal(t, "2025-W01; 2025-W27; 2025-W27; <nil>", valuesOf(table, 7))
	require.Equal(t, ColumnInfo{Name: "Unit price", Type: Number, Unit: "$", Decimals: 2, Distinct: 2, Min: -2.0, Max: 1.5,
		Frequent: []ValueCount{{1.5, 3}, {-2.0, 1}}}, table.Columns[3])
	require.Equal(t, []Note{{Code: NoteDuplicates, Count: 1, Text: "Rows that equal an earlier row are kept (1 in all)."}}, table.Notes)
	require.Zero(t, tableOf("a|b", Options{}).Rows)
}

func FuzzTable(f *testing.F) {
	f.Add("date|n / 3/4/25 1:02 pm|(1.234,5 €) / Total|1e+300 / q1 2025|-.5万")
	f.Fuzz(func(t *testing.T, text string) {
		var b Builder
		for line := range strings.SplitSeq(text, " / ") {
			b.Add(strings.SplitN(line, "|", 3))
		}
		table, rows := b.Finish([]string{"date", "n", "x"}, Options{}), 0
		for row := range table.All() {
			require.Len(t, row, len(table.Fields()))
			rows++
		}
		require.Equal(t, table.Rows, rows)
	})
}
