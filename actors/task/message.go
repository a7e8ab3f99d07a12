package task

import "time"

// Messages to a task, beside Claim of package taskactor. Each is harmless when it comes twice.
type (
	// Submit creates the task. The answer is Accepted.
	Submit struct {
		Spec  *Spec  `json:"spec"`
		Model string `json:"model"`           // the queue; Spec.Model, or the node's default
		Trace string `json:"trace,omitempty"` // W3C traceparent of the request
		Line  *Line  `json:"line,omitempty"`

		TraceState string `json:"trace_state,omitempty"` // W3C tracestate beside Trace
		Baggage    string `json:"baggage,omitempty"`     // W3C baggage of the request

		Outcome *Outcome `json:"outcome,omitempty"` // of a line that no engine is asked about
		Parent  *Parent  `json:"parent,omitempty"`  // of a subtask
	}
	// Done is the answer of an attempt.
	Done struct {
		Attempt uint32 `json:"attempt"`
		Epoch   uint64 `json:"epoch"` // of the owner under which it was claimed, as journaled
		Answer  Answer `json:"answer"`
	}
	// Lost is the end of an attempt without an answer. Err's Kind decides what follows.
	Lost struct {
		Attempt    uint32
		Epoch      uint64
		Err        error
		RetryAfter time.Duration // as the engine asked; 0: no wish
		Dropped    bool          // the worker or its lease is gone, rather than an error answered
	}
	// Return hands an attempt back that was never sent to its engine, that its node does not have, or that ran where a process stopped in order.
	Return struct {
		Attempt uint32 `json:"attempt"`
		Epoch   uint64 `json:"epoch"`
		Reason  string `json:"reason"`
		Free    bool   `json:"free,omitempty"` // nothing went wrong: it may happen as often as it likes
	}
	// Renew asks for a whole new lease for an attempt whose engine makes progress. The answer is
	// Renewed, or Dropped if the attempt has ended.
	Renew struct {
		Attempt uint32 `json:"attempt"`
		Epoch   uint64 `json:"epoch"`
	}
	// Cancel ends a task that is not final. The answer is the Record; a final task
	// refuses with a Conflict.
	Cancel struct {
		Reason string `json:"reason,omitempty"`
	}
	// TriedAgain tells a failed task as which other one it was tried again. The answer is the Record.
	TriedAgain struct {
		As string `json:"as"`
	}
	// Called is how a try to call back ended. Err nil: acknowledged.
	Called struct {
		Try    int
		Err    error
		Wait   time.Duration // until the next try
		GiveUp bool
	}
	// Forget deletes a final task with all that it left: what an operator's retention, or a client, asks for. The answer is Forgotten; one that may not be
	// deleted yet refuses with a Conflict, one that is not there with NotFound. Its id is as if it had never been used.
	Forget struct {
		Ended time.Time `json:"ended,omitzero"`  // only the task that ended then: its id may be of another one by now; zero: any
		Batch string    `json:"batch,omitempty"` // by the batch, by its whole id, whose line it is: others leave lines alone

		ByParent   bool `json:"by_parent,omitempty"`   // The sender may delete a subtask.
		NoSubtasks bool `json:"no_subtasks,omitempty"` // The sender has deleted all subtasks.
	}
)

// Dropped answers a Done or Lost that came too late to count.
type Dropped struct{}

// Renewed answers Renew.
type Renewed struct {
	Lease time.Duration `json:"lease"` // from the arrival of Renew on
}

// Accepted answers Submit.
type Accepted struct {
	Version uint64 `json:"version"`
	State   State  `json:"state"`
	Existed bool   `json:"existed,omitempty"`
}

// Forgotten answers Forget.
type Forgotten struct{}
