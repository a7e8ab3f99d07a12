package dispatch

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/task"
)

func TestWorksThatBeginAlikeGoTogether(t *testing.T) {
	work := func(id, begins string, priority int) *task.Work {
		p := task.Priority(priority)
		w := &task.Work{ID: id, Record: task.Record{Spec: &task.Spec{Prompt: strings.Repeat(begins, 200) + id, Priority: &p}}}
		w.Begins = taskactor.AffinityOf(&w.Record).Marks[0]
		return w
	}
	short := &task.Work{ID: "short", Record: task.Record{Spec: &task.Spec{Prompt: "x"}}}
	in := []*task.Work{work("1", "a", 5), work("2", "b", 5), short, work("3", "a", 5), work("4", "a", 7), work("5", "b", 5), {ID: "short2", Record: short.Record}, work("6", "a", 5)}
	before := append([]*task.Work(nil), in...)
	var got []string
	for _, w := range grouped(in) {
		got = append(got, w.ID)
	}
	require.Equal(t, []string{"1", "3", "6", "2", "5", "short", "4", "short2"}, got, "another priority keeps its place, and so does what is short")
	require.Equal(t, before, in, "the dispatcher goes on with its own")
}
