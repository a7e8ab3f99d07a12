package api

import (
	"context"
	"time"

	"github.com/open-autoglm/autoglm/actors/task/explain"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

type explainInput struct {
	OfTenant
	ID string `path:"id" maxLength:"256" doc:"Id of the task."`
}

type explainOutput struct {
	Body wire.Explanation
}

func (s *Server) explain(ctx context.Context, in *explainInput) (*explainOutput, error) {
	leave, err := s.look(ctx)
	if err != nil {
		return nil, s.problem(ctx, err)
	}
	defer leave()
	own, err := s.whose(ctx, in.Tenant)
	var x Explained
	if err == nil {
		x, err = s.svc.Explain(own, in.ID)
	}
	if err != nil {
		return nil, s.problem(own, err)
	}
	if x.Steps == nil {
		x.Steps = []explain.Step{}
	}
	r := x.Record
	return &explainOutput{Body: wire.Explanation{ID: in.ID, Tenant: foreign(ctx, tenant.From(own)), State: r.State, Model: r.Model, Priority: r.Spec.PriorityOr(),
		CreatedAt: r.CreatedAt, Now: time.Now().UTC(), Why: x.Why, Events: x.Steps}}, nil
}
