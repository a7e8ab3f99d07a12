package batch

import (
	"context"
	"slices"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/batch/tableindex"
	"github.com/open-autoglm/autoglm/actors/tenant"
)

// ColumnSummary describes a column of the input, or one that a question fills.
type ColumnSummary struct {
	Column   string `json:"column"`
	Question *int   `json:"question,omitempty" required:"false" doc:"Position of the question that fills the column, from 0."`
	tableindex.Distribution
	Corrected uint64 `json:"corrected,omitempty" required:"false" doc:"Corrected rows that had an answer before; at most 1,000 are compared."`
	Agreed    uint64 `json:"agreed,omitempty" required:"false" doc:"Of corrected: rows in which that answer had the same value."`
}

// summarize describes the columns of the input, and then those of the questions. It also returns
// rows with corrections.
func summarize(ctx context.Context, index *tableindex.Index, q *columns.Questions, table []string,
) (all []ColumnSummary, corrected tableindex.View, err error) {
	var places []tableindex.Column
	for i, name := range table {
		all, places = append(all, ColumnSummary{Column: name}), append(places, tableindex.Column{Slot: -1, Position: i})
	}
	for ask := range q.Asks {
		for i, c := range q.Asks[ask].Columns {
			all = append(all, ColumnSummary{Column: c.Name, Question: &ask})
			places = append(places, tableindex.Column{Slot: ask, Position: i})
		}
	}
	summary, err := index.Summary(ctx, places)
	if err != nil {
		return nil, nil, err
	}
	for i := range all {
		all[i].Distribution = summary.Columns[i]
	}
	return all, summary.Corrected, nil
}

func (x *answered) summarize() (all []ColumnSummary, err error) {
	err = x.withIndex(func(index *tableindex.Index) (err error) {
		var corrected tableindex.View
		if all, corrected, err = summarize(x.ctx, index, x.q, x.head.Columns); err != nil || len(corrected) == 0 {
			return err
		}
		cache, err := x.b.o.openCache(x.ctx, tenant.Of(x.batches[0]), x.s.Header, x.q)
		if err != nil {
			return err
		}
		const rowsAtOnce = 32
		for some := range slices.Chunk(corrected, rowsAtOnce) {
			var rows []*plannedRow
			err := x.eachIndexed(index, some, func(r *plannedRow) error {
				rows = append(rows, r)
				return nil
			})
			if err == nil {
				err = x.compareCorrections(cache, rows, all)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	return all, err
}

// compareCorrections counts how often the corrections in some rows equal the answers that they have
// replaced.
func (x *answered) compareCorrections(cache *jobCache, rows []*plannedRow, all []ColumnSummary) error {
	answers, err := x.answersOf(rows)
	if err != nil {
		return err
	}
	var ids []string
	var asks []int
	for n, r := range rows {
		for ask, a := range answers[n] {
			if a.Corrected {
				prompt, _, _ := x.promptOf(x.plan.Inputs[ask], ask, r, answers[n])
				ids, asks = append(ids, cache.correctionID(ask, prompt)), append(asks, ask)
			}
		}
	}
	entries, err := cache.Get(x.ctx, ids)
	if err != nil {
		return err
	}
	for n, e := range entries {
		if e == nil {
			continue
		}
		first := slices.IndexFunc(all, func(s ColumnSummary) bool { return s.Question != nil && *s.Question == asks[n] })
		hashes := cache.valueHashes(asks[n], cachedAnswer(e))
		for i := range min(len(hashes), len(e.Replaced)) {
			if all[first+i].Corrected++; hashes[i] == e.Replaced[i] {
				all[first+i].Agreed++
			}
		}
	}
	return nil
}

// valueHashes returns a hash of each value of an answer, without its confidences.
func (c *jobCache) valueHashes(ask int, a columns.Answer) (hashes []string) {
	values, _ := c.q.Asks[ask].Split(a)
	for _, value := range values[:min(len(values), len(c.q.Asks[ask].Written()))] {
		hashes = append(hashes, c.ID("value", value))
	}
	return hashes
}
