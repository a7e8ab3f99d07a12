package taskactor

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence"
)

// lives are the shortest ways into each state.
var lives = map[task.State][]task.Event{
	task.None: nil, task.Pending: {task.Submitted}, task.Running: {task.Submitted, task.Claimed}, task.Completed: {task.Submitted, task.Claimed, task.Answered},
	task.Failed: {task.Submitted, task.Claimed, task.Refused}, task.Cancelled: {task.Submitted, task.CancelAsked},
}

// at is a fact with all that any event needs.
func at(e task.Event, now time.Time) task.Fact {
	return task.Fact{Event: e, At: now, Spec: &task.Spec{Prompt: "p", CallbackURL: "http://localhost/cb"}, Model: "m", Attempt: 1, Epoch: 7,
		Until: now.Add(time.Second), Answer: &task.Answer{Text: "a"}, Error: &task.Failure{Kind: "timeout"}, As: "x.retry-1"}
}

// into walks a fresh record into a state.
func into(t *testing.T, s task.State, now time.Time) (r task.Record) {
	t.Helper()
	for _, e := range lives[s] {
		var err error
		r, err = r.Apply(at(e, now))
		require.NoError(t, err)
	}
	require.Equal(t, s, r.State)
	return r
}

// TestRowsFollowTheLifecycle: whatever happens to a task, the rows of the state before are what it deletes.
func TestRowsFollowTheLifecycle(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	for s := range lives {
		for e := task.Submitted; e <= task.Retried; e++ {
			if _, ok := task.Next(s, e); ok {
				before := into(t, s, now)
				after, err := before.Apply(at(e, now.Add(time.Minute)))
				require.NoError(t, err)
				checkIndex(t, before, after)
			}
		}
	}
}

// checkIndex applies the rows of the whole way to a model index and compares it
// with what the record should have.
func checkIndex(t *testing.T, before, after task.Record) {
	t.Helper()
	have := map[string]bool{}
	for _, step := range [][2]task.Record{{{}, before}, {before, after}} {
		for _, r := range index("id", step[0], step[1]) {
			k := r.Name + "/" + string(r.Key)
			if r.Delete {
				require.True(t, have[k] || step[0].State == task.None, "deletes a row that is not there: %q", k)
				delete(have, k)
			} else {
				have[k] = true
			}
		}
	}
	names := map[string]int{}
	for k := range have {
		name, _, _ := strings.Cut(k, "/")
		names[name]++
	}
	want := map[string]int{}
	if after.State != task.None {
		want[IndexAll] = 1
	}
	switch {
	case after.State == task.Pending:
		want[IndexReady] = 1
	case after.State == task.Running:
		want[IndexRunning] = 1
	case after.State.Final():
		want[IndexEnded] = 1
		if after.State != task.Completed {
			want[IndexTrouble] = 1
		}
	}
	if before.State == task.None { // the walk above jumped into before without its own steps
		require.Equal(t, want, names)
	}
	sum := map[string]int64{}
	for _, step := range [][2]task.Record{{{}, before}, {before, after}} {
		for _, c := range count("t", step[0], step[1]) {
			sum[c.Name] += c.Delta
		}
	}
	var total int64
	for name, n := range sum {
		if strings.HasPrefix(name, countTasks) {
			total += n
		}
	}
	require.EqualValues(t, 1, total, "I9: a task is counted in exactly one state")
}

// TestWhatIsDueAtOnce: what asked for no wait is, whatever its row's time; the key of its row is as it was in older programs.
func TestWhatIsDueAtOnce(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	second := now.Add(time.Second)
	submitted := func(notBefore *time.Time) []task.Fact {
		return []task.Fact{{Event: task.Submitted, At: now, Spec: &task.Spec{Prompt: "p", NotBefore: notBefore}, Model: "m"}}
	}
	then := func(e task.Event) []task.Fact {
		return append(submitted(nil), at(task.Claimed, now), at(e, now))
	}
	past := now.Add(-time.Second)
	for _, c := range []struct {
		name  string
		facts []task.Fact
		due   bool
		place time.Time
	}{
		{"submitted", submitted(nil), true, now},
		{"submitted for later", submitted(&second), false, second},
		{"submitted for what its node took for past", submitted(&past), false, now},
		{"a step is done", then(task.StepDone), true, now},
		{"its owner moved", then(task.OwnerMoved), true, now},
		{"it came back", then(task.Returned), true, now},
		{"it failed", then(task.AttemptFailed), false, second},
		{"its lease ended", then(task.LeaseLost), false, second},
		{"a step is done after a failure", append(append(then(task.AttemptFailed), at(task.Claimed, now)), at(task.StepDone, now)), true, now},
		{"it failed after a step", append(append(then(task.StepDone), at(task.Claimed, now)), at(task.AttemptFailed, now)), false, second},
	} {
		t.Run(c.name, func(t *testing.T) {
			var before, r task.Record
			for _, f := range c.facts {
				var err error
				before = r
				r, err = r.Apply(f)
				require.NoError(t, err)
			}
			require.Equal(t, c.due, r.AtOnce)
			rows := index("id", before, r)
			i := slices.IndexFunc(rows, func(x persistence.Index) bool { return x.Name == IndexReady })
			k, ok := ParseReady(rows[i].Key, rows[i].Value)
			require.True(t, ok)
			require.Equal(t, c.due, k.AtOnce)
			require.Equal(t, append(binary.BigEndian.AppendUint64([]byte("m\x00\x05"), uint64(c.place.UnixMicro())), "id"...), rows[i].Key)
		})
	}
}

// TestATaskKeepsItsPlace: who came first goes first, also when an engine gave the task back, its node died, or a step of it is done. What a program from
// before that wrote stands where that put it, and a retry waits for its time.
func TestATaskKeepsItsPlace(t *testing.T) {
	came := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	now, until, asked := came.Add(time.Hour), came.Add(2*time.Hour), came.Add(time.Minute)
	answer := &task.Answer{Text: "a"}
	for name, c := range map[string]struct {
		notBefore *time.Time
		then      task.Fact
		place     time.Time
	}{
		"returned":                  {nil, task.Fact{Event: task.Returned, Keeps: true}, came},
		"its node died":             {nil, task.Fact{Event: task.OwnerMoved, Keeps: true}, came},
		"a step is done":            {nil, task.Fact{Event: task.StepDone, Answer: answer, Keeps: true}, came},
		"its answer is repaired":    {nil, task.Fact{Event: task.AttemptFailed, Until: now, Repair: &task.Repair{Text: "x"}, Keeps: true}, came},
		"it was to come later":      {&asked, task.Fact{Event: task.StepDone, Answer: answer, Keeps: true}, asked},
		"a retry":                   {nil, task.Fact{Event: task.AttemptFailed, Until: until}, until},
		"returned, in an old row":   {nil, task.Fact{Event: task.Returned}, now},
		"a step is done, in one":    {nil, task.Fact{Event: task.StepDone, Answer: answer}, now},
		"its node died, in another": {nil, task.Fact{Event: task.OwnerMoved}, now},
	} {
		t.Run(name, func(t *testing.T) {
			var r task.Record
			c.then.At, c.then.Attempt = now, 1
			for _, f := range []task.Fact{{Event: task.Submitted, At: came, Spec: &task.Spec{Prompt: "p", Steps: task.Texts("q"), NotBefore: c.notBefore}, Model: "m", Fair: true}, {Event: task.Claimed, At: now, Attempt: 1}, c.then} {
				var err error
				r, err = r.Apply(f)
				require.NoError(t, err)
			}
			require.Equal(t, c.place, readyKeyOf(&r, "t").Visible)
			claimed, err := r.Apply(task.Fact{Event: task.Claimed, At: until, Attempt: 2})
			require.NoError(t, err)
			require.Contains(t, index("t", r, claimed), persistence.Index{Name: IndexReady, Key: readyKeyOf(&r, "t").Bytes(), Delete: true}, "its row goes")
		})
	}
}

func TestReadyKeyOrder(t *testing.T) {
	a := ReadyKey{"m", 1, time.UnixMicro(500), "x", true, Affinity{Marks: [4]uint32{1, 2, 3}, Size: 9}, true}
	for _, b := range []ReadyKey{{"m", 1, time.UnixMicro(500), "y", false, Affinity{}, false}, {"m", 1, time.UnixMicro(501), "a", false, Affinity{}, false}, {"m", 2, time.UnixMicro(0), "a", false, Affinity{}, false}} {
		require.Negative(t, bytes.Compare(a.Bytes(), b.Bytes()), "%v before %v", a, b)
	}
	got, ok := ParseReady(a.Bytes(), a.Value())
	require.True(t, ok)
	require.True(t, got.AtOnce)
	require.True(t, got.Own)
	require.Equal(t, a.ID, got.ID)
	require.Equal(t, a.Affinity, got.Affinity)
	require.True(t, a.Visible.Equal(got.Visible))
	got, ok = ParseReady(a.Bytes(), nil)
	require.True(t, ok)
	require.False(t, got.AtOnce, "of an older program")
	got, ok = ParseReady(a.Bytes(), []byte{readyAtOnce})
	require.True(t, ok)
	require.True(t, got.AtOnce)
	require.Zero(t, got.Affinity, "of a program that wrote none")
	require.False(t, got.Own)
	_, ok = ParseReadyKey([]byte("short"))
	require.False(t, ok)
}

// TestReadyRowsTellOtherModels: who looks for the waiting tasks of a model reads no task that waits for its own, other one.
func TestReadyRowsTellOtherModels(t *testing.T) {
	for name, c := range map[string]struct {
		steps task.Steps
		own   bool
	}{"plain": {nil, true}, "at a step with a model": {task.Steps{{Prompt: "p", Model: "other"}}, false}} {
		r := task.Record{State: task.Pending, Model: "m", Spec: &task.Spec{Steps: c.steps}}
		for _, row := range index("t", task.Record{}, r) {
			if row.Name == IndexReady {
				k, ok := ParseReady(row.Key, row.Value)
				require.True(t, ok)
				require.Equal(t, c.own, k.Own, name)
			}
		}
	}
}
