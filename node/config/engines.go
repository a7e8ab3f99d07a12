package config

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/engine/process"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	concurrencyMax = 4096
	slotsMax       = 256
	aliasesMax     = 64
)

// gpuForm is what CUDA_VISIBLE_DEVICES may hold: numbers, or UUIDs of GPUs or of their parts (MIG).
var gpuForm = regexp.MustCompile(`^[A-Za-z0-9/._-]+(,[A-Za-z0-9/._-]+)*$`)

func (c *Config) checkEngines(w *wrong) {
	if len(c.Engines) == 0 {
		w.add(invalidConfig("engines", "empty", "add one with --engine: embedded, echo or a URL"))
		return
	}
	seen := map[string]bool{}
	for i, e := range c.Engines {
		field := fmt.Sprintf("engines[%d]", i)
		if e.URL == EngineNone {
			if c.Cluster.Identity == "" || len(c.Engines) > 1 {
				w.add(invalidConfig(field+".url", "none", "only a node of a cluster can run without an engine; then none must be the only entry"))
			}
			continue
		}
		if !e.check(w, field+".") {
			continue
		}
		name := cmp.Or(e.Name, e.URL)
		if e.URL == EngineCommand {
			name = e.EffectiveName()
		}
		w.when(seen[name], field+".name", fmt.Sprintf("%q again", name), "use a different name for each engine")
		seen[name] = true
	}
}

// EffectiveName is what the engine is called in the table of engines.
func (e *EngineConfig) EffectiveName() string {
	switch {
	case e.Name != "":
		return e.Name
	case e.URL == EngineEmbedded || e.URL == EngineEcho || e.URL == EngineNone:
		return e.URL
	case e.URL == EngineCommand && len(e.Command) > 0:
		return filepath.Base(e.Command[0])
	case e.URL == EngineCommand:
		return cmp.Or(e.Preset, e.URL)
	}
	if u, err := url.Parse(e.URL); err == nil && u.Host != "" {
		return u.Host
	}
	return e.URL[strings.LastIndexByte(e.URL, '/')+1:]
}

// check looks at one engine, of the configuration or loaded later, and tells whether its URL is any good. prefix is put before its fields' names.
func (e *EngineConfig) check(w *wrong, prefix string) bool {
	embedded, command := e.URL == EngineEmbedded, e.URL == EngineCommand
	if !embedded && !command && e.URL != EngineEcho {
		u, err := url.Parse(e.URL)
		if err != nil || !(u.Scheme == "http" || u.Scheme == "https") || u.Host == "" {
			if err != nil || u.Scheme != "unix" || u.Path == "" {
				w.add(invalidConfig(prefix+"url", fmt.Sprintf("%q", e.URL), "use embedded, command, echo, http(s)://host[:port][/v1] or unix:///path"))
				return false
			}
		}
		if u.User != nil {
			w.add(invalidConfig(prefix+"url", u.Redacted(), "put the key into an environment variable and name the variable in api_key_env"))
			return false
		}
	}
	w.when(e.Concurrency < 0 || e.Concurrency > concurrencyMax, prefix+"concurrency", e.Concurrency, "use 1 to %d, or 0 for the default", concurrencyMax)
	w.when(e.Prefetch < 0 || e.Prefetch > concurrencyMax, prefix+"prefetch", e.Prefetch, "use 1 to %d, or 0 for the default", concurrencyMax)
	w.when(slices.ContainsFunc(e.Endpoints, func(x string) bool { return !slices.Contains(task.Endpoints(), x) }), prefix+"endpoints", strings.Join(e.Endpoints, ", "), "use one or more of %s", strings.Join(task.Endpoints(), ", "))
	w.when(e.Cost != nil && !(e.Cost.Input >= 0 && e.Cost.Output >= 0 && e.Cost.Input+e.Cost.Output < 1e12), prefix+"cost", e.Cost, "use prices of 0 or more for a million tokens, like {input: 0.5, output: 1.5}")
	if e.Cost != nil && e.Cost.Currency != "" {
		w.when(!task.IsCurrency(e.Cost.Currency), prefix+"cost.currency", e.Cost.Currency, "use three capital letters, like USD")
	}
	w.when(e.Timeout < 0, prefix+"timeout", e.Timeout, "use 0s or more")
	w.when(e.APIKeyEnv != "" && os.Getenv(e.APIKeyEnv) == "", prefix+"api_key_env", e.APIKeyEnv+", which is not set", "export %s=…", e.APIKeyEnv)
	e.checkParams(w, prefix)
	e.checkHeaders(w, prefix)
	e.checkNames(w, prefix)
	for f, v := range engineFields(e) {
		switch field, is := prefix+f.Tag.Get("koanf"), "set, but the engine is "+e.URL; f.Tag.Get("only") {
		case "processes":
			w.when(isSet(v) && !embedded && !command, field, is, "remove it: it works only with url: embedded and url: command")
		case "command":
			w.when(isSet(v) && !command, field, is, "remove it: it works only with url: command")
		}
	}
	if !embedded && !command {
		return true
	}
	w.when(e.GPU != "" && !gpuForm.MatchString(e.GPU), prefix+"gpu", fmt.Sprintf("%q", e.GPU),
		"use a value for CUDA_VISIBLE_DEVICES: 0, or 0,1, or the UUID of a GPU; or none")
	workers, ctx := "model.workers", "model.ctx"
	if command {
		workers, ctx = "one", "the model's own"
	}
	w.when(e.Workers < 0 || e.Workers > process.WorkersMax, prefix+"workers", e.Workers, "use 1 to %d, or 0 for %s", process.WorkersMax, workers)
	w.when(e.Ctx < 0 || e.Ctx == 1, prefix+"ctx", e.Ctx, "use at least 2, or 0 for %s", ctx)
	if err := e.Limits.Limits().Validate(); err != nil {
		var f *fault.Error
		if errors.As(err, &f) {
			w.add(invalidConfig(prefix+"limits."+f.Key, strings.TrimPrefix(f.Err.Error(), "is "), "%s", f.Remedy))
		}
	}
	if command {
		e.checkCommand(w, prefix)
		w.when(e.Memory != "" && e.StatedMemory() <= 0, prefix+"memory", e.Memory, "use a size like 512MiB or 8GiB")
		w.when(e.Memory != "" && !e.OnDemand, prefix+"memory", "set without on_demand",
			"set on_demand, or use limits.memory to limit the processes")
		return true
	}
	w.when(e.Path != "" && !namesModel(e.Path), prefix+"path", e.Path+", which is not a readable file", modelForms)
	w.when(len(e.Models) > 1 || len(e.Models) > 0 && e.Path == "", prefix+"models", strings.Join(e.Models, ", "), "an embedded engine serves one model: set one name here, next to its path, or in model.name; put other names into aliases")
	w.when(e.Slots < 0 || e.Slots > slotsMax, prefix+"slots", e.Slots, "use 1 to %d, or 0 for model.slots", slotsMax)
	return true
}

func (e *EngineConfig) checkNames(w *wrong, prefix string) {
	w.when(len(e.Aliases) > aliasesMax, prefix+"aliases", fmt.Sprintf("%d names", len(e.Aliases)), "use at most %d", aliasesMax)
	for i, a := range e.Aliases {
		bad := a == "" || a == "*" || a == task.AnyModel || (&task.Spec{ID: "x", Model: a, Prompt: "x"}).Validate() != nil || slices.Contains(e.Models, a) || slices.Contains(e.Aliases[:i], a)
		w.when(bad, fmt.Sprintf("%saliases[%d]", prefix, i), fmt.Sprintf("%q", a), "use a name that is different from its model and its other aliases")
	}
}

// Limits are those of an engine's processes.
func (l *LimitsConfig) Limits() process.Limits {
	if l == nil {
		return process.Limits{}
	}
	return process.Limits{CPU: l.CPU, Memory: uint64(l.Memory), IOWeight: l.IOWeight, Nice: l.Nice}
}

// StatedMemory returns the bytes that an on-demand command needs, or 0 if it states none.
func (e *EngineConfig) StatedMemory() int64 {
	var size Size
	if size.UnmarshalText([]byte(e.Memory)) != nil {
		return 0
	}
	return int64(size)
}

// TakesUnnamed tells whether an engine takes tasks that name no model. What an older program loaded does not say so, and did.
func (e *EngineConfig) TakesUnnamed() bool { return e.Default == nil || *e.Default }

// DefaultModel is the queue of tasks that name no model. Unless one is configured it is
// everybody's: such a task must not be stranded when the engine, or its model, changes.
func (c *Config) DefaultModel() string { return cmp.Or(c.Model.Name, task.AnyModel) }
