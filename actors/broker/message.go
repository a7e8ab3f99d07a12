package broker

import (
	"slices"
	"strings"
)

// Message is a message as its broker delivers it.
type Message struct {
	// Position and Stamp together identify the message: they are the same at every delivery, and differ for any other message.
	Position string // in its topic, such as PARTITION-OFFSET; "": the broker cannot identify the message
	Stamp    string // differs when a position is used again, such as the id of the topic and the time of the message

	ID      string // that the publisher gave it, where messages have no key of their own
	Key     string
	Headers []Header // in their order
	Body    []byte
	ReplyTo ReplyTo // zero: the message is no request

	Redelivered bool   // the broker may have delivered it before; needed only without a Position
	Unread      string // why the content cannot be read; "": it can
	Lost        uint64 // > 0: this is only a notice that the broker deleted so many unacknowledged messages at Position. It is passed to Ack too
	Raw         any    // of the Consumer
}

// ReplyToMax bounds each field of a ReplyTo, in bytes.
const ReplyToMax = 255

// ReplyTo is where the answer to a request goes.
type ReplyTo struct {
	Topic       string
	Correlation string
}

// Header is a name with its value. A name may occur several times.
type Header struct{ Name, Value string }

// Headers of messages.
const (
	HeaderID       = "autoglm-task-id"
	HeaderKey      = "autoglm-key" // where messages have no key of their own
	HeaderPriority = "autoglm-priority"
	HeaderDeadline = "autoglm-deadline"
	HeaderTenant   = "autoglm-tenant"

	HeaderRedelivered = "autoglm-redelivered" // of a copy that replaces a redelivered message

	HeaderReplyTo     = "autoglm-reply-to" // of requests in JetStream
	HeaderCorrelation = "autoglm-correlation-id"

	HeaderReason   = "autoglm-reason" // of dead letters
	HeaderSource   = "autoglm-source"
	HeaderPosition = "autoglm-position"

	HeaderState       = "autoglm-state" // of results
	HeaderContentType = "content-type"
	HeaderResultID    = "autoglm-result-id" // Record.ID
	HeaderTruncated   = "autoglm-truncated" // the size of a body that was too large for the broker
)

// IsOwnHeader tells whether sources and sinks give a header a meaning.
func IsOwnHeader(name string) bool {
	name = strings.ToLower(name)
	return strings.HasPrefix(name, "autoglm-") || name == "traceparent" || name == "tracestate"
}

// Header returns the first value of a header, whose name may be written in any case.
func (m *Message) Header(name string) (value string, ok bool) {
	for _, h := range m.Headers {
		if strings.EqualFold(h.Name, name) {
			return h.Value, true
		}
	}
	return "", false
}

// Size is the bytes of the key, the headers and the body.
func (m *Message) Size() int { return sizeOf(m.Key, m.Headers, m.Body) }

func sizeOf(key string, headers []Header, body []byte) int {
	n := len(key) + len(body)
	for _, h := range headers {
		n += len(h.Name) + len(h.Value)
	}
	return n
}

// Refused is a message that is no task, and why.
type Refused struct {
	Message *Message
	Reason  string // one short line
}

// Notes returns the headers that are added to a dead letter.
func (r Refused) Notes(source string) []Header {
	return []Header{{HeaderReason, r.Reason}, {HeaderSource, source}, {HeaderPosition, r.Message.Position}}
}

// Headers returns all headers of a dead letter. Its notes replace older ones.
func (r Refused) Headers(source string) []Header {
	own := slices.DeleteFunc(slices.Clone(r.Message.Headers), func(h Header) bool {
		return h.Name == HeaderReason || h.Name == HeaderSource || h.Name == HeaderPosition
	})
	return append(own, r.Notes(source)...)
}
