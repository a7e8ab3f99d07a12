package file

import (
	"context"
	"errors"
	"io"

	"github.com/open-autoglm/autoglm/actors/file/blob"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Bytes that come are reserved in the quota of their tenant before they are stored: the actor that they are for has journaled how many, and counts them
// until it is whole, or ends. So whatever crashes, its timer releases them.
const (
	aheadMin = 1 << 20  // bytes that are reserved at once, beyond those that are there: a commit for each chunk would be dear
	aheadMax = 64 << 20 // but no more than an eighth of what is there
)

// reservation is what is reserved for one file or part. It is for one goroutine.
type reservation struct {
	l    *Library
	id   string                                       // whose tenant is charged
	say  func(ctx context.Context, bytes int64) error // journals that so many are reserved; also 0, for the first byte
	held int64
	said bool
	full bool  // the quota has no room for more ahead
	why  error // there was no room
}

// need reserves room for so many bytes in all; last: no more follow.
func (r *reservation) need(ctx context.Context, total int64, last bool) error {
	if !r.l.reserves() {
		total = 0
	}
	if r.said && total <= r.held {
		return nil
	}
	if total > 0 && !last && !r.full {
		ahead := min(max(total/8, aheadMin), aheadMax)
		err := r.take(ctx, total+ahead)
		if !refused(err) {
			return err
		}
		r.full = true
	}
	err := r.take(ctx, total)
	if fault.KindOf(err) != fault.Overloaded {
		return err
	}
	if settled, never := r.l.admitted(ctx, r.id, total); fault.KindOf(never) == fault.TooLarge {
		return never // there is no room, and there will not be
	} else if never == nil {
		settled(false)
	}
	return err
}

// take reserves so many in all.
func (r *reservation) take(ctx context.Context, total int64) error {
	settled := func(bool) {}
	if total > r.held {
		var err error
		if settled, err = r.l.admitted(ctx, r.id, total-r.held); err != nil {
			return err
		}
	}
	err := r.say(ctx, total)
	settled(err == nil)
	if err == nil {
		r.held, r.said = max(r.held, total), true
	}
	return err
}

// or returns why there was no room, as it was said, in place of what became of that on its way.
func (r *reservation) or(err error) error {
	if err != nil && r.why != nil {
		return r.why
	}
	return err
}

// refused tells whether a quota has no room.
func refused(err error) bool {
	k := fault.KindOf(err)
	return k == fault.Overloaded || k == fault.TooLarge
}

// reserves tells whether all nodes know what is reserved.
func (l *Library) reserves() bool { return l.all == nil || l.all() }

// reserved gives the bytes of a reader on, a chunk at a time, once there is room for them.
type reserved struct {
	ctx   context.Context
	from  io.Reader
	room  *reservation
	chunk []byte
	left  []byte // of chunk
	read  int64
	end   error
}

func (l *Library) reserved(ctx context.Context, from io.Reader, room *reservation) io.Reader {
	return &reserved{ctx: ctx, from: from, room: room, chunk: make([]byte, blob.ChunkBytes)}
}

func (r *reserved) Read(b []byte) (int, error) {
	if len(r.left) == 0 && r.end == nil {
		n := 0
		for n < len(r.chunk) && r.end == nil {
			var got int
			got, r.end = r.from.Read(r.chunk[n:])
			n += got
		}
		r.read += int64(n)
		if r.end == nil || errors.Is(r.end, io.EOF) {
			if err := r.room.need(r.ctx, r.read, errors.Is(r.end, io.EOF)); err != nil {
				r.end, r.room.why = err, err
				return 0, err
			}
		}
		r.left = r.chunk[:n]
	}
	n := copy(b, r.left)
	if r.left = r.left[n:]; len(r.left) > 0 {
		return n, nil
	}
	return n, r.end
}
