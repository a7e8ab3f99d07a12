package usage

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// memory is a shard whose appends can lose their answer, or be applied late.
type memory struct {
	now     time.Time
	seq     uint64
	rows    map[string][]byte // by index, 0, key
	version uint64

	loseAnswer bool
	hold       bool
	held       []persistence.Write
	onScan     func(index string)
}

func newMemory() (*memory, *shard) {
	m := &memory{now: time.Date(2026, 1, 31, 23, 0, 0, 0, time.UTC), rows: map[string][]byte{}}
	return m, &shard{o: m}
}

func (m *memory) Read(persistence.Key, uint64) (persistence.Log, error) {
	return persistence.Log{Last: m.seq}, nil
}

func (m *memory) Settled() time.Time { return m.now }

func (m *memory) Scan(index string, from, to []byte, f func(key, value []byte) bool) error {
	if m.onScan != nil {
		m.onScan(index)
	}
	for _, name := range slices.Sorted(maps.Keys(m.rows)) {
		key, ok := strings.CutPrefix(name, index+"\x00")
		if ok && key >= string(from) && (to == nil || key < string(to)) && !f([]byte(key), m.rows[name]) {
			break
		}
	}
	return nil
}

func (m *memory) Append(w persistence.Write, done func(persistence.Outcome, error)) {
	var err error = fault.New(fault.Timeout, "test", "", "the outcome is unknown")
	if m.hold {
		m.held = append(m.held, w)
	} else if refused := m.apply(w); !m.loseAnswer {
		err = refused
	}
	done(persistence.Outcome{}, err)
}

func (m *memory) apply(w persistence.Write) error {
	if w.After != m.seq || w.Size() > persistence.AppendMax {
		return fault.New(fault.Conflict, "test", "", "the write is refused")
	}
	m.seq++
	for _, row := range w.Index {
		m.put(row)
	}
	return nil
}

func (m *memory) put(row persistence.Index) {
	if name := row.Name + "\x00" + string(row.Key); row.Delete {
		delete(m.rows, name)
	} else {
		m.rows[name] = row.Value
	}
}

// event returns the row of a task that completes now with 3 tokens, and advances the clock.
func (m *memory) event(id, model, currency string) persistence.Index {
	m.version++
	row := Pending(m.now, id, m.version, Entry{model, currency, times(1)})
	m.now = m.now.Add(time.Millisecond)
	return row
}

func (m *memory) pending() (n int) {
	_ = m.Scan(indexPending, nil, nil, func(_, _ []byte) bool { n++; return true })
	return n
}

func times(n int) (c Counts) {
	for range n {
		c = c.Plus(Counts{Completed: 1, PromptTokens: 1, OutputTokens: 2, Cost: 5})
	}
	return c
}

func foldAll(t *testing.T, s *shard) {
	for more := true; more; {
		var err error
		more, err = s.fold(t.Context())
		require.NoError(t, err)
	}
}

func requireTotal(t *testing.T, s *shard, events int) {
	t.Helper()
	rows, err := s.report(t.Context(), Query{From: "2026-01-01", To: "2026-12-31"})
	require.NoError(t, err)
	require.Equal(t, []Row{{Counts: times(events)}}, rows)
}

func TestReportsAreTheSameBeforeAndAfterAFold(t *testing.T) {
	m, s := newMemory()
	for day := range 3 { // 31 January to 2 February
		for _, id := range []string{"t", "/acme/t", "/acme-2/t", "/zeta/t"} {
			m.put(m.event(id, "m1", "USD"))
		}
		m.put(m.event("/acme/u", "m2", []string{"EUR", "EUR", "USD"}[day]))
		m.now = m.now.Add(24 * time.Hour)
	}
	for range 2 {
		for q, want := range map[Query][]Row{
			{From: "2026-01-01", To: "2026-02-28"}: {{Key{Currency: "EUR"}, times(2)}, {Key{Currency: "USD"}, times(13)}},
			{From: "2026-02-01", To: "2026-02-01", Tenant: "acme", ByDay: true, ByTenant: true, ByModel: true}: {
				{Key{"2026-02-01", "acme", "m1", "USD"}, times(1)}, {Key{"2026-02-01", "acme", "m2", "EUR"}, times(1)}},
			{From: "2026-01-01", To: "2026-12-31", Tenant: "default", Model: "m1", ByMonth: true}: {
				{Key{Period: "2026-01", Currency: "USD"}, times(1)}, {Key{Period: "2026-02", Currency: "USD"}, times(2)}},
			{From: "2025-01-01", To: "2025-12-31"}: {},
		} {
			rows, err := s.report(t.Context(), q)
			require.NoError(t, err)
			require.Equal(t, want, rows, "%+v", q)
		}
		for _, tenants := range [][]string{{"acme"}, {"acme", "nobody"}} {
			rows, err := s.totals(t.Context(), totalsQuery{"2026-02-02", tenants})
			require.NoError(t, err)
			require.Equal(t, []Row{{Key{"2026-02", "acme", "", "EUR"}, times(1)}, {Key{"2026-02", "acme", "", "USD"}, times(3)},
				{Key{"2026-02-02", "acme", "", "USD"}, times(2)}}, rows)
		}
		foldAll(t, s)
		require.Zero(t, m.pending())
	}
}

func TestAFoldWithAnUnknownOutcomeCountsOnce(t *testing.T) {
	m, s := newMemory()
	m.put(m.event("a", "m", ""))
	m.loseAnswer = true
	_, err := s.fold(t.Context())
	require.Error(t, err)
	requireTotal(t, s, 1)

	m.put(m.event("b", "m", ""))
	m.loseAnswer, m.hold = false, true
	_, err = s.fold(t.Context())
	require.Error(t, err)
	m.hold = false
	foldAll(t, &shard{o: m}) // the next owner
	require.Error(t, m.apply(m.held[0]))
	requireTotal(t, s, 2)
}

func TestARowThatIsAppliedLateIsFolded(t *testing.T) {
	m, s := newMemory()
	late := m.event("late", "m", "")
	foldAll(t, s)
	foldAll(t, s)
	m.put(m.event("a", "m", ""))
	foldAll(t, s)
	m.put(late) // It was applied just before the write of that fold.
	foldAll(t, s)
	require.Zero(t, m.pending())
	requireTotal(t, s, 2)
	require.NotEmpty(t, s.first(), "later scans skip the folded rows")
}

func TestAFoldDuringAReadLosesNothing(t *testing.T) {
	m, s := newMemory()
	m.put(m.event("a", "m", ""))
	scans := 0
	m.onScan = func(index string) {
		if index == indexPending {
			if scans++; scans == 2 { // The sums have been read.
				foldAll(t, s)
			}
		}
	}
	requireTotal(t, s, 1)
	require.Zero(t, m.pending())
}

func TestABacklogWithLongNamesIsFoldedInParts(t *testing.T) {
	m, s := newMemory()
	const events = foldRowsMax + foldSumsMax + 10
	for i := range events {
		m.put(m.event(strings.Repeat("i", 400), fmt.Sprint(min(i, foldSumsMax+1), "\x00\xff", strings.Repeat("é", 500)), ""))
	}
	foldAll(t, s)
	require.EqualValues(t, 3, m.seq)
	require.Zero(t, m.pending())
	requireTotal(t, s, events)
}

func TestSumsDoNotOverflow(t *testing.T) {
	require.Equal(t, Counts{Cost: math.MaxInt64}, Counts{Cost: math.MaxInt64 - 1}.Plus(Counts{Cost: 5}))
}

func TestADamagedRowIsReported(t *testing.T) {
	m, s := newMemory()
	row := m.event("a", "m", "USD")
	row.Value = row.Value[:len(row.Value)-1]
	m.put(row)
	_, err := s.report(t.Context(), Query{From: "2026-01-01", To: "2026-12-31"})
	require.Equal(t, fault.Corrupt, fault.KindOf(err))
}
