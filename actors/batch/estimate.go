package batch

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/batch/answercache"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Guesses for a question that has no answer in the cache.
const (
	guessBytesPerToken = 4
	guessOutputTokens  = 30
)

// Estimate says what a table would take, before it is created.
type Estimate struct {
	PlanCounts
	PromptTokens int64    `json:"prompt_tokens"`
	OutputTokens int64    `json:"completion_tokens"`
	Cost         float64  `json:"cost" doc:"By the prices of the engines; 0 if they have none."`
	Currency     string   `json:"currency,omitempty" required:"false" doc:"Of cost, if all prices have the same one."`
	Seconds      *float64 `json:"seconds" doc:"With all engines that serve the models. null: none of them has answered yet."`
	Guessed      bool     `json:"guessed" doc:"A question has no answer in the cache, so its tokens are a guess. Run a sample first."`
	Notes        []string `json:"notes,omitempty" required:"false" doc:"As table_notes of a batch."`

	priced bool // An engine with a price has been added.
}

// askLoad is what is known about the cost of one question.
type askLoad struct {
	lines, bytes int               // of the new lines
	answers      int               // in the cache
	sum          answercache.Entry // of those
}

// dryPlan plans a table without storing anything. prepare sets the receivers of the planner.
func (b *Batches) dryPlan(ctx context.Context, file string, t *Table, prepare func(*planner)) (*planner, error) {
	h := &Header{InputFile: file, Table: t, Job: &Job{}}
	if err := b.o.checkQuestions(ctx, h); err != nil {
		return nil, err
	}
	if err := b.o.prepareMatch(ctx, h); err != nil {
		return nil, err
	}
	p, err := b.o.newPlanner(ctx, h, purpose{}, func() error { return context.Cause(ctx) })
	if err != nil {
		return nil, err
	}
	defer p.close()
	p.row = func(*plannedRow) error { return nil }
	prepare(p)
	return p, p.run(ctx, t.Rows)
}

// Estimate reads the table in a file, and compares its questions with the cache.
func (b *Batches) Estimate(ctx context.Context, file string, t *Table) (*Estimate, error) {
	loads := make([]askLoad, t.asks())
	p, err := b.dryPlan(ctx, file, t, func(p *planner) {
		p.line = func(ask int, prompt string, _ []byte) error {
			if prompt == "" {
				prompt = p.q.Asks[ask].Question
			}
			loads[ask].lines++
			loads[ask].bytes += p.q.Spec(ask, prompt).Bytes()
			return nil
		}
		p.reused = func(ask int, e *answercache.Entry) {
			if l := &loads[ask]; e.Seconds > 0 { // No engine has worked for a correction or an import.
				l.answers++
				l.sum.PromptTokens, l.sum.OutputTokens = l.sum.PromptTokens+e.PromptTokens, l.sum.OutputTokens+e.OutputTokens
				l.sum.Seconds += e.Seconds
			}
		}
	})
	if err != nil {
		return nil, err
	}
	e := &Estimate{PlanCounts: p.counts, Seconds: new(float64), Notes: p.notes()}
	if t.HasRounds() {
		e.Notes = append(e.Notes, "the estimate assumes that the model answers each question, and leaves out the requests of rounds")
	}
	for ask, l := range loads {
		e.add(l, slices.DeleteFunc(slices.Clone(p.cache.engines.All), func(x Engine) bool { return !x.Takes(p.cache.model(ask)) }))
	}
	return e, nil
}

// add adds the new lines of one question, which these engines would answer.
func (e *Estimate) add(l askLoad, engines []Engine) {
	if l.lines == 0 {
		return
	}
	in, out := l.bytes/guessBytesPerToken, l.lines*guessOutputTokens
	if l.answers > 0 {
		in, out = l.sum.PromptTokens*l.lines/l.answers, l.sum.OutputTokens*l.lines/l.answers
	}
	e.PromptTokens, e.OutputTokens, e.Guessed = e.PromptTokens+int64(in), e.OutputTokens+int64(out), e.Guessed || l.answers == 0
	perSecond, cost := 0.0, 0.0
	for _, x := range engines {
		if x.Price.Input+x.Price.Output > 0 {
			if e.priced && e.Currency != x.Price.Currency {
				e.Currency = ""
			} else {
				e.Currency, e.priced = x.Price.Currency, true
			}
		}
		seconds := x.Seconds
		if l.answers > 0 {
			seconds = l.sum.Seconds / float64(l.answers)
		}
		if cost = max(cost, x.Price.Of(in, out)); seconds > 0 {
			perSecond += float64(x.Slots) / seconds
		}
	}
	if e.Cost += cost; perSecond == 0 {
		e.Seconds = nil
	} else if e.Seconds != nil {
		*e.Seconds += float64(l.lines) / perSecond
	}
}

// KnownAnswer is a prompt of a table, with its answer if a client has one.
type KnownAnswer struct {
	Question int    `json:"question" minimum:"0" doc:"Position in the questions of the table, from 0."`
	Prompt   string `json:"prompt"`
	Answer   string `json:"answer,omitempty" required:"false"`
}

// NewPrompts passes the different prompts of a table to f that have no answer in the cache. It
// leaves out those that depend on such a prompt.
func (b *Batches) NewPrompts(ctx context.Context, file string, t *Table, f func(KnownAnswer) error) error {
	_, err := b.dryPlan(ctx, file, t, func(p *planner) {
		p.line = func(ask int, prompt string, _ []byte) error {
			if prompt == "" || !p.q.Asks[ask].TakesImports() {
				return nil
			}
			return f(KnownAnswer{Question: ask, Prompt: prompt})
		}
	})
	return err
}

// ImportAnswers adds answers to the cache of the tenant of ctx, as those of the models that are
// served now. A prompt that has had an answer in the cache keeps it.
func (b *Batches) ImportAnswers(ctx context.Context, t *Table, answers []KnownAnswer) error {
	h := &Header{Table: t, Job: &Job{}}
	if err := b.o.checkQuestions(ctx, h); err != nil {
		return err
	}
	q, _ := t.questions() // checkQuestions has reported the error.
	cache, err := b.o.openCache(ctx, tenant.From(ctx), h, q)
	if err != nil {
		return err
	}
	var ids []string
	var entries []*answercache.Entry
	size := 0
	for i, a := range answers {
		if a.Question < 0 || a.Question >= len(q.Asks) {
			return fault.New(fault.Invalid, "bulk.import", fmt.Sprintf("answers[%d].question", i), "is %d: use 0 to %d", a.Question,
				len(q.Asks)-1)
		}
		model := cache.model(a.Question)
		at := slices.IndexFunc(cache.engines.All, func(x Engine) bool { return x.Takes(model) })
		if ask := &q.Asks[a.Question]; at < 0 || strings.TrimSpace(a.Answer) == "" || !ask.Fits(a.Answer) || !ask.TakesImports() {
			continue
		}
		x := cache.engines.All[at]
		ids, size = append(ids, cache.answerID(a.Question, model, a.Prompt)), size+len(a.Answer)
		entries = append(entries, &answercache.Entry{Text: a.Answer, Identities: []string{x.Identity.Of(model, x.Models)},
			Versions: cache.versions[a.Question]})
	}
	if err := b.o.reserve(ctx, size); err != nil {
		return err
	}
	return cache.Add(ctx, ids, entries)
}
