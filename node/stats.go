package node

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/open-autoglm/autoglm/actors/metrics"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/node/api"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	opHistory     = "node.history"
	historyWithin = time.Second
)

// historyAsk asks a node for its part of a History.
type historyAsk struct {
	Tenant string `json:"tenant"`
	First  int64  `json:"first"`
	Steps  int64  `json:"steps"`
}

func (s *service) serveHistory(_ context.Context, _ string, body []byte) ([]byte, error) {
	var q historyAsk
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, fault.New(fault.Invalid, "node.history", "", "the request could not be decoded: %w", err)
	}
	return json.Marshal(s.sys.History().Since(q.Tenant, q.First, q.Steps))
}

// History puts together what all living nodes counted.
func (s *service) History(ctx context.Context, tenant string, p api.Period) (h api.History) {
	ctx, cancel := context.WithTimeout(ctx, historyWithin)
	defer cancel()
	local := func() ([]metrics.Point, error) { return s.sys.History().Since(tenant, p.First, p.Steps), nil }
	for r := range cluster.AskAll(ctx, s.sys.Router, s.sys.Router.Alive(), opHistory, historyAsk{tenant, p.First, p.Steps}, local) {
		if r.Err != nil {
			h.Missing = append(h.Missing, r.Node)
		}
		h.Points = append(h.Points, r.Value...)
	}
	slices.Sort(h.Missing)
	return h
}
