package dispatch

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// shelf is a Queue that is only looked at.
type shelf struct{ near bool }

func (s *shelf) Shard() int                                                                  { return 0 }
func (s *shelf) Local() bool                                                                 { return s.near }
func (s *shelf) Claim(taskactor.QueueName, int, *taskactor.Claim, func([]*task.Work, error)) {}
func (s *shelf) Next(taskactor.QueueName) (at time.Time, ok bool)                            { return at, false }
func (s *shelf) Places(taskactor.QueueName, int) ([]time.Time, bool)                         { return nil, true }

func TestLevels(t *testing.T) {
	for _, c := range []struct {
		kind fault.Kind
		near bool
		want string
	}{
		{fault.Fenced, true, "DEBUG"}, {fault.Fenced, false, "DEBUG"},
		{fault.Unavailable, true, "WARN"}, {fault.Unavailable, false, "DEBUG"}, {fault.Timeout, false, "DEBUG"},
		{fault.TooLarge, false, "WARN"}, {fault.Corrupt, true, "WARN"},
	} {
		require.Equal(t, c.want, levelOf(fault.New(c.kind, "t", "", "x"), c.near).String(), "%v near %v", c.kind, c.near)
	}
}
