package openai

import (
	"context"
	"net/http"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/actors/tenant"
)

// rowCountsObject has the counts of the rows of a table, and their sum.
type rowCountsObject struct {
	Total uint64 `json:"total"`
	batch.RowCounts
}

// objectsOf shows batches, and says why those wait that do. latest adds what a list of jobs needs.
func (s *server) objectsOf(ctx context.Context, items []batch.Item, latest bool) []batchObject {
	whyStalled := func(*batch.State) *batch.Obstacle { return nil }
	if s.WhyStalled != nil {
		whyStalled = s.WhyStalled(ctx)
	}
	all := make([]batchObject, len(items))
	for i := range items {
		if all[i] = batchOf(tenant.Bare(items[i].ID), items[i].State); all[i].Why == nil {
			all[i].Why = whyStalled(&items[i].State)
		}
	}
	s.explainCaps(ctx, all)
	if !latest {
		return all
	}
	for i, counts := range s.Batches.CountRows(ctx, items) {
		if all[i].Filename = s.Batches.Filename(ctx, &items[i].State); counts != nil {
			all[i].RowCounts = &rowCountsObject{counts.Total(), *counts}
		}
	}
	return all
}

// answerRun answers with the run that f returns, unless something is wrong already.
func (s *server) answerRun(w http.ResponseWriter, r *http.Request, err error, latest bool, f func() (batch.Item, error)) {
	var run batch.Item
	if err == nil {
		run, err = f()
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	writeJSON(w, http.StatusOK, s.objectsOf(r.Context(), []batch.Item{run}, latest)[0])
}

type nameRequest struct {
	Name *string `json:"name" maxLength:"200" doc:"An empty name removes it."`
}

func (s *server) renameBatch(w http.ResponseWriter, r *http.Request) {
	var q nameRequest
	err := s.batchBody(w, r, &q)
	if err == nil && q.Name == nil {
		err = Invalid("name", "missing_required_parameter", "Missing required parameter: 'name'.")
	}
	s.answerRun(w, r, err, false, func() (batch.Item, error) { return s.Batches.Rename(r.Context(), r.PathValue("id"), *q.Name) })
}

type deletedBatch struct {
	ID      string `json:"id"`
	Object  string `json:"object"`
	Deleted bool   `json:"deleted"`
}

func (s *server) deleteBatch(w http.ResponseWriter, r *http.Request) {
	release, ok := s.hold(w, r)
	if !ok {
		return
	}
	defer release()
	id := r.PathValue("id")
	if err := s.Batches.Delete(context.WithoutCancel(r.Context()), id); err != nil { // A client that leaves must not leave half a job.
		s.fail(w, r, err)
		return
	}
	writeJSON(w, http.StatusOK, deletedBatch{id, "batch", true})
}
