package batch

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/open-autoglm/autoglm/actors/format/tablefile/isolated"
)

const (
	crashesMax    = 3               // processes that may end while they expand one batch
	stoppedWithin = 5 * time.Second // for the report that an expansion has stopped in order
)

// Expander is a step of a process that expands the table of a batch. A process that crashes cannot
// report that, so the journal records who began and who stopped in order.
type Expander struct {
	Process string `json:"process"`
	Step    string `json:"step"`
}

// Values of Expander.Step.
const (
	stepBegan      = "began"
	stepStopped    = "stopped"
	stepChildEnded = "child_ended" // It has stopped because its child process ended unexpectedly.
)

// endedChild stands for such a child in State.Expanders.
const endedChild = "child"

// apply returns State.Expanders after the step. A repeated step and a nil Expander change nothing.
func (e *Expander) apply(expanders []string) []string {
	if e == nil {
		return expanders
	}
	switch at := slices.Index(expanders, e.Process); {
	case at < 0 && e.Step == stepBegan:
		return append(slices.Clip(expanders), e.Process)
	case at >= 0 && e.Step == stepStopped:
		return slices.Concat(expanders[:at], expanders[at+1:])
	case at >= 0 && e.Step == stepChildEnded:
		return slices.Concat(expanders[:at], expanders[at+1:], []string{endedChild})
	}
	return expanders
}

// expand makes lines of the batch's table, unless that has ended crashesMax processes.
func (d *worker) expand(ctx context.Context, s State) error {
	crashes := len(s.Expanders)
	if slices.Contains(s.Expanders, d.process) {
		crashes--
	}
	if crashes >= crashesMax {
		return d.judged(ctx, s, func(context.Context, State) (Fact, error) {
			message := fmt.Sprintf("The process that read this table failed %d times while it did so. Check in the logs of the nodes "+
				"why it failed. If this table was the cause, split it or save it in another format, and create the batch again.", crashes)
			return Fact{Event: Rejected, Errors: []Problem{{Code: codeInput, Param: "input_file_id", Message: message}}}, nil
		})
	}
	if crashes > 0 { // A batch that only ran beside the cause of a crash must not fail with it.
		select {
		case d.suspect <- struct{}{}:
			defer func() { <-d.suspect }()
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	s, err := d.reportStep(ctx, stepBegan)
	if err == nil && s.Header.Job != nil {
		s, err = d.report(ctx, Fact{Event: Planning}, nil)
	}
	if err == nil && s.Phase == Expanding {
		err = d.judged(ctx, s, d.expansion)
	}
	if err == nil {
		return nil // The batch is in another phase, which has no Expanders.
	}
	step := stepStopped
	if errors.Is(err, isolated.ErrEnded) {
		step = stepChildEnded
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stoppedWithin)
	defer cancel()
	if _, lost := d.reportStep(ctx, step); lost != nil {
		d.Log.Debug("the end of an expansion was not recorded; another process counts it as a crash", "batch", d.ID, "err", lost)
	}
	return err
}

func (d *worker) reportStep(ctx context.Context, step string) (State, error) {
	return d.report(ctx, Fact{Event: Prioritized, Expander: &Expander{d.process, step}}, nil)
}
