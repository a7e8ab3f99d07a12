package openai

import (
	"context"
	"net/http"

	"github.com/open-autoglm/autoglm/actors/batch"
)

type budgetRequest struct {
	Budget string `json:"budget" doc:"Tokens like 2M tokens, money like 12.50 USD, or none. It includes what the batch has already used."`
}

func (s *server) budgetBatch(w http.ResponseWriter, r *http.Request) {
	var q budgetRequest
	id := r.PathValue("id")
	err := s.batchBody(w, r, &q)
	if err == nil && q.Budget == "" {
		err = Invalid("budget", "missing_required_parameter", "Missing required parameter: 'budget'.")
	}
	s.answerBatch(w, r, id, err, func() (batch.State, error) { return s.Batches.Say(r.Context(), id, batch.SetBudget(q)) })
}

// explainCaps fills in why running batches wait, if the reason is a cap of their tenant.
func (s *server) explainCaps(ctx context.Context, batches []batchObject) {
	var reason *string
	for i := range batches {
		b := &batches[i]
		if s.Capped == nil || b.Waiting != "" || b.Status != batch.InProgress.Status() {
			continue
		}
		if reason == nil {
			reason = new(s.Capped(ctx))
		}
		b.Waiting = *reason
	}
}
