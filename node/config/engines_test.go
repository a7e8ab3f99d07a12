package config

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func TestEngineEntries(t *testing.T) {
	gguf := filepath.Join(t.TempDir(), "a.gguf")
	require.NoError(t, os.WriteFile(gguf, []byte("GGUF"), 0o600))
	for _, tc := range []struct{ engine, want string }{
		{"{url: embedded, path: FILE, gpu: 0, workers: 2, slots: 4, ctx: 2048, models: [glm-9b], aliases: [fast, cheap], name: nine}", ""},
		{"{url: embedded, path: FILE, gpu: 'GPU-8932f937-d72c,MIG-3/1'}", ""},
		{"{url: 'http://h:1/v1', aliases: [fast]}", ""},
		{"embedded", ""},
		{"{url: command, preset: vllm, path: DIR, gpu: 0, concurrency: 64, env: {HF_HUB_OFFLINE: 1}, models: [glm-9b], aliases: [fast]}", ""},
		{"{url: command, command: [serve, '--port={{.Port}}']}", ""},
		{"{url: command}", "engines[0].command: has no program (use [program, argument"},
		{"{url: command, preset: ollama, path: FILE}", "engines[0].preset: is ollama (use llama-server, sglang, vllm, or set command"},
		{"{url: command, preset: vllm, command: [x], path: FILE}", "engines[0].command: is set together with preset"},
		{"{url: command, preset: vllm}", "engines[0].path: is empty (set path to the model's file or folder"},
		{"{url: command, preset: vllm, path: /nowhere}", "engines[0].path: is /nowhere, which cannot be read"},
		{"{url: command, command: [x, '{{.Prot}}']}", "can't evaluate field Prot"},
		{"{url: command, command: [x, '8000']}", "engines[0].command: must set the address of the server exactly once (pass {{.Port}} to the server"},
		{"{url: command, preset: vllm, path: FILE, models: [a, b]}", "engines[0].models: is a, b (the server serves one model"},
		{"{url: command, preset: vllm, path: FILE, models: ['--trust-remote-code']}", "does not start with -"},
		{"{url: command, preset: vllm, path: FILE, ctx: 1}", "engines[0].ctx: is 1 (use at least 2, or 0 for the model's own"},
		{"{url: command, preset: vllm, path: FILE, slots: -1}", "engines[0].slots: is -1"},
		{"{url: command, preset: vllm, path: FILE, limits: {cpu: 1.5, memory: 8GiB, io_weight: 50, nice: 5}}", ""},
		{"{url: embedded, limits: {memory: 8GiB}}", ""},
		{"{url: embedded, limits: {memory: 8}}", "engines[0].limits.memory: is 8 (use at least 16MiB"},
		{"{url: 'http://h:1', cost: {input: 0.5, output: 1.5}}", ""},
		{"{url: 'http://h:1', cost: {input: -1}}", "engines[0].cost"},
		{"{url: 'http://h:1', temperature: hot}", `engines[0].temperature: is "hot" (use a number from 0 to 2, default or omit`},
		{"{url: 'http://h:1', max_tokens_field: n_predict}", `engines[0].max_tokens_field: is "n_predict" (use max_tokens or max_completion_tokens`},
		{"{url: echo, temperature: 1}", "engines[0].temperature: is set"},
		{"{url: embedded, headers: {A: b}}", "engines[0].headers: is set, but the engine is embedded"},
		{"{url: 'http://h:1', headers: {'A B': c}}", `engines[0].headers: is "A B" (use the name of an HTTP`},
		{"{url: 'http://h:1', headers: {content-type: c}}", "engines[0].headers.content-type: is set (remove it: this"},
		{"{url: 'http://h:1', headers: {A: b}, headers_env: {a: PATH}}", "set twice"},
		{"{url: 'http://h:1', headers_env: {A: NOT_SET_ANYWHERE}}", "engines[0].headers_env.A: is NOT_SET_ANYWHERE, which is not set"},
		{"{url: embedded, limits: {cpu: -1}}", "engines[0].limits.cpu: is -1 (use 0.01 to 4096 processors"},
		{"{url: embedded, limits: {io_weight: 20000}}", "engines[0].limits.io_weight: is 20000 (use 1 to 10000"},
		{"{url: embedded, limits: {nice: -5}}", "engines[0].limits.nice: is -5 (use 1 to 19"},
		{"{url: embedded, limits: {memory: lots}}", "is not a size"},
		{"{url: embedded, limits: {mem: 1GiB}}", "mem"},
		{"{url: 'http://h:1', limits: {cpu: 1}}", "engines[0].limits: is set, but the engine is http://h:1"},
		{"{url: embedded, preset: vllm}", "engines[0].preset: is set, but the engine is embedded (remove it: it works only with url: command"},
		{"{url: echo, env: {A: b}}", "engines[0].env: is set"},
		{"{url: embedded, path: /nowhere.gguf}", "engines[0].path: is /nowhere.gguf, which is not a readable file (name a GGUF file or"},
		{"{url: embedded, models: [a]}", "engines[0].models: is a (an embedded engine serves one model"},
		{"{url: embedded, path: FILE, models: [a, b]}", "engines[0].models: is a, b (an embedded engine serves one model"},
		{"{url: embedded, gpu: '0 1'}", `engines[0].gpu: is "0 1" (use a value for CUDA_VISIBLE_DEVICES`},
		{"{url: embedded, workers: 65}", "engines[0].workers: is 65 (use 1 to 64, or 0 for model.workers"},
		{"{url: embedded, slots: 257}", "engines[0].slots: is 257 (use 1 to 256"},
		{"{url: embedded, ctx: 1}", "engines[0].ctx: is 1 (use at least 2"},
		{"{url: echo, gpu: 1}", "engines[0].gpu: is set, but the engine is echo (remove it: it works only with url: embedded"},
		{"{url: 'http://h:1', path: FILE}", "engines[0].path: is set, but the engine is http://h:1 (remove it: it works only with url: embedded"},
		{"{url: echo, aliases: ['']}", `engines[0].aliases[0]: is "" (use a name that is different from`},
		{"{url: echo, aliases: [a, a]}", `engines[0].aliases[1]: is "a" (use a name`},
		{"{url: echo, models: [m], aliases: [m]}", `engines[0].aliases[0]: is "m" (use a name`},
		{"{url: echo, aliases: [default]}", `engines[0].aliases[0]: is "default" (use a name`},
		{"{url: echo, weight: 2}", "weight"},
	} {
		_, _, err := Load(writeConfig(t, "engines: ["+strings.NewReplacer("FILE", gguf, "DIR", filepath.Dir(gguf)).Replace(tc.engine)+"]"), nil, nil)
		if tc.want == "" {
			require.NoError(t, err, tc.engine)
			continue
		}
		require.ErrorContains(t, err, tc.want, tc.engine)
	}
	c, _, err := Load(writeConfig(t, "engines: [{url: embedded, path: "+gguf+", gpu: 0}, {url: embedded, name: other, path: "+gguf+"}]"), nil, nil)
	require.NoError(t, err)
	require.Equal(t, []EngineConfig{{URL: EngineEmbedded, Path: gguf, GPU: "0"}, {URL: EngineEmbedded, Name: "other", Path: gguf}}, c.Engines)
}

// TestHeadersAreNotShown: their values may be secrets.
func TestHeadersAreNotShown(t *testing.T) {
	t.Setenv("ENGINE_GATE", " k3y ")
	c, _, err := Load(writeConfig(t, "engines: [{url: 'http://h:1', headers: {X-Team: s3cret}, headers_env: {X-Gate: ENGINE_GATE}, temperature: 0.5}]"), nil, nil)
	require.NoError(t, err)
	e := &c.Engines[0]
	require.Equal(t, map[string]string{"X-Team": "s3cret", "X-Gate": "k3y"}, e.RequestHeaders())
	require.Equal(t, "0.5", e.Temperature)
	var out strings.Builder
	require.NoError(t, c.Print(&out))
	require.NotContains(t, out.String(), "s3cret")
	require.NotContains(t, fmt.Sprint(ShownSpec(e)), "s3cret")

	spec := SpecOf(e)
	require.Equal(t, e.Headers, MergeSpecs(spec, wire.EngineSpec{URL: "http://h:1/v2"}).Headers, "the same gateway")
	for _, more := range []wire.EngineSpec{{URL: "http://other:1"}, {URL: "https://h:1"}, {Path: "/m.gguf"}} {
		s := MergeSpecs(spec, more)
		require.Empty(t, s.Headers, "%+v", more)
		require.Empty(t, s.HeadersEnv)
		require.Equal(t, "0.5", s.Temperature)
	}
	_, err = EngineOf("x", wire.EngineSpec{URL: "http://h:1", HeadersEnv: map[string]string{"X-Gate": "PATH"}})
	require.ErrorContains(t, err, "starts with ENGINE_")
}

func TestCommandsAreAllowed(t *testing.T) {
	own := EngineConfig{URL: EngineCommand, Name: "own", Command: []string{"serve", "{{.Port}}"}, Env: map[string]string{"A": "b"}}
	with := func(change func(*EngineConfig)) *EngineConfig { c := own; change(&c); return &c }
	preset := func(name string, env map[string]string) *EngineConfig {
		return &EngineConfig{URL: EngineCommand, Preset: name, Env: env}
	}
	for name, tc := range map[string]struct {
		allowed []string
		c       *EngineConfig
		want    string // the remedy's; empty: it is allowed
	}{
		"a file":                        {nil, &EngineConfig{URL: EngineEmbedded}, ""},
		"as configured":                 {nil, with(func(c *EngineConfig) { c.Path, c.GPU, c.Name = "/other", "1", "x" }), ""},
		"a shell's words":               {nil, with(func(c *EngineConfig) { c.Models = []string{"$(id)"} }), "any"},
		"a path with a shell's words":   {nil, with(func(c *EngineConfig) { c.Path = "/models/x;id" }), "any"},
		"a GPU with a line's end":       {nil, with(func(c *EngineConfig) { c.GPU = "0\n" }), "any"},
		"a shell's words, any":          {[]string{"any"}, with(func(c *EngineConfig) { c.Models = []string{"$(id)"} }), ""},
		"another argument":              {nil, with(func(c *EngineConfig) { c.Command = []string{"serve", "--evil", "{{.Port}}"} }), "any"},
		"another variable":              {nil, with(func(c *EngineConfig) { c.Env = map[string]string{"A": "c"} }), "any"},
		"another one, any":              {[]string{"vllm", "any"}, with(func(c *EngineConfig) { c.Command = []string{"x", "{{.Port}}"} }), ""},
		"a preset":                      {nil, preset("vllm", nil), "vllm"},
		"the preset":                    {[]string{"vllm"}, preset("vllm", nil), ""},
		"another preset":                {[]string{"vllm"}, preset("sglang", nil), "sglang"},
		"the preset with a variable":    {[]string{"vllm"}, preset("vllm", map[string]string{"LD_PRELOAD": "x"}), "any"},
		"a command like the preset":     {[]string{"vllm"}, with(func(c *EngineConfig) { c.Command = []string{"vllm", "{{.Port}}"} }), "any"},
		"the configured, of other name": {nil, with(func(c *EngineConfig) { c.Preset = "vllm" }), "any"},
	} {
		err := CommandAllowed(tc.allowed, []EngineConfig{{URL: EngineEcho}, own}, tc.c)
		if tc.want == "" {
			require.NoError(t, err, name)
			continue
		}
		require.Equal(t, fault.Refused, fault.KindOf(err), name)
		require.Contains(t, fault.RemedyOf(err), "or add "+tc.want+" to its model.allowed_commands", name)
	}
}

func TestArgumentsOverTheAPI(t *testing.T) {
	engine := func(path, args string) *EngineConfig {
		return &EngineConfig{URL: EngineCommand, Preset: "vllm", Path: path, Args: strings.Fields(args)}
	}
	trusting := []EngineConfig{*engine("own/model", "--trust-remote-code")}
	for name, tc := range map[string]struct {
		allowed    string
		configured []EngineConfig
		c          *EngineConfig
		ok         bool
	}{
		"tuning":                     {"vllm", nil, engine("a/b", "--dtype half"), true},
		"tuning without permission":  {"", nil, engine("a/b", "--dtype half"), false},
		"code":                       {"vllm", nil, engine("a/b", "--trust-remote-code"), false},
		"code with any":              {"any", nil, engine("a/b", "--trust-remote-code"), true},
		"as configured":              {"", trusting, engine("own/model", "--trust-remote-code"), true},
		"code of another repository": {"vllm", trusting, engine("a/b", "--trust-remote-code"), false},
		"tuning of a configured one": {"", trusting, engine("a/b", "--dtype half"), true},
	} {
		err := CommandAllowed([]string{tc.allowed}, tc.configured, tc.c)
		require.Equal(t, tc.ok, err == nil, "%s: %v", name, err)
	}
	spec := SpecOf(&trusting[0])
	require.Equal(t, spec.Args, MergeSpecs(spec, wire.EngineSpec{Path: "a/b"}).Args)
	require.Empty(t, MergeSpecs(spec, wire.EngineSpec{Preset: "sglang"}).Args)
}

// TestParamsKeepTheirTypes in a file, in the printed settings and in the text of a dynamic setting.
func TestParamsKeepTheirTypes(t *testing.T) {
	c, _, err := Load(writeConfig(t, `engines:
  - {url: 'http://h:1', max_tokens: 99, reasoning_effort: none, params: &p {top_k: 20, tier: "20", a: {c: [true, 1.5, null]}}}
  - {url: 'http://g:1', params: *p}`), nil, nil)
	require.NoError(t, err)
	want := map[string]json.RawMessage{"top_k": []byte(`20`), "tier": []byte(`"20"`), "a": []byte(`{"c":[true,1.5,null]}`)}
	require.Equal(t, engine.Defaults{MaxTokens: 99, ReasoningEffort: "none", Params: want}, c.Engines[0].Defaults())
	require.Equal(t, want, c.Engines[1].Params)

	var printed strings.Builder
	require.NoError(t, c.Print(&printed))
	again, _, err := Load(writeConfig(t, printed.String()), nil, nil)
	require.NoError(t, err)
	require.Equal(t, c.Engines, again.Engines)
	again, _, err = Load("", nil, map[string]any{"engines": c.Texts()["engines"]})
	require.NoError(t, err)
	require.Equal(t, c.Engines, again.Engines)

	for engine, says := range map[string]string{
		"params: [1]": "engines[0].params", "params: {messages: []}": "engines[0].params.messages",
		"max_tokens: -1": "engines[0].max_tokens: is -1", "reasoning_effort: some": "use one of none",
	} {
		_, _, err := Load(writeConfig(t, "engines: [{url: 'http://h:1', "+engine+"}]"), nil, nil)
		require.ErrorContains(t, err, says)
	}
}

// TestAnOldFilesEnginesTakeWhatTheyTook: what an older program loaded took tasks that name no model, and does.
func TestAnOldFilesEnginesTakeWhatTheyTook(t *testing.T) {
	require.True(t, (&EngineConfig{}).TakesUnnamed())
	cfg, err := EngineOf("old", wire.EngineSpec{URL: "http://h"})
	require.NoError(t, err)
	require.True(t, cfg.TakesUnnamed())
	cfg, err = EngineOf("new", SpecOf(&EngineConfig{URL: "http://h", Default: new(false)}))
	require.NoError(t, err)
	require.False(t, cfg.TakesUnnamed())
}

// fill sets v, and each field inside it, to a value that is not zero.
func fill(v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		v.SetString("1")
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0))
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.ValueOf("x"), reflect.ValueOf("1").Convert(v.Type().Elem()))
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case reflect.Struct:
		for _, field := range v.Fields() {
			fill(field)
		}
	default:
		v.Set(reflect.ValueOf(1).Convert(v.Type()))
	}
}

// TestNoSettingOfAnEngineIsLost follows every setting through a load, a swap and a restart.
func TestNoSettingOfAnEngineIsLost(t *testing.T) {
	var c EngineConfig
	var spec wire.EngineSpec
	fill(reflect.ValueOf(&c).Elem())
	fill(reflect.ValueOf(&spec).Elem())
	require.Equal(t, spec, SpecOf(&c))

	loaded, _ := EngineOf(c.Name, spec) // no valid engine has all settings
	require.Equal(t, EngineCommand, loaded.URL)
	loaded.URL, loaded.Timeout = c.URL, c.Timeout // the API has no timeout
	require.Equal(t, c, loaded)

	merged := MergeSpecs(wire.EngineSpec{}, spec)
	merged.Default = spec.Default // stays as it is in a swap
	require.Equal(t, spec, merged)

	stored, err := json.Marshal(spec)
	require.NoError(t, err)
	var restored wire.EngineSpec
	require.NoError(t, json.Unmarshal(stored, &restored))
	require.Equal(t, spec, restored)

	for f := range engineFields(&spec) {
		setting, _ := reflect.TypeFor[EngineConfig]().FieldByName(f.Name)
		require.Equal(t, setting.Tag.Get("koanf")+",omitempty", f.Tag.Get("json"), "%s needs one name in the file and the API", f.Name)
		require.NotEmpty(t, setting.Tag.Get("doc"), f.Name)
	}
}

func TestAMismatchOfEngineSettingsIsNotSkipped(t *testing.T) {
	require.Panics(t, func() { copySettings(&wire.EngineSpec{}, &struct{ Unknown int }{}) })
	require.Panics(t, func() { copySettings(&wire.EngineSpec{}, &struct{ Slots int64 }{}) })
}
