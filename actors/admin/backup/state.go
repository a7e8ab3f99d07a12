package backup

import (
	"slices"
	"time"

	"github.com/open-autoglm/autoglm/actors/schedule"
)

// KeepMax is the maximum of Options.Keep.
const KeepMax = 1000

const (
	// The journal forgets the oldest backups beyond these limits, and their files stay. That
	// happens only if deletions fail for a long time.
	completeMax   = KeepMax + 100
	incompleteMax = 100

	retryMin = time.Minute // after the first failure; the delay doubles
	retryMax = 30 * time.Minute
)

// Record is one backup that the cluster has begun.
type Record struct {
	Name        string    `json:"name"`
	Destination string    `json:"destination,omitempty"`
	Node        string    `json:"node,omitempty"` // that wrote it
	StartedAt   time.Time `json:"started_at,omitzero"`
	Complete    bool      `json:"complete,omitempty"`
	Abandoned   bool      `json:"abandoned,omitempty"` // it never counts, whatever files appear later
	Bytes       int64     `json:"bytes,omitempty"`
}

// Failure is why a backup, or the deletion of an old one, failed.
type Failure struct {
	At    time.Time `json:"at"`
	Node  string    `json:"node"`
	Error string    `json:"error"`
}

// State is what the entity knows.
type State struct {
	Backups  []Record  `json:"backups,omitempty"`  // oldest first
	Failure  *Failure  `json:"failure,omitempty"`  // the newest one since the last complete backup
	Failures int       `json:"failures,omitempty"` // since the last complete backup
	Trying   time.Time `json:"trying,omitzero"`    // the first attempt since the last complete backup
}

// The values of report.What.
const (
	begun     = "begun"
	completed = "completed"
	failed    = "failed"
	abandoned = "abandoned"
	deleted   = "deleted"
)

// report is a message of the driver and the event that it becomes. A repeat changes nothing.
type report struct {
	What    string   `json:"what"`
	Epoch   uint64   `json:"epoch"`
	Backup  Record   `json:"backup,omitzero"`
	Failure *Failure `json:"failure,omitempty"`
}

func (s State) apply(r report) (State, error) {
	s.Backups = slices.Clone(s.Backups)
	i := slices.IndexFunc(s.Backups, func(b Record) bool { return b.Name == r.Backup.Name })
	switch {
	case r.What == begun && i < 0:
		s.Backups = append(s.Backups, r.Backup)
		s.tried(r.Backup.StartedAt)
	case r.What == completed && i >= 0 && !s.Backups[i].Abandoned:
		s.Backups[i].Complete, s.Backups[i].Bytes = true, r.Backup.Bytes
		s.Failure, s.Failures, s.Trying = nil, 0, time.Time{}
	case r.What == failed && (s.Failure == nil || !s.Failure.At.Equal(r.Failure.At)):
		s.Failure = r.Failure
		s.Failures++
		s.tried(r.Failure.At)
	case r.What == abandoned && i >= 0 && !s.Backups[i].Complete:
		s.Backups[i].Abandoned = true
	case r.What == deleted && i >= 0:
		s.Backups = slices.Delete(s.Backups, i, i+1)
	}
	excess := map[bool]int{true: -completeMax, false: -incompleteMax}
	for _, b := range s.Backups {
		excess[b.Complete]++
	}
	s.Backups = slices.DeleteFunc(s.Backups, func(b Record) bool {
		excess[b.Complete]--
		return excess[b.Complete] >= 0
	})
	return s, nil
}

func (s *State) tried(at time.Time) {
	if s.Trying.IsZero() {
		s.Trying = at
	}
}

// at returns the complete or the incomplete backups of a destination, newest first.
func (s *State) at(destination string, complete bool) (found []Record) {
	for _, b := range slices.Backward(s.Backups) {
		if b.Destination == destination && b.Complete == complete {
			found = append(found, b)
		}
	}
	return found
}

// due returns the first planned time that has no complete backup. It is in the past while a backup
// is late. The first backup of a destination is due at once: since its first attempt, or since
// started if there was none. The zero time means that the schedule has no further time.
func (s *State) due(destination string, times *schedule.Timetable, started time.Time) time.Time {
	if complete := s.at(destination, true); len(complete) > 0 {
		return times.Next(complete[0].StartedAt)
	}
	if !s.Trying.IsZero() {
		return s.Trying
	}
	return started
}

// next returns when the next attempt may start: at due, but not soon after a failure. A failure
// from before the node started does not count, because the restart may have removed its cause.
func (s *State) next(due, started time.Time) time.Time {
	if s.Failure == nil || due.IsZero() || s.Failure.At.Before(started) {
		return due
	}
	retry := s.Failure.At.Add(min(retryMin<<min(max(s.Failures-1, 0), 10), retryMax))
	if retry.After(due) {
		return retry
	}
	return due
}

// expired returns the complete backups of a destination except the newest keep ones.
func (s *State) expired(destination string, keep int) []Record {
	complete := s.at(destination, true)
	return complete[min(max(keep, 1), len(complete)):]
}

// forgettable returns the abandoned backups of a destination that a complete one has followed.
func (s *State) forgettable(destination string) (found []Record) {
	followed := false
	for _, b := range slices.Backward(s.Backups) {
		if b.Destination != destination {
			continue
		}
		if followed = followed || b.Complete; followed && b.Abandoned {
			found = append(found, b)
		}
	}
	return found
}
