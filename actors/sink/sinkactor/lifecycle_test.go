package sinkactor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/sink"
)

// TestAReportThatComesTwice changes nothing, and one that does not follow is refused.
func TestAReportThatComesTwice(t *testing.T) {
	s := sink.State{Phase: sink.Running, Def: &sink.Definition{}, Life: "l", Cursor: "c0"}
	one := []sink.Fact{{Event: sink.Planned, Plan: &sink.Plan{Seq: 1, UpTo: "c1", Rows: 2}}}
	two := []sink.Fact{{Event: sink.Delivered, Seq: 1}, {Event: sink.Planned, Plan: &sink.Plan{Seq: 2, UpTo: "c2", Rows: 2}}}
	for _, fs := range [][]sink.Fact{one, two} {
		news, err := newsOf(s, fs)
		require.NoError(t, err)
		require.Equal(t, fs, news)
		s, err = s.After(news)
		require.NoError(t, err)
		for _, old := range [][]sink.Fact{one, fs} {
			news, err = newsOf(s, old)
			require.NoError(t, err)
			require.Empty(t, news)
		}
	}
	require.EqualValues(t, 2, s.Count)
	_, err := newsOf(s, []sink.Fact{{Event: sink.Planned, Plan: &sink.Plan{Seq: 2, UpTo: "elsewhere", Rows: 2}}})
	require.Error(t, err, "another driver planned otherwise")

	s.Phase = sink.Paused
	news, err := newsOf(s, []sink.Fact{{Event: sink.Delivered, Seq: 2}, {Event: sink.Planned, Plan: &sink.Plan{Seq: 3, UpTo: "c3", Rows: 1}}})
	require.NoError(t, err)
	require.Equal(t, []sink.Fact{{Event: sink.Delivered, Seq: 2}}, news, "what was written while it was being paused is written")
}
