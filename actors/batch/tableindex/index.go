package tableindex

import (
	"context"
	"iter"
	"sync"
	"sync/atomic"
	"time"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Limits of one index.
const (
	indexDiskMax   = 2 << 30 // An offset must fit into 32 bits.
	indexMemoryMax = 128 << 20
)

// Index is the copy of one table. Its builder adds the rows; after that only answers are added.
// It is safe for many goroutines.
type Index struct {
	cache *Cache
	spool *spool

	disk, memory atomic.Int64 // bytes, without those of memos
	checked      int64        // disk when the limits of the cache were last checked

	// The builder, and after it whoever has the turn, owns these fields.
	turn   chan struct{}
	lines  []line
	record []byte

	built chan struct{} // is closed when the builder has returned
	err   error         // of the builder; valid after built

	mu      sync.Mutex
	offsets []uint32 // of the rows
	head    any
	version uint64 // counts the added answers
	final   bool   // No more answers come.
	memos   []*memo
}

// line is an answer that comes after its rows.
type line struct {
	offset uint32 // of its values
	slot   uint16 // of a row that has it
	status byte
	wanted bool // A row has it, and it has no answer yet.
}

const lineBytes = 8

// SetHead stores what the builder knows about the table, such as its columns.
func (x *Index) SetHead(head any) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.head = head
}

// Head returns the newest value of SetHead.
func (x *Index) Head() any {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.head
}

// Add adds a row. Only the builder calls it.
func (x *Index) Add(r *Row) error {
	for i := range r.Slots {
		n := r.Slots[i].Line
		if grow := n + 1 - int64(len(x.lines)); grow > 0 {
			if x.memory.Add(grow*lineBytes) > indexMemoryMax {
				return errTooLarge
			}
			x.lines = append(x.lines, make([]line, grow)...)
		}
		if n >= 0 {
			x.lines[n] = line{slot: uint16(i), wanted: true}
		}
	}
	x.record = r.encode(x.record[:0])
	x.memory.Add(4)
	offset, err := x.store()
	if err != nil {
		return err
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.offsets = append(x.offsets, offset)
	return nil
}

var errTooLarge = fault.New(fault.TooLarge, "table.index", "", "the table is too large to be browsed, sorted, filtered or counted").
	WithRemedy("download it, or split it into tables with less than %d GiB of text", indexDiskMax>>30)

// store appends x.record to the spool, within the limits.
func (x *Index) store() (uint32, error) {
	disk := x.disk.Add(int64(4 + len(x.record)))
	if disk > indexDiskMax || x.memory.Load() > indexMemoryMax {
		return 0, errTooLarge
	}
	if disk-x.checked >= bufferBytes {
		x.checked = disk
		if err := x.cache.makeRoom(); err != nil {
			return 0, err
		}
	}
	offset, err := x.spool.append(x.record)
	return uint32(offset), err
}

// Wait returns when all rows are there, or the error of the builder.
func (x *Index) Wait(ctx context.Context) error {
	select {
	case <-x.built:
		return x.err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Start returns the rows so far, once there are more than wanted. It waits for the rest of the
// table until the builder ends or patience is over.
func (x *Index) Start(ctx context.Context, wanted uint64, patience time.Duration) (v View, complete bool, err error) {
	const lookEvery = 10 * time.Millisecond
	for ; ; patience = lookEvery {
		select {
		case <-x.built:
			return x.all(), true, x.err
		case <-ctx.Done():
			return nil, false, context.Cause(ctx)
		case <-time.After(patience):
		}
		if v = x.all(); uint64(len(v)) > wanted {
			return v, false, nil
		}
	}
}

// Len returns the number of rows so far.
func (x *Index) Len() int { return len(x.all()) }

func (x *Index) all() View {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.offsets
}

// Rows calls f with each row of a view. Slots with a line are pending, even if it has an answer.
func (x *Index) Rows(v View, f func(*Row) error) error {
	in := x.spool.reader()
	for _, offset := range v {
		r := new(Row)
		if r.decode(in.record(offset)); in.err != nil {
			return in.err
		}
		if err := f(r); err != nil {
			return err
		}
	}
	return nil
}

// takeTurn waits for the builder and for other updates and scans.
func (x *Index) takeTurn(ctx context.Context) (release func(), err error) {
	if err := x.Wait(ctx); err != nil {
		return nil, err
	}
	return acquire(ctx, x.turn)
}

func acquire(ctx context.Context, places chan struct{}) (release func(), err error) {
	select {
	case places <- struct{}{}:
		return func() { <-places }, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// Update lets f add answers. final says that no more follow after these; later calls do nothing.
func (x *Index) Update(ctx context.Context, final bool, f func(Updater) error) error {
	x.mu.Lock()
	done := x.final
	x.mu.Unlock()
	if done {
		return nil
	}
	release, err := x.takeTurn(ctx)
	if err != nil {
		return err
	}
	defer release()
	err = f(Updater{x})
	x.mu.Lock()
	defer x.mu.Unlock()
	x.final = x.final || final && err == nil
	return err
}

// Updater adds the answers of lines. It is valid during a call of Index.Update.
type Updater struct{ x *Index }

// Wants reports whether a row waits for a line.
func (u Updater) Wants(n int64) bool { return n < int64(len(u.x.lines)) && u.x.lines[n].wanted }

// Wanted returns all lines that rows wait for.
func (u Updater) Wanted() iter.Seq[int64] {
	return func(yield func(int64) bool) {
		for n := range u.x.lines {
			if u.x.lines[n].wanted && !yield(int64(n)) {
				return
			}
		}
	}
}

// Slot returns the position of a wanted line in a row.
func (u Updater) Slot(n int64) int { return int(u.x.lines[n].slot) }

// Set stores the answer of a wanted line.
func (u Updater) Set(n int64, a Answer) error {
	x := u.x
	x.record = appendList(x.record[:0], a.Values)
	offset, err := x.store()
	if err != nil {
		return err
	}
	x.lines[n] = line{offset: offset, status: a.encode()}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.version++
	return nil
}

// scan calls f with each row of a view and its answers. The values of lines are read only with
// values. f must not keep the row. The caller has the turn.
func (x *Index) scan(ctx context.Context, v View, values bool, f func(offset uint32, r *Row)) error {
	rows, answers := x.spool.reader(), x.spool.reader()
	var r Row
	for n, offset := range v {
		if n%1024 == 0 && ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if r.decode(rows.record(offset)); rows.err != nil {
			return rows.err
		}
		for i := range r.Slots {
			slot := &r.Slots[i]
			if slot.Line < 0 || x.lines[slot.Line].wanted {
				continue
			}
			if slot.Status = decodeStatus(x.lines[slot.Line].status); values {
				d := decoder{answers.record(x.lines[slot.Line].offset)}
				slot.Values = d.list(slot.Values)
			}
		}
		f(offset, &r)
	}
	return answers.err
}
