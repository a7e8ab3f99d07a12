package sqltool

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/actors/task"
)

// Kind is the name of the step.
const Kind = "sql"

// Limits of the rows of a result.
const (
	RowsDefault = 1000
	RowsMax     = 100_000
)

const timeoutMax = 10 * time.Minute

// Step is the JSON of the step. Its output is the JSON of a Result.
type Step struct {
	Query   string        `json:"query,omitempty" doc:"Template for one SELECT statement of SQLite. Without it, the tables are described."`
	Tables  []task.Table  `json:"tables,omitempty" doc:"The tables. Default: the table at data_url, with the name data."`
	RowsMax int           `json:"rows_max,omitempty" doc:"Rows of the result, at most. Default: 1000." minimum:"0" maximum:"100000"`
	Timeout task.Duration `json:"timeout,omitempty" doc:"Processor time for the query. Default: 10 s, and 20 s for each million rows."`
}

// call is a rendered Step.
type call struct {
	Step
	describe bool   // The step has no query. A template can also give an empty one.
	loaded   string // the key of the session that Runner.Ready has prepared
}

// Kind implements task.Tool.
func (*Step) Kind() string { return Kind }

// Size implements task.Tool.
func (s *Step) Size() int { return len(s.Query) + task.TablesSize(s.Tables) }

// Queue implements task.Tool.
func (*Step) Queue() (target, field string) { return "", "" }

// TimeLimit implements task.Tool. Timeout counts processor time, and an attempt needs more than
// that on a busy machine.
func (s *Step) TimeLimit() time.Duration {
	if s.Timeout <= 0 {
		return time.Duration(s.Timeout)
	}
	return 3*min(time.Duration(s.Timeout), timeoutMax) + time.Minute
}

// ReadsData implements task.DataTool.
func (s *Step) ReadsData() bool { return task.NeedData(s.Tables) }

// Validate implements task.Tool.
func (s *Step) Validate(field string) error {
	if s.RowsMax < 0 || s.RowsMax > RowsMax {
		return task.InvalidField(field+".rows_max", "is %d: use 1 to %d", s.RowsMax, RowsMax)
	}
	if time.Duration(s.Timeout) > timeoutMax {
		return task.InvalidField(field+".timeout", "is %v: use at most %v", time.Duration(s.Timeout), timeoutMax)
	}
	return task.ValidateTables(s.Tables, field+".tables")
}

// Render implements task.Tool.
func (s *Step) Render(r task.Renderer) task.Call {
	args := &call{Step: *s, describe: s.Query == ""}
	if !args.describe {
		args.Query = r.Text("query", s.Query)
	}
	return task.Call{Args: args}
}

// Named returns a copy of tables in which each has its name in SQL. For no tables it returns the
// table at data_url.
func Named(tables []task.Table) []task.Table {
	named := slices.Clone(tables)
	if len(named) == 0 {
		named = []task.Table{{}}
	}
	for i := range named {
		named[i].Name = cmp.Or(named[i].Name, task.DefaultTableName(i))
	}
	return named
}

// QuoteName returns the name of a table or a column as an identifier of SQL.
func QuoteName(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// QuoteText returns a text as a string of SQL.
func QuoteText(text string) string { return fmt.Sprintf("'%s'", strings.ReplaceAll(text, "'", "''")) }
