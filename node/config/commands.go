package config

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/engine/process"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// anyCommand in model.allowed_commands lets the operator start whatever there is.
const anyCommand = "any"

// ParsedCommand is what an engine of url: command starts.
func (e *EngineConfig) ParsedCommand() (*process.Command, error) {
	args := e.Command
	if e.Preset != "" {
		args = process.Preset(e.Preset)
	}
	return process.ParseCommand(args, process.PresetEnv(e.Preset, e.Env))
}

func (e *EngineConfig) checkCommand(w *wrong, prefix string) {
	known := process.Preset(e.Preset) != nil
	w.when(e.Preset != "" && !known, prefix+"preset", e.Preset, "use %s, or set command", strings.Join(process.Presets(), ", "))
	w.when(e.Preset != "" && len(e.Command) > 0, prefix+"command", "set together with preset", "use only one of them")
	if e.Preset == "" || known && len(e.Command) == 0 {
		cmd, err := e.ParsedCommand()
		switch {
		case len(e.Command) == 1 && strings.ContainsAny(e.Command[0], " \t"):
			w.add(invalidConfig(prefix+"command", fmt.Sprintf("%q, a single string", e.Command[0]), "use a list: [program, argument, …]; it is not run in a shell"))
		case err != nil:
			w.add(fault.New(fault.Invalid, "config", prefix+"command", "%w", errors.Unwrap(err)).WithRemedy("%s", fault.RemedyOf(err)))
		case e.Path == "" && cmd.NamesPath():
			w.add(invalidConfig(prefix+"path", "empty", "set path to the model's file or folder: the command uses {{.Path}}"))
		}
	}
	e.checkServerPath(w, prefix)
	w.when(slices.ContainsFunc(e.Args, func(a string) bool { return strings.ContainsRune(a, 0) }),
		prefix+"args", "text with a zero byte", "remove the byte")
	w.when(len(e.Models) > 1, prefix+"models", strings.Join(e.Models, ", "), "the server serves one model: set one name here, and put other names into aliases")
	w.when(len(e.Models) == 1 && strings.HasPrefix(e.Models[0], "-"), prefix+"models", strings.Join(e.Models, ""), "use a name that does not start with -")
	w.when(e.Slots < 0 || e.Slots > concurrencyMax, prefix+"slots", e.Slots, "use 1 to %d, or 0 for the value of concurrency", concurrencyMax)
	w.when(e.APIKeyEnv != "", prefix+"api_key_env", e.APIKeyEnv, "remove it: the server listens only on this machine, for this node")
}

// CommandAllowed refuses an engine from the API that would run a program, or give it arguments,
// that neither model.allowed_commands nor a configured engine permits.
func CommandAllowed(allowed []string, configured []EngineConfig, c *EngineConfig) error {
	unsafe, hasUnsafe := process.UnsafeArg(c.Preset, c.Args)
	same := func(x EngineConfig) bool { // with another path, or other numbers
		// An argument such as --trust-remote-code is permitted only for the model that it was
		// configured for.
		args := !hasUnsafe || slices.Equal(x.Args, c.Args) && x.Path == c.Path
		return args && x.URL == EngineCommand && x.Preset == c.Preset && slices.Equal(x.Command, c.Command) && maps.Equal(x.Env, c.Env)
	}
	itself := func(x EngineConfig) bool { // what is put back
		return same(x) && x.Path == c.Path && x.GPU == c.GPU && slices.Equal(x.Models, c.Models)
	}
	switch {
	case c.URL != EngineCommand, slices.Contains(allowed, anyCommand), slices.ContainsFunc(configured, itself):
		return nil
	case slices.ContainsFunc(configured, same):
		return c.plain()
	case hasUnsafe:
		return fault.New(fault.Refused, "node.engines", c.Name, "the argument %.80q is not allowed over the API", unsafe).
			WithRemedy("add the engine to the node's configuration, or add any to its model.allowed_commands, and restart the node")
	case c.Preset != "" && len(c.Env) == 0 && slices.Contains(allowed, c.Preset):
		return nil
	}
	need := anyCommand
	if c.Preset != "" && len(c.Env) == 0 {
		need = c.Preset
	}
	return fault.New(fault.Refused, "node.engines", c.Name, "this node may not start this program over the API").
		WithRemedy("add the engine to the node's configuration, or add %s to its model.allowed_commands, and restart the node", need)
}

// plainForm is what nothing reads as more than a name: no shell, and no other program that a command may hand it to.
var plainForm = regexp.MustCompile(`^[A-Za-z0-9._:/@+,-]*$`)

// plain refuses fields that a template may put where a shell reads them.
func (e *EngineConfig) plain() error {
	for _, x := range append([]string{e.Path, e.GPU}, e.Models...) {
		if !plainForm.MatchString(x) {
			return fault.New(fault.Refused, "node.engines", e.Name, "%q is inserted into a configured command, which a shell might interpret", x).
				WithRemedy("use only letters, digits and . _ : / @ + , -; or add the engine to the node's configuration, or add any to its model.allowed_commands, and restart the node")
		}
	}
	return nil
}
