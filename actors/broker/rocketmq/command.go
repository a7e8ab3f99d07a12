package rocketmq

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
)

// Codes of requests.
const (
	ReqSend           = 10
	ReqPull           = 11
	ReqOffset         = 14
	ReqCommit         = 15
	ReqMaxOffset      = 30
	ReqMinOffset      = 31
	ReqHeartbeat      = 34
	ReqMembers        = 38
	ReqMembersChanged = 40 // from the broker
	ReqRoute          = 105
	ReqSendBatch      = 320
)

// Codes of responses.
const (
	Success        = 0
	SystemError    = 1
	NotSupported   = 3
	FlushTimeout   = 10
	NoReplica      = 11
	ReplicaTimeout = 12
	MessageIllegal = 13
	NoPermission   = 16
	NoTopic        = 17
	NoNewMessage   = 19
	PullAgain      = 20
	OffsetMoved    = 21
	NoOffset       = 22
	NoGroup        = 26
)

// Bits of Command.Flag.
const (
	FlagResponse = 1
	FlagOneWay   = 2
)

// Values of Command.Version.
const (
	Version4 = 317 // what the Go client of RocketMQ sends
	Version5 = 413 // release 5.0.0
)

// frameMax bounds a frame in bytes. The default limit of a server is 16 MiB.
const frameMax = 64 << 20

// ErrProtocol is the error for bytes that do not follow the protocol.
var ErrProtocol = errors.New("the data does not follow the remoting protocol of RocketMQ")

// Fields are the named values of a Command.
type Fields map[string]string

// Command is a request or a response.
type Command struct {
	Code     int    `json:"code"`
	Language string `json:"language"`
	Version  int    `json:"version"`
	Opaque   int32  `json:"opaque"` // a response has the value of its request
	Flag     int    `json:"flag"`
	Remark   string `json:"remark,omitempty"`
	Fields   Fields `json:"extFields,omitempty"`
	Body     []byte `json:"-"`
}

// Error is a response that reports a failure.
type Error struct {
	Code   int
	Remark string
}

// meanings explain the responses that have no remark.
var meanings = map[int]string{
	FlushTimeout:   "the broker did not write the message to its disk in time",
	NoReplica:      "the master has stored the message, but its replica is not available",
	ReplicaTimeout: "the master has stored the message, but its replica did not confirm it in time",
}

func (e *Error) Error() string {
	return fmt.Sprintf("RocketMQ error %d: %.300s", e.Code, cmp.Or(e.Remark, meanings[e.Code]))
}

// IsUnreplicated reports whether err says that a message is stored, but only on the master.
func IsUnreplicated(err error) bool { return HasCode(err, NoReplica) || HasCode(err, ReplicaTimeout) }

// HasCode tells whether err is a response with this code.
func HasCode(err error, code int) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Code == code
}

// ReadCommand reads one frame: its length, the format and length of the header, the header, and the body.
func ReadCommand(r io.Reader) (*Command, error) {
	var prefix [8]byte
	if _, err := io.ReadFull(r, prefix[:]); err != nil {
		return nil, err
	}
	size := int64(binary.BigEndian.Uint32(prefix[:])) - 4
	format, headerSize := prefix[4], int64(binary.BigEndian.Uint32(prefix[4:])&0xffffff)
	if size > frameMax || headerSize > size || format > 1 {
		return nil, ErrProtocol
	}
	frame := make([]byte, size)
	if _, err := io.ReadFull(r, frame); err != nil {
		return nil, err
	}
	c := &Command{Body: frame[headerSize:]}
	if format == 1 {
		return c, c.decodeBinary(frame[:headerSize])
	}
	if json.Unmarshal(frame[:headerSize], c) != nil {
		return nil, ErrProtocol
	}
	return c, nil
}

// decodeBinary reads the header of a server with rocketmq.serialize.type=ROCKETMQ.
func (c *Command) decodeBinary(header []byte) error {
	d := decoder{rest: header}
	c.Code = int(d.number(2))
	d.take(1) // language
	c.Version, c.Opaque, c.Flag = int(d.number(2)), int32(d.number(4)), int(d.number(4))
	c.Remark, c.Fields = string(d.sized(4)), Fields{}
	fields := decoder{rest: d.sized(4)}
	for len(fields.rest) > 0 {
		name := string(fields.sized(2))
		c.Fields[name] = string(fields.sized(4))
	}
	return errors.Join(d.err, fields.err)
}

// Write writes the command as one frame with a JSON header.
func (c *Command) Write(w io.Writer) error {
	header, err := json.Marshal(c)
	if err != nil {
		return err
	}
	prefix := binary.BigEndian.AppendUint32(nil, uint32(4+len(header)+len(c.Body)))
	prefix = binary.BigEndian.AppendUint32(prefix, uint32(len(header)))
	_, err = w.Write(slices.Concat(prefix, header, c.Body))
	return err
}

// Signature returns what the ACL of a server expects in the field Signature.
func (c *Command) Signature(secret string) string {
	mac := hmac.New(sha1.New, []byte(secret))
	for _, name := range slices.Sorted(maps.Keys(c.Fields)) {
		if name != "Signature" {
			mac.Write([]byte(c.Fields[name]))
		}
	}
	mac.Write(c.Body)
	return base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

// Number returns a field that must be an integer.
func (c *Command) Number(name string) (int64, error) {
	n, err := strconv.ParseInt(c.Fields[name], 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%w: the field %s is not a number", ErrProtocol, name)
	}
	return n, nil
}

// decoder reads big-endian data. After the first error, it returns zero values.
type decoder struct {
	rest []byte
	err  error
}

func (d *decoder) take(n int64) []byte {
	if n < 0 || n > int64(len(d.rest)) {
		d.rest, d.err = nil, ErrProtocol
		return nil
	}
	b := d.rest[:n:n]
	d.rest = d.rest[n:]
	return b
}

func (d *decoder) number(width int64) (n int64) {
	for _, b := range d.take(width) {
		n = n<<8 | int64(b)
	}
	return n
}

// sized reads a length of this width, and then as many bytes.
func (d *decoder) sized(width int64) []byte { return d.take(d.number(width)) }
