package engine

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/pipeline/dispatch"
	"github.com/open-autoglm/autoglm/actors/task"
)

// TestRoomBesideDataThatHangs: a tenant that comes may be the next whose data does, so it gets a part of the free slots.
func TestRoomBesideDataThatHangs(t *testing.T) {
	w := &Worker{WorkerOptions: WorkerOptions{Concurrency: 16, Prefetch: 16}, stock: newStock(makingMax)}
	w.stock.add(works("hangs", makingMax-1, "x"), noon)
	require.Equal(t, 32, w.room(16, 0))
	w.stock.add(works("hangs", 1, "x"), noon)
	require.Equal(t, 2, w.room(16, 0))
	require.Equal(t, 1, w.room(1, 0))
	require.Zero(t, w.room(0, 0), "nothing is claimed ahead")
	w.Concurrency, w.Prefetch = 100, 28
	require.Equal(t, 128, w.room(100, 0), "a large engine has room for more of them")
}

// TestWhatWaitedInVainIsNotClaimedAgain: behind a run of an hour it would come back every minute.
func TestWhatWaitedInVainIsNotClaimedAgain(t *testing.T) {
	w := &Worker{WorkerOptions: WorkerOptions{Engine: NewEcho(EchoOptions{Name: "e"}), Prefetch: 4, Now: time.Now}, stock: newStock(makingMax), spent: map[dispatch.Whose]dispatch.Spent{}}
	work := func(id string) *task.Work {
		return &task.Work{ID: id, Left: time.Minute, Timeout: time.Minute, Record: task.Record{Spec: &task.Spec{}}}
	}
	now := time.Now()
	w.stock.add([]*task.Work{work("runs"), work("waits")}, now)
	runs := w.stock.start(time.Time{}, unbounded)
	w.dropStale(now)
	require.Len(t, w.stock.ready, 1)
	require.Equal(t, 3, w.room(0, 1))

	w.stock.ready[0].Left = time.Second
	w.dropStale(now)
	require.Empty(t, w.stock.ready)
	require.Zero(t, w.room(0, 0), "its slots are full still")
	require.Equal(t, 1, w.room(1, 0))
	w.ran(nil, ran{of: w, run: runs})
	require.Equal(t, 5, w.room(1, 0))
}
