package config

import (
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-viper/mapstructure/v2"
	"github.com/knadh/koanf/providers/env/v2"
	"github.com/knadh/koanf/v2"
	"go.yaml.in/yaml/v3"

	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/node/registry"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// EnvPrefix starts the environment variable of each key: batch.size_max is
// AUTOGLM_BATCH_SIZE_MAX. Lists are separated by commas.
const EnvPrefix = "AUTOGLM_"

// Load reads the settings: flags before the environment, that before the file, that before
// Default. path may be empty, flags maps keys like "http.listen" to text. It returns the
// names of AUTOGLM_ variables that are no setting, for a warning: they may be meant for a
// test or for a later version. The result is validated.
func Load(path string, environ []string, flags map[string]any) (c Config, unknown []string, err error) {
	k := koanf.New(".")
	if path != "" {
		if err := loadFile(k, path); err != nil {
			return Config{}, nil, err
		}
		if err := onlySettings(k); err != nil { // before a variable or a flag replaces what is wrong
			return Config{}, nil, err
		}
	}
	byEnv := map[string]string{}
	for _, s := range Settings() {
		byEnv[s.Env] = s.Key
	}
	vars := env.Provider(".", env.Opt{Prefix: EnvPrefix, EnvironFunc: func() []string { return environ },
		TransformFunc: func(name, value string) (string, any) {
			key, ok := byEnv[name]
			if !ok {
				unknown = append(unknown, name)
			}
			return key, value
		}})
	if err := k.Load(vars, nil); err != nil {
		return Config{}, nil, fmt.Errorf("config: environment: %w", err)
	}
	for key, value := range flags {
		if err := k.Set(key, value); err != nil {
			return Config{}, nil, fmt.Errorf("config: flag %s: %w", key, err)
		}
	}
	c = Default()
	if err := unmarshal(k, &c); err != nil {
		return Config{}, nil, err
	}
	c.Cluster.Join = registry.Rejoin(c.Cluster.Join)
	slices.Sort(unknown)
	return c, unknown, c.Validate()
}

func loadFile(k *koanf.Koanf, path string) error {
	bad := func(format string, args ...any) error {
		return fault.New(fault.Invalid, "config", path, format, args...)
	}
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return fault.New(fault.NotFound, "config", path, "file does not exist").WithRemedy("create one with autoglm serve --print-config > %s", path)
	}
	if err != nil {
		return bad("cannot be read: %w", err)
	}
	docs, err := parse.Documents(b)
	if err != nil {
		return bad("cannot be read: %s", err)
	}
	docs = slices.DeleteFunc(docs, func(d *yaml.Node) bool { return d.Content[0].Tag == "!!null" })
	switch {
	case len(docs) == 0:
		return nil
	case len(docs) > 1:
		return bad("has %d YAML documents: put all settings into one, without --- between them", len(docs))
	case docs[0].Content[0].Kind != yaml.MappingNode:
		return bad("contains no settings: write each as NAME: VALUE, as autoglm serve --print-config does")
	}
	t := reflect.TypeFor[Config]()
	paramsToJSON(docs[0])
	parse.Nest(docs[0], t, "koanf")
	parse.Texts(docs[0], t, "koanf")
	var all map[string]any
	if err := docs[0].Decode(&all); err != nil {
		return bad("cannot be read: %s", parse.YAMLWords(err))
	}
	dropEmpty("", all)
	keepMCPServersWhole(all)
	return k.Load(settings(all), nil)
}

// settings are those of a file, as koanf takes them.
type settings map[string]any

// Read returns them.
func (s settings) Read() (map[string]any, error) { return s, nil }

// ReadBytes is for providers with a parser.
func (settings) ReadBytes() ([]byte, error) { return nil, errors.ErrUnsupported }

// dropEmpty takes out sections and settings without a value: they are as they are by default.
func dropEmpty(before string, m map[string]any) {
	all := Settings()
	for name, v := range m {
		key := before + name
		inner, section := v.(map[string]any)
		if section {
			dropEmpty(key+".", inner)
		}
		if (v == nil || section && len(inner) == 0) && slices.ContainsFunc(all, func(s Setting) bool { return s.Key == key || strings.HasPrefix(s.Key, key+".") }) {
			delete(m, name)
		}
	}
}

// onlySettings refuses keys that are no settings, with the nearest one as remedy.
func onlySettings(k *koanf.Koanf) error {
	all := Settings()
	var unknown wrong
	for _, key := range k.Keys() {
		if slices.ContainsFunc(all, func(s Setting) bool { return s.Key == key }) {
			continue
		}
		unknown.add(unknownSetting(all, key))
	}
	return errors.Join(unknown...)
}

// unknownSetting refuses a key that is none of all.
func unknownSetting(all []Setting, key string) error {
	err, near := fault.New(fault.Invalid, "config", key, "is not a setting"), didYouMean(key)
	if i := slices.IndexFunc(all, func(s Setting) bool { return strings.HasPrefix(s.Key, key+".") }); i >= 0 {
		err, near = fault.New(fault.Invalid, "config", key, "is a group of settings and cannot have a value"), "set one of its settings, like "+all[i].Key+"; "
	}
	return err.WithRemedy("%srun autoglm serve --print-config for a list of all settings", near)
}

// unmarshal is strict: a key that is no setting is an error.
func unmarshal(k *koanf.Koanf, c *Config) error {
	if err := onlySettings(k); err != nil {
		return err
	}
	if k.Exists("engines") {
		c.Engines = nil // a list replaces the default, it does not merge into it
	}
	err := k.UnmarshalWithConf("", c, koanf.UnmarshalConf{Tag: "koanf", DecoderConfig: &mapstructure.DecoderConfig{
		Result: c, WeaklyTypedInput: true, ErrorUnused: true,
		DecodeHook: mapstructure.ComposeDecodeHookFunc(
			decodeEngine,
			decodeMCPServers,
			decodeParams,
			decodeValue,
			splitList,
		),
	}})
	if err != nil {
		msg := strings.TrimPrefix(strings.ReplaceAll(err.Error(), "\n", " "), "decoding failed due to the following error(s):  ")
		return fault.New(fault.Invalid, "config", "", "%s", plainly(msg))
	}
	return nil
}

// decodeEngine takes a bare URL for an engine.
func decodeEngine(from, to reflect.Type, v any) (any, error) {
	if to == reflect.TypeFor[EngineConfig]() && from.Kind() == reflect.String {
		return EngineConfig{URL: strings.TrimSpace(v.(string))}, nil
	}
	return v, nil
}

var textReader = reflect.TypeFor[encoding.TextUnmarshaler]()

// decodeValue reads numbers, durations and truths as package parse does. An empty number is left to
// the decoder, which takes it for 0.
func decodeValue(_, to reflect.Type, v any) (out any, err error) {
	text, ok := v.(string)
	kind := to.Kind()
	switch {
	case to == reflect.TypeFor[time.Duration]():
		text = fmt.Sprint(v)
		out, err = parse.Duration(text)
	case !ok || text == "":
		return v, nil
	case reflect.PointerTo(to).Implements(textReader):
		out = reflect.New(to).Interface()
		err = out.(encoding.TextUnmarshaler).UnmarshalText([]byte(text))
	case kind >= reflect.Int && kind <= reflect.Uint64:
		out, err = parse.Integer(text)
		if size, e := parse.Size(text); err != nil && e == nil { // of a limit in bytes, or 100k tokens
			out, err = size, nil
		}
	case kind == reflect.Float64:
		if out, err = strconv.ParseFloat(strings.TrimSpace(text), 64); err != nil {
			err = errors.New("use a number")
		}
	case kind == reflect.Bool:
		out, err = parse.Bool(text)
	default:
		return v, nil
	}
	if err != nil {
		return nil, fmt.Errorf("is %s (%w)", text, err)
	}
	return out, nil
}

// splitList takes "a,b" for a list; "" is an empty one. A list can also be a JSON array, and one of engines can also be YAML.
func splitList(from, to reflect.Type, v any) (any, error) {
	if from.Kind() != reflect.String || to.Kind() != reflect.Slice {
		return v, nil
	}
	text := strings.TrimSpace(v.(string))
	if to == reflect.TypeFor[[]EngineConfig]() && (strings.HasPrefix(text, "[") || strings.HasPrefix(text, "- ")) {
		return engineList(text)
	}
	var list []string
	if strings.HasPrefix(text, `["`) && json.Unmarshal([]byte(text), &list) == nil {
		return list, nil
	}
	for part := range strings.SplitSeq(v.(string), ",") {
		if part = strings.TrimSpace(part); part != "" {
			list = append(list, part)
		}
	}
	return list, nil
}

// engineList reads a YAML list as a file has it under engines.
func engineList(text string) (any, error) {
	var all map[string]any
	docs, err := parse.Documents([]byte("engines:\n  " + strings.ReplaceAll(text, "\n", "\n  ")))
	if err == nil && len(docs) != 1 {
		err = errors.New("more than one document")
	}
	if err == nil {
		paramsToJSON(docs[0])
		parse.Nest(docs[0], reflect.TypeFor[Config](), "koanf")
		parse.Texts(docs[0], reflect.TypeFor[Config](), "koanf")
		err = docs[0].Decode(&all)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot be read: %s", parse.YAMLWords(err))
	}
	return all["engines"], nil
}

// didYouMean names the setting that has the same last part, or else the one whose spelling is nearest, and nothing when
// none is near: then it was no slip.
func didYouMean(key string) string {
	last := func(key string) string { return key[strings.LastIndex(key, ".")+1:] }
	all, best := Settings(), ""
	names := make([]string, len(all))
	for i, s := range all {
		names[i] = s.Key
		if best == "" && last(s.Key) == last(key) {
			best = s.Key
		}
	}
	if best == "" {
		best = parse.Nearest(key, names)
	}
	if best == "" {
		return ""
	}
	return "did you mean " + best + "; "
}
