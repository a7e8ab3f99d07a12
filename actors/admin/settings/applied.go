package settings

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	opApplied    = "settings.applied" // of a node; its name and body are for ever
	answerWithin = 2 * time.Second    // beside the time that a node may wait
)

// Applied is what a node made of the revisions.
type Applied struct {
	Revision uint64 `json:"revision"`        // whose values the node uses
	Tried    uint64 `json:"tried"`           // the newest one that it knows
	Error    string `json:"error,omitempty"` // why it does not use that one

	Source *SourceStatus `json:"source,omitempty"` // of the node that watches the source
}

// NodeApplied is that of one node.
type NodeApplied struct {
	Node string
	Applied
	Err error // the node did not answer
}

type appliedAsk struct {
	Revision uint64        `json:"revision"` // answer when this one was tried, or
	Wait     time.Duration `json:"wait"`     // after this time
}

// Applied returns what this node made of the revisions.
func (s *Settings) Applied() Applied {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.applied
	if s.source != nil {
		st := *s.source
		a.Source = &st
	}
	return a
}

// Handled returns the revisions as this node knows them, once it has tried to apply the newest one, and a channel that is closed when there is news.
func (s *Settings) Handled() (State, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state, s.news
}

// Used returns the revision whose values this node uses.
func (s *Settings) Used() Revision {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.inForce
}

// Tried waits until this node has tried a revision, or ctx ends.
func (s *Settings) Tried(ctx context.Context, revision uint64) {
	s.tries(ctx, appliedAsk{revision, answerWithin})
}

// tries waits until this node has tried a revision.
func (s *Settings) tries(ctx context.Context, q appliedAsk) Applied {
	ctx, cancel := context.WithTimeout(ctx, q.Wait)
	defer cancel()
	for {
		_, news := s.Handled()
		if a := s.Applied(); a.Tried >= q.Revision {
			return a
		}
		select {
		case <-news:
		case <-ctx.Done():
			return s.Applied()
		}
	}
}

func (s *Settings) serveApplied(ctx context.Context, from string, body []byte) ([]byte, error) {
	var q appliedAsk
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, fault.New(fault.Invalid, opApplied, from, "%w", err)
	}
	return json.Marshal(s.tries(ctx, q))
}

// Nodes asks all living nodes what they made of the revisions, by name. It waits for those that have not tried a revision yet, but no longer than wait.
func (s *Settings) Nodes(ctx context.Context, revision uint64, wait time.Duration) []NodeApplied {
	ctx, cancel := context.WithTimeout(ctx, wait+answerWithin)
	defer cancel()
	q := appliedAsk{revision, wait}
	var all []NodeApplied
	local := func() (Applied, error) { return s.tries(ctx, q), nil }
	for r := range cluster.AskAll(ctx, s.o.Router, s.o.Router.Alive(), opApplied, q, local) {
		if fault.KindOf(r.Err) == fault.Invalid {
			r.Err = fault.New(fault.Invalid, "settings.nodes", "", "the version of this node does not support changes at run time").
				WithRemedy("upgrade it")
		}
		all = append(all, NodeApplied{r.Node, r.Value, r.Err})
	}
	slices.SortFunc(all, func(a, b NodeApplied) int { return cmp.Compare(a.Node, b.Node) })
	return all
}
