package settings

import (
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Limits of what is stored.
const (
	RevisionsMax = 100       // for the history and for Revert
	historyBytes = 1 << 20   // keys and values of all revisions; the newest one is always kept
	valuesBytes  = 128 << 10 // keys and values of one revision
	noteMax      = 500       // bytes
)

// Revision is one change: the complete set of values that are in force after it.
type Revision struct {
	Number  uint64            `json:"number"` // 1 for the first one
	At      time.Time         `json:"at"`
	By      string            `json:"by,omitempty"`      // id of the API key
	Note    string            `json:"note,omitempty"`    // of whoever made it
	Source  string            `json:"source,omitempty"`  // "": the cluster's own
	Version string            `json:"version,omitempty"` // in terms of Source
	Values  map[string]string `json:"values,omitempty"`  // never changed
	Changed []string          `json:"changed,omitempty"` // keys whose values differ from those of the revision before, sorted
}

// Same tells whether two revisions are one. A cluster that was restored from a backup may have another one with the same number.
func (r *Revision) Same(o *Revision) bool { return r.Number == o.Number && r.At.Equal(o.At) }

func (r *Revision) bytes() (n int) {
	for k, v := range r.Values {
		n += len(k) + len(v)
	}
	return n
}

// EventID is the id of the event that tells of the revision, the same at every try.
func (r *Revision) EventID() string {
	sum := sha256.Sum256([]byte("settings\x00" + strconv.FormatUint(r.Number, 10) + "\x00" + strconv.FormatInt(r.At.UnixNano(), 10)))
	return "evt_" + hex.EncodeToString(sum[:16])
}

// Hook is a webhook that was not delivered yet.
type Hook struct {
	Revision uint64    `json:"revision"`
	URL      string    `json:"url"`
	Tries    int       `json:"tries,omitempty"`
	Next     time.Time `json:"next"`
}

func (h *Hook) is(revision uint64, url string) bool { return h.Revision == revision && h.URL == url }

// State is what the journal adds up to.
type State struct {
	Revisions []Revision `json:"revisions,omitempty"` // oldest first; the last one is in force
	Hooks     []Hook     `json:"hooks,omitempty"`     // of these revisions only
}

// Current returns the revision that is in force; the zero one, with number 0, if there was no change yet.
func (s *State) Current() (r Revision) {
	if n := len(s.Revisions); n > 0 {
		r = s.Revisions[n-1]
	}
	return r
}

// Find returns a revision that is still stored. Revision 0 has no values.
func (s *State) Find(number uint64) (Revision, error) {
	i := slices.IndexFunc(s.Revisions, func(r Revision) bool { return r.Number == number })
	switch {
	case number == 0:
		return Revision{}, nil
	case i < 0 && number > s.Current().Number:
		return Revision{}, fault.New(fault.NotFound, "settings.find", strconv.FormatUint(number, 10), "there is no such revision; the newest one is %d", s.Current().Number)
	case i < 0:
		return Revision{}, fault.New(fault.NotFound, "settings.find", strconv.FormatUint(number, 10), "this revision is no longer stored; the oldest one is %d", s.Revisions[0].Number).
			WithRemedy("run autoglm config history for a list of revisions")
	}
	return s.Revisions[i], nil
}

// due returns when the next webhook is due; zero: never.
func (s State) due() (at time.Time) {
	for _, h := range s.Hooks {
		if at.IsZero() || h.Next.Before(at) {
			at = h.Next
		}
	}
	return at
}

// What an event says.
const (
	changed = "changed"
	told    = "told"
)

type event struct {
	What     string    `json:"what"`
	Revision *Revision `json:"revision,omitempty"` // changed
	URLs     []string  `json:"urls,omitempty"`     // changed: who is to hear of it
	Hook     *Hook     `json:"hook,omitempty"`     // told: after the try; Next is zero for one that is over
}

func (s State) apply(e event) (State, error) {
	switch {
	case e.What == changed && e.Revision != nil && e.Revision.Number == s.Current().Number+1:
		s.Revisions = kept(append(slices.Clip(s.Revisions), *e.Revision))
		s.Hooks = slices.DeleteFunc(slices.Clone(s.Hooks), func(h Hook) bool { return h.Revision < s.Revisions[0].Number })
		for _, u := range e.URLs {
			s.Hooks = append(s.Hooks, Hook{Revision: e.Revision.Number, URL: u, Next: e.Revision.At})
		}
	case e.What == told && e.Hook != nil:
		s.Hooks = slices.Clone(s.Hooks)
		i := slices.IndexFunc(s.Hooks, func(h Hook) bool { return h.is(e.Hook.Revision, e.Hook.URL) })
		switch {
		case i < 0:
		case e.Hook.Next.IsZero():
			s.Hooks = slices.Delete(s.Hooks, i, i+1)
		default:
			s.Hooks[i] = *e.Hook
		}
	default:
		return s, fault.New(fault.Corrupt, "settings.apply", "", "%q cannot happen after revision %d", e.What, s.Current().Number)
	}
	return s, nil
}

// kept leaves out the oldest revisions that there is no room for.
func kept(all []Revision) []Revision {
	first, room := len(all)-1, historyBytes-all[len(all)-1].bytes()
	for first > 0 && len(all)-first < RevisionsMax {
		if room -= all[first-1].bytes(); room < 0 {
			break
		}
		first--
	}
	return all[first:]
}

// changedKeys returns the keys whose values differ, sorted.
func changedKeys(before, after map[string]string) (keys []string) {
	for k, v := range after {
		if old, had := before[k]; !had || old != v {
			keys = append(keys, k)
		}
	}
	for k := range before {
		if _, has := after[k]; !has {
			keys = append(keys, k)
		}
	}
	slices.Sort(keys)
	return keys
}

// Edit is a change to the values that are in force.
type Edit struct {
	Set    map[string]string
	Unset  []string // back to the nodes' own configuration
	Note   string
	By     string
	Before *uint64 // the revision that the edit is for; nil: whichever is in force
}

// values returns the complete set after the edit.
func (e *Edit) values(before map[string]string) map[string]string {
	after := maps.Clone(before)
	if after == nil {
		after = map[string]string{}
	}
	for _, k := range e.Unset {
		delete(after, k)
	}
	maps.Copy(after, e.Set)
	return after
}
