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
	p := s.Header.plan()
	if p == nil || s.Header.Job.Run > 1 || s.Probed || p.Reused+t.Completed-t.Incomplete > probeGood {
		return window, false
	}
	failed := t.Failed + t.Incomplete
	return min(window, probeLines), failed >= probeLines-probeGood && !s.Paused && s.Reach < s.Total
}

// pauseFailing pauses the batch, with the reason of its first failure.
func (d *worker) pauseFailing(ctx context.Context, s State) (State, error) {
	numbers := make([]uint64, min(s.Reach, probeLines))
	for i := range numbers {
		numbers[i] = uint64(i)
	}
	records, err := d.lineRecords(ctx, d.ID, numbers)
	if err != nil {
		return s, err
	}
	reason := fmt.Sprintf("%d of the first %d questions have no answer", s.Failed+s.Incomplete, s.Ended())
	for i := range records {
		if a := answerOf(&records[i], false); a.Failure != "" {
			reason += ": " + a.Failure
			break
		}
	}
	return d.report(ctx, Fact{Event: Paused, Reason: reason}, nil)
}
