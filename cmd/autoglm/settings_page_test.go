package main

import (
	"flag"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/node"
	"github.com/open-autoglm/autoglm/node/config"
)

var rewrite = flag.Bool("rewrite", false, "write docs/settings.md; review it as a diff")

const (
	settingsPageFile = "../../docs/settings.md"
	rewriteCommand   = "go test ./cmd/autoglm -run TestSettingsPage -rewrite"
)

// settingsIntro is the text above the tables. An apostrophe pair stands for a backquote.
const settingsIntro = `# Settings

<!-- Generated from the tags in node/config. Do not edit. Run: ` + rewriteCommand + ` -->

These are all settings of a node. You can set each one in the file of ''--config'', in its environment
variable, or with ''--set KEY=VALUE''. Some also have a flag of their own.

A *dynamic* setting can be [changed while the nodes run](configuration.md#change-settings). The others
need a restart. [Configuration](configuration.md) says which value has precedence.

Durations and sizes have [units](usage.md#how-values-are-written), like ''90s'' and ''512MiB''. In a
variable or a flag, commas separate the items of a list. [Model downloads](models.md#downloads) and
[tracing](tracing.md) use further environment variables.
`

// TestSettingsPage checks that docs/settings.md matches the settings. With -rewrite it writes the
// page.
func TestSettingsPage(t *testing.T) {
	want := strings.ReplaceAll(settingsIntro, "''", "`") + nodeSettingTables(t) + engineKeyTable(t) + mcpKeyTable(t)
	if *rewrite {
		require.NoError(t, os.WriteFile(settingsPageFile, []byte(want), 0o600))
	}
	got, err := os.ReadFile(settingsPageFile)
	require.NoError(t, err, "run: %s", rewriteCommand)
	if string(got) != want {
		t.Fatalf("docs/settings.md is outdated; run: %s", rewriteCommand)
	}
}

// nodeSettingTables returns one table for each group of settings.
func nodeSettingTables(t *testing.T) string {
	defaults, flags := map[string]reflect.Value{}, map[string]string{}
	eachKey("", reflect.ValueOf(node.Default()), func(key, _ string, v reflect.Value) { defaults[key] = v })
	for name, key := range serveKeys {
		flags[key] = "<br>`--" + name + "`"
	}
	var groups []string
	rows := map[string]string{}
	for _, s := range node.Settings() {
		group, _, nested := strings.Cut(s.Key, ".")
		if !nested {
			group = "General"
		}
		if rows[group] == "" {
			groups = append(groups, group)
		}
		dynamic := "no"
		if s.Dynamic {
			dynamic = "yes"
		}
		v := defaults[s.Key]
		rows[group] += fmt.Sprintf("| `%s`<br>`%s`%s | %s | %s | %s | %s |\n",
			s.Key, s.Env, flags[s.Key], settingType(t, v.Type()), settingDefault(v), dynamic, settingText(t, s.Key, s.Doc))
	}
	const head = "| setting, variable, flag | type | default | dynamic | meaning |\n|---|---|---|---|---|\n"
	var b strings.Builder
	for _, group := range groups {
		fmt.Fprintf(&b, "\n## %s\n\n%s%s", group, head, rows[group])
	}
	return b.String()
}

// engineKeyTable returns the table of the keys that an entry of the setting engines can have.
func engineKeyTable(t *testing.T) string {
	return "\n## Keys of an engine\n\nEach entry of `engines` can have these keys. " +
		"[Engines](engines.md#configuration) has examples and flags.\n\n" + keyTable(t, node.EngineConfig{})
}

// mcpKeyTable returns the table of the keys that a server in tools.mcp_servers can have.
func mcpKeyTable(t *testing.T) string {
	return "\n## Keys of an MCP server\n\nEach server in `tools.mcp_servers` can have these keys. " +
		"[Steps](steps.md#mcp) has an example.\n\n" + keyTable(t, node.MCPServerConfig{})
}

func keyTable(t *testing.T, entry any) string {
	var b strings.Builder
	b.WriteString("| key | type | meaning |\n|---|---|---|\n")
	eachKey("", reflect.ValueOf(entry), func(key, doc string, v reflect.Value) {
		fmt.Fprintf(&b, "| `%s` | %s | %s |\n", key, settingType(t, v.Type()), settingText(t, key, doc))
	})
	return b.String()
}

// eachKey calls visit for each field of a struct of settings, and for the fields of its groups.
// A pointer to a struct is an optional group, which also has a description of its own.
func eachKey(prefix string, group reflect.Value, visit func(key, doc string, v reflect.Value)) {
	for i := range group.NumField() {
		field, v := group.Type().Field(i), group.Field(i)
		name, _, squashed := strings.Cut(field.Tag.Get("koanf"), ",")
		switch {
		case squashed:
			eachKey(prefix, v, visit)
		case v.Kind() == reflect.Struct:
			eachKey(prefix+name+".", v, visit)
		default:
			visit(prefix+name, field.Tag.Get("doc"), v)
			if v.Kind() == reflect.Pointer && v.Type().Elem().Kind() == reflect.Struct {
				eachKey(prefix+name+".", reflect.Zero(v.Type().Elem()), visit)
			}
		}
	}
}

func settingType(t *testing.T, typ reflect.Type) string {
	switch kind := typ.Kind(); {
	case typ == reflect.TypeFor[time.Duration]():
		return "duration"
	case typ == reflect.TypeFor[config.Size]():
		return "size"
	case typ == reflect.TypeFor[config.Secret]():
		return "secret"
	case typ == reflect.TypeFor[[]node.EngineConfig]():
		return "list of [engines](#keys-of-an-engine)"
	case typ == reflect.TypeFor[node.MCPServers]():
		return "mapping of names to [servers](#keys-of-an-mcp-server)"
	case kind == reflect.Pointer:
		return settingType(t, typ.Elem())
	case kind == reflect.String:
		return "text"
	case kind == reflect.Bool:
		return "boolean"
	case kind >= reflect.Int && kind <= reflect.Uint64:
		return "integer"
	case kind == reflect.Float64:
		return "number"
	case kind == reflect.Slice:
		return "list"
	case kind == reflect.Map, kind == reflect.Struct:
		return "mapping"
	}
	require.Failf(t, "unknown type of a setting", "add %s to settingType", typ)
	return ""
}

func settingDefault(v reflect.Value) string {
	text := fmt.Sprint(v.Interface())
	switch list := v.Interface().(type) {
	case []string:
		text = strings.Join(list, ",")
	case []node.EngineConfig:
		var urls []string
		for _, e := range list {
			urls = append(urls, e.URL)
		}
		text = strings.Join(urls, ",")
	}
	if text == "" {
		return "empty"
	}
	return "`" + text + "`"
}

var (
	markdownEscaper = strings.NewReplacer("|", `\|`, "*", `\*`, "<", "&lt;")
	docsPageName    = regexp.MustCompile(`docs/([a-z-]+)\.md`)
)

// settingText returns a description as Markdown, with links to the pages that it names.
func settingText(t *testing.T, key, doc string) string {
	require.NotEmpty(t, doc, "%s needs a doc tag", key)
	return docsPageName.ReplaceAllString(markdownEscaper.Replace(doc), "[$1]($1.md)")
}
