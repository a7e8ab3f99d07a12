package task

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"
)

// WasmKind is the name of the kind WasmTool.
const WasmKind = "wasm"

// Limits of WASM tools.
const (
	ModuleMax     = 72   // bytes of a module's name; sha256: and 64 digits have 71
	WasmMemory    = 64   // MiB, where a step does not say
	WasmMemoryMax = 1024 // MiB
)

// wasmInput is the input of a step that has none.
const wasmInput = `"{\"prompt\":{{json .prompt}},\"metadata\":{{json .metadata}},\"steps\":{{json .steps}}}"`

var wasmKind = ToolKind{
	Name:  WasmKind,
	New:   func() Tool { return new(WasmTool) },
	Title: func(module string) string { return fmt.Sprintf("WASM module %q", module) },
	Remedy: func(modules []string) string {
		const install = "copy the module to the folder tools.wasm_dir of the nodes"
		if modules = slices.DeleteFunc(modules, func(m string) bool { return !ModuleName(m) }); len(modules) > 0 {
			return "use one of: " + strings.Join(modules, ", ") + "; or " + install
		}
		return install
	},
}

// ToolWasm is the model of a WASM module, by its name or as sha256:HEX.
func ToolWasm(module string) string { return ToolModel(WasmKind, module) }

// WasmTool is a function that a step runs instead of asking an engine.
type WasmTool struct {
	Module   string          `json:"module" doc:"Name of a file in the nodes' folder tools.wasm_dir, without .wasm; or sha256: followed by the SHA-256 of the file." maxLength:"72"`
	Function string          `json:"function,omitempty" doc:"Exported function without parameters. Default: _start, the main function." maxLength:"64"`
	Input    json.RawMessage `json:"input,omitempty" doc:"Standard input, in the format of an HTTP body. Default: prompt, metadata and steps as JSON."`
	Timeout  Duration        `json:"timeout,omitempty" doc:"Time limit, instead of that of the task."`
	MemoryMB int             `json:"memory_mb,omitempty" doc:"Maximum memory in MiB. 0: 64." minimum:"0" maximum:"1024"`
}

// Kind implements Tool.
func (*WasmTool) Kind() string { return WasmKind }

// Queue implements Tool. Each module has a queue, because nodes can have different modules.
func (w *WasmTool) Queue() (target, field string) { return w.Module, "module" }

// TimeLimit implements Tool.
func (w *WasmTool) TimeLimit() time.Duration { return time.Duration(w.Timeout) }

// Size implements Tool.
func (w *WasmTool) Size() int { return len(w.Module) + len(w.Function) + len(w.Input) }

// Render implements Tool.
func (w *WasmTool) Render(r Renderer) Call {
	c := Call{Module: w.Module, Function: w.Function, MemoryMB: w.MemoryMB}
	if c.MemoryMB == 0 {
		c.MemoryMB = WasmMemory
	}
	field, input := "input", w.Input
	if len(input) == 0 {
		field, input = "", json.RawMessage(wasmInput)
	}
	c.Input, c.InputJSON = r.JSON(field, input)
	return c
}

// Validate implements Tool.
func (w *WasmTool) Validate(field string) error {
	switch {
	case !moduleName(w.Module):
		return InvalidField(field+".module", "is %.80q: use a name of letters, digits, _, - and ., which does not start with a dot; "+
			"or sha256: and 64 hexadecimal digits", w.Module)
	case w.Function != "" && !identifier(w.Function):
		return InvalidField(field+".function", "is %.80q: use letters, digits and _", w.Function)
	case w.MemoryMB < 0 || w.MemoryMB > WasmMemoryMax:
		return InvalidField(field+".memory_mb", "is %d: use at most %d", w.MemoryMB, WasmMemoryMax)
	}
	return nil
}

// moduleName keeps paths out: what it lets through is looked up in a list, too.
func moduleName(s string) bool {
	if sum, ok := strings.CutPrefix(s, "sha256:"); ok {
		b, err := hex.DecodeString(sum)
		return err == nil && len(b) == sha256.Size && sum == strings.ToLower(sum)
	}
	return ModuleName(s)
}

// ModuleName tells whether a module may have the name.
func ModuleName(s string) bool {
	return s != "" && len(s) <= 64 && s[0] != '.' && !strings.ContainsFunc(s, func(r rune) bool { return r != '.' && r != '-' && !wordly(r) })
}

func wordly(r rune) bool {
	return r == '_' || r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9'
}
