package task

import (
	"fmt"
	"go/parser"
	"go/token"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

func TestDiagramIsTheTable(t *testing.T) {
	f, err := parser.ParseFile(token.NewFileSet(), "doc.go", nil, parser.ParseComments|parser.PackageClauseOnly)
	require.NoError(t, err)
	var drawn []string
	for line := range strings.Lines(f.Doc.Text()) {
		if strings.Contains(line, "->") {
			drawn = append(drawn, strings.Join(strings.Fields(line), " "))
		}
	}
	var table []string
	for s := None; s < numStates; s++ {
		for e := Submitted; e < numEvents; e++ {
			if next, ok := Next(s, e); ok {
				table = append(table, fmt.Sprintf("%v %v -> %v", s, e, next))
			}
		}
	}
	require.Equal(t, table, drawn)
}

// at is a fact that carries what its event needs.
func at(e Event, now time.Time) Fact {
	f := Fact{Event: e, At: now}
	switch e {
	case Submitted:
		f.Spec, f.Model = &Spec{Prompt: "p", CallbackURL: "http://localhost/cb"}, "m"
	case Claimed:
		f.Attempt, f.Epoch, f.Until = 1, 7, now.Add(time.Minute)
	case StepDone, Answered, Supplied:
		f.Attempt, f.Answer = 1, &Answer{Text: "a"}
	case AttemptFailed, LeaseLost, CallbackLost:
		f.Attempt, f.Error, f.Until = 1, &Failure{Kind: "timeout"}, now.Add(time.Second)
	case Refused, Expired, CallbackGaveUp:
		f.Attempt, f.Error = 1, &Failure{Kind: "invalid"}
	case CallbackSent:
		f.Attempt = 1
	case Progressed:
		f.Attempt, f.Stage = 1, &Stage{Title: "parts", Count: 2}
	case Retried:
		f.As, f.Skip = "x.retry-1", true
	}
	return f
}

// into walks a fresh record into a state by allowed events.
func into(t *testing.T, s State, now time.Time) Record {
	var r Record
	var err error
	for _, e := range map[State][]Event{
		None: nil, Pending: {Submitted}, Running: {Submitted, Claimed}, Completed: {Submitted, Claimed, Answered},
		Failed: {Submitted, Claimed, Refused}, Cancelled: {Submitted, CancelAsked},
	}[s] {
		r, err = r.Apply(at(e, now))
		require.NoError(t, err)
	}
	require.Equal(t, s, r.State)
	return r
}

// TestEveryCell applies every event in every state: a cell of the table is taken,
// a blank one refused without a trace, and what must hold for every task holds.
func TestEveryCell(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	later := now.Add(time.Minute)
	for s := None; s < numStates; s++ {
		for e := Submitted; e < numEvents; e++ {
			before := into(t, s, now)
			after, err := before.Apply(at(e, later))
			next, ok := Next(s, e)
			if !ok {
				require.Equal(t, fault.Conflict, fault.KindOf(err), "%v in %v", e, s)
				require.Equal(t, before, after)
				continue
			}
			require.NoError(t, err, "%v in %v", e, s)
			require.Equal(t, next, after.State)
			require.Equal(t, before.Version+1, after.Version, "I5: versions grow by one")
			require.Equal(t, after.State == Running, !after.Lease.IsZero(), "a lease belongs to running")
			require.Equal(t, after.State.Final(), !after.EndedAt.IsZero())
			if s.Final() {
				require.Equal(t, s, after.State, "I3: a final state is for ever")
				require.Equal(t, before.Answers, after.Answers)
				require.Equal(t, before.EndedAt, after.EndedAt)
			}
			if after.State.Final() && !s.Final() {
				require.Equal(t, CallbackWaiting, after.Callback, "I11: a callback waits for the final state")
			}
			if !after.State.Final() {
				require.Equal(t, CallbackNone, after.Callback)
			}
			if s == Running && e != Progressed {
				require.Equal(t, e.String(), after.Attempts[len(after.Attempts)-1].Outcome)
			}
		}
	}
}

func TestStepsGrowTheConversation(t *testing.T) {
	now := time.Now()
	var r Record
	for i, f := range []Fact{
		{Event: Submitted, At: now, Spec: &Spec{System: "s", Prompt: "p1", Steps: Texts("p2")}},
		{Event: Claimed, At: now, Attempt: 1}, {Event: StepDone, At: now, Attempt: 1, Answer: &Answer{Text: "a1"}},
		{Event: Claimed, At: now, Attempt: 2}, {Event: Answered, At: now, Attempt: 2, Answer: &Answer{Text: "a2"}},
	} {
		var err error
		r, err = r.Apply(f)
		require.NoError(t, err)
		if i == 2 {
			require.Equal(t, []Message{{"system", "s"}, {"user", "p1"}, {"assistant", "a1"}, {"user", "p2"}}, r.Conversation())
			require.True(t, r.Ends(&Answer{}))
			require.Equal(t, "step 2 of 2 (steps[0])", r.Where())
			require.Zero(t, r.Tries, "each step has its own tries")
		}
	}
	require.Equal(t, Completed, r.State)
	require.Equal(t, "a2", r.Text())
}

// TestRecordsShareNothing: an older record stays as it was when a newer one grows.
func TestRecordsShareNothing(t *testing.T) {
	now := time.Now()
	r := into(t, Running, now)
	a, err := r.Apply(Fact{Event: AttemptFailed, At: now, Attempt: 1, Error: &Failure{Kind: "a"}})
	require.NoError(t, err)
	b, err := r.Apply(Fact{Event: AttemptFailed, At: now, Attempt: 1, Error: &Failure{Kind: "b"}})
	require.NoError(t, err)
	require.Empty(t, r.Attempts[0].Outcome)
	require.Equal(t, "a", a.Attempts[0].Error.Kind)
	require.Equal(t, "b", b.Attempts[0].Error.Kind)
}

func TestAttemptsKeptAreBounded(t *testing.T) {
	now := time.Now()
	r := into(t, Pending, now)
	var err error
	for i := range 3 * attemptsKept {
		r, err = r.Apply(Fact{Event: Claimed, At: now, Attempt: uint32(i + 1)})
		require.NoError(t, err)
		r, err = r.Apply(Fact{Event: LeaseLost, At: now, Attempt: uint32(i + 1), Error: &Failure{}})
		require.NoError(t, err)
	}
	require.Len(t, r.Attempts, attemptsKept)
	require.EqualValues(t, 3*attemptsKept, r.Attempts[attemptsKept-1].Number)
}

func FuzzFacts(f *testing.F) {
	good, _ := EncodeFacts([]Fact{at(Submitted, time.Unix(1, 0)), at(Claimed, time.Unix(2, 0))})
	f.Add(good)
	f.Add([]byte{factsVersion})
	f.Add([]byte("\x02[]"))
	f.Fuzz(func(t *testing.T, b []byte) {
		fs, err := DecodeFacts(b)
		if err != nil {
			require.Equal(t, fault.Corrupt, fault.KindOf(err))
			return
		}
		var r Record
		for _, x := range fs { // any journal folds or is refused, it never panics
			if r, err = r.Apply(x); err != nil {
				return
			}
		}
	})
}
