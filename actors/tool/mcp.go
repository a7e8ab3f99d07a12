package tool

import "regexp"

// AllTenants in MCPServer.Tenants allows a server for every tenant.
const AllTenants = "*"

// MCPServer is a server that the operator allows. It has either Command or URL. Args, Env, URL and
// Headers may contain secrets.
type MCPServer struct {
	Command string
	Args    []string
	Env     map[string]string
	URL     string
	Headers map[string]string
	Tools   []string // empty: all
	Tenants []string // empty: only the default tenant

	// Variables are those of the node's environment whose values were inserted into other fields.
	Variables map[string]string
}

var mcpServerName = regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9_-]{0,62}$`)

// IsMCPServerName tells whether an MCP server can have this name.
func IsMCPServerName(name string) bool { return mcpServerName.MatchString(name) }
