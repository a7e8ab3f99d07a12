package tool

import "regexp"

var mcpServerName = regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9_-]{0,62}$`)

// IsMCPServerName tells whether an MCP server can have this name.
func IsMCPServerName(name string) bool { return mcpServerName.MatchString(name) }
