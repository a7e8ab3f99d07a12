package taskservice

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Served is what engines say they serve.
type Served []Serving

// Serving is what one engine says.
type Serving struct {
	Models    []string // empty: it has not said yet, so it may serve any
	Endpoints []string // empty: a program that knew only chat
	Named     bool     // it takes no tasks that name no model
	Aliases   []string // configured names, which are certain before the engine has answered
}

// AnyServing is an engine that may serve anything.
func AnyServing() Serving { return Serving{Endpoints: append(task.Endpoints(), task.EndpointTool)} }

// model tells whether the engine serves a model. Tasks that name none are let in wherever one could take them.
func (e Serving) model(name string) bool {
	return len(e.Models) == 0 || name == task.AnyModel || slices.Contains(e.Models, name) || slices.Contains(e.Models, "*")
}

func (e Serving) endpoint(name string) bool { return slices.Contains(e.chatOr(), name) }

func (e Serving) chatOr() []string {
	if len(e.Endpoints) == 0 {
		return []string{task.EndpointChat}
	}
	return e.Endpoints
}

// Takes tells whether tasks with a model come to it, and for task.AnyModel whether chats without one do.
func (e Serving) Takes(model string) bool {
	return !e.tool() && e.model(model) && !(model == task.AnyModel && (e.Named || !e.endpoint(task.EndpointChat)))
}

// tool tells whether it runs tools, and answers no questions.
func (e Serving) tool() bool { return slices.Contains(e.Endpoints, task.EndpointTool) }

// check says whether an engine serves the model at the endpoint, and what to do where none does. A chat with the default
// model waits for an engine that does. field is what names the model.
func (v Served) check(field, model, endpoint, def string) error {
	if endpoint == task.EndpointTool {
		return v.checkTool(field, model)
	}
	known := false
	for _, e := range v {
		if e.tool() && len(e.Models) > 0 || !e.model(model) {
			continue
		}
		if known = true; e.endpoint(endpoint) {
			return nil
		}
	}
	waits := model == task.AnyModel || model == def
	switch {
	case !known && !waits:
		err := fault.New(fault.Invalid, "task.validate", field, "is %q, but no engine serves this model", model)
		if !slices.ContainsFunc(v, func(e Serving) bool { return e.Takes(def) }) {
			if names := slices.DeleteFunc(v.models(""), func(name string) bool { return name == task.AnyModel }); len(names) > 0 {
				return err.WithRemedy("use one of: %s", strings.Join(names, ", "))
			}
			return err.WithRemedy("load an engine with this model: autoglm model load")
		}
		return err.WithRemedy("use one of: %s; or omit it to use the default model", strings.Join(v.models(def), ", "))
	case !known && endpoint == task.EndpointChat:
		return nil
	}
	return fault.New(fault.Invalid, "task.validate", "endpoint", "is %q, but no engine supports it for model %q", endpoint, model).
		WithRemedy("use one of: %s", strings.Join(v.endpoints(), ", "))
}

// certainty says how sure it is that an engine serves a lane.
type certainty uint8

const (
	unserved certainty = iota // no engine does
	unsaid                    // an engine may, which has not said yet what it serves
	certain                   // an engine does, or is configured to
)

func (v Served) certainty(lane task.Lot) certainty {
	best := unserved
	for _, e := range v {
		models, sure := e.Models, lane.Model == task.AnyModel || len(e.Models) > 0 || slices.Contains(e.Aliases, lane.Model)
		if len(models) == 0 {
			models = []string{"*"}
		}
		if !task.Serves(task.Offers(models, e.chatOr(), e.Named), task.QueueOf(lane)) {
			continue
		}
		if sure {
			return certain
		}
		best = unsaid
	}
	return best
}

// warning says that tasks of a lane wait for an engine which may never come; "" where one is certain.
func (v Served) warning(lane task.Lot) string {
	name := lane.Name()
	if lane.Endpoint != task.EndpointChat && lane.Endpoint != task.EndpointTool {
		name += " at " + lane.Endpoint
	}
	switch v.certainty(lane) {
	case unserved:
		return fmt.Sprintf("no engine serves %s: its tasks wait until one does", name)
	case unsaid:
		known := ""
		if names := slices.DeleteFunc(v.models(""), func(m string) bool { return m == task.AnyModel }); len(names) > 0 && lane.Endpoint != task.EndpointTool {
			known = "; known models: " + strings.Join(names, ", ")
		}
		return fmt.Sprintf("no engine is known to serve %s: its tasks wait until one does. Some engines have not answered yet%s", name, known)
	}
	return ""
}

// checkTool says whether a node runs such tools.
func (v Served) checkTool(field, model string) error {
	var served []string
	for _, e := range v {
		if !e.tool() {
			continue
		}
		if e.model(model) {
			return nil
		}
		served = append(served, e.Models...)
	}
	l := task.Lot{Model: model, Endpoint: task.EndpointTool}
	err := fault.New(fault.Invalid, "task.validate", field, "needs %s, which is not available on any node", l.Name())
	return err.WithRemedy("%s", task.ToolRemedy(model, served))
}

// models returns all names, sorted.
func (v Served) models(def string) []string {
	names := []string{task.AnyModel}
	if def != "" {
		names = append(names, def)
	}
	for _, e := range v {
		if e.tool() {
			continue
		}
		for _, m := range e.Models {
			if m != "*" {
				names = append(names, m)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (v Served) endpoints() []string {
	var names []string
	for _, e := range task.Endpoints() {
		if slices.ContainsFunc(v, func(x Serving) bool { return x.endpoint(e) }) {
			names = append(names, e)
		}
	}
	return names
}

// servedHere is what this node's engines say.
func (s *Service) servedHere() (v Served) {
	for _, e := range s.o.System.Engines() {
		v = append(v, ServingOf(e))
	}
	return v
}

// ServingOf is what an engine of this node says.
func ServingOf(e engine.EngineState) Serving {
	return Serving{e.Models, e.Endpoints, e.Named, e.Aliases}
}

// checker checks many tasks; the other nodes are asked at most once, when an answer needs them.
type checker struct {
	ctx   context.Context
	s     *Service
	known Served
	asked bool
}

func (s *Service) checker(ctx context.Context) *checker {
	return &checker{ctx: ctx, s: s, known: s.servedHere()}
}

// task checks every lot that the questions of a task will wait in.
func (c *checker) task(model string, spec *task.Spec) error {
	for _, w := range spec.Lanes(model) {
		if err := c.serves(w.Field, w.Model, w.Endpoint); err != nil {
			return err
		}
	}
	return nil
}

func (c *checker) serves(field, model, endpoint string) error {
	err := c.known.check(field, model, endpoint, c.s.settings.Load().DefaultModel)
	if err == nil || c.asked {
		return err
	}
	c.known, c.asked = append(c.known, c.s.Elsewhere(c.ctx)...), true // only now: it takes a round trip to every node
	return c.known.check(field, model, endpoint, c.s.settings.Load().DefaultModel)
}

// warning says that a question of an accepted task waits for a model that no engine is known to serve. The default model is configured,
// so it needs no warning.
func (c *checker) warning(model string, spec *task.Spec) string {
	for _, w := range spec.Lanes(model) {
		if w.Model == task.AnyModel || w.Model == c.s.settings.Load().DefaultModel {
			continue
		}
		if text := c.warn(task.Lot{Model: w.Model, Endpoint: w.Endpoint}); text != "" {
			return text
		}
	}
	return ""
}

func (c *checker) warn(lane task.Lot) string {
	if c.known.certainty(lane) != certain && !c.asked {
		c.known, c.asked = append(c.known, c.s.Elsewhere(c.ctx)...), true
	}
	if lane.Model == c.s.settings.Load().DefaultModel && c.known.certainty(lane) == unsaid { // the node is configured for it
		return ""
	}
	return c.known.warning(lane)
}

// QueueWarnings says of which waiting tasks no engine is known to serve the model.
func (s *Service) QueueWarnings(ctx context.Context, t *taskactor.Tally) map[taskactor.QueueName]string {
	check, all := s.checker(ctx), map[taskactor.QueueName]string{}
	for q := range t.Waiting {
		lane := task.SplitQueue(q.Model)
		if text := check.warn(lane); text != "" {
			all[taskactor.QueueName{Model: lane.Model, Priority: q.Priority}] = text
		}
	}
	return all
}

// CheckModel says whether an engine of the cluster serves a model; "" is the default.
func (s *Service) CheckModel(ctx context.Context, model string) error {
	if model == "" {
		model = s.settings.Load().DefaultModel
	}
	return s.checker(ctx).serves("model", model, task.EndpointChat)
}

// CheckEndpoint says whether an engine of the cluster serves an endpoint, with any model.
func (s *Service) CheckEndpoint(ctx context.Context, endpoint string) error {
	return s.checker(ctx).serves("model", task.AnyModel, endpoint)
}

// others remembers what the engines of other nodes serve.
type others struct {
	mu    sync.Mutex
	at    time.Time
	known Served
}

const othersFresh = 5 * time.Second // what others said of their models is asked again after this

// Elsewhere returns what the engines of other nodes serve. They are asked at most every othersFresh.
func (s *Service) Elsewhere(ctx context.Context) Served {
	o := &s.others
	o.mu.Lock()
	defer o.mu.Unlock()
	var nodes []cluster.Peer
	for _, p := range s.o.System.Router.Alive() {
		if p.Name != s.o.Self && p.Engines > 0 {
			nodes = append(nodes, p)
		}
	}
	if len(nodes) == 0 || s.o.EnginesOf == nil {
		return nil
	}
	if now := s.o.Now(); now.Sub(o.at) > othersFresh {
		o.at, o.known = now, s.o.EnginesOf(ctx, nodes)
	}
	return o.known
}

// ServedElsewhere tells whether an engine of another node says that it serves a model at an endpoint.
func (s *Service) ServedElsewhere(ctx context.Context, model, endpoint string) bool {
	return slices.ContainsFunc(s.Elsewhere(ctx), func(e Serving) bool { return !e.tool() && e.model(model) && e.endpoint(endpoint) })
}

// ServedModels returns the names that engines of the cluster serve. What stands for any of them is no model, but where there is no other name.
func (s *Service) ServedModels(ctx context.Context) []string {
	names := append(s.servedHere(), s.Elsewhere(ctx)...).models(s.settings.Load().DefaultModel)
	if len(names) > 1 {
		names = slices.DeleteFunc(names, func(name string) bool { return name == task.AnyModel })
	}
	return names
}
