package entity

import (
	"bytes"
	"encoding/binary"
	"time"

	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// NewestKey returns the key of an actor in an index that lists the newest actors first.
func NewestKey(created time.Time, id string) []byte {
	return append(binary.BigEndian.AppendUint64(make([]byte, 0, 8+len(id)), ^uint64(created.UnixMicro())), id...)
}

// ParseTimeKey splits an index key that consists of big-endian microseconds and an id. For a key
// from NewestKey, only the id is meaningful.
func ParseTimeKey(b []byte) (t time.Time, id string, ok bool) {
	if len(b) < 8 {
		return t, "", false
	}
	return time.UnixMicro(int64(binary.BigEndian.Uint64(b))), string(b[8:]), true
}

// NewestIDs returns one page of ids from an index with keys from NewestKey, and whether more
// follow. The page starts after the key last, or at the start if last is nil. The function read
// returns the rows of the index from a key on.
func NewestIDs(last []byte, limit int, read func(from []byte, limit int) ([]cluster.IndexRow, error)) (ids []string, more bool, err error) {
	if last != nil {
		last = append(bytes.Clone(last), 0) // the first key after it
	}
	rows, err := read(last, limit+1)
	if err != nil {
		return nil, false, err
	}
	if more = len(rows) > limit; more {
		rows = rows[:limit]
	}
	for _, row := range rows {
		_, id, ok := ParseTimeKey(row.Key)
		if !ok {
			return nil, false, fault.New(fault.Corrupt, "task.newest", "", "a row does not decode")
		}
		ids = append(ids, id)
	}
	return ids, more, nil
}

// BytesCounter followed by the name of a tenant names the counter of that tenant's stored bytes.
const BytesCounter = "bytes/"

// CountBytes adds n to the bytes that a tenant stores in a shard. Storage quotas read this counter.
func CountBytes(tenant string, n int64) persistence.Count {
	return persistence.Count{Name: BytesCounter + tenant, Delta: n}
}
