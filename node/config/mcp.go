package config

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/actors/tool"
)

const (
	mcpServersKey = "tools.mcp_servers"
	mcpServersMax = 64
)

// MCPServers are the MCP servers that steps may call, by name.
type MCPServers map[string]MCPServerConfig

// MCPServerConfig says how to reach an MCP server, and who may use it.
type MCPServerConfig struct {
	Command string            `koanf:"command" doc:"Program that serves MCP on its standard input and output. It is not run in a shell."`
	Args    []string          `koanf:"args" doc:"Arguments of the command."`
	Env     map[string]string `koanf:"env" doc:"Environment variables of the command."`
	URL     string            `koanf:"url" doc:"Instead of command: URL of a server with the streamable HTTP transport."`
	Headers map[string]string `koanf:"headers" doc:"HTTP headers for the URL."`
	Tools   []string          `koanf:"tools" doc:"Tools that tasks may call. Default: all."`
	Tenants []string          `koanf:"tenants" doc:"Tenants that may use the server, or \"*\" for all. Default: only the tenant default."`
}

// String returns only the names, because arguments, variables, URLs and headers may be secrets.
func (all MCPServers) String() string {
	if len(all) == 0 {
		return ""
	}
	return strings.Join(slices.Sorted(maps.Keys(all)), ", ") + " (details hidden)"
}

// Resolved returns the servers with the values of the node's environment in place of each ${NAME}.
func (all MCPServers) Resolved() map[string]tool.MCPServer {
	servers := map[string]tool.MCPServer{}
	for name, c := range all {
		servers[name] = c.resolved()
	}
	return servers
}

var variableReference = regexp.MustCompile(`\$\{[A-Za-z_][A-Za-z0-9_]*\}`)

func (c MCPServerConfig) resolved() tool.MCPServer {
	s := tool.MCPServer{Tools: c.Tools, Tenants: c.Tenants,
		Env: map[string]string{}, Headers: map[string]string{}, Variables: map[string]string{}}
	expand := func(text string) string {
		return variableReference.ReplaceAllStringFunc(text, func(reference string) string {
			name := strings.Trim(reference, "${}")
			s.Variables[name] = strings.TrimSpace(os.Getenv(name))
			return s.Variables[name]
		})
	}
	s.Command, s.URL = expand(c.Command), expand(c.URL)
	for _, arg := range c.Args {
		s.Args = append(s.Args, expand(arg))
	}
	for name, value := range c.Env {
		s.Env[name] = expand(value)
	}
	for name, value := range c.Headers {
		s.Headers[name] = expand(value)
	}
	return s
}

func (all MCPServers) check(w *wrong) {
	w.when(len(all) > mcpServersMax, mcpServersKey, fmt.Sprintf("%d servers", len(all)), "use at most %d", mcpServersMax)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		w.when(!tool.IsMCPServerName(name), mcpServersKey, fmt.Sprintf("a server with the name %.80q", name),
			"use 1 to 63 letters, digits, _ and -; start with a letter or digit")
		all[name].check(w, mcpServersKey+"."+name)
	}
}

// check never puts a value that may be a secret into an error.
func (c MCPServerConfig) check(w *wrong, key string) {
	s := c.resolved()
	for _, name := range slices.Sorted(maps.Keys(s.Variables)) {
		w.when(s.Variables[name] == "", key, "using ${"+name+"}, which is not set", "export %s=…", name)
	}
	switch {
	case (c.Command == "") == (c.URL == ""):
		w.add(invalidConfig(key, "a server with both or none of command and url", "set one of them"))
	case c.Command != "":
		checkMCPCommand(w, key, &s)
	default:
		checkMCPURL(w, key, &s)
	}
	w.when(c.Tools != nil && len(c.Tools) == 0, key+".tools", "empty", "name the allowed tools, or remove the key to allow all")
	w.when(slices.Contains(c.Tools, "*"), key+".tools", "*", "name the allowed tools, or remove the key to allow all")
	w.when(c.Tenants != nil && len(c.Tenants) == 0, key+".tenants", "empty", "name the tenants, or remove the server")
	for _, name := range c.Tenants {
		w.when(name != tool.AllTenants && tenant.Check(name) != nil, key+".tenants", fmt.Sprintf("%.80q", name),
			`use names of tenants, or "*" for all`)
	}
}

func checkMCPCommand(w *wrong, key string, s *tool.MCPServer) {
	_, err := os.Stat(s.Command)
	w.when(err != nil && strings.ContainsFunc(s.Command, unicode.IsSpace), key+".command", "a text with spaces, and not a file",
		"put the arguments into args; the command is not run in a shell")
	w.when(len(s.Headers) > 0, key+".headers", "set together with command", "use env for a command")
	for name := range s.Env {
		w.when(name == "" || strings.ContainsAny(name, "=\x00"), key+".env", "a mapping with an invalid name", "use {NAME: VALUE}")
	}
}

func checkMCPURL(w *wrong, key string, s *tool.MCPServer) {
	u, err := url.Parse(s.URL)
	w.when(err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "", key+".url", "not a valid URL",
		"use http(s)://host[:port]/path")
	w.when(err == nil && u.User != nil, key+".url", "a URL with a user or password", "use the header Authorization instead")
	w.when(len(s.Args)+len(s.Env) > 0, key, "a server with url, and with args or env", "use headers for a URL")
	for _, name := range slices.Sorted(maps.Keys(s.Headers)) {
		if !headerForm.MatchString(name) {
			w.add(invalidConfig(key+".headers", "a mapping with an invalid name", "use {NAME: VALUE}, with letters, digits and - in NAME"))
			continue
		}
		field, canonical := key+".headers."+name, http.CanonicalHeaderKey(name)
		w.when(slices.Contains(ownHeaders, canonical) || canonical == "Accept" || strings.HasPrefix(canonical, "Mcp-"), field, "set",
			"remove it: this node sets this header itself")
		w.when(strings.ContainsFunc(s.Headers[name], unicode.IsControl), field, "text with control characters", "use a single line of text")
	}
}

// wholeMapping is a mapping that koanf treats as one value, instead of as a group of settings.
type wholeMapping map[string]any

// keepMCPServersWhole makes the servers in the settings of a file the value of one setting.
func keepMCPServersWhole(file map[string]any) {
	tools, _ := file["tools"].(map[string]any)
	if servers, ok := tools["mcp_servers"].(map[string]any); ok {
		tools["mcp_servers"] = wholeMapping(servers)
	}
}

// decodeMCPServers reads the servers from the JSON or YAML of a variable or a flag.
func decodeMCPServers(from, to reflect.Type, v any) (any, error) {
	if to != reflect.TypeFor[MCPServers]() || from.Kind() == reflect.Map {
		return v, nil
	}
	invalid := errors.New("is not a mapping of names to servers (use {NAME: {command: PROGRAM}} or {NAME: {url: URL}})")
	text, isText := v.(string)
	docs, err := parse.Documents([]byte(text))
	if !isText || err != nil || len(docs) > 1 {
		return nil, invalid // The error of the parser may quote a secret.
	}
	servers := map[string]any{}
	for _, doc := range docs {
		parse.Texts(doc, to, "koanf")
		if doc.Decode(&servers) != nil {
			return nil, invalid
		}
	}
	return servers, nil
}
