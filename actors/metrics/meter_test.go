package metrics

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
)

// TestCountersBeginAtZero: every metric family is there before its first event, so that increase() sees that event.
func TestCountersBeginAtZero(t *testing.T) {
	r := prometheus.NewRegistry()
	m := New(r)
	m.Engine("e")
	all, err := r.Gather()
	require.NoError(t, err)
	series := map[string]int{}
	for _, f := range all {
		series[f.GetName()] = len(f.GetMetric())
		for _, x := range f.GetMetric() {
			require.Zero(t, x.GetCounter().GetValue(), f.GetName())
		}
	}
	for name, least := range map[string]int{
		"autoglm_attempts_total": 14, "autoglm_tasks_finished_total": 3, "autoglm_callbacks_total": 3, "autoglm_tokens_total": 2, "autoglm_cost_total": 1,
		"autoglm_prompts_truncated_total": 1, "autoglm_batches_total": 5, "autoglm_engine_circuit_opened_total": 1, "autoglm_actor_failures_total": 52,
		"autoglm_hedges_total": 3, "autoglm_bulk_lines_total": 3, "autoglm_bulk_ended_total": 4, "autoglm_deleted_total": 4, "autoglm_newer_total": 5,
		"autoglm_phase_duration_seconds": 5, "autoglm_sink_failures_total": 1, "autoglm_retries_held_total": 1, "autoglm_late_answers_total": 1,
	} {
		require.GreaterOrEqual(t, series[name], least, name)
	}
}
