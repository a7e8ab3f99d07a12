package tool

import (
	"context"
	"log/slog"
	"reflect"
	"sync/atomic"

	"github.com/open-autoglm/autoglm/actors/outbound/egress"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Settings are the settings of a node that concern tools.
type Settings struct {
	Egress          egress.Policy // the addresses that steps may use
	HTTPConcurrency int
	WasmDir         string
	WasmConcurrency int
	WasmMemoryMax   int // MiB for one call

	MCPServers map[string]MCPServer // by name; they do not change while the node runs
	Log        *slog.Logger         // nil: the default logger
}

// Host gives tools access to their node. The node calls Configure before any other method.
// A Host is safe for concurrent use.
type Host struct {
	settings atomic.Pointer[Settings]
	services atomic.Pointer[[]any]
}

// Configure replaces the settings for the next calls.
func (h *Host) Configure(s Settings) { h.settings.Store(&s) }

// Settings returns the current settings.
func (h *Host) Settings() Settings { return *h.settings.Load() }

// Provide sets the parts of the node that Service chooses from. The node calls it after Kind.Open,
// because most parts need the engines, and before the first call of Kind.Admit or Runner.Do.
func (h *Host) Provide(services ...any) { h.services.Store(&services) }

// Service returns the first part of the node that implements T, an interface that the kind
// declares. The error is Unavailable, so an attempt that returns it is retried.
func Service[T any](h *Host) (service T, err error) {
	if all := h.services.Load(); all != nil {
		for _, s := range *all {
			if found, ok := s.(T); ok {
				return found, nil
			}
		}
	}
	return service, Fault(fault.Unavailable, "", "this node does not provide %v", reflect.TypeFor[T]())
}

// Admit calls Kind.Admit for the kind of t.
func (h *Host) Admit(ctx context.Context, field string, t task.Tool) error {
	for _, k := range kinds {
		if k.Name == t.Kind() && k.Admit != nil {
			return k.Admit(ctx, h, field, t)
		}
	}
	return nil
}
