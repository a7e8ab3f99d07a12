package task

import (
	"slices"
	"strings"
)

// Report makes a task answer its prompt with a report about tables. Every field is optional: the
// report states what it assumed instead.
type Report struct {
	Tables   []Table `json:"tables,omitempty" doc:"The tables. Default: the table at data_url."`
	Language string  `json:"language,omitempty" doc:"Language of the report, like en or zh. Default: that of the prompt."`
	Date     string  `json:"date,omitempty" doc:"Column with the date of each row, or none."`
	Measure  string  `json:"measure,omitempty" doc:"What to add up: a column, a product like price * quantity, or count."`
	Period   string  `json:"period,omitempty" doc:"Length of the periods to compare." enum:"day,week,month,quarter,year"`
	By       string  `json:"by,omitempty" doc:"Column for whose values separate reports are written."`
	Value    *string `json:"value,omitempty" doc:"With by: write only the report for this value."`
}

func (p *Report) size() int {
	if p == nil {
		return 0
	}
	n := TablesSize(p.Tables) + len(p.Language) + len(p.Date) + len(p.Measure) + len(p.Period) + len(p.By)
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
	}
	return ValidateTables(p.Tables, "report.tables")
}

// IsReport tells whether a report answers the prompt of the task.
func (r *Record) IsReport() bool { return r.Spec.Report != nil || r.Overflow != nil }

// MayBecomeReport tells whether a report can answer a task whose data is too large for the prompt.
// The report itself finds out whether the data is a table.
func (r *Record) MayBecomeReport() bool {
	s := r.Spec
	return !r.IsReport() && s.DataURL != "" && len(s.Steps) == 0 && !isJSON(s.Format) && asksForFigures(s.Prompt)
}

// asksForFigures tells whether counts, sums and comparisons can answer a request.
func asksForFigures(prompt string) bool {
	prompt = strings.ToLower(prompt)
	has := func(word string) bool { return strings.Contains(prompt, word) }
	return slices.ContainsFunc([]string{"report", "analy", "报告", "分析"}, has) && !slices.ContainsFunc([]string{"translate", "翻译"}, has)
}
