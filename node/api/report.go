package api

import (
	"context"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"github.com/open-autoglm/autoglm/actors/report/render"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/task/result"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

type reportInput struct {
	OfTenant
	ID     string `path:"id" maxLength:"256" doc:"Id of the task."`
	Format string `query:"format" enum:"html,md,docx,json" default:"html" doc:"Format of the report."`
}

type reportOutput struct {
	Type        string `header:"Content-Type"`
	Disposition string `header:"Content-Disposition"`
	Policy      string `header:"Content-Security-Policy"`
	Options     string `header:"X-Content-Type-Options"`
	Body        []byte
}

func (s *Server) reportRoutes(api huma.API) {
	file := &huma.MediaType{Schema: &huma.Schema{Type: "string", Format: "binary"}}
	huma.Register(api, huma.Operation{OperationID: "task-report", Method: http.MethodGet, Path: "/v1/tasks/{id}/report",
		Tags: []string{"tasks"}, Summary: "Download the report of a task",
		Description: "Works for a task with has_report. With report.by, the format json lists the task of each value in parts. " +
			"Status 409 if the report is not finished, or if the task has ended without it.",
		Responses: map[string]*huma.Response{"200": {Description: "The report", Content: map[string]*huma.MediaType{"*/*": file}}},
		Errors:    []int{404, 409, 422, 429, 503}}, s.report)
}

func (s *Server) report(ctx context.Context, in *reportInput) (*reportOutput, error) {
	own, err := s.whose(ctx, in.Tenant)
	if err != nil {
		return nil, s.problem(own, err)
	}
	rec, err := s.svc.Get(own, in.ID)
	if err != nil {
		return nil, s.problem(own, err)
	}
	details := result.ReportOf(rec)
	if details == nil {
		return nil, s.problem(own, noReport(in.ID, rec))
	}
	if whose := foreign(ctx, tenant.From(own)); whose != "" {
		if err := s.audited(ctx, "task.show", in.ID, whose, "", func() error { return nil }); err != nil {
			return nil, s.problem(own, err)
		}
	}
	out := &reportOutput{Disposition: `inline; filename="report.` + in.Format + `"`, Options: "nosniff",
		Policy: render.Policy + "; base-uri 'none'; frame-ancestors 'none'"}
	if out.Body, out.Type, err = render.Stored(details, in.Format); err != nil {
		return nil, s.problem(own, err)
	}
	return out, nil
}

// noReport says why a task has no report.
func noReport(id string, r *task.Record) error {
	const op = "task.report"
	switch {
	case !r.State.Final() && (r.IsReport() || r.MayBecomeReport()):
		return fault.New(fault.Conflict, op, id, "has no report yet: the task is %v", r.State).
			WithRemedy("wait for the task with GET /v1/tasks/{id}?wait=30s, or with autoglm get --wait")
	case !r.IsReport() || r.State == task.Completed:
		return fault.New(fault.NotFound, op, id, "the task is not a report").
			WithRemedy("submit a task with the field report, or use autoglm report")
	case r.Error != nil:
		return fault.New(fault.Conflict, op, id, "has no report: the task is %v: %s", r.State, r.Error.Message).
			WithRemedy("remove the cause and submit the task again")
	}
	return fault.New(fault.Conflict, op, id, "has no report: the task is %v", r.State).WithRemedy("submit the task again")
}
