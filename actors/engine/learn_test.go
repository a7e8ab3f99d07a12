package engine

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/metrics"
	"github.com/open-autoglm/autoglm/actors/task"
)

// The engine also counts the description of a schema. If the estimator compared that count with
// the task's own messages, it would overestimate all other prompts of the model.
func TestTokensAreLearnedFromTheMessagesThatWereSent(t *testing.T) {
	engine := &recordingEngine{}
	h := newHTTP(t, HTTPOptions{}, engine.ServeHTTP)
	var learned []Message
	r := &Runner{Meter: metrics.New(prometheus.NewRegistry()), Now: time.Now,
		Learn: func(_ string, ms []Message, _, _ int) { learned = ms }}
	for _, q := range []*Request{askWithFormat(schemaFormat(topicSchema, true)), askWithFormat(nil)} {
		require.NoError(t, r.Ask(t.Context(), h, q, &task.Work{Record: task.Record{Spec: &task.Spec{}}}, &task.Answer{}))
		require.Equal(t, engine.lastMessages(t), learned)
	}
}
