package tableindex

import (
	"context"
	"slices"
	"time"
)

const memosMax = 6 // of one index

// While answers arrive, a result that took longer than cheapScan is used for staleFactor times as
// long as it took. So polling costs at most a tenth of a processor for each result.
const (
	cheapScan   = 50 * time.Millisecond
	staleFactor = 10
)

// memo is the result of a scan.
type memo struct {
	key, value any
	bytes      int64
	constant   bool   // It does not depend on answers.
	version    uint64 // of the index
	took       time.Duration
	at         time.Time
}

func (m *memo) usable(version uint64, final bool, now time.Time) bool {
	return m.constant || m.version == version || !final && m.took > cheapScan && now.Sub(m.at) < staleFactor*m.took
}

// remember returns the result for a key. compute has the turn, and also returns the size of the
// result in bytes.
func remember[T any](ctx context.Context, x *Index, key any, constant bool, compute func() (T, int, error)) (value T, err error) {
	if m := x.recall(key); m != nil {
		return m.value.(T), nil
	}
	release, err := x.takeTurn(ctx)
	if err != nil {
		return value, err
	}
	defer release()
	if m := x.recall(key); m != nil {
		return m.value.(T), nil
	}
	began := time.Now()
	value, bytes, err := compute()
	if err != nil {
		return value, err
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.memos = slices.DeleteFunc(x.memos, func(m *memo) bool { return m.key == key })
	if len(x.memos) == memosMax {
		x.memos = slices.Delete(x.memos, 0, 1)
	}
	x.memos = append(x.memos, &memo{key, value, int64(bytes), constant, x.version, time.Since(began), time.Now()})
	return value, nil
}

// recall returns a usable memo or nil, and makes it the last one to be dropped.
func (x *Index) recall(key any) *memo {
	x.mu.Lock()
	defer x.mu.Unlock()
	at := slices.IndexFunc(x.memos, func(m *memo) bool { return m.key == key })
	if at < 0 || !x.memos[at].usable(x.version, x.final, time.Now()) {
		return nil
	}
	m := x.memos[at]
	x.memos = append(slices.Delete(x.memos, at, at+1), m)
	return m
}

// memoryBytes returns the memory of the index with its memos.
func (x *Index) memoryBytes() int64 {
	x.mu.Lock()
	defer x.mu.Unlock()
	bytes := x.memory.Load()
	for _, m := range x.memos {
		bytes += m.bytes
	}
	return bytes
}
