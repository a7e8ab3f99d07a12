package client

import (
	"context"
	"net/http"
	"net/url"
	"strings"

	"github.com/open-autoglm/autoglm/node/api/wire"
)

// UsageQuery selects and groups usage. The zero value asks for the current month, by day, tenant
// and model.
type UsageQuery struct {
	From, To string   // the first and the last day or month in UTC, like 2026-01-31 or 2026-01
	Tenant   string   // empty: all tenants that the key may see
	Model    string   // empty: all models
	GroupBy  []string // of day, month, tenant and model; or only "none"
}

// Usage returns the tasks, tokens and costs of a range of days.
func (c *Client) Usage(ctx context.Context, q UsageQuery) (*wire.UsageReport, error) {
	values := url.Values{}
	for name, v := range map[string]string{
		"from": q.From, "to": q.To, "tenant": q.Tenant, "model": q.Model, "group_by": strings.Join(q.GroupBy, ","),
	} {
		if v != "" {
			values.Set(name, v)
		}
	}
	report := &wire.UsageReport{}
	return report, c.call(ctx, "client.usage", http.MethodGet, "/v1/usage?"+values.Encode(), nil, report)
}
