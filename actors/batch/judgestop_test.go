package batch

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/entity/driver"
	"github.com/open-autoglm/autoglm/actors/file"
	"github.com/open-autoglm/autoglm/actors/task"
)

// endless is a file of lines that ends the context with the tenth.
type endless struct {
	Files
	lines int
	stop  func()
}

func (e *endless) Open(context.Context, string, int64) (io.ReadCloser, file.Info, error) {
	return io.NopCloser(e), file.Info{}, nil
}

func (e *endless) Read(b []byte) (int, error) {
	if e.lines++; e.lines == 10 {
		e.stop()
	}
	if e.lines > 2000 {
		return 0, io.EOF
	}
	return copy(b, "{}\n"), nil
}

// TestJudgingStopsAtOnce: a node that stops waits for one line, not for thousands.
func TestJudgingStopsAtOnce(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	f := &endless{stop: cancel}
	d := &worker{Options: &Options{Files: f, Dir: t.TempDir(), Rules: func(context.Context) func(*task.Spec) error { return nil }}, Job: driver.NewJob("batch_a", 1)}
	_, err := d.verdict(ctx, State{Header: &Header{Endpoint: EndpointTasks}})
	require.ErrorIs(t, err, context.Canceled)
	require.Less(t, f.lines, 20)
}

// TestJudgeHasAnEndOfWork: the lines after too much work of templates are not decoded.
func TestJudgeHasAnEndOfWork(t *testing.T) {
	h := &Header{Endpoint: EndpointTasks}
	j := newJudge(h, t.TempDir(), func(*task.Spec) error { return nil })
	defer j.ids.close()
	j.effort.Left = 4 << 20
	heavy := `{"custom_id":"%d","method":"POST","url":"/v1/tasks","body":{"prompt":"` + strings.Repeat(`\n`, 100) +
		`","steps":[{"prompt":"x{{range lines .prompt}}{{range lines $.prompt}}{{end}}{{end}}"}]}}`
	for n := range uint64(20) {
		require.NoError(t, j.line(n, fmt.Appendf(nil, heavy, n), nil))
	}
	require.True(t, j.over)
	f, err := j.verdict()
	require.NoError(t, err)
	require.Equal(t, Rejected, f.Event)
	require.Equal(t, codeTooLarge, f.Errors[0].Code)
	require.Greater(t, f.Errors[0].Line, uint64(1))
}
