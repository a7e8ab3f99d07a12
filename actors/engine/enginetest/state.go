package enginetest

import (
	"net/http"
	"time"
)

// Condition is what an engine may be in, or what it may object to in one request.
type Condition uint8

// Conditions of a State. A profile says in Errors how its engine words most of them.
const (
	Healthy     Condition = iota // it answers
	Starting                     // it loads its model
	Restarting                   // it refuses connections; requests under way end, see State.Finish
	Overloaded                   // it has too much to do
	QuotaSpent                   // a quota is spent until State.Until
	NoCredit                     // its account is empty
	KeyExpired                   // it refuses the API key
	Failing                      // it answers probes and fails requests
	Filtered                     // its content filter ends each answer
	Thinking                     // its model spends all tokens on thoughts
	Interrupted                  // it ends each answer in its middle, with State.Finish

	// Refusals of one request. As a State they refuse every request.
	NotFound      // no such path
	NoModel       // no such model
	NoHeader      // a header of Profile.Header is missing
	BadParameter  // a parameter of Profile.Refuses
	NoImages      // an image for a model without vision
	TooLong       // the prompt does not fit into the context
	MaxTokens     // max_tokens alone does not fit into the context
	NoEmbeddings  // it does not serve embeddings
	BatchTooSmall // an embedding's input is over Embeddings.InputMax
	numConditions
)

var conditionNames = [numConditions]string{"healthy", "starting", "restarting", "overloaded", "quota spent", "no credit", "key expired", "failing", "filtered", "thinking",
	"interrupted", "not found", "no model", "no header", "bad parameter", "no images", "too long", "max tokens", "no embeddings", "batch too small"}

// String returns the name, in plain words.
func (c Condition) String() string { return conditionNames[c] }

// State is how an engine behaves from now on. The zero State is a healthy engine.
type State struct {
	Is         Condition
	Until      time.Time     // the engine is healthy from then on; zero: until the next Set
	Status     int           // in place of the profile's HTTP status
	Code       string        // an error of Profile.Codes in place of the condition's own: "1310"
	RetryAfter time.Duration // sent as Retry-After in whole seconds; 0 sends none
	Finish     string        // finish_reason of Filtered, Interrupted, and of what Restarting ends; of Restarting "" breaks the connection
}

// statuses are for conditions that a profile does not word.
var statuses = [numConditions]int{
	Starting: http.StatusServiceUnavailable, Overloaded: http.StatusTooManyRequests, QuotaSpent: http.StatusTooManyRequests, NoCredit: http.StatusPaymentRequired,
	KeyExpired: http.StatusUnauthorized, Failing: http.StatusInternalServerError, NotFound: http.StatusNotFound, NoModel: http.StatusNotFound, NoHeader: http.StatusForbidden,
	BadParameter: http.StatusBadRequest, NoImages: http.StatusBadRequest, TooLong: http.StatusBadRequest, MaxTokens: http.StatusBadRequest,
	NoEmbeddings: http.StatusNotFound, BatchTooSmall: http.StatusBadRequest,
}
