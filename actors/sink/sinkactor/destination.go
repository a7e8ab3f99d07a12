package sinkactor

import (
	"context"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/task/result/flat"
)

// Item is a result as destinations take it.
type Item struct {
	Row  flat.Row
	JSON []byte // a line as GET /v1/results has it; only for the format jsonl

	Message *broker.Record // for a broker, instead of the other fields
}

// Destination takes batches. A repeat of a batch, also of one that was written in part, changes nothing that a reader sees. An error leaves
// it unusable: it is closed and opened anew.
type Destination interface {
	Write(ctx context.Context, object string, batch []Item) error
	Close() error
}
