package batch

import "github.com/open-autoglm/autoglm/persistence/fault"

// Steps of a Round. Only the lines of StepModel answer cells; the others are auxiliary.
const (
	StepEmbedding  = "embedding"
	StepFirstModel = "first_model"
	StepModel      = "model"
	StepPairs      = "pairs"
)

// Round is a set of lines that a job runs before it has a plan. Their numbers continue those of the
// earlier rounds, so they are paused, cancelled, budgeted, counted and deleted like all lines.
type Round struct {
	Number int    `json:"number"` // from 1
	Step   string `json:"step"`
	Column string `json:"column"`

	// A large step is split into several rounds. These are its lines in earlier and later ones.
	Before uint64 `json:"before,omitempty"`
	After  uint64 `json:"after,omitempty"`
}

// LineCounts counts ended lines. Failed includes the incomplete answers.
type LineCounts struct {
	Lines  uint64 `json:"lines,omitempty"`
	Failed uint64 `json:"failed,omitempty"`
}

// since counts the lines that have ended, without those of base.
func (t *Tally) since(base LineCounts) LineCounts {
	return LineCounts{t.Ended() - base.Lines, t.Failed + t.Incomplete - base.Failed}
}

// RoundProgress is what clients see of the rounds of a job.
type RoundProgress struct {
	Number int    `json:"number" doc:"From 1."`
	Step   string `json:"step" enum:"embedding,first_model,model,pairs" doc:"What the lines of the round ask for."`
	Column string `json:"column" doc:"The column that the round works for."`
	Lines  uint64 `json:"lines" doc:"Requests of this step. One request embeds up to 64 texts."`
	Ended  uint64 `json:"ended"`
}

// RoundProgress describes the newest round of a job that has no plan yet, or returns nil.
func (s *State) RoundProgress() *RoundProgress {
	r := s.Round
	if r == nil || s.Header.plan() != nil {
		return nil
	}
	return &RoundProgress{r.Number, r.Step, r.Column, r.Before + s.Total - s.RoundStart + r.After, r.Before + s.Ended() - s.RoundStart}
}

// Status is Phase.Status, except that a job remains in progress between its rounds.
func (s *State) Status() string {
	if s.Round != nil && (s.Phase == Expanding || s.Phase == Validating) {
		return InProgress.Status()
	}
	return s.Phase.Status()
}

// inRound reports whether the open lines are those of a round.
func (s *State) inRound() bool { return s.Round != nil && s.Header.plan() == nil }

// nextRound returns the number of the round that can begin.
func (s *State) nextRound() int {
	if s.Round == nil {
		return 1
	}
	return s.Round.Number + 1
}

// fitsRound reports false for the late repetition of a report about an earlier round.
func (s *State) fitsRound(f Fact) bool {
	switch f.Event {
	case RoundBegan:
		return f.Header != nil && f.Round != nil && f.Round.Number == s.nextRound() && f.Total > s.Total
	case RoundEnded:
		return s.Ended() == s.Total && s.inRound()
	}
	return true
}

// applyRound applies RoundBegan or RoundEnded.
func (s *State) applyRound(f Fact) error {
	if !s.fitsRound(f) {
		return fault.New(fault.Corrupt, "bulk.apply", "", "%v does not fit after %d of %d lines", f.Event, s.Ended(), s.Total)
	}
	if f.Event == RoundBegan {
		s.Header, s.Round, s.RoundStart, s.Total = f.Header, f.Round, s.Total, f.Total
		return nil
	}
	if own := s.since(s.Rounds); s.Round.Step != StepModel {
		s.Auxiliary = LineCounts{s.Auxiliary.Lines + own.Lines, s.Auxiliary.Failed + own.Failed}
	}
	s.Rounds = s.since(LineCounts{})
	s.Line, s.Offset, s.Expansions = s.Total, 0, s.Expansions+1 // The next lines are in another file.
	return nil
}
