package engine

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/open-autoglm/autoglm/actors/task"
)

// Waiting embedding tasks that differ only in their input form a group. A group takes one slot of
// the engine, and is sent as one request (embedshare.go).
const (
	groupTextsMax   = 64       // Z.ai accepts no more in one request.
	groupBytesMax   = 64 << 10 // of the inputs
	groupTimeoutMin = time.Minute

	gatherGap = 25 * time.Millisecond  // A group waits so long for a further task,
	gatherMax = 250 * time.Millisecond // and so long in total.
)

// embeddingInput is the input of an embedding task that can share a request.
type embeddingInput struct {
	key   groupKey
	raw   json.RawMessage   // as in the task: a string or an array of strings
	texts []json.RawMessage // JSON strings
}

// groupKey is equal for tasks that can share a request.
type groupKey struct {
	tenant, model, baggage string
	fields                 string // of the request, without its input
	timeout, limit         time.Duration
}

// inputOf returns the input of a run, or nil if the run needs a request of its own. That is so
// after a failed try, because the task may be the cause; with a short timeout, because a shared
// request takes longer; and for a long text, because only its own token count shows that it was
// truncated.
func inputOf(r *run) *embeddingInput {
	spec := r.Record.Spec
	if spec.Endpoint != task.EndpointEmbeddings || len(spec.Request) >= truncatedRaw || r.IsSecond() || r.Record.Tries > 1 ||
		r.Limit == 0 && r.Timeout < groupTimeoutMin {
		return nil
	}
	fields, err := task.RequestFields(spec.Request)
	if err != nil {
		return nil
	}
	in := &embeddingInput{raw: fields["input"]}
	if json.Unmarshal(in.raw, &in.texts) != nil {
		in.texts = []json.RawMessage{in.raw}
	}
	notText := func(v json.RawMessage) bool { return len(v) == 0 || v[0] != '"' }
	delete(fields, "input")
	others, err := json.Marshal(fields)
	if err != nil || len(in.texts) == 0 || slices.ContainsFunc(in.texts, notText) {
		return nil
	}
	in.key = groupKey{r.tenant, r.Record.Model, r.Record.Baggage, string(others), r.Timeout, r.Limit}
	return in
}

// embeddingGroup is a list of runs with the same groupKey. Its first run represents it in the
// stock.
type embeddingGroup struct {
	runs []*run
	idle bool // When the first run came, no other run waited, and none of its tenant was running.
}

// fits reports whether the group has capacity for so many more texts and bytes.
func (g *embeddingGroup) fits(texts, bytes, textsMax int) bool {
	for _, r := range g.runs {
		texts, bytes = texts+len(r.input.texts), bytes+len(r.input.raw)
	}
	return texts <= textsMax && bytes <= groupBytesMax
}

// gathersUntil returns the time until which the group waits for further tasks. A full group does
// not wait. Neither does a single task at an idle engine, because nothing indicates that more will
// come.
func (g *embeddingGroup) gathersUntil(textsMax int) time.Time {
	if !g.fits(1, 1, textsMax) || g.idle && len(g.runs) == 1 {
		return time.Time{}
	}
	next, last := g.runs[len(g.runs)-1].came.Add(gatherGap), g.runs[0].came.Add(gatherMax)
	if next.Before(last) {
		return next
	}
	return last
}

// join adds a run to a waiting group, or begins a new group.
func (s *stock) join(r *run) {
	i := slices.IndexFunc(s.ready, func(first *run) bool {
		return first.group != nil && first.input.key == r.input.key && first.group.fits(len(r.input.texts), len(r.input.raw), s.textsMax)
	})
	if i < 0 {
		r.group = &embeddingGroup{idle: len(s.ready) == 0 && s.runningOf(r.tenant) == 0}
		s.ready = append(s.ready, r)
	} else {
		r.group = s.ready[i].group
	}
	r.group.runs = append(r.group.runs, r)
}

// gathers reports whether a run represents a group that still waits for further tasks. It records
// the earliest end of such a wait in s.gatherEnds.
func (s *stock) gathers(r *run, now time.Time) bool {
	if r.group == nil {
		return false
	}
	until := r.group.gathersUntil(s.textsMax)
	if !until.After(now) {
		return false
	}
	if !s.gatherEnds.After(now) || until.Before(s.gatherEnds) {
		s.gatherEnds = until
	}
	return true
}

// growing reports whether the last waiting request is a group with capacity. Tasks for that group
// need no further slot.
func (s *stock) growing() bool {
	n := len(s.ready)
	return n > 0 && s.ready[n-1].group != nil && s.ready[n-1].group.fits(1, 1, s.textsMax)
}

// without removes the runs for which drop is true from the request that r represents. It returns
// the run that represents the rest, or nil.
func (r *run) without(drop func(*run) bool) *run {
	if r.group == nil {
		if drop(r) {
			return nil
		}
		return r
	}
	if r.group.runs = slices.DeleteFunc(r.group.runs, drop); len(r.group.runs) == 0 {
		return nil
	}
	return r.group.runs[0]
}
