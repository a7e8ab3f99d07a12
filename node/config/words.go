package config

import (
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/format/parse"
)

var (
	noValue  = regexp.MustCompile(`'([^']+)' is `)
	noNumber = regexp.MustCompile(`'([^']+)' cannot parse value as '[^']*': strconv\.Parse(\w+): [a-z ]+`)
	noGroup  = regexp.MustCompile(`'([^']+)' expected (?:a map or struct, got|type 'map\[[^']*', got unconvertible type) ["'][^"']*["']`)
	noKeys   = regexp.MustCompile(`'([^']+)' has invalid keys: ([^' ]+(?:, [^' ]+)*)`)
)

// plainly says what the decoder said in a user's words.
func plainly(msg string) string {
	msg = noValue.ReplaceAllString(msg, "$1: is ")
	msg = noNumber.ReplaceAllStringFunc(msg, func(s string) string {
		m := noNumber.FindStringSubmatch(s)
		use := map[string]string{"Int": "use a whole number", "Uint": "use a whole number, 0 or more", "Bool": "use true or false"}[m[2]]
		switch {
		case strings.HasSuffix(s, "out of range"):
			use = "the number is too large"
		case use == "":
			use = "use a number"
		}
		return m[1] + ": " + use
	})
	msg = noGroup.ReplaceAllString(msg, "$1: is a single value (use NAME: VALUE pairs, like {NAME: VALUE})")
	return noKeys.ReplaceAllStringFunc(msg, func(s string) string {
		m := noKeys.FindStringSubmatch(s)
		var all []string
		for key := range strings.SplitSeq(m[2], ", ") {
			text := m[1] + "." + key + ": is not a setting"
			if near := nearestField(m[1], key); near != "" {
				text += " (did you mean " + near + ")"
			}
			all = append(all, text)
		}
		return strings.Join(all, "; ")
	})
}

// nearestField returns the key of an engine or MCP server that begins with key, or whose spelling
// is nearest. It returns "" if none is near. entry is the path of the engine or server.
func nearestField(entry, key string) string {
	var names []string
	var walk func(t reflect.Type)
	walk = func(t reflect.Type) {
		for f := range t.Fields() {
			if name, _, _ := strings.Cut(f.Tag.Get("koanf"), ","); name != "" {
				names = append(names, name)
			}
			inner := f.Type
			if inner.Kind() == reflect.Pointer {
				inner = inner.Elem()
			}
			if inner.Kind() == reflect.Struct {
				walk(inner)
			}
		}
	}
	if strings.HasPrefix(entry, mcpServersKey) {
		walk(reflect.TypeFor[MCPServerConfig]())
	} else {
		walk(reflect.TypeFor[EngineConfig]())
	}
	if i := slices.IndexFunc(names, func(name string) bool { return strings.HasPrefix(name, key) }); i >= 0 {
		return names[i]
	}
	return parse.Nearest(key, names)
}
