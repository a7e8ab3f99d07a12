package api

import (
	"cmp"
	"context"
	"net/http"
	"net/url"

	"github.com/danielgtaylor/huma/v2"
	"github.com/google/uuid"

	"github.com/open-autoglm/autoglm/actors/schedule"
	"github.com/open-autoglm/autoglm/actors/schedule/scheduleactor"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

// Schedules is what the routes of schedules need of the node; *scheduleactor.Schedules is one.
type Schedules = resources[schedule.Plan, schedule.State]

// WithSchedules serves /v1/schedules.
func WithSchedules(x Schedules) Option { return func(s *Server) { s.schedules = x } }

// scheduleRoutes registers /v1/schedules. A plan holds a task, whose JSON only this package's own decoder reads as POST /v1/tasks does.
func (s *Server) scheduleRoutes(mux *http.ServeMux, api huma.API) {
	r := &resourceRoutes[schedule.Plan, schedule.State, wire.Schedule]{server: s, noun: "schedule", store: s.schedules,
		view: func(_ context.Context, st *schedule.State) (wire.Schedule, error) { return wire.ScheduleOf(st), nil }}
	mux.HandleFunc("POST /v1/schedules", s.createSchedule)
	mux.HandleFunc("PUT /v1/schedules/{name}", func(w http.ResponseWriter, req *http.Request) { s.changeSchedule(w, req, r) })
	put := r.operation("change", "PUT", "", "Change a schedule", "Replaces its plan. Its counters, its latest runs and a pause stay.")
	put.Parameters = []*huma.Param{{Name: "name", In: "path", Required: true, Schema: &huma.Schema{Type: "string"},
		Description: "Name of the schedule."}}
	documentBody[schedule.Plan, wire.Schedule](api, &put, "200", "The schedule")
	r.documentCreate(api,
		"Submits a task at each time of the cron expression. The response has the next times. Repeating the same request changes nothing.")
	huma.Register(api, huma.Operation{OperationID: "list-schedules", Method: "GET", Path: "/v1/schedules", Tags: []string{"schedules"},
		Summary: "List schedules", Errors: []int{503}},
		func(ctx context.Context, _ *struct{}) (*resourceOutput[wire.Schedules], error) {
			all, err := r.list(ctx, tenant.From(ctx))
			return &resourceOutput[wire.Schedules]{wire.Schedules{Schedules: all}}, err
		})
	registerResource[scheduleInput](api, r, resourceDocs{
		get:    "Get a schedule with its next and latest runs",
		pause:  "No tasks are submitted until you resume the schedule.",
		resume: "Continues with the next time. Runs that were due during the pause are skipped.",
		delete: "Tasks that it submitted are kept. The name can be used again.",
	})
	run := r.operation("run", "POST", "/run", "Run a schedule now",
		"Submits the task now, even if the schedule is paused or its last task is still running.")
	huma.Register(api, run, func(ctx context.Context, in *scheduleInput) (*resourceOutput[wire.Schedule], error) {
		if in.Request == "" {
			in.Request = uuid.NewString()
		}
		return r.post(ctx, "run", in, scheduleactor.Fire{Request: uuid.NewSHA1(uuid.NameSpaceOID, []byte(in.Request)).String()})
	})
}

type scheduleInput struct {
	Name    string `path:"name" maxLength:"63" doc:"Name of the schedule."`
	Request string `header:"Idempotency-Key" maxLength:"255" doc:"For a run: a repeated request with the same value submits no second task."`
}

func (in scheduleInput) target() (tenantName, name string) { return "", in.Name }

func (s *Server) createSchedule(w http.ResponseWriter, r *http.Request) {
	body, err := s.readBody(w, r, int(s.limits().BodyMax))
	var p schedule.Plan
	if err == nil {
		p, err = decodePlan(body)
	}
	var st schedule.State
	if err == nil {
		whole := p // Validate fills it in
		err = whole.Validate()
	}
	if err == nil {
		err = s.audited(r.Context(), "schedule.create", p.Name, tenant.From(r.Context()), p.Cron, func() (err error) {
			st, err = s.schedules.Create(r.Context(), p)
			return err
		})
	}
	if err != nil {
		s.refuse(w, r, err)
		return
	}
	h := w.Header()
	h.Set("Content-Type", "application/json")
	h.Set("Location", "/v1/schedules/"+url.PathEscape(p.Name))
	w.WriteHeader(http.StatusCreated)
	writeJSON(w, wire.ScheduleOf(&st))
}

func (s *Server) changeSchedule(w http.ResponseWriter, r *http.Request,
	routes *resourceRoutes[schedule.Plan, schedule.State, wire.Schedule],
) {
	name := r.PathValue("name")
	body, err := s.readBody(w, r, int(s.limits().BodyMax))
	var p schedule.Plan
	if err == nil {
		p, err = decodePlan(body)
	}
	if p.Name = cmp.Or(p.Name, name); err == nil && p.Name != name {
		err = invalid("name", "is %.70q, but a schedule cannot be renamed: create another one", p.Name)
	}
	var st schedule.State
	if err == nil {
		st, err = routes.send(r.Context(), "change", scheduleInput{Name: name}, scheduleactor.Change{Plan: &p})
	}
	if err != nil {
		s.refuse(w, r, err)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	writeJSON(w, wire.ScheduleOf(&st))
}

// decodePlan reads a plan, and its task as POST /v1/tasks does.
func decodePlan(body []byte) (schedule.Plan, error) {
	p, err := schedule.ReadPlan(body)
	if err != nil {
		return p, inputProblem(err)
	}
	return p, nil
}
