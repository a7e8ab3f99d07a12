package collectionactor

import (
	"slices"
	"time"

	"github.com/open-autoglm/autoglm/actors/file/blob"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// State is the state of the name of a collection. It outlives a deletion.
type State struct {
	Life      string    `json:"life,omitempty"` // random; "" while the collection does not exist
	Version   uint64    `json:"version"`        // grows with each change of the files
	CreatedAt time.Time `json:"created_at,omitzero"`
	UpdatedAt time.Time `json:"updated_at,omitzero"`
	Embedding Embedding `json:"embedding,omitzero"`

	Segments []segmentInfo `json:"segments,omitempty"`
	Writes   []write       `json:"writes,omitempty"`  // begun, and neither committed nor aborted
	Garbage  []garbage     `json:"garbage,omitempty"` // blobs that the driver must delete
}

// Embedding says which model makes the vectors of a collection.
type Embedding struct {
	Model   string    `json:"model,omitempty"` // "": not chosen yet; or collection.NoEmbeddings
	Space   string    `json:"space,omitempty"` // names the vectors that belong together; "": none
	Problem string    `json:"problem,omitempty"`
	RetryAt time.Time `json:"retry_at,omitzero"` // after a problem
}

// Counts are the sums of segments.
type Counts struct {
	Files    int `json:"files,omitempty"`
	Passages int `json:"passages,omitempty"`
	Text     int `json:"text,omitempty"`     // bytes
	Embedded int `json:"embedded,omitempty"` // passages with a vector
}

type segmentInfo struct {
	blob.Ref
	Counts
	Space string `json:"space,omitempty"` // of its vectors
}

// write replaces segments.
type write struct {
	ID      string       `json:"id"`
	Version uint64       `json:"version"` // of the state for which it was planned
	Remove  []string     `json:"remove,omitempty"`
	Add     []newSegment `json:"add,omitempty"`
	Files   bool         `json:"files,omitempty"`  // It changes files, and not only vectors.
	Growth  int64        `json:"growth,omitempty"` // bytes that are reserved in the quota
	Expires time.Time    `json:"expires,omitzero"`
}

type newSegment struct {
	segmentInfo
	At string `json:"at,omitempty"` // the removed segment whose position it takes; "": the end
}

type garbage struct {
	blob.Ref
	Unfinished bool `json:"unfinished,omitempty"` // Its writer may still send chunks.
}

// event has exactly one of its first six fields.
type event struct {
	Begun     *write     `json:"begun,omitempty"`
	Committed string     `json:"committed,omitempty"` // id of a write
	Aborted   string     `json:"aborted,omitempty"`   // id of a write
	Swept     []string   `json:"swept,omitempty"`     // ids of garbage
	Embedding *Embedding `json:"embedding,omitempty"`
	Deleted   bool       `json:"deleted,omitempty"`

	At time.Time `json:"at,omitzero"` // of a commit
}

// Exists tells whether the name is a collection.
func (s State) Exists() bool { return s.Life != "" }

// Counts returns the sums of all segments, and their stored bytes.
func (s State) Counts() (sum Counts, bytes int64) {
	for _, g := range s.Segments {
		sum.Files, sum.Passages, sum.Text = sum.Files+g.Files, sum.Passages+g.Passages, sum.Text+g.Text
		if bytes += g.Bytes; !s.outdated(g) {
			sum.Embedded += g.Embedded
		}
	}
	return sum, bytes
}

// charged returns the bytes that count towards the tenant's quota.
func (s State) charged() int64 {
	_, bytes := s.Counts()
	for _, w := range s.Writes {
		bytes += w.Growth
	}
	return bytes
}

// outdated tells whether a segment has vectors of an earlier model.
func (s State) outdated(g segmentInfo) bool { return g.Embedded > 0 && g.Space != s.Embedding.Space }

// incomplete tells whether a segment lacks vectors.
func (s State) incomplete(g segmentInfo) bool {
	return s.Embedding.Space != "" && g.Embedded < g.Passages
}

// wake returns when the actor or its driver has something to do next.
func (s State) wake() (at time.Time) {
	earliest := func(t time.Time) {
		if at.IsZero() || t.Before(at) {
			at = t
		}
	}
	now := time.Unix(1, 0) // A timer in the past is due at once.
	for _, w := range s.Writes {
		earliest(w.Expires)
	}
	switch {
	case len(s.Garbage) > 0 || slices.ContainsFunc(s.Segments, s.outdated):
		earliest(now)
	case !slices.ContainsFunc(s.Segments, s.incomplete):
	case s.Embedding.RetryAt.IsZero():
		earliest(now)
	default:
		earliest(s.Embedding.RetryAt)
	}
	return at
}

func (s State) position(segment string) int {
	return slices.IndexFunc(s.Segments, func(g segmentInfo) bool { return g.ID == segment })
}

func (s State) pending(id string) int {
	return slices.IndexFunc(s.Writes, func(w write) bool { return w.ID == id })
}

// fits tells whether the collection is still as a write expects it.
func (s State) fits(w write) bool {
	return s.Version == w.Version && !slices.ContainsFunc(w.Remove, func(id string) bool { return s.position(id) < 0 })
}

// apply folds one event. It does not change the slices of s.
func (s State) apply(e event) (State, error) {
	s.Garbage = slices.Clone(s.Garbage)
	switch at := s.pending(e.Committed + e.Aborted); {
	case e.Begun != nil:
		s.Writes = append(slices.Clone(s.Writes), *e.Begun)
	case at >= 0:
		w := s.Writes[at]
		s.Writes = slices.Delete(slices.Clone(s.Writes), at, at+1)
		if e.Committed != "" {
			return s.commit(w, e.At), nil
		}
		for _, g := range w.Add {
			s.Garbage = append(s.Garbage, garbage{g.Ref, true})
		}
	case e.Swept != nil:
		s.Garbage = slices.DeleteFunc(s.Garbage, func(g garbage) bool { return slices.Contains(e.Swept, g.ID) })
	case e.Embedding != nil:
		s.Embedding = *e.Embedding
	case e.Deleted:
		for _, g := range s.Segments {
			s.Garbage = append(s.Garbage, garbage{Ref: g.Ref})
		}
		s = State{Version: s.Version + 1, Writes: s.Writes, Garbage: s.Garbage}
	default:
		return s, fault.New(fault.Corrupt, "collection.apply", "", "an event is unknown, or ends a write that has not begun")
	}
	return s, nil
}

func (s State) commit(w write, now time.Time) State {
	added := map[string][]segmentInfo{}
	for _, g := range w.Add {
		added[g.At] = append(added[g.At], g.segmentInfo)
	}
	var segments []segmentInfo
	for _, g := range s.Segments {
		if slices.Contains(w.Remove, g.ID) {
			segments, s.Garbage = append(segments, added[g.ID]...), append(s.Garbage, garbage{Ref: g.Ref})
		} else {
			segments = append(segments, g)
		}
	}
	s.Segments = append(segments, added[""]...)
	if !w.Files {
		s.Embedding.Problem, s.Embedding.RetryAt = "", time.Time{}
		return s
	}
	if s.Version, s.UpdatedAt = s.Version+1, now; !s.Exists() {
		s.Life, s.CreatedAt = w.ID, now
	}
	return s
}
