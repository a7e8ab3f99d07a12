package feedactor_test

import (
	"sync/atomic"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/broker/brokertest"
	"github.com/open-autoglm/autoglm/actors/entity/resource/resourceactor"
	"github.com/open-autoglm/autoglm/actors/feed"
	"github.com/open-autoglm/autoglm/actors/task"
)

var redisScenarios = scenarios{"trimmed": redisTrimmed, "deleted-group": redisDeletedGroup, "removed-model": removedModel}

// redisTrimmed: entries that were deleted unread are counted once, and are no lag.
func redisTrimmed(t *testing.T, f *fixture) {
	f.send("a")
	f.create(f.def)
	f.has(1)
	for round := range uint64(2) {
		f.disconnect()
		f.send(texts(0, 5)...)
		require.NoError(t, f.server.(*brokertest.Redis).DB.XTrimMaxLen(t.Context(), f.topic, 1).Err())
		f.say("s", resourceactor.Resume{})
		s := f.until("s", func(s feed.State) bool { return s.Tasks == 2+round && s.Behind == 0 })
		require.Equal(t, 4+4*round, s.Lost)
	}
}

func redisDeletedGroup(t *testing.T, f *fixture) {
	f.send("a")
	f.create(f.def)
	f.has(1)
	require.NoError(t, f.server.(*brokertest.Redis).DB.XGroupDestroy(t.Context(), f.topic, f.def.Group).Err())
	f.send("b")
	f.has(2)
	once(t, f.yard, []string{"a", "b"})
}

// removedModel: messages are no dead letters when the cluster refuses the task of the source itself.
func removedModel(t *testing.T, f *fixture) {
	var back atomic.Bool
	f.fail = func(int) (before, after error) {
		if f.noModel.Store(!back.Load()); f.noModel.Load() {
			return errNoModel, nil
		}
		return nil, nil
	}
	f.create(f.def)
	f.send("a")
	require.Zero(t, f.until("s", func(s feed.State) bool { return s.Error != nil || s.Invalid > 0 }).Invalid)
	back.Store(true)
	f.has(1)
}

// TestRedisLosesItsData: after FLUSHALL, the source reads all that comes later, although it was to begin with new messages.
func TestRedisLosesItsData(t *testing.T) {
	s, y := brokertest.NewRedis(t), newYard(t)
	s.Send("in", brokertest.Texts("old")...)
	d := ask(s.URL("in"))
	d.From = feed.FromEnd
	y.create(d)
	y.until("s", func(s feed.State) bool { return s.Joined })
	s.Send("in", brokertest.Texts("a")...)
	y.has(1)
	y.say("s", resourceactor.Pause{})
	require.NoError(t, s.DB.FlushAll(t.Context()).Err())
	s.Send("in", brokertest.Texts("b", "c")...)
	y.say("s", resourceactor.Resume{})
	y.has(3)
	once(t, y, []string{"a", "b", "c"})
}

// TestRedisMessagesOfOthers: messages that another member left are taken over, and those that were trimmed are counted.
func TestRedisMessagesOfOthers(t *testing.T) {
	s, y := brokertest.NewRedis(t), newYard(t)
	s.Send("in", brokertest.Texts(texts(0, 4)...)...)
	ctx := t.Context()
	require.NoError(t, s.DB.XGroupCreate(ctx, "in", "autoglm", "0").Err())
	left, err := s.DB.XReadGroup(ctx, &redis.XReadGroupArgs{Group: "autoglm", Consumer: "gone", Streams: []string{"in", ">"}, Count: 3}).Result()
	require.NoError(t, err)
	for _, m := range left[0].Messages {
		require.NoError(t, s.DB.Do(ctx, "XCLAIM", "in", "autoglm", "gone", "0", m.ID, "IDLE", "600000").Err())
	}
	require.NoError(t, s.DB.XTrimMaxLen(ctx, "in", 2).Err()) // m0 and m1
	y.create(ask(s.URL("in")))
	y.until("s", func(s feed.State) bool { return s.Tasks == 2 && s.Lost == 2 && s.Behind == 0 })
	once(t, y, []string{"m2", "m3"})
}

// TestRedisEntries: an entry without a body is an object of texts, and headers are its other fields.
func TestRedisEntries(t *testing.T) {
	s, y := brokertest.NewRedis(t), newYard(t)
	for _, fields := range [][]string{
		{"text", "x", "autoglm-task-id", "given", "autoglm-priority", "high"},
		{"body", `{"text":"y"}`, "other", "1"},
		{"text", "\xff"},
	} {
		require.NoError(t, s.DB.XAdd(t.Context(), &redis.XAddArgs{Stream: "in", Values: fields}).Err())
	}
	y.create(ask(s.URL("in")))
	y.until("s", func(s feed.State) bool { return s.Tasks == 2 && s.Invalid == 1 })
	once(t, y, []string{"x", "y"})
	require.Contains(t, y.tasks["given"], `"priority":2`)

	// Each field of a task can be one of the entry.
	require.NoError(t, s.DB.XAdd(t.Context(), &redis.XAddArgs{Stream: "tasks", Values: []string{"task_id", "t", "prompt", "ask z"}}).Err())
	d := ask(s.URL("tasks"))
	d.Name, d.Task = "tasks", (*task.Spec)(nil)
	y.create(d)
	y.has(3)
	require.Contains(t, y.tasks["t"], "ask z")
}

// TestRedisRefuses: errors of the server are shown with what to do.
func TestRedisRefuses(t *testing.T) {
	s, y := brokertest.NewRedis(t), newYard(t)
	require.NoError(t, s.DB.Set(t.Context(), "text", "x", 0).Err())
	y.create(ask(s.URL("text")))
	st := y.until("s", func(s feed.State) bool { return s.Error != nil })
	require.Contains(t, st.Error.Remedy, "name of a stream")
	require.NoError(t, s.DB.Del(t.Context(), "text").Err())
	s.Send("text", brokertest.Texts("a")...)
	y.has(1)
}
