package batch

import (
	"context"
	"fmt"
)

// The first run of a job keeps only probeLines open until more than probeGood cells have an answer.
// If nearly all fail instead, it pauses before it has paid for the whole table.
const (
	probeLines = 100
	probeGood  = 10
)

// probe returns how many lines of a batch may be open, and whether it should pause.
func probe(s *State, t Tally, window int) (open int, pause bool) {
	if s.Header.Job == nil || s.Header.Job.Run > 1 || s.Probed || s.inRound() && s.Round.Step == StepEmbedding {
		return window, false
	}
	n := s.probed(&t)
	good := n.Lines - n.Failed
	if p := s.Header.plan(); p != nil {
		good += p.Reused
	}
	if good > probeGood {
		return window, false
	}
	return min(window, probeLines), n.Failed >= probeLines-probeGood && !s.Paused && s.Reach < s.Total
}

// probed counts the lines that ask the same as the open ones: those of an auxiliary round, or else
// all that answer cells.
func (s *State) probed(t *Tally) LineCounts {
	if s.inRound() && s.Round.Step != StepModel {
		return t.since(s.Rounds)
	}
	return t.since(s.Auxiliary)
}

// pauseFailing pauses the batch, with the reason of its first failure.
func (d *worker) pauseFailing(ctx context.Context, s State) (State, error) {
	numbers := make([]uint64, min(s.Reach, probeLines))
	for i := range numbers {
		numbers[i] = min(s.Rounds.Lines, s.Reach-uint64(len(numbers))) + uint64(i)
	}
	records, err := d.lineRecords(ctx, d.ID, numbers)
	if err != nil {
		return s, err
	}
	n := s.probed(&s.Tally)
	reason := fmt.Sprintf("%d of the first %d questions have no answer", n.Failed, n.Lines)
	for i := range records {
		if a := answerOf(&records[i], false); a.Failure != "" && records[i].Spec.Request == nil { // An embedding has no text.
			reason += ": " + a.Failure
			break
		}
	}
	return d.report(ctx, Fact{Event: Paused, Reason: reason}, nil)
}
