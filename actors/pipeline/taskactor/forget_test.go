package taskactor

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func TestMayForget(t *testing.T) {
	at := time.UnixMicro(1_000_000)
	ended := func(s task.State) task.Record { return task.Record{State: s, Spec: &task.Spec{}, EndedAt: at} }
	with := func(change func(*task.Record)) task.Record { r := ended(task.Completed); change(&r); return r }
	line := with(func(r *task.Record) { r.Line = &task.Line{Batch: "batch_1"} })
	for name, c := range map[string]struct {
		r  task.Record
		m  task.Forget
		ok bool
	}{
		"completed":          {r: ended(task.Completed), ok: true},
		"failed":             {r: ended(task.Failed), ok: true},
		"cancelled":          {r: ended(task.Cancelled), ok: true},
		"pending":            {r: task.Record{State: task.Pending}},
		"running":            {r: task.Record{State: task.Running}},
		"the one that ended": {r: ended(task.Completed), m: task.Forget{Ended: at}, ok: true},
		"another one by now": {r: ended(task.Completed), m: task.Forget{Ended: at.Add(-time.Microsecond)}},
		"callback waits":     {r: with(func(r *task.Record) { r.Callback = task.CallbackWaiting })},
		"callback between tries": {r: with(func(r *task.Record) {
			r.Callback, r.CallbackTries, r.CallbackNext = task.CallbackWaiting, 3, at.Add(time.Hour)
		})},
		"callback delivered":  {r: with(func(r *task.Record) { r.Callback = task.CallbackDelivered }), ok: true},
		"callback gave up":    {r: with(func(r *task.Record) { r.Callback = task.CallbackDropped }), ok: true},
		"a line":              {r: line},
		"a line by another":   {r: line, m: task.Forget{Batch: "batch_2"}},
		"a line by its batch": {r: line, m: task.Forget{Batch: "batch_1"}, ok: true},
		"no line, by a batch": {r: ended(task.Completed), m: task.Forget{Batch: "batch_1"}, ok: true},
	} {
		err := mayForget(&c.r, "t", &c.m)
		require.Equal(t, c.ok, err == nil, "%s: %v", name, err)
		if err != nil {
			require.Equal(t, fault.Conflict, fault.KindOf(err), name)
			require.NotEmpty(t, fault.RemedyOf(err), name)
		}
	}
}

// TestNothingStaysOfATask: whatever a task went through, forgetting it takes back every row and counter that its life made, and counts it as deleted.
func TestNothingStaysOfATask(t *testing.T) {
	at := time.UnixMicro(1_000_000)
	answer := &task.Answer{Text: "a"}
	for _, id := range []string{"t", "/acme/t"} {
		for _, line := range []*task.Line{nil, {Batch: "batch_1", Number: 7}} {
			for _, end := range []task.Fact{{Event: task.Answered, Answer: answer}, {Event: task.Refused, Error: &task.Failure{}}, {Event: task.CancelAsked}, {Event: task.Expired, Error: &task.Failure{}}} {
				for _, callback := range []string{"", "http://c"} {
					life := []task.Fact{{Event: task.Submitted, Kept: 5, Spec: &task.Spec{Prompt: "p", CallbackURL: callback, Steps: task.Texts("more")}, Model: "m", Line: line}, {Event: task.Claimed, Attempt: 1},
						{Event: task.StepDone, Answer: answer, Kept: 1}, {Event: task.Claimed, Attempt: 2}, end}
					if callback != "" {
						life = append(life, task.Fact{Event: task.CallbackSent, Attempt: 1})
					}
					rows, counters := map[string]bool{}, map[string]int64{}
					var r task.Record
					step := func(next task.Record) {
						for _, x := range index(id, r, next) {
							if key := x.Name + "\x00" + string(x.Key); x.Delete {
								require.True(t, rows[key], "%q is deleted and not there", key)
								delete(rows, key)
							} else {
								rows[key] = true
							}
						}
						for _, c := range count(id, r, next) {
							if counters[c.Name] += c.Delta; counters[c.Name] == 0 {
								delete(counters, c.Name)
							}
						}
						r = next
					}
					for i, f := range life {
						f.At = at.Add(time.Duration(i) * time.Second)
						next, err := r.Apply(f)
						require.NoError(t, err)
						step(next)
					}
					require.True(t, r.State.Final())
					require.NotEmpty(t, rows)
					step(task.Record{})
					require.Empty(t, rows, fmt.Sprint(id, line, end.Event))
					require.Equal(t, map[string]int64{"tasks/deleted": 1}, counters)
					var tally Tally
					tally.Add(counters)
					require.Equal(t, Tally{ByState: map[task.State]int64{}, Deleted: 1, Tenants: map[string]map[task.State]int64{}, Waiting: map[QueueName]int64{}, Bytes: map[string]int64{}}, tally)
				}
			}
		}
	}
}
