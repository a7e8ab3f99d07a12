package wire

import (
	"time"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/sink"
	"github.com/open-autoglm/autoglm/actors/task"
)

// Sink is a sink as it was created, and how far it is.
type Sink struct {
	sink.Definition

	Tenant      string        `json:"tenant" doc:"Tenant whose results are written."`
	Status      string        `json:"status" enum:"running,failing,paused" doc:"failing: the destination cannot be written; the sink retries."`
	CreatedAt   time.Time     `json:"created_at"`
	Delivered   uint64        `json:"delivered" doc:"Number of results written."`
	Batches     uint64        `json:"batches" doc:"Number of files or transactions written."`
	Newest      *time.Time    `json:"newest,omitempty" doc:"End time of the latest task that was written."`
	DeliveredAt *time.Time    `json:"delivered_at,omitempty" doc:"Time of the latest write."`
	Waiting     *time.Time    `json:"waiting,omitempty" doc:"End time of the oldest task that was not written yet. Missing if there is none."`
	Lag         float64       `json:"lag_seconds" doc:"Age of that task in seconds; 0 if all results were written."`
	Error       *task.Failure `json:"error,omitempty" doc:"Error of the latest attempt, while the sink is failing."`
	FailingAt   *time.Time    `json:"failing_since,omitempty"`
	Tries       int           `json:"tries,omitempty" doc:"Number of failed attempts since the last success."`
	Object      string        `json:"object,omitempty" doc:"Name of the latest file, without its extension."`

	LagUnknown bool `json:"lag_unknown,omitempty" doc:"The node was too busy to find the lag in time; lag_seconds is then 0."`
}

// Sinks is all sinks, by name.
type Sinks struct {
	Sinks []Sink `json:"sinks" nullable:"false"`
}

// SinkOf shows a tenant's sink. waiting is when the oldest result ended that it does not have.
func SinkOf(whose string, s *sink.State, waiting, now time.Time) Sink {
	v := Sink{Definition: *s.Def, Tenant: whose, Status: s.Phase.String(), CreatedAt: s.CreatedAt, Delivered: s.Count, Batches: s.Seq, Newest: moment(s.Newest),
		DeliveredAt: moment(s.DeliveredAt), Waiting: moment(waiting), Error: s.Error, FailingAt: moment(s.Since), Tries: s.Tries}
	if s.Error != nil {
		v.Status = "failing"
	}
	if !waiting.IsZero() {
		v.Lag = max(0, now.Sub(waiting).Seconds())
	}
	if s.Seq > 0 && s.Def.Format != "" && !broker.IsURL(s.Def.URL) {
		v.Object = s.Object(s.Seq)
	}
	return v
}
