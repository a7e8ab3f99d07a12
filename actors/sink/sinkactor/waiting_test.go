package sinkactor_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/sink"
	"github.com/open-autoglm/autoglm/actors/sink/sinkactor"
	"github.com/open-autoglm/autoglm/actors/task"
)

func TestWaitingReturnsHowFarItCameInTime(t *testing.T) {
	for unwanted := range 3 {
		ctx, cancel := context.WithCancel(t.Context())
		sinks := sinkactor.New(sinkactor.Options{Now: time.Now, Log: slog.New(slog.DiscardHandler),
			Results: func(ctx context.Context, _, _, _ string, each func(string, *task.Record) bool) (string, error) {
				for i := range unwanted {
					each("id", &task.Record{State: task.Completed, EndedAt: time.Unix(int64(1+i), 0)})
				}
				cancel()
				return "", ctx.Err()
			}})
		oldest, err := sinks.Waiting(ctx, &sink.State{Def: &sink.Definition{Name: "s", State: "failed"}})
		sinks.Stop()
		if unwanted == 0 {
			require.ErrorIs(t, err, context.Canceled)
			continue
		}
		require.NoError(t, err)
		require.Equal(t, time.Unix(int64(unwanted), 0), oldest)
	}
}
