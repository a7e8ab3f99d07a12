package node

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/actors/metrics"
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
	ask, err := json.Marshal(historyAsk{tenant, p.First, p.Steps})
	if err != nil {
		panic(err) // a name and numbers always encode
	}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, peer := range s.sys.Router.Alive() {
		wg.Go(func() {
			var points []metrics.Point
			var err error
			if peer.Name == s.id {
				points = s.sys.History().Since(tenant, p.First, p.Steps)
			} else {
				var body []byte
				if body, err = s.sys.Router.CallNode(ctx, peer.Name, opHistory, ask); err == nil {
					err = json.Unmarshal(body, &points)
				}
			}
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				h.Missing = append(h.Missing, peer.Name)
			}
			h.Points = append(h.Points, points...)
		})
	}
	wg.Wait()
	slices.Sort(h.Missing)
	return h
}
