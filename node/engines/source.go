package engines

import (
	"cmp"
	"context"
	"time"

	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/engine/process"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/node/config"
	"github.com/open-autoglm/autoglm/node/hub"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// source is the model that the processes of an engine load.
type source struct {
	path    string       // a file; for a command also a folder or a name that the server resolves
	id      string       // the name that the model is served under; empty: the pool derives it
	hubName string       // OWNER/REPO[:QUANT], if the model comes from a hub
	scope   engine.Scope // of the shipped model; otherwise nil
}

const (
	pullLogEvery    = 30 * time.Second // between two log lines about a download
	pullLogBytesMin = 8 << 20          // smaller steps are over at once
)

// locate finds the model of an engine. It downloads a model that is missing, and shows the progress
// in the running change of e. If e is nil, a missing model is an error.
func (t *Table) locate(ctx context.Context, c *config.EngineConfig, e *entry) (s source, err error) {
	s.path = t.o.Config.ModelPath(c)
	if len(c.Models) > 0 {
		s.id = c.Models[0]
	}
	fromHub := config.IsHubName(s.path)
	switch {
	case t.o.Config.Pulls(c):
		m, err := t.pull(ctx, s.path, e)
		if err != nil {
			return s, err
		}
		if s.path, s.id = m.Path, cmp.Or(s.id, m.Name); fromHub {
			s.hubName = m.Name
		}
	case fromHub: // the server downloads the model itself
		s.id, s.hubName = cmp.Or(s.id, s.path), s.path
	case c.URL == config.EngineEmbedded && s.path == "":
		if t.o.Shipped.GGUF == nil {
			return s, fault.New(fault.Invalid, "config", "model.path", "is empty, and this program contains no model").
				WithRemedy("name a GGUF file")
		}
		s.id, s.scope = cmp.Or(s.id, t.o.Shipped.Name), t.o.Shipped.Scope
		s.path, err = t.unpackModel()
	}
	return s, err
}

// pull returns the model that a reference names; see locate.
func (t *Table) pull(ctx context.Context, reference string, e *entry) (hub.Model, error) {
	if e == nil {
		m, found, err := hub.Lookup(reference, hub.Options{})
		if err == nil && !found {
			err = fault.New(fault.NotFound, "node.engines", reference, "the model is no longer on this machine").
				WithRemedy("load it again: autoglm model load %s", reference)
		}
		return m, err
	}
	var logged time.Time
	defer t.showPull(e, nil)
	return hub.Resolve(ctx, reference, hub.Options{Worker: t.o.Config.Model.Worker, Progress: func(p hub.Progress) {
		t.showPull(e, &wire.EnginePull{Model: reference, Stage: string(p.Stage), Done: p.Done, Total: p.Total})
		if now := t.o.Now(); now.Sub(logged) >= pullLogEvery && p.Total >= pullLogBytesMin {
			logged = now
			t.o.Log.Info("model is being pulled", "engine", e.name, "model", reference, "stage", p.Stage,
				"done", process.Gigabytes(p.Done), "of", process.Gigabytes(p.Total))
		}
	}})
}

// showPull puts the progress of a download into the running change of e, if it has one.
func (t *Table) showPull(e *entry, p *wire.EnginePull) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if e.change != nil && e.change.State == changeRuns {
		change := *e.change // readers have the one before
		change.Pull = p
		e.change = &change
	}
}
