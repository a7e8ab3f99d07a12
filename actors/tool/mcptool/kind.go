package mcptool

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/actors/tool"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// slots is the number of parallel calls of one node, to all servers together.
const slots = 16

func init() {
	tool.Register(tool.Kind{
		ToolKind: task.ToolKind{
			Name:   Kind,
			Doc:    "Instead of prompt: call a tool of an MCP server that the operator has configured.",
			New:    func() task.Tool { return new(Step) },
			Title:  func(server string) string { return fmt.Sprintf("the MCP server %q", server) },
			Remedy: unknownServerRemedy,
		},
		Slots: func(tool.Settings) int { return slots },
		Open: func(h *tool.Host) (tool.Runner, error) {
			if len(h.Settings().MCPServers) == 0 {
				return nil, nil
			}
			return newRunner(h.Settings()), nil
		},
		Admit: func(ctx context.Context, h *tool.Host, field string, t task.Tool) error {
			step := t.(*Step)
			config, known := h.Settings().MCPServers[step.Server]
			if !known { // Another node may have the server. That node checks the call.
				return nil
			}
			return checkAccess(&config, tenant.From(ctx), field, step)
		},
	})
}

func unknownServerRemedy(servers []string) string {
	if len(servers) == 0 {
		return "add the server to tools.mcp_servers on a node"
	}
	return "use one of: " + strings.Join(servers, ", ") + "; or add the server to tools.mcp_servers on a node"
}

// checkAccess refuses a step whose tenant or tool the operator has not allowed.
func checkAccess(config *tool.MCPServer, tenantName, field string, step *Step) error {
	tenants := config.Tenants
	if len(tenants) == 0 {
		tenants = []string{tenant.Default}
	}
	if !slices.Contains(tenants, tenantName) && !slices.Contains(tenants, tool.AllTenants) {
		return fault.New(fault.Refused, "task.validate", field+".server", "is %q, which tenant %s may not use", step.Server, tenantName).
			WithRemedy("ask the operator to add the tenant to tools.mcp_servers.%s.tenants", step.Server)
	}
	if step.Tool != "" && !allowsTool(config, step.Tool) {
		return task.InvalidField(field+".tool", "is %q, which is not an allowed tool of the MCP server %q", step.Tool, step.Server).
			WithRemedy("use one of: %s", strings.Join(config.Tools, ", "))
	}
	return nil
}

func allowsTool(config *tool.MCPServer, name string) bool {
	return len(config.Tools) == 0 || slices.Contains(config.Tools, name)
}
