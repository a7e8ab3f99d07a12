package engines

import (
	"slices"

	"github.com/open-autoglm/autoglm/actors"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/node/config"
)

// Which engines take tasks that name no model (task.AnyModel) is a property of each, that whatever comes into its place inherits. So another
// engine never changes who answers them:
//
//	of the configuration ─► it takes them, unless its entry says default: false
//	loaded over the API  ─► it does where that was asked for, or no other engine of the node that answers chats did
//
// Where model.name is set, such tasks wait in that model's queue, and whoever serves it takes them.

// settle decides for an engine that was loaded, and is up, whether it takes tasks that name no model. Under mu.
func (t *Table) settle(e *entry, cfg *config.EngineConfig, m *instance) {
	another := func(matches func(*instance) bool) bool {
		return slices.ContainsFunc(t.entries, func(x *entry) bool {
			going := x.change != nil && x.change.What == "unload" && x.change.State == changeRuns
			return x != e && x.live != nil && !going && matches(x.live)
		})
	}
	if cfg.Default == nil {
		cfg.Default = new(!another((*instance).unnamedChats) && (!m.embedding || !another((*instance).unnamedEmbeddings)))
	}
	// An embedding model keeps the embedding tasks without a model: vectors of two models cannot be
	// compared.
	if *cfg.Default && !m.embedding && len(cfg.Endpoints) == 0 &&
		another(func(x *instance) bool { return x.embedding && x.unnamedEmbeddings() }) {
		cfg.Endpoints = slices.DeleteFunc(slices.Clone(m.engines[0].Endpoints), func(x string) bool { return x == task.EndpointEmbeddings })
	}
	for i := range m.engines {
		m.engines[i].Named, m.engines[i].Endpoints = !cfg.TakesUnnamed(), orAll(cfg.Endpoints, m.engines[i].Endpoints)
	}
}

// unnamedChats tells whether chats that name no model may come to it.
func (m *instance) unnamedChats() bool { return m.takesUnnamed(task.EndpointChat) }

// unnamedEmbeddings reports whether the engine takes embedding tasks without a model.
func (m *instance) unnamedEmbeddings() bool { return m.takesUnnamed(task.EndpointEmbeddings) }

func (m *instance) takesUnnamed(endpoint string) bool {
	return slices.ContainsFunc(m.engines, func(x actors.Engine) bool { return !x.Named && slices.Contains(x.Endpoints, endpoint) })
}

// byDefault tells whether an entry gets tasks that name no model, where def is their queue. models is what it serves. Under mu.
func (e *entry) byDefault(def string, models []string) bool {
	if def != task.AnyModel {
		return slices.Contains(models, def) || slices.Contains(models, "*")
	}
	return e.live != nil && !e.live.engines[0].Named
}

// givenUp is what nobody would serve any more without an engine: its models, and task.AnyModel for chats that name none.
func (t *Table) givenUp(m *instance) []string {
	all := t.modelsOf(m)
	if t.o.Settings().DefaultModel() == task.AnyModel && m.unnamedChats() {
		all = append(all, task.AnyModel)
	}
	slices.Sort(all)
	return slices.Compact(all)
}
