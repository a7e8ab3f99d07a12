package engine

import (
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// finish is what a finish_reason says about an answer. Engines and gateways have more words for it than OpenAI.
type finish uint8

const (
	finishDone   finish = iota // by the model; also a word that is not known, or none
	finishCut                  // by the token limit, or by the end of the context
	finishHeld                 // by a content filter
	finishBroken               // by the engine, a gateway or the network: what there is of the answer is a part
)

var brokenReasons = []string{"abort", "aborted", "error", "network_error", "cancelled", "canceled", "timeout", "internal_error",
	"server_error", "insufficient_system_resource", "rate_limit_exceeded", "vector_store_timeout"}

func finishOf(reason string) finish {
	switch incomplete := task.IncompleteOf(reason); {
	case incomplete == task.CutOff:
		return finishCut
	case incomplete == task.Filtered:
		return finishHeld
	case slices.Contains(brokenReasons, strings.ToLower(reason)):
		return finishBroken
	}
	return finishDone
}

// brokenAnswers is how often that may happen at one step before it costs the task a try each time: the task itself may be what breaks the engine.
const brokenAnswers = 10

// brokenOff is the error of an answer that is only a part. It is no task's fault, so it costs none a try.
func brokenOff(name, reason string) error {
	return &task.Refusing{Always: true, Most: brokenAnswers, Err: fault.New(fault.Unavailable, "infer.http", name, "the engine ended its answer with an error: %s", Shorten(reason))}
}
