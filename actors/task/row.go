package task

import (
	"bytes"
	"encoding/json"
	"sync"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Row format of a task's facts: a version byte, then a JSON array.
const factsVersion = 1

// rowWriters keeps writers whose buffers have at most rowBufferKept bytes.
var rowWriters = sync.Pool{New: func() any { return newRowWriter() }}

const rowBufferKept = 16 << 10

// EncodeFacts makes a journal row.
func EncodeFacts(fs []Fact) ([]byte, error) {
	w := rowWriters.Get().(*rowWriter)
	w.buf.Reset()
	w.buf.WriteByte(factsVersion)
	w.facts(fs)
	if w.err != nil {
		return nil, w.err
	}
	if w.buf.Cap() > rowBufferKept {
		return w.buf.Bytes(), nil
	}
	defer rowWriters.Put(w)
	return bytes.Clone(w.buf.Bytes()), nil
}

// DecodeFacts reads a journal row. A version it does not know is Corrupt: a newer
// program wrote it.
func DecodeFacts(b []byte) (fs []Fact, err error) {
	if len(b) == 0 || b[0] != factsVersion {
		return nil, fault.New(fault.Corrupt, "task.decode", "", "row of an unknown version").WithRemedy("use the program version that wrote it, or a newer one")
	}
	if err := json.Unmarshal(b[1:], &fs); err != nil {
		return nil, fault.New(fault.Corrupt, "task.decode", "", "%w", err)
	}
	return fs, nil
}
