package taskservice

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/actors/tool"
	_ "github.com/open-autoglm/autoglm/actors/tool/wasmtool"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// TestRules: whatever a task comes from, it is refused for the same reasons, and the fault names the field.
func TestRules(t *testing.T) {
	refuse := func(word string) func(string) error {
		return func(url string) error {
			if url == "http://inside/" {
				return fault.New(fault.Refused, "test", word, "is not allowed")
			}
			return nil
		}
	}
	host := new(tool.Host)
	host.Configure(tool.Settings{WasmMemoryMax: 64})
	s := New(Options{Settings: Settings{TimeoutMax: time.Hour, DefaultModel: "glm"}, Tool: host.Admit,
		DataURL: refuse("data_url"), CallbackURL: refuse("callback_url")})
	check := &checker{ctx: t.Context(), s: s, asked: true, known: Served{{Models: []string{"glm"}, Endpoints: []string{task.EndpointChat}}, {Models: []string{"http"}, Endpoints: []string{task.EndpointTool}}}}
	http := task.TaskStep{HTTP: &task.HTTPTool{URL: "http://h/"}}
	for name, c := range map[string]struct {
		spec  task.Spec
		field string // of the refusal; "": none
	}{
		"a prompt":                   {task.Spec{Prompt: "p"}, ""},
		"an hour":                    {task.Spec{Prompt: "p", Timeout: task.Duration(time.Hour)}, ""},
		"more than an hour":          {task.Spec{Prompt: "p", Timeout: task.Duration(61 * time.Minute)}, "timeout"},
		"a callback":                 {task.Spec{Prompt: "p", CallbackURL: "http://inside/"}, "callback_url"},
		"data":                       {task.Spec{Prompt: "p", DataURL: "http://inside/"}, "data_url"},
		"a file of the operator's":   {task.Spec{Prompt: "p", DataURL: "file:///etc/hosts"}, "data_url"},
		"an unknown model":           {task.Spec{Prompt: "p", Model: "gpt"}, "model"},
		"a tool":                     {task.Spec{Steps: task.Steps{http}}, ""},
		"an unknown model of a step": {task.Spec{Steps: task.Steps{http, {Prompt: "p", Model: "gpt"}}}, "steps[1].model"},
		"a module that no node has":  {task.Spec{Steps: task.Steps{{Wasm: &task.WasmTool{Module: "m"}}}}, "steps[0].wasm.module"},
		"a module with too much memory": {task.Spec{Steps: task.Steps{{Wasm: &task.WasmTool{Module: "m", MemoryMB: 65}}}},
			"steps[0].wasm.memory_mb"},
	} {
		t.Run(name, func(t *testing.T) {
			err := s.mayRun(tenant.With(t.Context(), "acme"), &c.spec, check)
			if c.field == "" {
				require.NoError(t, err)
			} else {
				f, ok := errors.AsType[*fault.Error](err)
				require.True(t, ok, "%v", err)
				require.Equal(t, c.field, f.Key)
			}
		})
	}
}
