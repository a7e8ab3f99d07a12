package looptool

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tool"
	"github.com/open-autoglm/autoglm/actors/tool/flow"
	"github.com/open-autoglm/autoglm/actors/tool/mcptool"
	"github.com/open-autoglm/autoglm/actors/tool/searchtool"
	"github.com/open-autoglm/autoglm/actors/tool/sqltool"
)

// Kind is the name of the step.
const Kind = "loop"

// Defaults and limits of a Step.
const (
	turnsDefault, turnsMax = 8, 100
	tokensDefault          = 200_000
	timeDefault            = 15 * time.Minute
	toolsMax               = 32

	resultsDefault, resultsMin, resultsMax = 6000, 200, 256 << 10 // bytes of the results of one turn
)

func init() {
	tool.Register(tool.Kind{ToolKind: task.ToolKind{Name: Kind, Doc: "Instead of prompt: the model calls tools until it answers.",
		New: func() task.Tool { return new(Step) }}})
	flow.Register(Kind, runLoop)
}

// Step is the JSON of the step. Its output is the final answer of the model.
type Step struct {
	Prompt     string        `json:"prompt" doc:"Template for the user message."`
	Model      string        `json:"model,omitempty" doc:"Model, instead of that of the task."`
	System     string        `json:"system,omitempty" doc:"System message, instead of that of the task."`
	Tools      []Entry       `json:"tools" doc:"What the model may call."`
	TurnsMax   int           `json:"turns_max,omitempty" doc:"Turns with tool calls. Default: 8." minimum:"0" maximum:"100"`
	TokensMax  int           `json:"tokens_max,omitempty" doc:"Tokens of all turns. Default: 200,000." minimum:"0"`
	TimeMax    task.Duration `json:"time_max,omitempty" doc:"Time in engines and tools, without waits. Default: 15m."`
	ResultsMax int           `json:"results_max,omitempty" doc:"Bytes of the results of one turn. Default: 6,000." minimum:"0"`
}

// Entry is one tool of a loop. Exactly one of the five kinds is set.
type Entry struct {
	Name        string          `json:"name,omitempty" doc:"Name for the model. Default: the kind, or the module."`
	Description string          `json:"description,omitempty" doc:"What the tool does. Required for http and wasm."`
	Parameters  json.RawMessage `json:"parameters,omitempty" doc:"For http and wasm: JSON schema of an object with the arguments."`

	Search *Search `json:"search,omitempty"`
	SQL    *SQL    `json:"sql,omitempty"`
	HTTP   *HTTP   `json:"http,omitempty"`
	Wasm   *Wasm   `json:"wasm,omitempty"`
	MCP    *MCP    `json:"mcp,omitempty"`
}

// Search lets the model write the query of a search.
type Search struct {
	Collection string `json:"collection"`
	Limit      int    `json:"limit,omitempty" doc:"Passages of one search. Default: 5."`
}

// SQL lets the model write a query.
type SQL struct {
	Tables  []task.Table  `json:"tables,omitempty" doc:"Default: the table at data_url."`
	RowsMax int           `json:"rows_max,omitempty" doc:"Rows of one result. Default: 100."`
	Timeout task.Duration `json:"timeout,omitempty"`
}

// HTTP lets the model give the arguments of a request.
type HTTP struct {
	URL     string            `json:"url" doc:"After the host, {name} stands for an argument. Other arguments are the query or the body."`
	Method  string            `json:"method,omitempty" enum:"GET,POST,PUT,PATCH,DELETE" doc:"Default: GET."`
	Headers map[string]string `json:"headers,omitempty"`
	Timeout task.Duration     `json:"timeout,omitempty"`
}

// Wasm lets the model give the standard input of a module, as a JSON object.
type Wasm struct {
	Module   string        `json:"module"`
	Function string        `json:"function,omitempty"`
	MemoryMB int           `json:"memory_mb,omitempty"`
	Timeout  task.Duration `json:"timeout,omitempty"`
}

// MCP lets the model call tools of a server.
type MCP struct {
	Server  string        `json:"server"`
	Tools   []string      `json:"tools,omitempty" doc:"Default: all that the operator allows."`
	Timeout task.Duration `json:"timeout,omitempty"`
}

// Kind implements task.Tool.
func (*Step) Kind() string { return Kind }

// Queue implements task.Tool.
func (*Step) Queue() (target, field string) { return "", "" }

// TimeLimit implements task.Tool.
func (*Step) TimeLimit() time.Duration { return 0 }

// Size implements task.Tool.
func (s *Step) Size() int {
	tools, _ := json.Marshal(s.Tools) // Validate refuses parameters that are not JSON.
	return len(s.Prompt) + len(s.Model) + len(s.System) + len(tools)
}

// Render implements task.Tool. Args is a Step with the rendered prompt.
func (s *Step) Render(r task.Renderer) task.Call {
	args := *s
	args.Prompt = r.Text("prompt", s.Prompt)
	return task.Call{Args: args}
}

// Uses implements task.FlowTool.
func (s *Step) Uses() (model string, tools []task.Tool) {
	for i := range s.Tools {
		tools = append(tools, s.Tools[i].steps()...)
	}
	return s.Model, tools
}

// Validate implements task.Tool.
func (s *Step) Validate(field string) error {
	switch {
	case strings.TrimSpace(s.Prompt) == "":
		return task.InvalidField(field+".prompt", "is missing")
	case len(s.Tools) == 0 || len(s.Tools) > toolsMax:
		return task.InvalidField(field+".tools", "has %d entries: use 1 to %d", len(s.Tools), toolsMax).
			WithRemedy(`write each like {"search": {"collection": "docs"}}`)
	case s.TurnsMax < 0 || s.TurnsMax > turnsMax:
		return task.InvalidField(field+".turns_max", "is %d: use 1 to %d", s.TurnsMax, turnsMax)
	case s.TokensMax < 0 || s.TimeMax < 0:
		return task.InvalidField(field, "has a negative tokens_max or time_max")
	case s.ResultsMax != 0 && (s.ResultsMax < resultsMin || s.ResultsMax > resultsMax):
		return task.InvalidField(field+".results_max", "is %d: use %d to %d", s.ResultsMax, resultsMin, resultsMax)
	}
	var names []string
	for i := range s.Tools {
		e, field := &s.Tools[i], fmt.Sprintf("%s.tools[%d]", field, i)
		if err := e.validate(field); err != nil {
			return err
		}
		if e.MCP == nil && slices.Contains(names, e.name()) {
			return task.InvalidField(field+".name", "is %q, like that of another tool", e.name()).WithRemedy("give each tool its own name")
		}
		names = append(names, e.name())
	}
	return nil
}

// steps returns a step for each kind that is set. The steps lack the arguments of the model.
func (e *Entry) steps() (all []task.Tool) {
	if t := e.Search; t != nil {
		all = append(all, &searchtool.Step{Collection: t.Collection, Query: "query", Limit: cmp.Or(t.Limit, 5)})
	}
	if t := e.SQL; t != nil {
		all = append(all, &sqltool.Step{Tables: t.Tables, RowsMax: cmp.Or(t.RowsMax, 100), Timeout: t.Timeout})
	}
	if t := e.HTTP; t != nil {
		all = append(all, &task.HTTPTool{URL: t.URL, Method: t.Method, Headers: t.Headers, Timeout: t.Timeout})
	}
	if t := e.Wasm; t != nil {
		all = append(all, &task.WasmTool{Module: t.Module, Function: t.Function, MemoryMB: t.MemoryMB, Timeout: t.Timeout})
	}
	if t := e.MCP; t != nil {
		all = append(all, &mcptool.Step{Server: t.Server, Timeout: t.Timeout})
	}
	return all
}

func (e *Entry) name() string {
	if e.Name == "" && e.Wasm != nil {
		return functionName(e.Wasm.Module)
	}
	return cmp.Or(e.Name, e.steps()[0].Kind())
}

var notInName = regexp.MustCompile(`[^A-Za-z0-9_-]`)

// functionName returns a name that all engines accept, with room for a suffix.
func functionName(name string) string {
	return fmt.Sprintf("%.60s", notInName.ReplaceAllString(name, "_"))
}

func (e *Entry) validate(field string) error {
	steps := e.steps()
	if len(steps) != 1 {
		return task.InvalidField(field, "needs exactly one of search, sql, http, wasm and mcp")
	}
	switch described := e.HTTP != nil || e.Wasm != nil; {
	case e.Name != functionName(e.Name):
		return task.InvalidField(field+".name", "is %.80q: use at most 60 letters, digits, _ and -", e.Name)
	case e.MCP != nil && e.Name+e.Description != "":
		return task.InvalidField(field, "has a name or a description, but an MCP server names and describes its own tools")
	case described && e.Description == "":
		return task.InvalidField(field+".description", "is missing").WithRemedy("tell the model what the tool does")
	case !described && len(e.Parameters) > 0:
		return task.InvalidField(field+".parameters", "works only with http and wasm")
	case steps[0].TimeLimit() < 0:
		return task.InvalidField(field, "has a timeout that is negative")
	}
	parameters, err := compileParameters(e.Parameters)
	if err != nil {
		return task.InvalidField(field+".parameters", "%w", err).
			WithRemedy(`write it like {"type": "object", "properties": {"id": {"type": "string"}}, "required": ["id"]}`)
	}
	if e.HTTP != nil {
		if err := checkPlaceholders(e.HTTP.URL, parameters, field+".http.url"); err != nil {
			return err
		}
	}
	return steps[0].Validate(field + "." + steps[0].Kind())
}
