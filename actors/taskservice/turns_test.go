package taskservice

import (
	"context"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// TestTenantsTakeTurns: who comes with much does not go before a tenant that comes later with little.
func TestTenantsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var x turns
		all := turnsMax
		for range all {
			require.NoError(t, x.begin(t.Context(), "acme"))
		}
		var got []string
		wait := func(ctx context.Context, whose, name string) {
			go func() {
				if x.begin(ctx, whose) == nil {
					got = append(got, name)
				}
			}()
			synctest.Wait()
		}
		gone, leave := context.WithCancel(t.Context())
		for i := range 3 {
			wait(t.Context(), "acme", "acme "+strconv.Itoa(i))
		}
		wait(gone, "gone", "gone")
		wait(t.Context(), "lab", "lab 0")
		wait(t.Context(), "lab", "lab 1")
		leave()
		for range 5 {
			x.end()
			synctest.Wait()
		}
		require.Equal(t, []string{"acme 0", "lab 0", "acme 1", "lab 1", "acme 2"}, got)
		for range all {
			x.end()
		}
		require.Zero(t, x.busy)
		require.Empty(t, x.order)
	})
}

// heavy is a task of few bytes whose template does as much as one may.
func heavy() *task.Spec {
	text := `{{$a := "` + strings.Repeat("a", 1000) + `"}}{{range lines (truncate 9 "` + strings.Repeat(`\n`, 9) + `")}}` + strings.Repeat(`{{if lower $a}}{{end}}`, 100) + `{{end}}`
	return &task.Spec{Steps: task.Steps{{Prompt: "p" + text}}}
}

// TestARequestHasAnEndOfWork: what comes after too much work is refused without being checked, and nothing is checked once the client has gone.
func TestARequestHasAnEndOfWork(t *testing.T) {
	s, effort := New(Options{Now: time.Now}), task.Effort{Left: task.RequestWork}
	n := 0
	for ; ; n++ {
		err := s.validate(t.Context(), heavy(), &effort)
		if err != nil {
			require.Equal(t, fault.TooLarge, fault.KindOf(err), "%v", err)
			require.ErrorContains(t, err, "are too complex")
			break
		}
		require.Less(t, n, 1000)
	}
	require.Positive(t, n)
	require.NoError(t, s.validate(t.Context(), &task.Spec{Prompt: "p"}, &effort), "it has no template")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	require.ErrorIs(t, s.validate(ctx, &task.Spec{Prompt: "p"}, &task.Effort{Left: 1}), context.Canceled)
}
