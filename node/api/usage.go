package api

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/actors/usage"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

// Usage is what the route of usage needs of the node.
type Usage struct {
	Report func(ctx context.Context, q usage.Query) ([]usage.Row, error)
	Now    func() time.Time
}

// WithUsage serves /v1/usage.
func WithUsage(u Usage) Option { return func(s *Server) { s.usage = u } }

type usageInput struct {
	From    string `query:"from" maxLength:"32" doc:"First day or month in UTC, like 2026-01-31 or 2026-01. Default: the first day of the month of to."`
	To      string `query:"to" maxLength:"32" doc:"Last day or month in UTC, which is included. Default: today."`
	Tenant  string `query:"tenant" maxLength:"40" doc:"Only this tenant. Default: all tenants for the operator, and your own tenant for others."`
	Model   string `query:"model" maxLength:"256" doc:"Only this model."`
	GroupBy string `query:"group_by" maxLength:"64" doc:"Some of day, month, tenant and model, separated by commas, or none. Default: day,tenant,model."`
	Format  string `query:"format" enum:"json,csv" doc:"Default: csv if the header Accept begins with text/csv, and otherwise json."`
	Accept  string `header:"Accept" hidden:"true"`
}

type usageOutput struct {
	ContentType string `header:"Content-Type"`
	Body        []byte
}

func (s *Server) usageRoutes(api huma.API) {
	report := api.OpenAPI().Components.Schemas.Schema(typeOf(wire.UsageReport{}), true, "")
	huma.Register(api, huma.Operation{OperationID: "usage", Method: "GET", Path: "/v1/usage", Tags: []string{"quotas"},
		Summary: "Get tasks, tokens and costs by day, tenant and model",
		Description: "The figures are durable and exact, and include deleted tasks. Days are in UTC. " +
			"Tokens count on the day of their answer, and a task on the day of its end. Different currencies are in different rows.",
		Responses: map[string]*huma.Response{"200": {Description: "The usage", Content: map[string]*huma.MediaType{
			"application/json": {Schema: report}, "text/csv": {Schema: &huma.Schema{Type: "string"}}}}},
		Errors: []int{403, 409, 413, 422, 429, 503}}, s.getUsage)
}

func (s *Server) getUsage(ctx context.Context, in *usageInput) (*usageOutput, error) {
	report, err := s.usageReport(ctx, in)
	if err != nil {
		return nil, s.problem(ctx, err)
	}
	var body bytes.Buffer
	if in.Format == "csv" || in.Format == "" && strings.HasPrefix(in.Accept, "text/csv") {
		err = report.WriteCSV(&body)
		return &usageOutput{"text/csv; charset=utf-8", body.Bytes()}, err
	}
	err = json.NewEncoder(&body).Encode(report)
	return &usageOutput{"application/json", body.Bytes()}, err
}

func (s *Server) usageReport(ctx context.Context, in *usageInput) (*wire.UsageReport, error) {
	q, groups, err := in.query(s.usage.Now())
	if err != nil {
		return nil, err
	}
	own, all, err := s.listed(ctx, cmp.Or(in.Tenant, AllTenants))
	if err != nil {
		return nil, err
	}
	if !all {
		q.Tenant = tenant.From(own)
	}
	leave, err := s.look(ctx)
	if err != nil {
		return nil, err
	}
	defer leave()
	rows, err := s.usage.Report(ctx, q)
	if err != nil {
		return nil, err
	}
	report := &wire.UsageReport{From: q.From, To: q.To, TimeZone: "UTC", GroupBy: groups}
	report.Rows, report.Totals = []wire.UsageRow{}, []wire.UsageRow{}
	totals := map[string]usage.Counts{}
	for _, r := range rows {
		report.Rows = append(report.Rows, usageRow(r.Key, r.Counts))
		totals[r.Currency] = totals[r.Currency].Plus(r.Counts)
	}
	for _, currency := range slices.Sorted(maps.Keys(totals)) {
		report.Totals = append(report.Totals, usageRow(usage.Key{Currency: currency}, totals[currency]))
	}
	return report, nil
}

// query checks the parameters. It returns the groups in the order of the report's columns.
func (in *usageInput) query(now time.Time) (q usage.Query, groups []string, err error) {
	q.Model, q.To = in.Model, now.UTC().Format(usage.DayLayout)
	if in.To != "" {
		if _, q.To, err = daysOf("to", in.To); err != nil {
			return q, nil, err
		}
	}
	if q.From, _, err = daysOf("from", cmp.Or(in.From, q.To[:len(usage.MonthLayout)])); err != nil {
		return q, nil, err
	}
	if q.From > q.To {
		return q, nil, invalid("from", "is %s, which is after the last day, %s: use an earlier day", q.From, q.To)
	}
	known := []string{wire.UsageByDay, wire.UsageByMonth, wire.UsageByTenant, wire.UsageByModel}
	wanted := strings.Split(strings.ReplaceAll(cmp.Or(in.GroupBy, "day,tenant,model"), " ", ""), ",")
	if in.GroupBy != "none" && slices.ContainsFunc(wanted, func(g string) bool { return !slices.Contains(known, g) }) {
		return q, nil, invalid("group_by", "is %q: use some of %s, or none", in.GroupBy, strings.Join(known, ", "))
	}
	q.ByDay, q.ByMonth = slices.Contains(wanted, wire.UsageByDay), slices.Contains(wanted, wire.UsageByMonth)
	q.ByTenant, q.ByModel = slices.Contains(wanted, wire.UsageByTenant), slices.Contains(wanted, wire.UsageByModel)
	if q.ByDay && q.ByMonth {
		return q, nil, invalid("group_by", "has day and month: use one of them")
	}
	return q, slices.DeleteFunc(known, func(g string) bool { return !slices.Contains(wanted, g) }), nil
}

// daysOf returns the first and the last day of a day or month.
func daysOf(parameter, text string) (first, last string, err error) {
	if _, err := time.Parse(usage.DayLayout, text); err == nil {
		return text, text, nil
	}
	month, err := time.Parse(usage.MonthLayout, text)
	if err != nil {
		return "", "", invalid(parameter, "is %q: use a day like 2026-01-31, or a month like 2026-01", text)
	}
	return month.Format(usage.DayLayout), month.AddDate(0, 1, -1).Format(usage.DayLayout), nil
}

func usageRow(k usage.Key, c usage.Counts) wire.UsageRow {
	row := wire.UsageRow{Day: k.Period, Tenant: k.Tenant, Model: k.Model,
		Tasks: c.Completed + c.Failed + c.Cancelled, Completed: c.Completed, Failed: c.Failed, Cancelled: c.Cancelled,
		PromptTokens: c.PromptTokens, CompletionTokens: c.OutputTokens, TotalTokens: c.PromptTokens + c.OutputTokens,
		Cost: c.Cost.Float(), CostNanos: int64(c.Cost), Currency: k.Currency}
	if len(k.Period) == len(usage.MonthLayout) {
		row.Day, row.Month = "", k.Period
	}
	return row
}
