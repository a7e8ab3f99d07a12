package config

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net/url"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// engineForm is what an engine that is loaded may be called.
var engineForm = regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9_-]{0,62}$`)

// EngineOf checks what somebody asks for over the API. An environment variable would go to whatever URL they name, so only those that are meant
// for it may.
func EngineOf(name string, s wire.EngineSpec) (EngineConfig, error) {
	c := EngineConfig{Name: name, Cost: (*CostConfig)(s.Cost)}
	copySettings(&c, &s)
	var w wrong
	if l := s.Limits; l != nil {
		c.Limits = &LimitsConfig{CPU: l.CPU, IOWeight: l.IOWeight, Nice: l.Nice}
		if l.Memory != "" {
			if err := c.Limits.Memory.UnmarshalText([]byte(l.Memory)); err != nil {
				w.add(invalidConfig("limits.memory", l.Memory, "use a size like 512MiB or 8GiB"))
			}
		}
	}
	w.when(!engineForm.MatchString(name), "name", name, "use 1 to 63 letters, digits, _ and -; start with a letter or digit")
	fromHub := IsHubName(s.Path)
	w.when(s.Path != "" && !filepath.IsAbs(s.Path) && !fromHub, "path", s.Path,
		"use an absolute path on the node's machine, or OWNER/REPO[:QUANT]")
	if fromHub && len(c.Models) == 0 && name != task.AnyModel && !slices.Contains(c.Aliases, name) { // the model keeps its name on the hub
		c.Aliases = append(slices.Clone(c.Aliases), name)
	}
	switch {
	case runsCommand(s):
		w.when(s.URL != "", "url", s.URL, "remove it: the engine is the program that the command starts")
		c.URL = EngineCommand
		if cmd, err := c.ParsedCommand(); err == nil && cmd.NamesModel() && len(c.Models) == 0 && !fromHub {
			c.Models = []string{name}
		}
	case s.Path == "" && s.URL == "":
		w.add(invalidConfig("path", "missing, as are url, preset and command",
			"set what to load: --path OWNER/REPO or FILE, --url URL, --preset or --command"))
	case s.Path != "" && s.URL != "":
		w.add(invalidConfig("path", "set together with url", "use only one of them, or a preset or command"))
	case s.Path != "":
		c.URL = EngineEmbedded
		if len(c.Models) == 0 && !fromHub {
			c.Models = []string{name}
		}
	case s.URL == EngineNone || s.URL == EngineEmbedded || s.URL == EngineCommand:
		w.add(invalidConfig("url", s.URL, "set path to a GGUF file, or set url, preset or command"))
	}
	c.checkEnv(&w, "", nil)
	if len(w) == 0 {
		c.check(&w, "")
	}
	if len(w) == 0 {
		return c, nil
	}
	return c, fault.New(fault.Invalid, "node.engines", name, "%w", errors.Join(w...))
}

// checkEnv refuses variables that an engine of the API may not read: they would go to whatever URL it names. Engines of own, the node's configuration, send
// theirs to the same host already.
func (e *EngineConfig) checkEnv(w *wrong, prefix string, own []EngineConfig) {
	check := func(field, name string) {
		known := slices.ContainsFunc(own, func(x EngineConfig) bool {
			return sameHost(x.URL, e.URL) && (x.APIKeyEnv == name || slices.Contains(slices.Collect(maps.Values(x.HeadersEnv)), name))
		})
		w.when(name != "" && !strings.HasPrefix(name, "ENGINE_") && !known, prefix+field, name, "use a variable whose name starts with ENGINE_: engines that are loaded at run time cannot read others")
	}
	check("api_key_env", e.APIKeyEnv)
	for _, name := range slices.Sorted(maps.Keys(e.HeadersEnv)) {
		check("headers_env."+name, e.HeadersEnv[name])
	}
}

// SpecOf is an engine as the API has it.
func SpecOf(c *EngineConfig) (s wire.EngineSpec) {
	copySettings(&s, c)
	s.Cost = (*wire.EngineCost)(c.Cost)
	if l := c.Limits; l != nil {
		s.Limits = &wire.EngineLimits{CPU: l.CPU, IOWeight: l.IOWeight, Nice: l.Nice}
		if l.Memory > 0 {
			s.Limits.Memory = l.Memory.String()
		}
	}
	if c.URL == EngineEmbedded && c.Path != "" || c.URL == EngineCommand {
		s.URL = ""
	}
	return s
}

// copySettings copies between an EngineConfig and a wire.EngineSpec. A field that the destination
// lacks, or has with another type, is a programming error: it panics in every test of an engine.
func copySettings(to, from any) {
	dst := reflect.ValueOf(to).Elem()
	for f, v := range engineFields(from) {
		switch f.Name {
		case "Name", "Timeout": // only the configuration has them, and a swap keeps them
		case "Limits", "Cost": // their types differ, so the caller converts them
		default:
			d := dst.FieldByName(f.Name)
			if !d.IsValid() || d.Type() != f.Type {
				panic(fmt.Sprintf("%T has no field %s of type %s: declare it in wire.EngineSettings", to, f.Name, f.Type))
			}
			d.Set(v)
		}
	}
}

// engineFields yields the settings of an *EngineConfig or a *wire.EngineSpec, including those of
// the embedded wire.EngineSettings.
func engineFields(engine any) iter.Seq2[reflect.StructField, reflect.Value] {
	v := reflect.ValueOf(engine).Elem()
	return func(yield func(reflect.StructField, reflect.Value) bool) {
		for _, f := range reflect.VisibleFields(v.Type()) {
			if !f.Anonymous && !yield(f, v.FieldByIndex(f.Index)) {
				return
			}
		}
	}
}

// MergeSpecs is a spec with what another one says differently.
func MergeSpecs(s, more wire.EngineSpec) wire.EngineSpec {
	before := s.URL
	switch {
	case runsCommand(more):
		if more.Preset != s.Preset || !slices.Equal(more.Command, s.Command) { // another program has other flags
			s.Args = nil
		}
		s.URL, s.Preset, s.Command = "", "", nil
	case more.URL == "" && runsCommand(s): // the same program with another path
	case more.Path != "" || more.URL != "":
		s.Path, s.URL, s.Preset, s.Command, s.Args, s.Env = "", "", "", nil, nil, nil
	}
	if !sameHost(before, cmp.Or(more.URL, s.URL)) || len(more.Headers)+len(more.HeadersEnv) > 0 { // a secret in them is not for another host
		s.Headers, s.HeadersEnv = nil, nil
	}
	if s.Path+more.Path == "" && !runsCommand(s) && !runsCommand(more) { // no processes here
		s.GPU, s.Workers, s.Slots, s.Ctx, s.Limits = "", 0, 0, 0, nil
		s.OnDemand, s.Memory = false, ""
	}
	names := s.Models
	renamed := len(more.Models) == 0 && IsHubName(more.Path)
	if renamed {
		s.Models = nil
	}
	more.Default = nil // who comes into an engine's place inherits it
	dst := reflect.ValueOf(&s).Elem()
	for f, v := range engineFields(&more) {
		if isSet(v) {
			dst.FieldByIndex(f.Index).Set(v)
		}
	}
	if renamed && len(names) > 0 && len(s.Aliases) < aliasesMax-1 && !slices.Contains(s.Aliases, names[0]) {
		s.Aliases = append(slices.Clone(s.Aliases), names[0]) // tasks for the old name are still served
	}
	if len(s.Models) > 0 && len(more.Aliases) == 0 { // an alias may have become the model's name
		s.Aliases = slices.DeleteFunc(slices.Clone(s.Aliases), func(a string) bool { return a == s.Models[0] })
	}
	return s
}

// isSet tells whether a setting has a value; an empty list is none.
func isSet(v reflect.Value) bool {
	if k := v.Kind(); k == reflect.Slice || k == reflect.Map {
		return v.Len() > 0
	}
	return !v.IsZero()
}

func sameHost(a, b string) bool {
	x, errA := url.Parse(a)
	y, errB := url.Parse(b)
	return errA == nil && errB == nil && x.Scheme == y.Scheme && x.Host == y.Host && (x.Host != "" || x.Path == y.Path)
}

func runsCommand(s wire.EngineSpec) bool { return s.Preset != "" || len(s.Command) > 0 }

// ShownSpec is a spec for those who only look: a variable may hold a secret.
func ShownSpec(c *EngineConfig) wire.EngineSpec {
	s := SpecOf(c)
	s.Env, s.Headers = masked(s.Env), masked(s.Headers)
	return s
}

func masked(env map[string]string) map[string]string {
	env = maps.Clone(env)
	for name := range env {
		env[name] = "(set)"
	}
	return env
}
