package api

import (
	"context"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/actors/metrics"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	statsFor    = 15 * time.Minute // where a request names no period
	statsPoints = 180              // of an answer at most
)

// Period is equal steps of time. First and Steps count in metrics.HistoryStep.
type Period struct {
	First  int64 // step since 1970 at which it starts
	Steps  int64 // that make a point
	Points int
}

// History is what happened to tasks in a Period.
type History struct {
	Points  []metrics.Point // in any order, several for a time
	Missing []string        // nodes that did not answer
}

type statsInput struct {
	OfTenant
	Since string `query:"since" example:"15m" doc:"Length of the period, up to 1h. Default: 15m."`
}

type statsOutput struct {
	Body wire.Stats
}

func (s *Server) statsRoutes(api huma.API) {
	huma.Register(api, huma.Operation{OperationID: "stats", Method: "GET", Path: "/v1/stats", Tags: []string{"node"},
		Summary: "Get rates, durations, tokens and failures of the last hour",
		Description: "Covers all nodes of the cluster, and the tasks of your tenant, or of all tenants with tenant=* (operator only). " +
			"The nodes keep these numbers in memory: a restart of a node deletes its part. For longer periods, use the Prometheus metrics.",
		Errors: []int{422}}, s.stats)
}

func (s *Server) stats(ctx context.Context, in *statsInput) (*statsOutput, error) {
	since := statsFor
	var err error
	if in.Since != "" {
		if since, err = parse.Duration(in.Since); err != nil || since <= 0 || since > metrics.HistoryFor {
			return nil, s.problem(ctx, invalid("since", "is %q: use up to %v, like 15m", in.Since, metrics.HistoryFor))
		}
	}
	own, all, err := s.listed(ctx, in.Tenant)
	if err != nil {
		return nil, s.problem(ctx, err)
	}
	name := tenant.From(own)
	if all {
		name = metrics.AllTenants
	}
	p := periodOf(time.Now(), since)
	return &statsOutput{Body: statsOf(p, s.svc.History(ctx, name, p))}, nil
}

// periodOf is the last steps that have a duration before now, with now in the last of them. Steps start at the same times whenever one asks.
func periodOf(now time.Time, since time.Duration) Period {
	steps := int64((since + metrics.HistoryStep - 1) / metrics.HistoryStep)
	p := Period{Steps: (steps + statsPoints - 1) / statsPoints}
	p.Points = int((steps + p.Steps - 1) / p.Steps)
	last := metrics.StepOf(now) / p.Steps * p.Steps
	p.First = last - int64(p.Points-1)*p.Steps
	return p
}

// statsOf puts the points of all nodes together.
func statsOf(p Period, h History) wire.Stats {
	step := p.Steps * int64(metrics.HistoryStep/time.Second)
	points := make([]metrics.Point, p.Points)
	w := wire.Stats{Step: int(step), Start: time.Unix(p.First*int64(metrics.HistoryStep/time.Second), 0).UTC(), Failures: map[string]int{}, Phases: map[string]wire.Latency{}, Missing: append([]string{}, h.Missing...),
		Submitted: make([]int, p.Points), Completed: make([]int, p.Points), Failed: make([]int, p.Points), Cancelled: make([]int, p.Points),
		InputTokens: make([]int, p.Points), OutputTokens: make([]int, p.Points), Cost: make([]float64, p.Points)}
	for i := range h.Points {
		if n := (h.Points[i].At - p.First) / p.Steps; h.Points[i].At >= p.First && n < int64(p.Points) { // another node's clock may be ahead
			points[n].Add(&h.Points[i])
		}
	}
	var total metrics.Point
	for n := range points {
		x := &points[n]
		total.AddCost(x.Cost, x.Currency)
		w.Submitted[n], w.Completed[n], w.Failed[n], w.Cancelled[n] = x.Submitted, x.Completed, x.Failed, x.Cancelled
		w.InputTokens[n], w.OutputTokens[n], w.Cost[n] = x.Input, x.Output, x.Cost
		for _, b := range x.Failures {
			w.Failures[fault.Kind(b.Value).String()] += b.Count
		}
		for name, bins := range x.Durations() {
			l, ok := w.Phases[name]
			if !ok {
				l = wire.Latency{P50: make([]*float64, p.Points), P95: make([]*float64, p.Points)}
				w.Phases[name] = l
			}
			l.P50[n], l.P95[n] = quantile(bins, 0.5), quantile(bins, 0.95)
		}
	}
	if w.Currency = total.Currency; w.Currency == metrics.SeveralCurrencies {
		clear(w.Cost)
	}
	return w
}

func quantile(b metrics.Bins, q float64) *float64 {
	if s, ok := b.Quantile(q); ok {
		return &s
	}
	return nil
}
