package api

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

// deadMax bounds the failed tasks that one summary looks at.
const deadMax = 20_000

// deadRoutes registers /v1/dead: the failed tasks, which nothing tries again by itself.
func (s *Server) deadRoutes(api huma.API) {
	huma.Register(api, huma.Operation{OperationID: "list-dead", Method: "GET", Path: "/v1/dead", Tags: []string{"dead"},
		Summary: "List failed tasks", Description: "In the order in which they failed. Tasks that were already retried are left out.", Errors: []int{422, 503}}, s.listDead)
	huma.Register(api, huma.Operation{OperationID: "summarize-dead", Method: "GET", Path: "/v1/dead/summary", Tags: []string{"dead"},
		Summary: "Count failed tasks by error and model", Description: "Only the oldest 20,000 failed tasks are counted. A node processes four requests of this kind, and explanations of tasks, per tenant at the same time.", Errors: []int{422, 429, 503}}, s.summarizeDead)
	huma.Register(api, huma.Operation{OperationID: "retry-dead", Method: "POST", Path: "/v1/dead/retry", Tags: []string{"dead"},
		Summary: "Retry failed tasks",
		Description: "A failed task stays failed. Its retry is a new task with the id ID.retry-1 and a retry_of field, but without deadline and not_before. " +
			"The failed task then has a retried_as field. Repeating the request creates no further retries.",
		Errors: []int{422, 503}}, s.retryDead)
}

// DeadFilter is exported for huma, which looks into no other embedded struct.
type DeadFilter struct {
	OfTenant
	Model   string `query:"model" maxLength:"256" doc:"Only tasks for this model."`
	Kind    string `query:"kind" maxLength:"64" enum:"unavailable,timeout,overloaded,malformed,invalid,too_large,refused,not_found,conflict,corrupt,no_space,fenced,unknown" doc:"Only tasks with this kind of error, like timeout."`
	Since   string `query:"since" example:"24h" doc:"Only tasks that failed since this time (RFC 3339; UTC without a zone), or in the last period, like 24h."`
	Retried bool   `query:"retried" doc:"Include tasks that were already retried."`
}

func (f *DeadFilter) query() (q Query, err error) {
	q = Query{State: task.Failed, Model: f.Model, ErrorKind: f.Kind, Open: !f.Retried}
	q.Since, err = momentOf("since", f.Since, time.Now())
	return q, err
}

type listDeadInput struct {
	DeadFilter
	Limit  int    `query:"limit" minimum:"1" maximum:"1000" default:"100" doc:"Maximum number of tasks in a page."`
	Cursor string `query:"cursor" maxLength:"65536" doc:"next_cursor of the previous page."`
}

func (s *Server) listDead(ctx context.Context, in *listDeadInput) (*listOutput, error) {
	q, err := in.query()
	if err != nil {
		return nil, s.problem(ctx, err)
	}
	q.Limit, q.Cursor = in.Limit, in.Cursor
	return s.listOf(ctx, in.Tenant, q)
}

type deadSummaryOutput struct {
	Body wire.DeadSummary
}

func (s *Server) summarizeDead(ctx context.Context, in *DeadFilter) (*deadSummaryOutput, error) {
	q, err := in.query()
	own := ctx
	if err == nil {
		own, q.All, err = s.listed(ctx, in.Tenant)
	}
	if err != nil {
		return nil, s.problem(ctx, err)
	}
	leave, err := s.look(ctx)
	if err != nil {
		return nil, s.problem(ctx, err)
	}
	defer leave()
	q.Limit, q.Brief = 1000, true
	var g deadGroups
	for g.total < deadMax {
		items, next, err := s.svc.List(own, q)
		if err != nil {
			return nil, s.problem(own, err)
		}
		for i := range items {
			items[i].Tenant = foreign(ctx, items[i].Tenant)
		}
		g.add(items)
		if q.Cursor = next; next == "" {
			break
		}
	}
	return &deadSummaryOutput{Body: g.summary(q.Cursor != "")}, nil
}

// deadGroups adds failed tasks up. It is a value without a clock; zero is empty.
type deadGroups struct {
	by    map[[3]string]*wire.DeadGroup // by kind, model and tenant
	total int
}

func (g *deadGroups) add(items []Item) {
	if g.by == nil {
		g.by = map[[3]string]*wire.DeadGroup{}
	}
	for _, it := range items {
		r, f := it.Record, task.Failure{Kind: "unknown"}
		if r.Error != nil {
			f = *r.Error
		}
		key := [3]string{f.Kind, r.Model, it.Tenant}
		x := g.by[key]
		if x == nil {
			x = &wire.DeadGroup{Kind: f.Kind, Model: r.Model, Tenant: it.Tenant, First: r.EndedAt}
			g.by[key] = x
		}
		if x.Count++; r.EndedAt.Before(x.First) {
			x.First = r.EndedAt
		}
		if !r.EndedAt.Before(x.Last) {
			x.Last, x.Example, x.Message = r.EndedAt, it.ID, f.Message
		}
		g.total++
	}
}

func (g *deadGroups) summary(more bool) wire.DeadSummary {
	out := wire.DeadSummary{Groups: []wire.DeadGroup{}, Total: g.total, Partial: more}
	for _, x := range g.by {
		out.Groups = append(out.Groups, *x)
	}
	slices.SortFunc(out.Groups, func(a, b wire.DeadGroup) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Model, b.Model), cmp.Compare(a.Tenant, b.Tenant))
	})
	return out
}

type retryDeadInput struct {
	OfTenant
	Body wire.DeadRetry
}

type retryDeadOutput struct {
	Body wire.DeadRetried
}

func (s *Server) retryDead(ctx context.Context, in *retryDeadInput) (*retryDeadOutput, error) {
	own, err := s.whose(ctx, in.Tenant)
	var made []Submitted
	do := func() error { made = s.svc.Retry(own, in.Body.IDs); return nil }
	switch whose := foreign(ctx, tenant.From(own)); {
	case err != nil:
	case whose != "":
		err = s.audited(ctx, "dead.retry", "", whose, fmt.Sprintf("tasks: %d", len(in.Body.IDs)), do)
	default:
		err = do()
	}
	if err != nil {
		return nil, s.problem(own, err)
	}
	out := &retryDeadOutput{Body: wire.DeadRetried{Results: []wire.DeadResult{}}}
	for i, r := range made {
		out.Body.Results = append(out.Body.Results, wire.DeadResult{RetryOf: in.Body.IDs[i], Submitted: submittedOf(own, 0, r)})
	}
	return out, nil
}
