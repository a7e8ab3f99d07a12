package cli

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestProgressLine(t *testing.T) {
	for _, c := range []struct {
		done, total int64
		took        time.Duration
		want        string
	}{
		{3, 60, 500 * time.Millisecond, "answered: 3 of 60"},
		{0, 60, 20 * time.Second, "answered: 0 of 60 in 20s"},
		{50_000, 0, 2 * time.Second, "answered: 50000 in 2s, 25000/s"},
		{25, 60, 10 * time.Second, "answered: 25 of 60 in 10s, 2.5/s, 14s left"},
		{6, 60, 30 * time.Second, "answered: 6 of 60 in 30s, 12/min, 4m30s left"},
		{1, 60, 10 * time.Minute, "answered: 1 of 60 in 10m0s, 6.0/h, 9h50m0s left"},
		{60, 60, 5 * time.Minute, "answered: 60 of 60 in 5m0s, 12/min"},
	} {
		require.Equal(t, c.want, progressLine("answered", "", c.done, c.total, c.took))
	}
	require.Equal(t, "downloading: 440 of 660 MiB in 2s, 220 MiB/s, 1s left", progressLine("downloading", "MiB", 440, 660, 2*time.Second))
}
