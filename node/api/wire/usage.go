package wire

import (
	"encoding/csv"
	"io"
	"slices"
	"strconv"

	"github.com/open-autoglm/autoglm/actors/format/textio"
	"github.com/open-autoglm/autoglm/actors/task"
)

// Groups of a usage report.
const (
	UsageByDay    = "day"
	UsageByMonth  = "month"
	UsageByTenant = "tenant"
	UsageByModel  = "model"
)

// UsageReport answers GET /v1/usage.
type UsageReport struct {
	From     string     `json:"from" doc:"First day of the report."`
	To       string     `json:"to" doc:"Last day of the report."`
	TimeZone string     `json:"time_zone" doc:"Time zone of days and months. It is always UTC."`
	GroupBy  []string   `json:"group_by" nullable:"false"`
	Rows     []UsageRow `json:"rows" nullable:"false" doc:"One row for each group and currency that has usage."`
	Totals   []UsageRow `json:"totals" nullable:"false" doc:"Sums of all rows, one for each currency."`
}

// UsageRow is the usage of one group in one currency.
type UsageRow struct {
	Day    string `json:"day,omitempty"`
	Month  string `json:"month,omitempty"`
	Tenant string `json:"tenant,omitempty"`
	Model  string `json:"model,omitempty" doc:"Name of the model as reported by the engine, or as submitted."`

	Tasks     int64 `json:"tasks" doc:"Number of tasks that ended."`
	Completed int64 `json:"completed"`
	Failed    int64 `json:"failed"`
	Cancelled int64 `json:"cancelled"`

	PromptTokens     int64 `json:"prompt_tokens"`
	CompletionTokens int64 `json:"completion_tokens"`
	TotalTokens      int64 `json:"total_tokens"`

	Cost      float64 `json:"cost" doc:"Cost by the prices of the engines. For exact sums, use cost_nanos."`
	CostNanos int64   `json:"cost_nanos" doc:"Cost in billionths of the currency."`
	Currency  string  `json:"currency" doc:"Empty if the engines have no price, or a price without a currency."`
}

// Columns returns the names of the fields that the rows of the report have.
func (r *UsageReport) Columns() []string {
	return append(slices.Clone(r.GroupBy), "tasks", "completed", "failed", "cancelled",
		"prompt_tokens", "completion_tokens", "total_tokens", "cost", "currency")
}

// Cells returns the fields of a row as texts, in the order of Columns. The cost is exact.
func (r *UsageReport) Cells(row UsageRow) (cells []string) {
	groups := map[string]string{UsageByDay: row.Day, UsageByMonth: row.Month, UsageByTenant: row.Tenant, UsageByModel: row.Model}
	for _, group := range r.GroupBy {
		cells = append(cells, groups[group])
	}
	counts := []int64{row.Tasks, row.Completed, row.Failed, row.Cancelled, row.PromptTokens, row.CompletionTokens, row.TotalTokens}
	for _, n := range counts {
		cells = append(cells, strconv.FormatInt(n, 10))
	}
	return append(cells, task.Nanos(row.CostNanos).String(), row.Currency)
}

// WriteCSV writes a header and the rows, without the totals. A name that a spreadsheet would run as
// a formula gets an apostrophe in front.
func (r *UsageReport) WriteCSV(w io.Writer) error {
	records := [][]string{r.Columns()}
	for _, row := range r.Rows {
		cells := r.Cells(row)
		for i, cell := range cells {
			cells[i] = textio.EscapeFormula(cell)
		}
		records = append(records, cells)
	}
	return csv.NewWriter(w).WriteAll(records)
}
