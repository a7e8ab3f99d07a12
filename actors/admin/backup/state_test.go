package backup

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/schedule"
)

var noon = time.Date(2027, 1, 4, 12, 0, 0, 0, time.UTC)

func daily(t *testing.T) *schedule.Timetable {
	times, err := schedule.Parse("@daily", "")
	require.NoError(t, err)
	return times
}

func TestNextAttempt(t *testing.T) {
	midnight, started := noon.Add(12*time.Hour), noon.Add(-time.Hour)
	good := []Record{{Destination: "d", StartedAt: noon, Complete: true}}
	failure := &Failure{At: midnight}
	for name, c := range map[string]struct {
		state     State
		due, next time.Time
	}{
		"the first backup":    {State{}, started, started},
		"after a backup":      {State{Backups: good}, midnight, midnight},
		"another destination": {State{Backups: []Record{{Destination: "e", StartedAt: noon, Complete: true}}}, started, started},
		"an incomplete one":   {State{Backups: []Record{{Destination: "d", StartedAt: noon}}, Trying: noon}, noon, noon},
		"one failure":         {State{Backups: good, Failure: failure, Failures: 1}, midnight, midnight.Add(time.Minute)},
		"three failures":      {State{Backups: good, Failure: failure, Failures: 3}, midnight, midnight.Add(4 * time.Minute)},
		"many failures":       {State{Backups: good, Failure: failure, Failures: 500}, midnight, midnight.Add(retryMax)},
		"a failed deletion":   {State{Backups: good, Failure: &Failure{At: noon}, Failures: 1}, midnight, midnight},
		"before a restart":    {State{Failure: &Failure{At: started.Add(-time.Second)}, Failures: 9}, started, started},
	} {
		due := c.state.due("d", daily(t), started)
		require.Equal(t, c.due, due, name)
		require.Equal(t, c.next, c.state.next(due, started), name)
	}
}

func TestExpired(t *testing.T) {
	s := State{Backups: []Record{{Name: "other", Destination: "e", Complete: true}, {Name: "old", Destination: "d", Complete: true},
		{Name: "newest", Destination: "d", Complete: true}, {Name: "incomplete", Destination: "d"}}}
	require.Empty(t, s.expired("d", 2))
	require.Equal(t, s.Backups[1:2], s.expired("d", 1))
	require.Equal(t, s.Backups[1:2], s.expired("d", 0), "the newest complete backup always stays")
}

func TestFailuresDoNotDisplaceCompleteBackups(t *testing.T) {
	s := State{Backups: []Record{{Name: "good", Complete: true}}}
	for i := range incompleteMax + 5 {
		for range 2 {
			var err error
			s, err = s.apply(report{What: begun, Backup: Record{Name: fmt.Sprint(i)}})
			require.NoError(t, err)
		}
	}
	require.Len(t, s.Backups, incompleteMax+1)
	require.Equal(t, []string{"good", "5"}, []string{s.Backups[0].Name, s.Backups[1].Name})
}
