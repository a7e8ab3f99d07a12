package persistence

import (
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// SetFree makes the store believe that its disk has so many bytes free, from now on.
func SetFree(s Store, free uint64) {
	r := s.(*store).reserve
	r.mu.Lock()
	defer r.mu.Unlock()
	r.statfs = func(string) (uint64, error) { return free, nil }
	r.looked = time.Time{}
}

// TestReserveAdmits: between keep/2 and keep, creates alone stay out; below, all does. What
// is refused is not counted as written.
func TestReserveAdmits(t *testing.T) {
	const keep = 1000 * writeTimes
	now := time.Now()
	for _, c := range []struct {
		free             uint64
		updates, creates int
		refused, nothing bool
		written          uint64
	}{
		{2 * keep, 10, 10, false, false, 20},
		{keep + 20*writeTimes, 10, 10, false, false, 20},
		{keep + 20*writeTimes - 1, 10, 10, true, false, 10},
		{keep + 20*writeTimes - 1, 10, 0, false, false, 10},
		{keep - 1, 0, 10, true, false, 0},
		{keep/2 + 10*writeTimes, 10, 10, true, false, 10},
		{keep/2 + 10*writeTimes - 1, 10, 10, false, true, 0},
		{keep/2 + 10*writeTimes - 1, 10, 0, false, true, 0},
		{0, 0, 10, true, false, 0},
		{0, 0, 0, false, false, 0},
	} {
		r := &reserve{keep: keep, own: keep, log: slog.New(slog.DiscardHandler), now: func() time.Time { return now },
			statfs: func(string) (uint64, error) { return c.free, nil }}
		refused, err := r.admit(c.updates, c.creates)
		require.Equal(t, c.refused, refused != nil, "%+v: %v", c, refused)
		require.Equal(t, c.nothing, err != nil, "%+v: %v", c, err)
		for _, e := range []error{refused, err} {
			if e != nil {
				require.Equal(t, fault.NoSpace, fault.KindOf(e))
				require.NotEmpty(t, fault.RemedyOf(e))
			}
		}
		require.Equal(t, c.written*writeTimes, r.written, "%+v", c)
	}
}

// TestAChangedReserveStopsOnlyCreates has 1000 bytes free, and the node's own reserve is 400.
func TestAChangedReserveStopsOnlyCreates(t *testing.T) {
	free := uint64(1000)
	r := &reserve{keep: 400, own: 400, log: slog.New(slog.DiscardHandler), now: time.Now,
		statfs: func(string) (uint64, error) { return free, nil }}
	r.set(1 << 50)
	refused, err := r.admit(1, 1)
	require.Equal(t, fault.NoSpace, fault.KindOf(refused))
	require.NoError(t, err, "the reversal is an update")
	require.True(t, r.room(1), "a replica must store the reversal")

	free = 90
	r.set(1 << 50)
	_, err = r.admit(1, 0)
	require.Equal(t, fault.NoSpace, fault.KindOf(err), "the node's own reserve still protects the disk")
	require.False(t, r.room(1))

	r.set(100)
	_, err = r.admit(1, 0)
	require.NoError(t, err, "a lower value applies to all writes")
}
