package limits

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

func all(max, _ int64) int64       { return max }
func half(max, others int64) int64 { return (max - others) / 2 }

func TestBudgetServesTheTenantThatHoldsLeast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBudget(20)
		granted := make(chan string, 10)
		for _, name := range []string{"a1", "a2", "a3", "a4", "b1"} {
			go func() {
				if b.Take(t.Context(), name[:1], 10, all) {
					granted <- name
				}
			}()
			synctest.Wait()
		}
		require.Equal(t, []string{"a1", "a2"}, []string{<-granted, <-granted})
		used, waiting := b.Stats()
		require.EqualValues(t, 20, used)
		require.Equal(t, 3, waiting)
		for _, step := range [][2]string{{"a", "b1"}, {"b", "a3"}, {"a", "a4"}} {
			b.Adjust(step[0], -10)
			synctest.Wait()
			require.Len(t, granted, 1)
			require.Equal(t, step[1], <-granted)
		}
		b.Adjust("a", -20)
		require.Empty(t, b.held)
		require.Empty(t, b.waiting)
	})
}

func TestBudgetLimits(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel() // Take then succeeds only if it need not wait.
	b := NewBudget(40)
	require.True(t, b.Take(ended, "a", 20, half))
	require.False(t, b.Take(ended, "a", 1, half), "the tenant has its share")
	require.True(t, b.Take(ended, "b", 15, half), "the first request of a tenant may exceed its share")
	require.False(t, b.Take(ended, "c", 6, half), "the budget is full")
	b.Resize(41)
	require.True(t, b.Take(ended, "c", 6, half))
	require.Empty(t, b.waiting)

	b = NewBudget(1)
	require.True(t, b.Take(ended, "a", 10, half), "a small budget serves one request at a time")
	require.False(t, b.Take(ended, "b", 10, half))
}
