package task

import (
	"regexp"
	"slices"
	"strings"
	"time"
)

// Report makes a task answer its prompt with a report about tables. Every field is optional: the
// report states what it assumed instead.
type Report struct {
	Tables   []Table `json:"tables,omitempty" doc:"The tables. Default: the table at data_url."`
	Language string  `json:"language,omitempty" doc:"Language of the report, like en or zh. Default: that of the prompt."`
	Date     string  `json:"date,omitempty" doc:"Column with the date of each row, or none."`
	Measure  string  `json:"measure,omitempty" doc:"What to add up: a column, a product like price * quantity, count, or avg(column)."`
	Period   string  `json:"period,omitempty" doc:"Length of the periods to compare." enum:"day,week,month,quarter,year"`
	From     string  `json:"from,omitempty" doc:"Use only the rows from this day on, like 2025-01-01."`
	To       string  `json:"to,omitempty" doc:"Use only the rows up to and including this day."`
	Title    string  `json:"title,omitempty" doc:"Title of the report. Default: it names the measure and the period."`
	By       string  `json:"by,omitempty" doc:"Column for whose values separate reports are written."`
	Value    *string `json:"value,omitempty" doc:"With by: write only the report for this value."`
}

func (p *Report) size() int {
	if p == nil {
		return 0
	}
	n := TablesSize(p.Tables) + len(p.Language) + len(p.Date) + len(p.Measure) + len(p.Period) + len(p.By)
	n += len(p.From) + len(p.To) + len(p.Title)
	if p.Value != nil {
		n += len(*p.Value)
	}
	return n
}

func (s *Spec) validateReport() error {
	p := s.Report
	switch {
	case p == nil:
		return nil
	case s.Prompt == "":
		return InvalidField("prompt", "is missing: a report needs a request, like \"Quarterly sales analysis\"")
	case isJSON(s.Format):
		return InvalidField("response_format", "cannot be combined with report: the answer of a report is Markdown")
	case s.DataURL == "" && (len(p.Tables) == 0 || slices.ContainsFunc(p.Tables, func(t Table) bool { return t.IsData() })):
		return InvalidField("report", "has no table: set data_url, or give each of report.tables a url, a file_id or a batch_id")
	case p.Period != "" && !slices.Contains([]string{"day", "week", "month", "quarter", "year"}, p.Period):
		return InvalidField("report.period", "is %.20q: use day, week, month, quarter or year", p.Period)
	case p.Value != nil && p.By == "":
		return InvalidField("report.value", "works only with report.by")
	case !isDayOrEmpty(p.From):
		return InvalidField("report.from", "is %.20q: use a day like 2025-01-01", p.From)
	case !isDayOrEmpty(p.To):
		return InvalidField("report.to", "is %.20q: use a day like 2025-12-31", p.To)
	case p.To != "" && p.To < p.From:
		return InvalidField("report.to", "is before report.from: swap them")
	}
	return ValidateTables(p.Tables, "report.tables")
}

func isDayOrEmpty(text string) bool {
	_, err := time.Parse(time.DateOnly, text)
	return text == "" || err == nil
}

// IsReport tells whether a report answers the prompt of the task.
func (r *Record) IsReport() bool { return r.Spec.Report != nil || r.Overflow != nil }

// MayBecomeReport tells whether a report can answer a task whose data is too large for the prompt.
// The report itself finds out whether the data is a table.
func (r *Record) MayBecomeReport() bool {
	s := r.Spec
	return !r.IsReport() && s.DataURL != "" && len(s.Steps) == 0 && !isJSON(s.Format) && asksForFigures(s.Prompt)
}

var (
	// figureWords ask for an analysis, a total, a ranking or a comparison.
	figureWords = anyOf(
		`\b(report|analy[sz]e|analysis|analytics|statistics|stats|overview|kpis?|insights|trends?|breakdown|break down|distribution)\b`,
		`\b(totals?|sum|averages?|how many|how much|count|share of|percentage|growth|compare|comparison|rank|ranking|top \d+)\b`,
		`\b(highest|lowest|largest|smallest|biggest|(best|worst|top)[- ](sell|perform)\w+|most (common|frequent|popular)|the most)\b`,
		`\bsummar(y|i[sz]e)\b.*\b(sales|revenue|expenses|costs|orders|figures|numbers|table|data)\b`,
		`\b(sales|revenue|expenses|costs|spending|profit) (summary|by|per)\b`,
		`报告|报表|[周月季年]报|分析|统计|汇总|总计|合计|总额|总数|平均|多少|排名|排行|对比|比较|趋势|占比|分布|增长|同比|环比|最[高低多少畅]`,
		`(总结|概括).*(销售|数据|收入|支出|业绩)`,
		`bericht|auswertung|\b(rapport|informe|análisis|analiza)`)

	// textWords ask for new text or for changed rows. Figures do not answer such a request.
	textWords = anyOf(
		`\b(translat\w+|re-?writ\w+|rephrase|paraphrase|proofread|extract|classify|categori[sz]e|convert|reformat|anonymi[sz]e|redact)\b`,
		`\b(deduplicate|normali[sz]e|fill in|reply to|respond to|poem|story|(add|append) (a|an|one)( \w+)? column)\b`,
		`(^|[.,;:] |\b(and|then|please) )(label|tag|fix|correct|clean|sort|remove|list (all|every)) `,
		`\b(each|every|per)( of the| single| individual)?( \w+)? (row|line|record|entry|entries|review|comment|message|ticket|e-?mail)s?\b`,
		`\b(row by row|line by line|one by one)\b`,
		`翻译|译成|改写|重写|润色|校对|提取|抽取|转换|转成|清洗|脱敏|去重|补全|纠正|标注|打标|回复|列出所有|[增添]加一列`,
		`逐[行条一个]|每一?[行条]|(进行|做|加以)分类([^汇统]|$)`,
		`übersetz|\btradu[ciz]`)
)

func anyOf(patterns ...string) *regexp.Regexp { return regexp.MustCompile(strings.Join(patterns, "|")) }

// asksForFigures tells whether counts, sums and comparisons can answer a request. In doubt the
// answer is no: a clear failure is better than a report that nobody asked for.
func asksForFigures(prompt string) bool {
	prompt = strings.ToLower(prompt)
	return figureWords.MatchString(prompt) && !textWords.MatchString(prompt)
}
