package child

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const testName = "autoglm-test"

// The child returns each duration that it gets. For one above 0 it computes until that limit.
func init() {
	parent := ParentOf(testName)
	if parent == nil {
		return
	}
	parent.Watch(Limits{Memory: 256 << 20, Time: time.Hour})
	for {
		var limit time.Duration
		if parent.Receive(&limit); limit > 0 {
			for parent.AllowTime(limit); ; {
				usedTime()
			}
		}
		parent.Send(limit)
	}
}

func started(t *testing.T) *Process {
	p, err := Start(t.Context(), testName, 5*time.Minute)
	require.NoError(t, err)
	t.Cleanup(p.Stop)
	require.NoError(t, p.Send(time.Duration(0)))
	require.NoError(t, p.Receive(new(time.Duration), 1<<10))
	return p
}

func TestAChildEndsWithItsParent(t *testing.T) {
	p := started(t)
	require.NoError(t, p.requests.Close()) // as the system does when the parent dies
	require.Error(t, p.cmd.Wait())
	require.Equal(t, 1, p.cmd.ProcessState.ExitCode())
}

func TestAllowTimeReplacesTheLimit(t *testing.T) {
	p := started(t)
	require.NoError(t, p.Send(time.Millisecond))
	require.ErrorIs(t, p.Receive(new(time.Duration), 1<<10), ErrTime)
}
