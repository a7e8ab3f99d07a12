package taskactor

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func TestBackoff(t *testing.T) {
	half := func() float64 { return 0 }
	full := func() float64 { return 1 }
	for _, c := range []struct {
		name   string
		jitter func() float64
		retry  *task.Retry
		n      int
		kind   fault.Kind
		asked  time.Duration
		want   time.Duration
	}{
		{"first, least", half, nil, 1, fault.Timeout, 0, 500 * time.Millisecond},
		{"first, most", full, nil, 1, fault.Timeout, 0, time.Second},
		{"doubles", full, nil, 4, fault.Timeout, 0, 8 * time.Second},
		{"is capped", full, nil, 60, fault.Timeout, 0, 2 * time.Minute},
		{"overloaded is slower", full, nil, 1, fault.Overloaded, 0, 4 * time.Second},
		{"the engine's wish is the least", full, nil, 1, fault.Overloaded, time.Minute, time.Minute},
		{"the task's own", full, &task.Retry{BackoffMin: task.Duration(time.Minute), BackoffMax: task.Duration(3 * time.Minute)}, 3, fault.Timeout, 0, 3 * time.Minute},
		{"a minimum above the default maximum", full, &task.Retry{BackoffMin: task.Duration(time.Hour)}, 2, fault.Timeout, 0, time.Hour},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := DefaultPolicy(c.jitter)
			require.Equal(t, c.want, p.Backoff(&task.Spec{Retry: c.retry}, c.n, c.kind, c.asked))
		})
	}
}

func TestVerdict(t *testing.T) {
	p := DefaultPolicy(func() float64 { return 0 })
	for _, c := range []struct {
		kind  fault.Kind
		tries int
		again bool
	}{
		{fault.Timeout, 1, true}, {fault.Unavailable, 1, true}, {fault.Overloaded, 3, true}, {fault.Malformed, 1, true}, {fault.Unknown, 1, true},
		{fault.Timeout, 4, false}, // used up
		{fault.Invalid, 1, false}, {fault.NotFound, 1, false}, {fault.TooLarge, 1, false}, {fault.Refused, 1, false},
	} {
		again, _ := p.verdict(&task.Record{Tries: c.tries, Spec: &task.Spec{}}, c.kind, 0)
		require.Equal(t, c.again, again, "%v after %d tries", c.kind, c.tries)
	}
}
