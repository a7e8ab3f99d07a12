package looptool

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/collection"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tool"
	"github.com/open-autoglm/autoglm/actors/tool/flow"
	"github.com/open-autoglm/autoglm/actors/tool/mcptool"
	"github.com/open-autoglm/autoglm/actors/tool/searchtool"
	"github.com/open-autoglm/autoglm/actors/tool/sqltool"
	"github.com/open-autoglm/autoglm/actors/tool/sqltool/typed"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	mcpDescriptionMax = 1000 // bytes
	examplesMax       = 3    // values of a text column in the description of a table
)

// function is what the model can call: an Entry, or one tool of the MCP server of an Entry.
type function struct {
	name, description string
	parameters        *parameters
	entry             *Entry
	mcpTool           string
}

// discover makes the functions of the loop. It reads the tables and the lists of MCP servers
// through subtasks, so a repeated attempt gets the same functions.
func (l *loop) discover(ctx context.Context) error {
	var specs []*task.Spec
	for i := range l.Tools {
		if e := &l.Tools[i]; e.SQL != nil || e.MCP != nil {
			specs = append(specs, l.toolTask(e.steps()[0]))
		}
	}
	results, err := l.do(ctx, "describe the tools", specs...)
	if err != nil {
		return err
	}
	var ofServers []function
	for i := range l.Tools {
		e, output := &l.Tools[i], ""
		if e.SQL != nil || e.MCP != nil {
			if err := results[0].Err(); err != nil {
				return err
			}
			output, results = results[0].Text, results[1:]
		}
		functions, err := functionsOf(e, output)
		if err != nil {
			return err
		}
		if e.MCP != nil {
			ofServers = append(ofServers, functions...)
		} else {
			l.functions = append(l.functions, functions...)
		}
	}
	for _, f := range ofServers { // A server cannot take the name of another tool.
		for n, base := 2, f.name; l.function(f.name) != nil; n++ {
			f.name = fmt.Sprintf("%s_%d", base, n)
		}
		l.functions = append(l.functions, f)
	}
	return nil
}

func (l *loop) function(name string) *function {
	if i := slices.IndexFunc(l.functions, func(f function) bool { return f.name == name }); i >= 0 {
		return &l.functions[i]
	}
	return nil
}

// functionsOf returns the functions of an entry. output is that of its step without arguments.
func functionsOf(e *Entry, output string) ([]function, error) {
	f, schema := function{name: e.name(), description: e.Description, entry: e}, e.Parameters
	switch {
	case e.MCP != nil:
		return mcpFunctions(e, output)
	case e.Search != nil:
		schema = json.RawMessage(queryParameters)
		f.description += fmt.Sprintf(" Finds passages in the documents %q for a question or some words.", e.Search.Collection)
	case e.SQL != nil:
		var described sqltool.Result
		if err := json.Unmarshal([]byte(output), &described); err != nil {
			return nil, fmt.Errorf("the description of the tables is not valid: %w", err)
		}
		schema = json.RawMessage(queryParameters)
		f.description += " Runs one SELECT statement of SQLite." + describeTables(described.Tables)
	}
	var err error
	f.description = strings.TrimSpace(f.description)
	f.parameters, err = compileParameters(schema)
	return []function{f}, err
}

func mcpFunctions(e *Entry, output string) (all []function, err error) {
	var listing mcptool.Listing
	if err := json.Unmarshal([]byte(output), &listing); err != nil {
		return nil, fmt.Errorf("the list of the MCP tools is not valid: %w", err)
	}
	var offered []string
	for _, t := range listing.Tools {
		if offered = append(offered, t.Name); len(e.MCP.Tools) > 0 && !slices.Contains(e.MCP.Tools, t.Name) {
			continue
		}
		f := function{name: functionName(t.Name), description: clip(t.Description, mcpDescriptionMax), entry: e, mcpTool: t.Name}
		if f.parameters, err = compileParameters(t.InputSchema); err != nil { // The server checks the arguments itself.
			f.parameters, _ = compileParameters(json.RawMessage(anyParameters))
		}
		all = append(all, f)
	}
	for _, name := range e.MCP.Tools {
		if !slices.Contains(offered, name) {
			return nil, tool.Fault(fault.Invalid, "", "the MCP server %s has no allowed tool %.80q", e.MCP.Server, name).
				WithRemedy("use one of: %.500s", strings.Join(offered, ", "))
		}
	}
	if len(all) == 0 {
		return nil, tool.Fault(fault.Invalid, "", "the MCP server %s has no allowed tools", e.MCP.Server)
	}
	return all, nil
}

// describeTables tells the model the columns. It includes the derived periods, because small models
// get conditions on dates wrong.
func describeTables(tables []sqltool.TableInfo) string {
	var b strings.Builder
	for _, t := range tables {
		var columns []string
		for _, c := range t.Columns {
			text := strings.TrimSpace(fmt.Sprintf("%s %s %s", sqltool.QuoteName(c.Name), c.Type, c.Unit))
			if c.Type == typed.Text && len(c.Frequent) > 0 {
				var examples []string
				for _, v := range c.Frequent[:min(len(c.Frequent), examplesMax)] {
					examples = append(examples, sqltool.QuoteText(fmt.Sprintf("%.30s", fmt.Sprint(v.Value))))
				}
				text += " like " + strings.Join(examples, ", ")
			}
			if columns = append(columns, text); c.Periods != nil {
				for _, p := range [][2]string{{c.Periods.Year, "2025"}, {c.Periods.Quarter, "2025-Q3"}, {c.Periods.Month, "2025-07"}} {
					if p[0] != "" {
						columns = append(columns, sqltool.QuoteName(p[0])+" text like "+sqltool.QuoteText(p[1]))
					}
				}
			}
		}
		fmt.Fprintf(&b, " The table %s has %d rows and these columns: %s.", sqltool.QuoteName(t.Name), t.Rows, strings.Join(columns, "; "))
	}
	return b.String()
}

// step returns the step that makes a call.
func (f *function) step(args arguments) (task.Tool, error) {
	if err := f.parameters.check(args, f.entry.MCP == nil); err != nil {
		return nil, err
	}
	step := f.entry.steps()[0]
	query, _ := args["query"].(string)
	switch s := step.(type) {
	case *searchtool.Step:
		s.Query = task.Literal(query)
	case *sqltool.Step:
		s.Query = task.Literal(query)
	case *task.HTTPTool:
		return s, fillRequest(s, args)
	case *task.WasmTool:
		s.Input = args.template()
	case *mcptool.Step:
		s.Tool, s.Arguments = f.mcpTool, args.template()
	}
	return step, nil
}

// toolTask returns the subtask with one step. Unless the task says otherwise, a failure is retried
// only once, because the model can react to it.
func (l *loop) toolTask(t task.Tool) *task.Spec {
	s := &task.Spec{Steps: make(task.Steps, 1), Retry: l.fewRetries()}
	switch t := t.(type) {
	case *task.HTTPTool:
		s.Steps[0].HTTP = t
	case *task.WasmTool:
		s.Steps[0].Wasm = t
	case *sqltool.Step:
		s.Steps[0].Tool, s.DataURL = t, l.run.Call().DataURL
	default:
		s.Steps[0].Tool = t
	}
	return s
}

// present returns what the model reads of the result of a call, in about limit bytes.
func (f *function) present(r *flow.Result, limit int) string {
	var found collection.Found
	var rows struct {
		Columns   json.RawMessage `json:"columns"`
		Truncated bool            `json:"truncated,omitempty"`
		Rows      json.RawMessage `json:"rows"`
	}
	switch {
	case r.Failure != nil && f.entry.SQL != nil: // The remedy lists the columns.
		return clip("Error: "+r.Failure.Text(), limit)
	case r.Failure != nil:
		return clip("Error: "+r.Failure.Message, limit)
	case f.entry.Search != nil && json.Unmarshal([]byte(r.Text), &found) == nil:
		if len(found.Passages) == 0 {
			return "No passages were found."
		}
		var lines []string
		for i, p := range found.Passages {
			place := task.Citation{Title: p.Title, Source: p.Source, Page: p.Page}
			line := clip(strings.Join(strings.Fields(place.String()+": "+p.Text), " "), max(limit/(len(found.Passages)-i), resultsMin))
			if lines, limit = append(lines, line), limit-len(line); limit <= 0 {
				break
			}
		}
		return strings.Join(lines, "\n")
	case f.entry.SQL != nil && json.Unmarshal([]byte(r.Text), &rows) == nil:
		return clip(encode(rows), limit)
	case strings.TrimSpace(r.Text) == "":
		return "The call succeeded without output."
	}
	return clip(r.Text, limit)
}

const clipMark = " [shortened]"

// clip shortens a text to at most limit bytes, and says so.
func clip(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:max(0, limit-len(clipMark))], "") + clipMark
}
