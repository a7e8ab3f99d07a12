package api

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/taskservice"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	bulksMax    = 2           // requests for actions on many tasks of one tenant that a node handles at once; others wait for listsWait
	countWithin = time.Second // where a request has no time of its own
)

func (s *Server) bulkRoutes(api huma.API) {
	huma.Register(api, huma.Operation{OperationID: "bulk", Method: "POST", Path: "/v1/tasks/bulk", Tags: []string{"tasks"},
		Summary: "Cancel, retry or delete all tasks that match a filter",
		Description: fmt.Sprintf("One request works for about a second and handles at most %d tasks. Repeat it with next_cursor until that is empty. Stopping earlier is safe, and so is sending a request again. ", wire.BulkMax) +
			"With the parameter tenant, the operator can retry tasks of another tenant.",
		Errors: []int{403, 404, 422, 429, 503}}, s.bulk)
	huma.Register(api, huma.Operation{OperationID: "count-tasks", Method: "GET", Path: "/v1/tasks/count", Tags: []string{"tasks"},
		Summary: "Count tasks", Description: "Accepts the same filters as GET /v1/tasks. The count by state, and that of the pending tasks of a model, are always exact and immediate. Others take at most the time in within (default: 1s). " +
			"A task with the id count is returned instead if there are no parameters.",
		Middlewares: huma.Middlewares{s.taskNamedCount}, Errors: []int{404, 422, 429, 503}}, s.count)
}

type bulkInput struct {
	OfTenant
	Body wire.Bulk
}

type bulkOutput struct {
	Body wire.BulkDone
}

func (s *Server) bulk(ctx context.Context, in *bulkInput) (*bulkOutput, error) {
	q, err := bulkQuery(&in.Body, time.Now())
	if err == nil {
		q.Cursor, err = s.openCursor(q.Cursor)
	}
	own := ctx
	if err == nil {
		own, err = s.whose(ctx, in.Tenant)
	}
	action, whose := taskservice.Action(in.Body.Action), foreign(ctx, tenant.From(own))
	if err == nil && whose != "" && action != taskservice.ActRetry {
		err = fault.New(fault.Refused, "api.bulk", "", "only the tenant %s can %s its tasks", whose, action).WithRemedy("use an API key of that tenant")
	}
	if err != nil {
		return nil, s.problem(ctx, err)
	}
	leave, err := s.bulks.begin(ctx, bulksMax, listsWait)
	if errors.Is(err, errCrowded) {
		err = overloaded("the number of actions on many tasks of one tenant", bulksMax).With("bulksMax", "send one request at a time")
	}
	if leave, err = withMemory(ctx, leave, err); err != nil {
		return nil, s.problem(ctx, err)
	}
	defer leave()
	var b taskservice.Bulk
	do := func() (err error) {
		b, err = s.svc.Bulk(own, action, q, cmp.Or(in.Body.Reason, cancelReason))
		return err
	}
	if whose != "" {
		err = s.audited(ctx, "dead.retry", "", whose, "all failed tasks that match a filter", do)
	} else {
		err = do()
	}
	if err == nil && action == taskservice.ActCancel {
		b.Next, err = s.sealCursor(ctx, b.Next)
	}
	if err != nil {
		return nil, s.problem(own, err)
	}
	out := &bulkOutput{Body: wire.BulkDone{Matched: b.Matched, Done: b.Done, Skipped: b.Skipped, Problems: []wire.BulkProblem{}, NextCursor: b.Next}}
	for _, p := range b.Problems {
		out.Body.Problems = append(out.Body.Problems, wire.BulkProblem{ID: p.ID, Detail: tenant.Plain(own, fault.Shown(p.Err))})
	}
	return out, nil
}

// bulkQuery checks the filter of an action. One that is empty by mistake would match everything.
func bulkQuery(b *wire.Bulk, now time.Time) (Query, error) {
	w := &b.Filter
	f := TaskFilter{State: w.State, Model: w.Model, Error: w.Error, Since: w.Since, Until: w.Until, Text: w.Text, Batch: w.Batch, pairs: w.Metadata}
	q, err := f.query(now)
	if err != nil {
		return q, err
	}
	if !b.All && q.State == task.None && !q.Filtered() {
		return q, invalid("filter", "is empty: set a field, or set \"all\" to true for all tasks")
	}
	if len(w.Metadata) > task.MetadataMax {
		return q, invalid("filter.metadata", "exceeds the limit of %d filters", task.MetadataMax)
	}
	q.Cursor = b.Cursor
	return q, nil
}

type countInput struct {
	OfTenant
	TaskFilter
	Within
}

// Resolve implements huma.Resolver.
func (m *countInput) Resolve(c huma.Context) []error { return m.resolve(c) }

type countOutput struct {
	Body wire.Count
}

func (s *Server) count(ctx context.Context, in *countInput) (*countOutput, error) {
	q, err := in.query(time.Now())
	if err == nil {
		q.Within, err = in.duration()
	}
	own := ctx
	if err == nil {
		own, q.All, err = s.listed(ctx, in.Tenant)
	}
	if err != nil {
		return nil, s.problem(ctx, err)
	}
	q.Within = cmp.Or(q.Within, countWithin)
	out := &countOutput{}
	err = s.inTurn(own, &q, func() (err error) {
		out.Body.Count, out.Body.Partial, err = s.svc.Count(own, q)
		return err
	})
	if err != nil {
		return nil, s.problem(own, err)
	}
	return out, nil
}

// taskNamedCount answers for a task whose id is count: its route is that of the number of tasks.
func (s *Server) taskNamedCount(c huma.Context, next func(huma.Context)) {
	u := c.URL()
	query := u.Query()
	wait := query.Get("wait")
	query.Del("wait")
	if len(query) > 0 {
		next(c)
		return
	}
	in := &getInput{ID: "count", Wait: wait, IfNoneMatch: c.Header("If-None-Match")}
	if _, err := s.svc.Get(c.Context(), in.ID); err != nil {
		next(c)
		return
	}
	out, err := s.get(c.Context(), in)
	if err != nil {
		p := wire.ProblemOf(err)
		c.SetHeader("Content-Type", wire.ProblemType)
		c.SetStatus(p.Status)
		_ = json.NewEncoder(c.BodyWriter()).Encode(p)
		return
	}
	c.SetHeader("ETag", out.ETag)
	if out.Status != http.StatusNotModified {
		c.SetHeader("Content-Type", "application/json")
	}
	c.SetStatus(out.Status)
	if out.Body != nil {
		_ = json.NewEncoder(c.BodyWriter()).Encode(out.Body)
	}
}
