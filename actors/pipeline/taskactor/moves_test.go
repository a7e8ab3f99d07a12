package taskactor_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestWaitingFailsNobody: what is claimed ahead behind long runs comes back once a minute, and so does what runs where a process stops in order.
// Only what a node should have and does not is counted: task.moves_max is 100 here, and there are three tries.
func TestWaitingFailsNobody(t *testing.T) {
	for how, left := range map[string]string{"free": "= pending", "": "= failed"} {
		t.Run("return "+how, func(t *testing.T) {
			s := newStage(t)
			s.say([]string{"submit", "p"})
			for n := 1; n <= 110; n++ {
				s.say([]string{"wait", "10m"})
				s.say([]string{"claim"})
				s.say([]string{"return", fmt.Sprint(n), how})
			}
			require.Contains(t, s.stand(), left)
			require.Equal(t, how == "free", strings.Contains(s.stand(), "attempt 110, tries 0"))
		})
	}
}
