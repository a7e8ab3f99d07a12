package actors_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors"
	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/persisttest"
)

var noEmbeddings = text(501, `{"error":{"code":501,"message":"This server does not support embeddings. Start it with --embeddings","type":"not_supported_error"}}`)

func embedding(i int) *task.Spec {
	return &task.Spec{ID: fmt.Sprint("t", i), Endpoint: task.EndpointEmbeddings, Request: json.RawMessage(`{"input":"x"}`)}
}

// TestAnEngineWithoutEmbeddings offers them no more once it was asked: another engine answers.
func TestAnEngineWithoutEmbeddings(t *testing.T) {
	lacks, bad := newLiar(t, "lacks")
	lacks.lie.Store(&noEmbeddings)
	bad.Endpoints = task.Endpoints()
	good := actors.Engine{Engine: engine.NewEcho(engine.EchoOptions{Name: "good"}), Endpoints: engine.EchoEndpoints(), Concurrency: 1, Prefetch: 1}
	sys := start(t, persisttest.NewStore(1), bad, good)
	until(t, "both are well", func() bool { return sys.Engines()[0].Healthy && sys.Engines()[1].Healthy })
	for i := range 50 {
		submit(t, sys, embedding(i))
	}
	for i := range 50 {
		r := await(t, sys, fmt.Sprint("t", i))
		require.Equal(t, task.Completed, r.State, "%+v", r.Error)
	}
	e := sys.Engines()[0]
	require.LessOrEqual(t, lacks.asked.Load(), int64(bad.Concurrency), "those that ran when it said so")
	require.Equal(t, lacks.asked.Load() == 0, slices.Contains(e.Endpoints, task.EndpointEmbeddings))
	require.Contains(t, e.Endpoints, task.EndpointChat)
	require.Equal(t, engine.Closed, e.Circuit)
}

// TestTheOnlyEngineHasNoEmbeddings: each request fails with its words, and its other work goes on.
func TestTheOnlyEngineHasNoEmbeddings(t *testing.T) {
	lacks, e := newLiar(t, "lacks")
	lacks.lie.Store(&noEmbeddings)
	e.Endpoints = task.Endpoints()
	sys := start(t, persisttest.NewStore(1), e)
	for i := range 50 {
		submit(t, sys, embedding(i))
	}
	for i := range 50 {
		r := await(t, sys, fmt.Sprint("t", i))
		require.Equal(t, task.Failed, r.State)
		require.EqualValues(t, 1, r.Attempt)
		require.Equal(t, 501, r.Error.Status)
		require.Contains(t, r.Error.Message, "does not support embeddings")
	}
	require.LessOrEqual(t, lacks.asked.Load(), int64(e.Concurrency))
	require.Equal(t, engine.Closed, sys.Engines()[0].Circuit)
	lacks.lie.Store(nil)
	submit(t, sys, &task.Spec{ID: "chat", Prompt: "p"})
	require.Equal(t, task.Completed, await(t, sys, "chat").State)
}
