package engine

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Reach returns nil where somebody answers at the engine's URL. What the engine answers to tasks says the rest: /health may be missing, slow or billed
// (LiteLLM's asks each of its models), want another key, or fail while chats work. Where the models are not configured, Models asks for them.
func (h *HTTP) Reach(ctx context.Context) error {
	if len(h.o.Models) == 0 {
		return nil
	}
	_, err := h.listModels(ctx)
	if _, spoke := errors.AsType[*answered](err); spoke || h.answersNow(err) {
		return nil
	}
	return err
}

// listModels asks the engine what it serves.
func (h *HTTP) listModels(ctx context.Context) ([]string, error) {
	body := getBuffer()
	defer putBuffer(body)
	if err := h.call(ctx, http.MethodGet, h.base+"/models", nil, nil, body); err != nil {
		return nil, err
	}
	names, err := decodeModels(h.o.Name, body.Bytes())
	if err != nil { // somebody answers, but with no list
		return nil, &answered{status: http.StatusOK, err: err}
	}
	return names, nil
}

// servedModels is what the engine serves. One that has said it once may refuse to repeat it, or be too busy: its answers to tasks say whether it works.
func (h *HTTP) servedModels(ctx context.Context) ([]string, error) {
	names, err := h.listModels(ctx)
	if err == nil {
		h.listed.Store(&names)
		return names, nil
	}
	known := h.listed.Load()
	if known == nil {
		if a, ok := errors.AsType[*answered](err); ok && fault.KindOf(err) == fault.NotFound || ok && a.status == http.StatusMethodNotAllowed {
			return nil, fault.New(fault.NotFound, "infer.http", h.o.Name, "the engine has no list of models: %w", a.err).WithRemedy("set the engine's models in its configuration, or check its URL")
		}
		return nil, err
	}
	if _, spoke := errors.AsType[*answered](err); spoke || h.answersNow(err) {
		return *known, nil
	}
	return nil, err
}

// answersNow tells whether a probe ran into its time-out beside requests that were answered meanwhile: the engine is busy, not down.
func (h *HTTP) answersNow(err error) bool {
	last := h.answeredAt.Load()
	return fault.KindOf(err) == fault.Timeout && last != nil && time.Since(*last) < 2*modelsWithin
}
