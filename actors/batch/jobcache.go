package batch

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/batch/answercache"
	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Engines describes the engines of the cluster that take work.
type Engines struct {
	DefaultModel string // of tasks that name none
	All          []Engine
}

// Engine is one of Engines.
type Engine struct {
	Identity engine.Identity
	Models   []string                // that it serves; empty: it has not said yet
	Takes    func(model string) bool // reports whether tasks with this model come to it
	Slots    int                     // requests at once
	Seconds  float64                 // mean time of an answer; 0: it has not answered yet
	Price    engine.Price
}

// model returns the model that a task is queued for.
func (e *Engines) model(named string) string { return cmp.Or(named, e.DefaultModel, task.AnyModel) }

// serve reports whether the models that wrote an answer are still served. The first one must take
// the model of the question; the others answered later steps.
func (e *Engines) serve(model string, identities []string) bool {
	for i, identity := range identities {
		same := func(x Engine) bool { return x.Identity.Wrote(identity, x.Models) && (i > 0 || x.Takes(model)) }
		if !slices.ContainsFunc(e.All, same) {
			return false
		}
	}
	return len(identities) > 0
}

// jobCache is the answer cache as the questions of one table see it.
type jobCache struct {
	*answercache.Cache
	q       *columns.Questions
	table   *Table
	job     string // whose own answers are always used
	engines Engines

	requests  []string // of each question: its task without prompt and model
	names     []string // of each question: its columns and its text
	corrected []bool   // of each question: it has had a correction, and the job uses corrections

	// These have, for each question, the versions of the collections that it searches. An answer is
	// stored with the versions of its plan. If a collection has changed since, nobody reuses it.
	versions []string
	planned  []string
}

// openCache opens the cache of a tenant. If the header has no plan yet, the questions get
// the examples of their corrections.
func (o *Options) openCache(ctx context.Context, tenantName string, h *Header, q *columns.Questions) (*jobCache, error) {
	cache, err := answercache.Open(ctx, o.Router, tenantName, o.Now)
	if err != nil {
		return nil, err
	}
	c := &jobCache{Cache: cache, q: q, table: h.Table, job: h.Job.ID, engines: o.Engines(ctx)}
	ids := make([]string, len(q.Asks))
	for i, a := range q.Asks {
		name := a.Question
		for _, column := range a.Written() {
			name += "\x00" + column.Name
		}
		if a.Computed { // The numbers of groups and rows mean nothing in other tables.
			name += "\x00" + h.Input() + "\x00" + h.secondFile()
		}
		c.names = append(c.names, name)
		ids[i] = c.examplesID(i)
	}
	lists, err := c.Get(ctx, ids)
	if err != nil {
		return nil, err
	}
	for i, list := range lists {
		c.corrected = append(c.corrected, list != nil && h.Table.Evaluate == nil)
		if h.plan() == nil && q.Asks[i].TakesExamples() {
			q.Asks[i].Examples = examplesOf(list)
		}
		c.requests = append(c.requests, requestOf(q, i)+h.Job.renewal(q.Asks[i].Columns[0].Name))
		c.versions = append(c.versions, "")
		if o.Versions != nil {
			if c.versions[i], err = o.Versions(tenant.With(ctx, tenantName), q.Spec(i, "")); err != nil {
				return nil, err
			}
		}
	}
	if c.planned = make([]string, len(q.Asks)); h.plan() != nil {
		copy(c.planned, h.plan().Versions)
	}
	return c, nil
}

// requestOf identifies the task of a question, without its prompt and its model.
func requestOf(q *columns.Questions, ask int) string {
	spec := q.Spec(ask, "")
	spec.Model = ""
	return spec.Hash()
}

func (c *jobCache) answerID(ask int, model, prompt string) string {
	return c.requestID(model, c.requests[ask], prompt)
}

func (c *jobCache) requestID(model, request, prompt string) string {
	return c.ID("answer", c.table.Cache, model, request, prompt)
}

// correctionID does not depend on the model or its options, so a correction outlives their changes.
func (c *jobCache) correctionID(ask int, prompt string) string {
	return c.ID("correction", c.table.Cache, c.names[ask], columns.QuestionOf(prompt))
}

// examplesID is the id of the entry that a question has from its first correction on. The text of
// the entry lists the corrections that are examples.
func (c *jobCache) examplesID(ask int) string { return c.ID("examples", c.table.Cache, c.names[ask]) }

func examplesOf(list *answercache.Entry) (examples []columns.Example) {
	if list != nil {
		_ = json.Unmarshal([]byte(list.Text), &examples) // storeCorrections wrote it.
	}
	return examples
}

func (c *jobCache) model(ask int) string {
	return c.engines.model(cmp.Or(c.q.Asks[ask].Model, c.q.Model))
}

// lookup returns, for prompts of one question, the correction or the answer that the job may use,
// or nil.
func (c *jobCache) lookup(ctx context.Context, ask int, prompts []string) ([]*answercache.Entry, error) {
	model, ids := c.model(ask), make([]string, 0, len(prompts))
	for _, prompt := range prompts {
		ids = append(ids, c.answerID(ask, model, prompt))
	}
	if c.corrected[ask] {
		for _, prompt := range prompts {
			ids = append(ids, c.correctionID(ask, prompt))
		}
	}
	found, err := c.Get(ctx, ids)
	if err != nil {
		return nil, err
	}
	for i, e := range found[:len(prompts)] {
		if c.corrected[ask] && found[len(prompts)+i] != nil {
			found[i] = found[len(prompts)+i]
		} else if !c.mayUse(e, model, c.versions[ask]) {
			found[i] = nil
		}
	}
	return found[:len(prompts)], nil
}

// mayUse reports whether an answer is the job's own, or may be reused because its models and its
// collections are unchanged. e may be nil.
func (c *jobCache) mayUse(e *answercache.Entry, model, versions string) bool {
	if e == nil {
		return false
	}
	shared := c.table.Reuse && !c.table.Fresh
	return e.Job == c.job && c.job != "" || shared && e.Versions == versions && c.engines.serve(model, e.Identities)
}

// isAskAgain reports whether an entry stands for an answer that a person wants from the model. It
// keeps the job from predicting that answer.
func isAskAgain(e *answercache.Entry) bool { return e != nil && e.Text == "" && !e.Permanent }

func cachedAnswer(e *answercache.Entry) columns.Answer {
	return columns.Answer{Text: e.Text, Answered: true, Reused: !e.Permanent, Corrected: e.Permanent, Sources: e.Sources}
}

// keep stores the complete answers of lines. An answer with a warning is not stored, because the
// user may remove the cause before the next run.
func (c *jobCache) keep(ctx context.Context, lines []task.Record) error {
	var ids []string
	var entries []*answercache.Entry
	for i := range lines {
		r := &lines[i]
		if r.State != task.Completed || r.Supplied() != "" || r.Warning() != "" || !answerOf(r, true).Answered {
			continue
		}
		if id := cachedUnder(r.Line.CustomID); id != "" {
			ids, entries = append(ids, id), append(entries, c.entryOf(r, ""))
		} else if ask := c.askOf(r); ask >= 0 && c.q.Asks[ask].Fits(r.Text()) {
			ids, entries = append(ids, c.answerID(ask, r.Model, columns.PromptOf(r.Spec))), append(entries, c.entryOf(r, c.planned[ask]))
		}
	}
	err := c.Update(ctx, ids, func(i int, old *answercache.Entry) *answercache.Entry {
		if old != nil && old.Job == c.job && !isAskAgain(old) { // Cells that depend on it may have used it.
			return old
		}
		return entries[i]
	})
	if fault.KindOf(err) == fault.NoSpace { // The job has its answers, and must be able to end.
		return nil
	}
	return err
}

// askOf returns the question of a line of the job, from what customID wrote.
func (c *jobCache) askOf(r *task.Record) int {
	_, column, _ := strings.Cut(r.Line.CustomID, ":")
	return slices.IndexFunc(c.q.Asks, func(a columns.Ask) bool { return a.Columns[0].Name == column })
}

func (c *jobCache) entryOf(r *task.Record, versions string) *answercache.Entry {
	tokens := r.Tokens()
	e := &answercache.Entry{Text: r.Text(), Job: c.job, PromptTokens: tokens.Prompt, OutputTokens: tokens.Output}
	e.Versions, e.Sources = versions, columns.SourcesOf(r.Citations())
	for _, a := range r.Answers {
		e.Seconds += a.EndedAt.Sub(a.StartedAt).Seconds()
		for _, identity := range a.Identities() {
			if !slices.Contains(e.Identities, identity) {
				e.Identities = append(e.Identities, identity)
			}
		}
	}
	return e
}

// ClearAnswers deletes the cached answers of the tenant of ctx, and on request its corrections.
func (b *Batches) ClearAnswers(ctx context.Context, corrections bool) (deleted int, err error) {
	if err := b.o.admitTable(&Header{Table: &Table{}, Job: &Job{}}); err != nil {
		return 0, err
	}
	cache, err := answercache.Open(ctx, b.o.Router, tenant.From(ctx), b.o.Now)
	if err != nil {
		return 0, err
	}
	return cache.Clear(ctx, corrections)
}

// reserve refuses bytes that a client adds to the cache, if they exceed the quota of its tenant.
func (o *Options) reserve(ctx context.Context, bytes int) error {
	if o.Reserve == nil || bytes == 0 {
		return nil
	}
	settled, err := o.Reserve(ctx, tenant.From(ctx), int64(bytes))
	if err == nil {
		settled(true)
	}
	return err
}
