package config

import (
	"encoding"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Setting is one key of Config.
type Setting struct {
	Key string // "batch.size_max"
	Env string // "AUTOGLM_BATCH_SIZE_MAX"
	Doc string

	Dynamic bool // it can be changed while the node runs; see Config.With
}

// Settings lists every key, in the order of Config.
func Settings() []Setting {
	var all []Setting
	walk(reflect.ValueOf(Default()), func(l leaf) {
		env := EnvPrefix + strings.ToUpper(strings.ReplaceAll(l.key, ".", "_"))
		all = append(all, Setting{Key: l.key, Env: env, Doc: l.doc, Dynamic: l.dynamic})
	})
	return all
}

// leaf is one setting of a config struct.
type leaf struct {
	key, doc string
	dynamic  bool
	v        reflect.Value
}

// walk calls f for each leaf of a config struct. A field with the tag dynamic, or in a group with it, can be changed while the node runs.
func walk(v reflect.Value, f func(leaf)) { walkIn(leaf{v: v}, f) }

func walkIn(group leaf, f func(leaf)) {
	for i := range group.v.NumField() {
		field := group.v.Type().Field(i)
		name, squash, _ := strings.Cut(field.Tag.Get("koanf"), ",")
		l := leaf{key: group.key + name, doc: field.Tag.Get("doc"), dynamic: group.dynamic || field.Tag.Get("dynamic") == "true", v: group.v.Field(i)}
		switch {
		case squash != "":
			l.key = group.key
			walkIn(l, f)
		case field.Type.Kind() == reflect.Struct:
			l.key += "."
			walkIn(l, f)
		default:
			f(l)
		}
	}
}

// dynamicMark is shown at each dynamic setting.
const dynamicMark = "[dynamic]"

// Print writes the settings as YAML that Load reads, each under what it does. A secret
// is left out.
func (c Config) Print(w io.Writer) error {
	var b strings.Builder
	b.WriteString("# Settings of an autoglm node. You can also set each one in the environment (AUTOGLM_HTTP_LISTEN for\n" +
		"# http.listen), and the most common ones with flags. Flags have precedence, then the environment.\n" +
		"# " + dynamicMark + " marks settings that can be changed while the node runs.\n")
	section := ""
	walk(reflect.ValueOf(c), func(l leaf) {
		key, doc, indent := l.key, l.doc, ""
		if l.dynamic {
			doc = dynamicMark + " " + doc
		}
		if s, name, ok := strings.Cut(key, "."); ok {
			if s != section {
				fmt.Fprintf(&b, "\n%s:\n", s)
				section = s
			}
			key, indent = name, "  "
		}
		fmt.Fprintf(&b, "%s# %s\n", indent, doc)
		switch text, hidden := yamlOf(l.v, indent); {
		case hidden:
			fmt.Fprintf(&b, "%s# %s: (set, hidden)\n", indent, key)
		default:
			fmt.Fprintf(&b, "%s%s: %s\n", indent, key, text)
		}
	})
	_, err := io.WriteString(w, b.String())
	return err
}

func yamlOf(v reflect.Value, indent string) (text string, hidden bool) {
	switch x := v.Interface().(type) {
	case Secret:
		return `""`, x != ""
	case MCPServers:
		return "{}", len(x) > 0
	case time.Duration:
		return x.String(), false
	case encoding.TextMarshaler:
		t, _ := x.MarshalText() // only Size, which cannot fail
		return string(t), false
	case string:
		return strconv.Quote(x), false
	case []string:
		quoted := make([]string, len(x))
		for i, s := range x {
			quoted[i] = strconv.Quote(s)
		}
		return "[" + strings.Join(quoted, ", ") + "]", false
	case *bool:
		return fmt.Sprint(*x), false
	case map[string]string:
		var b strings.Builder
		for _, k := range slices.Sorted(maps.Keys(x)) {
			fmt.Fprintf(&b, ", %q: %q", k, x[k])
		}
		return "{" + strings.TrimPrefix(b.String(), ", ") + "}", false
	case map[string]json.RawMessage:
		b, _ := json.Marshal(x) // Validate has checked the values
		return string(b), false
	case *LimitsConfig, *CostConfig:
		var b strings.Builder
		walk(reflect.ValueOf(x).Elem(), func(l leaf) {
			if !l.v.IsZero() {
				t, _ := yamlOf(l.v, "")
				b.WriteString(", " + l.key + ": " + t)
			}
		})
		return "{" + strings.TrimPrefix(b.String(), ", ") + "}", false
	case []EngineConfig:
		var b strings.Builder
		for _, e := range x {
			lead := "\n" + indent + "  - "
			walk(reflect.ValueOf(e), func(l leaf) {
				v := l.v
				if v.IsZero() {
					return
				}
				if env, ok := v.Interface().(map[string]string); ok { // a variable may hold a secret
					v = reflect.ValueOf(masked(env))
				}
				t, _ := yamlOf(v, "")
				b.WriteString(lead + l.key + ": " + t)
				lead = "\n" + indent + "    "
			})
		}
		return strings.TrimPrefix(b.String(), " "), false
	}
	return fmt.Sprint(v.Interface()), false
}
