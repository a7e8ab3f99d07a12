package engine

import (
	"bytes"
	"context"
	"errors"
	"hash/fnv"
	"net/http"
	"regexp"
)

// counting is an engine that shows its progress within a request.
type counting interface {
	// Counters returns a hash of values that change while the engine computes, or 0 if it has none.
	Counters(ctx context.Context) uint64
}

func countersOf(ctx context.Context, e Engine) uint64 {
	if c, ok := e.(counting); ok {
		return c.Counters(ctx)
	}
	return 0
}

// counterSources are the paths at which engines publish their progress, with the pattern of the
// values: /metrics of glm-worker, vLLM and SGLang, and /slots of llama-server.
var counterSources = []struct {
	path   string
	values *regexp.Regexp
}{
	{"/metrics", regexp.MustCompile(`(?m)^[\w:]*(?:tokens|n_decode|decode_steps)_total[ {].*$`)},
	{"/slots", regexp.MustCompile(`"(?:n_decoded|n_past|n_prompt_tokens_processed|id_task)":\s*\d+`)},
}

// Counters returns a hash of the engine's token counters, or 0 if it publishes none. A path that
// the engine refuses is not requested again until the engine was unreachable.
func (h *HTTP) Counters(ctx context.Context) uint64 {
	body := getBuffer()
	defer putBuffer(body)
	for i := h.counterSource.Load(); int(i) < len(counterSources); i++ {
		body.Reset()
		err := h.call(ctx, http.MethodGet, h.root+counterSources[i].path, nil, nil, body)
		if values := counterSources[i].values.FindAll(body.Bytes(), -1); err == nil && len(values) > 0 {
			sum := fnv.New64a()
			_, _ = sum.Write(bytes.Join(values, nil)) // A hash never fails.
			return sum.Sum64()
		}
		a, responded := errors.AsType[*answered](err)
		if responded && (a.status/100 == 4 && a.status != http.StatusTooManyRequests || a.status == http.StatusNotImplemented) {
			h.counterSource.CompareAndSwap(i, i+1)
		}
	}
	return 0
}
