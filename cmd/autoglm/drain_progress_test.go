package main

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/node/api/wire"
)

// stallMax is the longest time in which no task ends while tasks are unfinished. The whole backlog has no time limit:
// its size depends on the disk, and its time on the processor.
const stallMax = time.Minute

// drainProgress tells a task that is stuck from one that waits behind a backlog.
type drainProgress struct {
	unfinished int64
	at         time.Time // when unfinished last changed
}

func (p *drainProgress) stalled(unfinished int64, now time.Time) bool {
	if unfinished != p.unfinished {
		p.unfinished, p.at = unfinished, now
	}
	return now.Sub(p.at) > stallMax
}

func TestDrainProgress(t *testing.T) {
	began := time.Now()
	p := drainProgress{at: began}
	for _, c := range []struct {
		after      time.Duration
		unfinished int64
		stalled    bool
	}{
		{0, 30_000, false},
		{stallMax, 30_000, false},
		{5 * stallMax, 1, false},
		{6 * stallMax, 1, false},
		{6*stallMax + time.Second, 1, true},
	} {
		require.Equal(t, c.stalled, p.stalled(c.unfinished, began.Add(c.after)), "%+v", c)
	}
}

func unfinishedTasks(t *testing.T, url string) (n int64) {
	t.Helper()
	var status wire.Status
	require.NoError(t, json.Unmarshal(mustGet(t, url+"/v1/status"), &status))
	for state, count := range status.Tasks {
		if !(view{State: state}).final() {
			n += count
		}
	}
	return n
}

func mustGet(t *testing.T, url string) []byte {
	t.Helper()
	body, err := get(t.Context(), url)
	require.NoError(t, err)
	return body
}
