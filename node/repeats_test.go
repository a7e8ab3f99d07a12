package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/quota"
	"github.com/open-autoglm/autoglm/actors/quota/quotaactor"
	"github.com/open-autoglm/autoglm/actors/task"
)

// TestRepeatsMakeRoom: a file that is sent again, as its quota says, begins with what is there. That takes none of the room which the rest needs.
func TestRepeatsMakeRoom(t *testing.T) {
	n := boot(t, testConfig(t))
	specs := func(from, to int) (all []*task.Spec) {
		for i := from; i < to; i++ {
			all = append(all, &task.Spec{ID: fmt.Sprint("r", i), Prompt: "p"})
		}
		return all
	}
	for _, r := range n.svc.Submit(t.Context(), specs(0, 5)) {
		require.NoError(t, r.Err)
	}
	require.NoError(t, quotaactor.New(n.sys.Router).Set(t.Context(), quota.Terms{Tenant: "default", Hard: quota.Limits{Queued: 5}}))
	require.Eventually(t, func() bool { _, ok := n.sys.Quota.Terms("default"); return ok }, 10*time.Second, time.Millisecond)
	require.Eventually(t, func() bool { // once the first five have ended, and the node has heard that they count no more
		for i, r := range n.svc.Submit(t.Context(), specs(0, 10)) {
			if r.Err != nil {
				require.GreaterOrEqual(t, i, 5, "%v", r.Err)
				return false
			}
		}
		return true
	}, 20*time.Second, 50*time.Millisecond)
}
