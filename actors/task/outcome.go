package task

// Outcome ends a line of a batch as it is submitted. With neither field, the task is cancelled.
type Outcome struct {
	Answer *Answer  `json:"answer,omitempty"` // Its FinishReason says where it comes from.
	Error  *Failure `json:"error,omitempty"`
}

// Values of FinishReason in an Outcome.
const (
	FinishReused    = "reused"    // An equal question has the answer.
	FinishCorrected = "corrected" // A person wrote the answer.
	FinishSkipped   = "skipped"   // There was nothing to ask, and the answer is empty.
)

// Fact returns the event that ends the task, without its time.
func (o *Outcome) Fact() Fact {
	switch {
	case o.Answer != nil:
		return Fact{Event: Supplied, Answer: o.Answer, Kept: len(o.Answer.Text)}
	case o.Error != nil:
		return Fact{Event: Refused, Error: o.Error}
	}
	return Fact{Event: CancelAsked, Reason: "batch_cancelled"}
}

// Supplied returns the FinishReason of an answer that no engine gave, or "".
func (r *Record) Supplied() string {
	if r.Attempt > 0 || len(r.Answers) != 1 {
		return ""
	}
	switch reason := r.Answers[0].FinishReason; reason {
	case FinishReused, FinishCorrected, FinishSkipped:
		return reason
	}
	return ""
}
