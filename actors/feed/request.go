package feed

import (
	"crypto/rand"
	"encoding/json"
	"slices"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/task/result"
)

// RequestsMax is the number of unanswered requests at which a source stops reading. Its last batch may exceed it.
const RequestsMax = 1000

// Request is a message whose sender waits for a reply. It is journaled before the message is acknowledged.
type Request struct {
	ID          string `json:"id"` // unique
	To          []byte `json:"to"` // bytes, because brokers do not require UTF-8
	Correlation []byte `json:"correlation,omitempty"`

	Tenant string `json:"tenant,omitempty"`
	Task   string `json:"task,omitempty"`
	Reason string `json:"reason,omitempty"` // why there is no task
}

// NewRequest returns a request without a task.
func NewRequest(to broker.ReplyTo) Request {
	return Request{ID: rand.Text(), To: []byte(to.Topic), Correlation: []byte(to.Correlation)}
}

// Reply addresses a message to the sender of the request.
func (r *Request) Reply(m broker.Record) broker.Reply {
	return broker.Reply{To: broker.ReplyTo{Topic: string(r.To), Correlation: string(r.Correlation)}, Record: m}
}

// Refusal is the reply when there is no result. It has the form of a failed task.
func (r *Request) Refusal(why *task.Failure) broker.Reply {
	body, _ := json.Marshal(result.Result{ID: r.Task, State: task.Failed, Error: why}) // texts encode
	return r.Reply(broker.Record{ID: r.ID, Body: body, Headers: []broker.Header{
		{Name: broker.HeaderState, Value: task.Failed.String()}, {Name: broker.HeaderContentType, Value: "application/json"},
	}})
}

// without returns a copy of the requests that have none of the ids.
func without(all []Request, ids []string) []Request {
	answered := make(map[string]bool, len(ids))
	for _, id := range ids {
		answered[id] = true
	}
	return slices.DeleteFunc(slices.Clone(all), func(r Request) bool { return answered[r.ID] })
}
