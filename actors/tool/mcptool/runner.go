package mcptool

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tool"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	pagesMax = 1000 // of a list of tools

	// keyMeta is the entry of a call's _meta that has the same value in each attempt of a step.
	keyMeta = "autoglm/idempotency-key"
)

// runner runs the calls of a node. It implements tool.Runner.
type runner struct{ servers map[string]*server }

func newRunner(settings tool.Settings) *runner {
	r := &runner{servers: map[string]*server{}}
	for name, config := range settings.MCPServers {
		r.servers[name] = newServer(name, &config, cmp.Or(settings.Log, slog.Default()))
	}
	return r
}

// Models returns one queue for each configured server.
func (r *runner) Models(context.Context) (models []string, _ error) {
	for _, name := range slices.Sorted(maps.Keys(r.servers)) {
		models = append(models, task.ToolModel(Kind, name))
	}
	return models, nil
}

// Close ends all sessions and child processes.
func (r *runner) Close() {
	var all sync.WaitGroup
	for _, s := range r.servers {
		all.Go(s.close)
	}
	all.Wait()
}

// Ready connects to the server, so that its start does not count against the time of the step.
func (r *runner) Ready(ctx context.Context, q *engine.Request) error {
	s, _, err := r.serverFor(q.Tool)
	if err == nil {
		_, err = s.session(ctx)
	}
	return err
}

// Do calls a tool, or lists the tools.
func (r *runner) Do(ctx context.Context, q *engine.Request) (*engine.Response, error) {
	s, step, err := r.serverFor(q.Tool)
	if err != nil {
		return nil, err
	}
	var output string
	if step.Tool == "" {
		output, err = s.list(ctx)
	} else {
		output, err = s.call(ctx, step, q.Tool.Key)
	}
	if err != nil {
		return nil, err
	}
	return &engine.Response{Text: s.secrets.output(output), Model: task.ToolModel(Kind, s.name)}, nil
}

// serverFor returns the server of a call that is allowed. The node that accepted the task may have
// had other settings.
func (r *runner) serverFor(c *task.Call) (*server, *Step, error) {
	step := c.Args.(Step)
	s := r.servers[step.Server]
	if s == nil {
		return nil, nil, tool.Fault(fault.Unavailable, step.Server, "this node does not have the MCP server")
	}
	return s, &step, checkAccess(s.config, c.Tenant, Kind, &step)
}

// call returns the output of a tool.
func (s *server) call(ctx context.Context, step *Step, key string) (string, error) {
	arguments := step.Arguments
	if len(arguments) == 0 {
		arguments = json.RawMessage("{}")
	}
	if !startsWith(arguments, "{") || !json.Valid(arguments) {
		return "", s.fault(fault.Invalid, "the arguments from the template are not a JSON object").
			WithRemedy("write arguments as an object, or use json for inserted values")
	}
	result, err := request(ctx, s, func(ctx context.Context, c *mcp.ClientSession) (*mcp.CallToolResult, error) {
		return c.CallTool(ctx, &mcp.CallToolParams{Meta: mcp.Meta{keyMeta: key}, Name: step.Tool, Arguments: arguments})
	})
	switch {
	case err != nil:
		return "", err
	case result.NeedsInput() && len(result.InputRequests) == 0:
		return "", s.fault(fault.Overloaded, "the MCP server is busy")
	case result.NeedsInput():
		return "", s.fault(fault.Invalid, "the tool %s asks for sampling, roots or input of a user, which a step cannot give", step.Tool)
	case result.IsError:
		details := cmp.Or(textOf(result.Content), outputOf(result), "no details")
		return "", s.fault(fault.Invalid, "the tool %s failed: %s", step.Tool, details)
	}
	return outputOf(result), nil
}

// list returns the JSON of a Listing.
func (s *server) list(ctx context.Context) (string, error) {
	all, err := request(ctx, s, listTools)
	if err != nil {
		return "", err
	}
	all = slices.DeleteFunc(all, func(t ToolInfo) bool { return !allowsTool(s.config, t.Name) })
	slices.SortStableFunc(all, func(a, b ToolInfo) int { return strings.Compare(a.Name, b.Name) })
	text := jsonOf(Listing{Tools: all})
	if len(text) > task.ToolOutputMax {
		return "", s.fault(fault.TooLarge, "the list of tools exceeds the limit of %d bytes", task.ToolOutputMax).
			WithRemedy("ask the operator to select tools with tools.mcp_servers.%s.tools", s.name)
	}
	return text, nil
}

var errListTooLong = errors.New("the list of tools is too long, or does not end")

// listTools reads all pages of the list of tools.
func listTools(ctx context.Context, c *mcp.ClientSession) ([]ToolInfo, error) {
	all, cursor, size := []ToolInfo{}, "", 0
	for range pagesMax {
		page, err := c.ListTools(ctx, &mcp.ListToolsParams{Cursor: cursor})
		if err != nil {
			return nil, err
		}
		if size += len(jsonOf(page)); size > messageMax {
			break
		}
		for _, t := range page.Tools {
			if t != nil {
				all = append(all, ToolInfo{Name: t.Name, Description: t.Description, InputSchema: json.RawMessage(jsonOf(t.InputSchema))})
			}
		}
		if cursor = page.NextCursor; cursor == "" {
			return all, nil
		}
	}
	return nil, errListTooLong
}
