package batch

import (
	"context"
	"slices"
	"strconv"

	"github.com/open-autoglm/autoglm/actors/pipeline/callback"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
)

const (
	tellingMax = 64             // webhooks under way on a node
	tellEach   = tellingMax / 4 // of them: those about one tenant's batches to one host
	stateSize  = 4 << 10        // bytes that a batch's state holds while its webhook waits, roughly
)

type eventData struct {
	ID     string `json:"id"`
	Tenant string `json:"tenant,omitempty"` // whose batch it is; absent: the default tenant's
}

// EventID is the id of the event of a batch's end: the same at every try, to every receiver. The id of a batch that was deleted may be used
// again, by its client's Idempotency-Key, so the time of its creation is part of it; a batch of an old journal keeps the id that its first tries had.
func EventID(batch string, s *State) string {
	if s.Dated {
		batch += "\x00" + strconv.FormatInt(s.CreatedAt.UnixNano(), 10)
	}
	return "evt_" + derived("event", batch)
}

// signedFor is whose secret signs what a receiver hears: the tenant's own at its callback_url, the operator's ("") at the configured ones,
// which hear of all tenants' batches.
func (o *Options) signedFor(id string, s *State, url string) string {
	if url != s.Header.CallbackURL || slices.Contains(o.tuned.Load().hooks, url) {
		return ""
	}
	return tenant.Of(id)
}

// body builds what is posted for a final batch. It is pure, and the same at every try.
func body(id string, s *State) ([]byte, error) {
	data := eventData{ID: tenant.Bare(id), Tenant: callback.TenantField(id)}
	return callback.EventBody(EventID(id, s), "batch."+s.Phase.Status(), s.EndedAt, data)
}

// urls are those who are to hear of a batch's end.
func (o *Options) urls(s State) []string {
	if o.Post == nil {
		return nil
	}
	urls := slices.Clone(o.tuned.Load().hooks)
	if u := s.Header.CallbackURL; u != "" && !slices.Contains(urls, u) {
		urls = append(urls, u)
	}
	return urls
}

// Tell tells one receiver, once at a time, when there is a slot. The batch, not this, remembers what is due.
func (b *Batches) Tell(id string, s State, hook int) {
	if b.o.Post == nil {
		return
	}
	q := callback.Request{Key: id + " " + strconv.Itoa(hook), Tenant: tenant.Of(id), Host: callback.HostOf(s.Hooks[hook].URL), Size: stateSize}
	b.telling.Go(q, func(ctx context.Context) { b.tell(ctx, id, &s, hook) })
}

func (b *Batches) tell(ctx context.Context, id string, s *State, hook int) {
	h := s.Hooks[hook]
	post := func() error {
		text, err := body(id, s)
		if err != nil {
			return err
		}
		signer := b.o.signedFor(id, s, h.URL)
		return b.o.Post(ctx, callback.Delivery{URL: h.URL, ID: EventID(id, s), Timestamp: b.o.Now(), Body: text, Tenant: signer})
	}
	err := callback.Try(ctx, h.Tries+1, post, b.o.Next, func(ctx context.Context, outcome *task.Called) error {
		m := Told{Hook: hook, Try: outcome.Try, Wait: outcome.Wait, GiveUp: outcome.GiveUp}
		if outcome.Err != nil {
			m.Error = task.FailureOf(id, outcome.Err)
		}
		_, err := b.o.Router.Ask(ctx, Key(id), m)
		return err
	})
	if err != nil {
		b.o.Log.Warn("result of a webhook could not be stored; the webhook is sent again", "batch", id, "try", h.Tries+1, "err", err)
	}
}
