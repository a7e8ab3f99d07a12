package settings

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/actors/entity/driver"
	"github.com/open-autoglm/autoglm/actors/pipeline/callback"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	tellingMax = 16               // webhooks under way at once
	toldWithin = 30 * time.Second // the outcome of a try is journaled within, or it is tried again
)

// EventType is the type of the webhook about a revision.
const EventType = "config.changed"

// body builds what is posted about a revision: the same at every try. It has no values, as those may be secret.
func body(r *Revision) ([]byte, error) {
	type data struct {
		Revision uint64   `json:"revision"`
		Changed  []string `json:"changed"`
		Source   string   `json:"source,omitempty"`
	}
	return json.Marshal(struct {
		ID        string `json:"id"`
		Object    string `json:"object"`
		CreatedAt int64  `json:"created_at"`
		Type      string `json:"type"`
		Data      data   `json:"data"`
	}{r.EventID(), "event", r.At.Unix(), EventType, data{r.Number, r.Changed, r.Source}})
}

// tell sends the webhooks that are due, until there is none.
func (s *Settings) tell(ctx context.Context, _ *driver.Job) error {
	for {
		st, err := s.State(ctx)
		if err != nil || s.o.Post == nil {
			return err
		}
		var wg sync.WaitGroup
		var mu sync.Mutex
		tried, now := 0, s.o.Now()
		for _, h := range st.Hooks {
			r, there := st.Find(h.Revision)
			if there != nil || h.Next.After(now) || tried == tellingMax {
				continue
			}
			tried++
			wg.Go(func() {
				if e := s.tellOne(ctx, &r, h); e != nil {
					mu.Lock()
					defer mu.Unlock()
					err = e
				}
			})
		}
		wg.Wait()
		if tried == 0 || err != nil {
			return err
		}
	}
}

// tellOne makes one try, and journals how it ended.
func (s *Settings) tellOne(ctx context.Context, r *Revision, h Hook) error {
	text, err := body(r)
	if err == nil {
		err = s.o.Post(ctx, callback.Delivery{URL: h.URL, ID: r.EventID(), Timestamp: s.o.Now(), Body: text})
	}
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx) // this was no try
	}
	m := Told{Revision: r.Number, URL: h.URL, Try: h.Tries + 1}
	if err != nil {
		wait, giveUp := s.o.Next(m.Try, err)
		if !giveUp {
			m.Wait = max(wait, time.Millisecond)
		}
		s.o.Log.Warn("webhook about changed settings failed", "revision", r.Number, "host", callback.HostOf(h.URL), "try", m.Try, "last", giveUp, "err", err)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), toldWithin)
	defer cancel()
	if _, err := s.o.Router.Ask(ctx, Key, m); err != nil {
		return fault.New(fault.Unavailable, "settings.tell", "", "the result of a webhook could not be stored; it is sent again: %w", err)
	}
	return nil
}
