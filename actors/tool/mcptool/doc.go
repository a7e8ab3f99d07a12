// Package mcptool runs the steps of the kind mcp, which call a tool of an MCP server.
package mcptool
