package broker

import (
	"context"
	"time"
)

const (
	// FetchWait is how long a Fetch waits for the first message.
	FetchWait = time.Second
	// HoldEvery is the longest pause between two tries to submit messages, each of which is followed by Hold.
	HoldEvery = 10 * time.Second
)

// Consumer reads a topic for a consumer group. It is for one goroutine at a time. After an error it is closed, and another one is opened.
// Each method returns when its context ends.
type Consumer interface {
	// Fetch returns up to n messages. It is called only when all messages of the previous call are acknowledged.
	Fetch(ctx context.Context, n int) ([]Message, error)
	// Ack acknowledges any subset of the fetched messages, in any order. The others are delivered again after Close or a crash.
	Ack(ctx context.Context, done []Message) error
	// DeadLetter copies messages durably to another topic, with Refused.Headers. A copy that is too large for the broker is
	// truncated and has HeaderTruncated.
	DeadLetter(ctx context.Context, topic, source string, all []Refused) error
	// Hold tells the broker that the fetched messages are still in progress.
	Hold(ctx context.Context) error
	// Behind returns the number of messages that are not acknowledged, -1 if the broker does not know.
	Behind(ctx context.Context) (int64, error)
	Close() error
}

// Replier is a Consumer whose messages can be requests.
type Replier interface {
	// Reply sends answers. An answer whose receiver does not exist is dropped. One other goroutine may call it while the Consumer is used.
	// After a *TooLargeError it can be called again.
	Reply(ctx context.Context, all []Reply) error
}

// Reply is the answer to a request.
type Reply struct {
	To ReplyTo
	Record
}

// Volatile is a Consumer whose broker does not deliver messages again.
type Volatile interface {
	// Unacknowledged returns the number of messages that Close would lose, as far as it is known.
	Unacknowledged() uint64
}

// DeliveryLimited is a Consumer whose broker may drop a message that was delivered too often.
type DeliveryLimited interface {
	// Protect resets the delivery count of messages that approach the limit. It returns an error
	// while the consumer has messages for which that failed. The caller then avoids Close, because
	// Close uses up one more delivery. The Consumer stays usable, also after DeadLetter has failed.
	Protect(ctx context.Context) error
}
