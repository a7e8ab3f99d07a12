package settings

import (
	"cmp"
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/open-autoglm/autoglm/actors/entity/driver"
	"github.com/open-autoglm/autoglm/actors/pipeline/callback"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const tellingMax = 16 // webhooks under way at once

// EventType is the type of the webhook about a revision.
const EventType = "config.changed"

// body builds what is posted about a revision: the same at every try. It has no values, as those may be secret.
func body(r *Revision) ([]byte, error) {
	type data struct {
		Revision uint64   `json:"revision"`
		Changed  []string `json:"changed"`
		Source   string   `json:"source,omitempty"`
	}
	return callback.EventBody(r.EventID(), EventType, r.At, data{r.Number, r.Changed, r.Source})
}

// tell sends the webhooks that are due, until there is none.
func (s *Settings) tell(ctx context.Context, _ *driver.Job) error {
	for {
		st, err := s.State(ctx)
		if err != nil || s.o.Post == nil {
			return err
		}
		var tries errgroup.Group
		tried, now := 0, s.o.Now()
		for _, h := range st.Hooks {
			r, there := st.Find(h.Revision)
			if there != nil || h.Next.After(now) || tried == tellingMax {
				continue
			}
			tried++
			tries.Go(func() error { return s.tellOne(ctx, &r, h) })
		}
		if err := cmp.Or(tries.Wait(), context.Cause(ctx)); tried == 0 || err != nil {
			return err
		}
	}
}

// tellOne makes one try, and journals how it ended.
func (s *Settings) tellOne(ctx context.Context, r *Revision, h Hook) error {
	post := func() error {
		text, err := body(r)
		if err != nil {
			return err
		}
		return s.o.Post(ctx, callback.Delivery{URL: h.URL, ID: r.EventID(), Timestamp: s.o.Now(), Body: text})
	}
	return callback.Try(ctx, h.Tries+1, post, s.o.Next, func(ctx context.Context, outcome *task.Called) error {
		m := Told{Revision: r.Number, URL: h.URL, Try: outcome.Try}
		if outcome.Err != nil {
			if !outcome.GiveUp {
				m.Wait = max(outcome.Wait, time.Millisecond)
			}
			s.o.Log.Warn("webhook about changed settings failed", "revision", r.Number, "host", callback.HostOf(h.URL), "try", m.Try,
				"last", outcome.GiveUp, "err", outcome.Err)
		}
		if _, err := s.o.Router.Ask(ctx, Key, m); err != nil {
			return fault.New(fault.Unavailable, "settings.tell", "",
				"the result of a webhook could not be stored; it is sent again: %w", err)
		}
		return nil
	})
}
