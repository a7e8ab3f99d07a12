package config

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// What an engine's requests have beside what tasks ask for: headers, and params that not every engine takes.

// headerForm is what a header may be called.
var headerForm = regexp.MustCompile("^[!#$%&'*+.^_`|~0-9A-Za-z-]+$")

// ownHeaders are those that each request has in any case.
var ownHeaders = []string{"Host", "Content-Length", "Content-Type", "Transfer-Encoding", "Connection", "Accept-Encoding", "X-Request-Id", "Traceparent", "Tracestate"}

func (e *EngineConfig) checkHeaders(w *wrong, prefix string) {
	seen := map[string]bool{}
	for field, all := range map[string]map[string]string{"headers": e.Headers, "headers_env": e.HeadersEnv} {
		behind := strings.Contains(e.URL, ":")
		w.when(len(all) > 0 && !behind, prefix+field, "set, but the engine is "+e.URL, "remove it: it works only with an engine at a URL")
		for _, name := range slices.Sorted(maps.Keys(all)) {
			at, known := prefix+field+"."+name, http.CanonicalHeaderKey(name)
			w.when(!headerForm.MatchString(name), prefix+field, fmt.Sprintf("%q", name), "use the name of an HTTP header: letters, digits and -")
			w.when(slices.Contains(ownHeaders, known), at, "set", "remove it: this node sets this header itself")
			w.when(known == "Authorization" && e.APIKeyEnv != "", at, "set together with api_key_env", "use only one of them")
			w.when(seen[known], at, "set twice", "set each header only once, in headers or in headers_env")
			seen[known] = true
			if field == "headers" {
				w.when(strings.ContainsFunc(all[name], func(r rune) bool { return r < ' ' && r != '\t' || r == 0x7f }), at, "text with control characters", "use a single line of text")
			} else {
				w.when(os.Getenv(all[name]) == "", at, all[name]+", which is not set", "export %s=…", all[name])
			}
		}
	}
}

// RequestHeaders are those of each request to the engine.
func (e *EngineConfig) RequestHeaders() map[string]string {
	all := maps.Clone(e.Headers)
	for name, env := range e.HeadersEnv {
		if all == nil {
			all = map[string]string{}
		}
		all[name] = strings.TrimSpace(os.Getenv(env))
	}
	return all
}

// Defaults are the engine's parameters for tasks that do not set them.
func (e *EngineConfig) Defaults() engine.Defaults {
	return engine.Defaults{MaxTokens: e.MaxTokens, ReasoningEffort: e.ReasoningEffort, Params: e.Params}
}

func (e *EngineConfig) checkParams(w *wrong, prefix string) {
	if f, invalid := errors.AsType[*fault.Error](e.Defaults().Check()); invalid {
		w.add(fault.New(fault.Invalid, "config", prefix+f.Key, "%w", f.Err).WithRemedy("%s", f.Remedy))
	}
	_, err := engine.ParseTemperature(e.Temperature)
	w.when(err != nil, prefix+"temperature", fmt.Sprintf("%q", e.Temperature), "%s", fault.RemedyOf(err))
	w.when(!slices.Contains([]string{"", engine.MaxTokens, engine.MaxCompletionTokens}, e.MaxTokensField),
		prefix+"max_tokens_field", fmt.Sprintf("%q", e.MaxTokensField), "use %s or %s", engine.MaxTokens, engine.MaxCompletionTokens)
	w.when(e.URL == EngineEcho && e.Temperature+e.MaxTokensField != "", prefix+"temperature", "set, or max_tokens_field, but the engine is echo", "remove both: the echo engine does not use them")
}
