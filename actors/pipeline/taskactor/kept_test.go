package taskactor

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/task"
)

func TestBytesOfANewTaskAreCounted(t *testing.T) {
	spec := &task.Spec{ID: "/acme/a", Prompt: "prompt"}
	_, w, err := NewKind(Policy{}, nil, nil).First(spec.ID, &task.Submit{Spec: spec, Model: "m"}, time.Now)
	require.NoError(t, err)
	require.Contains(t, w.Count, entity.CountBytes("acme", int64(spec.Bytes())))
}
