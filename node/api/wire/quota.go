package wire

import "github.com/open-autoglm/autoglm/actors/quota"

// Quotas answers GET /v1/quotas.
type Quotas struct {
	Quotas []Quota `json:"quotas"`
}

// Quota is what a tenant may have, and has.
type Quota struct {
	quota.Terms
	Used QuotaUse `json:"used"`
}

// QuotaSet is quotas of several tenants, to be set together.
type QuotaSet struct {
	Quotas []quota.Terms `json:"quotas" minItems:"1" maxItems:"256" nullable:"false"`
}

// QuotaUse is what a tenant has in the cluster now.
type QuotaUse struct {
	Running  int `json:"running"`
	Waiting  int `json:"waiting"`
	Tokens   int `json:"tokens" doc:"Part of tokens_per_minute that is currently used. It can exceed the limit, because tasks may need more tokens than estimated."`
	Requests int `json:"requests" doc:"Part of requests_per_minute that is currently used."`
	Bytes    int `json:"bytes" doc:"Stored bytes of tasks and files. Data from versions that did not count bytes is not included."`

	LastMinute *quota.Minute    `json:"last_minute,omitempty" doc:"Accepted tasks and used tokens of the last minute. Missing while a node of an older version manages the quotas."`
	Classes    []quota.ClassUse `json:"classes,omitempty" doc:"Usage of the limits of the quota's classes."`

	Caps   []quota.CapUse `json:"caps,omitempty" doc:"Usage of the daily and monthly caps."`
	Capped string         `json:"capped,omitempty" doc:"Why the caps make tasks wait. Missing if they do not."`
}
