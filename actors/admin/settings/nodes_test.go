package settings_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/admin/settings"
	"github.com/open-autoglm/autoglm/actors/pipeline/callback"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/cluster/clustertest"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// member is one node as its settings see it.
type member struct {
	*settings.Settings
	file string

	mu     sync.Mutex
	values map[string]string // that it uses
	tries  int
	broken bool // it cannot use a value of the key "gpu"
}

func (m *member) Apply(ctx context.Context, values map[string]string) error {
	if _, slow := values["slow"]; slow {
		<-ctx.Done()
		return fault.New(fault.Timeout, "test", "slow", "%w", context.Cause(ctx))
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.tries++
	if _, gpu := values["gpu"]; gpu && m.broken {
		return fault.New(fault.Unavailable, "test", "gpu", "this node has none")
	}
	m.values = values
	return nil
}

func (m *member) uses() map[string]string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.values
}

func (m *member) repair() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.broken = false
}

// site is nodes with nothing but settings.
type site struct {
	t     *testing.T
	nodes *clustertest.Nodes
	all   []*member // nil: a node of an older version
	ahead atomic.Int64

	mu    sync.Mutex
	posts []callback.Delivery
	down  int // posts that fail before one succeeds
}

func (s *site) now() time.Time { return time.Now().Add(time.Duration(s.ahead.Load())) }

func (s *site) post(_ context.Context, d callback.Delivery) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.posts = append(s.posts, d)
	if s.down--; s.down >= 0 {
		return errors.New("the receiver is away")
	}
	return nil
}

func (s *site) posted() []callback.Delivery {
	s.mu.Lock()
	defer s.mu.Unlock()
	return append([]callback.Delivery(nil), s.posts...)
}

func check(values map[string]string) error {
	if v, bad := values["bad"]; bad {
		return fault.New(fault.Invalid, "test", "bad", "is %q: use nothing", v)
	}
	return nil
}

func newSite(t *testing.T, n int, change func(i int, m *member, o *settings.Options) (old bool)) *site {
	s := &site{t: t}
	quiet := slog.New(slog.DiscardHandler)
	s.nodes = clustertest.NewWith(t, n, 2, func(r *cluster.Router) []cluster.Kind {
		m := &member{file: filepath.Join(t.TempDir(), "settings.json")}
		o := settings.Options{
			Router: r, Check: check, Apply: m.Apply, File: m.file, URLs: func() []string { return []string{"https://hook/"} }, Post: s.post,
			Known:  func(key string) error { return fault.New(fault.Invalid, "test", key, "is not a setting") },
			Rolled: func() error { return nil },
			Next:   func(int, error) (time.Duration, bool) { return time.Millisecond, false }, Now: s.now, Log: quiet,
		}
		if change != nil && change(len(s.all), m, &o) {
			s.all = append(s.all, nil)
			return nil
		}
		m.Settings = settings.New(o)
		s.all = append(s.all, m)
		return []cluster.Kind{m.Kind()}
	}, func(o *cluster.Options) { o.Now, o.Tick = s.now, 2*time.Millisecond })
	for _, m := range s.all {
		if m != nil {
			m.Start()
			t.Cleanup(m.Stop)
		}
	}
	return s
}

func (s *site) until(what string, ok func() bool) {
	s.t.Helper()
	require.Eventually(s.t, ok, 30*time.Second, time.Millisecond, what)
}

func (s *site) set(node int, kv ...string) settings.Revision {
	s.t.Helper()
	e := settings.Edit{Set: map[string]string{}, By: "me"}
	for i := 0; i < len(kv); i += 2 {
		e.Set[kv[i]] = kv[i+1]
	}
	r, err := s.all[node].Edit(s.t.Context(), e)
	require.NoError(s.t, err)
	return r
}

// applied waits until all nodes have tried a revision, and returns which one each uses.
func (s *site) applied(asked int, revision uint64) (uses []uint64) {
	for _, a := range s.all[asked].Nodes(s.t.Context(), revision, 30*time.Second) {
		uses = append(uses, a.Revision)
	}
	return uses
}

func TestAChangeOnOneNodeIsAppliedOnAll(t *testing.T) {
	s := newSite(t, 3, nil)
	require.Equal(t, []uint64{0, 0, 0}, s.applied(1, 0))
	r := s.set(1, "a", "1", "b", "2")
	require.Equal(t, []any{uint64(1), []string{"a", "b"}, "me"}, []any{r.Number, r.Changed, r.By})
	require.Equal(t, []uint64{1, 1, 1}, s.applied(2, 1))
	require.Equal(t, r, s.set(2, "a", "1"), "no change, no revision")
	s.set(2, "a", "3")
	r, err := s.all[0].Edit(t.Context(), settings.Edit{Unset: []string{"b"}, Note: "not needed"})
	require.NoError(t, err)
	require.Equal(t, []uint64{3, 3, 3}, s.applied(1, 3))
	for _, m := range s.all {
		require.Equal(t, map[string]string{"a": "3"}, m.uses())
		st, _ := m.Handled()
		require.Equal(t, r, st.Current())
	}

	r, err = s.all[1].Revert(t.Context(), 1, settings.Edit{})
	require.NoError(t, err)
	require.Equal(t, []any{uint64(4), []string{"a", "b"}}, []any{r.Number, r.Changed})
	require.Equal(t, []uint64{4, 4, 4}, s.applied(0, 4))
	require.Equal(t, map[string]string{"a": "1", "b": "2"}, s.all[2].uses())
	r, err = s.all[1].Revert(t.Context(), 0, settings.Edit{})
	require.NoError(t, err)
	require.Empty(t, r.Values)
	_, err = s.all[1].Revert(t.Context(), 9, settings.Edit{})
	require.Equal(t, fault.NotFound, fault.KindOf(err))
}

func TestWhatIsRefused(t *testing.T) {
	s := newSite(t, 2, nil)
	s.set(0, "a", "1")
	one, two := uint64(1), uint64(2)
	long := make([]byte, 1000)
	for name, c := range map[string]struct {
		edit settings.Edit
		kind fault.Kind
		text string
	}{
		"invalid":            {settings.Edit{Set: map[string]string{"a": "2", "bad": "x"}}, fault.Invalid, "use nothing"},
		"unset and unknown":  {settings.Edit{Unset: []string{"batsch"}}, fault.Invalid, "not a setting"},
		"set and unset":      {settings.Edit{Set: map[string]string{"a": "2"}, Unset: []string{"a"}}, fault.Invalid, "both"},
		"of another version": {settings.Edit{Set: map[string]string{"a": "2"}, Before: &two}, fault.Conflict, "the revision is 1, not 2"},
		"a long note":        {settings.Edit{Set: map[string]string{"a": "2"}, Note: string(long)}, fault.Invalid, "at most 500"},
		"too much":           {settings.Edit{Set: map[string]string{"a": string(make([]byte, 1<<20))}}, fault.TooLarge, "configuration files"},
	} {
		_, err := s.all[1].Edit(t.Context(), c.edit)
		require.ErrorContains(t, err, c.text, name)
		require.Equal(t, c.kind, fault.KindOf(err), name)
		require.Equal(t, c.kind == fault.Conflict, settings.Outdated(err), name)
	}
	st, err := s.all[1].State(t.Context())
	require.NoError(t, err)
	require.Len(t, st.Revisions, 1)
	edit := settings.Edit{Set: map[string]string{"a": "2"}, Before: &one}
	for range 2 { // a client repeats what it has no answer to
		r, err := s.all[1].Edit(t.Context(), edit)
		require.NoError(t, err)
		require.Equal(t, two, r.Number)
	}
	s.set(1, "b", "1")
	_, err = s.all[1].Edit(t.Context(), edit)
	require.True(t, settings.Outdated(err), "%v", err)
}

func TestANodeThatCannotApplyKeepsItsValues(t *testing.T) {
	s := newSite(t, 3, func(i int, m *member, _ *settings.Options) bool { m.broken = i == 2; return false })
	s.set(0, "a", "1")
	require.Equal(t, []uint64{1, 1, 1}, s.applied(0, 1))
	s.set(0, "a", "2", "gpu", "0")
	require.Equal(t, []uint64{2, 2, 1}, s.applied(0, 2))
	all := s.all[0].Nodes(t.Context(), 0, 0)
	require.Contains(t, all[2].Error, "this node has none")
	require.Equal(t, map[string]string{"a": "1"}, s.all[2].uses())

	s.all[2].repair()
	s.ahead.Add(int64(time.Hour)) // it tries again by itself
	s.until("it applies the revision", func() bool { return s.all[2].Applied().Revision == 2 })
	require.Empty(t, s.all[2].Applied().Error)
}

// TestARevertDoesNotWait for what it undoes.
func TestARevertDoesNotWait(t *testing.T) {
	s := newSite(t, 2, nil)
	s.set(0, "a", "1")
	s.set(0, "slow", "1")
	_, err := s.all[1].Revert(t.Context(), 1, settings.Edit{})
	require.NoError(t, err)
	require.Equal(t, []uint64{3, 3}, s.applied(0, 3))
	require.Equal(t, map[string]string{"a": "1"}, s.all[0].uses())
}

func TestARestartedNodeHasTheNewestValues(t *testing.T) {
	s := newSite(t, 2, nil)
	r := s.set(0, "a", "1")
	require.Equal(t, []uint64{1, 1}, s.applied(0, 1))
	s.all[1].Stop()
	saved, err := settings.Saved(s.all[1].file)
	require.NoError(t, err)
	require.Equal(t, r, saved)

	m := &member{values: saved.Values}
	quiet := slog.New(slog.DiscardHandler)
	m.Settings = settings.New(settings.Options{Router: s.nodes.Router(1), Check: check, Apply: m.Apply, File: s.all[1].file, Saved: saved, Now: s.now, Log: quiet})
	require.EqualValues(t, 1, m.Applied().Revision, "without a quorum")
	m.Start()
	t.Cleanup(m.Stop)
	s.set(0, "a", "2")
	s.until("it follows", func() bool { return m.Applied().Revision == 2 })
	require.Equal(t, map[string]string{"a": "2"}, m.uses())
	m.mu.Lock()
	defer m.mu.Unlock()
	require.Equal(t, 1, m.tries, "what it had already was not applied again")
}

func TestANodeThatWasCutOffCatchesUp(t *testing.T) {
	s := newSite(t, 3, nil)
	s.set(0, "a", "1")
	require.Equal(t, []uint64{1, 1, 1}, s.applied(0, 1))
	s.nodes.Cut(2, true)
	s.set(1, "a", "2")
	s.nodes.Cut(2, false)
	require.Equal(t, []uint64{2, 2, 2}, s.applied(0, 2))
}

// TestAnOlderNode neither follows nor answers, and is no problem for the others.
func TestAnOlderNode(t *testing.T) {
	s := newSite(t, 3, func(i int, _ *member, _ *settings.Options) bool { return i == 1 })
	s.set(0, "a", "1")
	all := s.all[2].Nodes(t.Context(), 1, 30*time.Second)
	require.Equal(t, []uint64{1, 0, 1}, []uint64{all[0].Revision, all[1].Revision, all[2].Revision})
	require.ErrorContains(t, all[1].Err, "does not support")
	require.NoError(t, errors.Join(all[0].Err, all[2].Err))

	s.nodes.Move(1) // it went back to its version, and owns the entity
	st, err := s.all[2].State(t.Context())
	require.NoError(t, err)
	require.EqualValues(t, 1, st.Current().Number)
	s.nodes.Move(2)
	s.until("the older node no longer owns the entity", func() bool { // Move does not wait for that.
		_, err := s.all[0].Edit(t.Context(), settings.Edit{Set: map[string]string{"a": "2"}})
		return err == nil
	})
	s.until("the others follow", func() bool { return s.all[0].Applied().Revision == 2 && s.all[2].Applied().Revision == 2 })
}

// TestAppendsThatFail: each append of a change and of its webhook fails, or loses its answer, in turn, and the entity moves. There is one
// revision for each change, and each receiver hears of it, always with the same id.
func TestAppendsThatFail(t *testing.T) {
	for _, lose := range []bool{false, true} {
		for n := int64(1); n <= 4; n++ {
			t.Run(fmt.Sprintf("lose=%v append=%d", lose, n), func(t *testing.T) {
				t.Parallel()
				s := newSite(t, 2, nil)
				s.down = 1
				var appends atomic.Int64
				var once sync.Once
				hook := func(int) (err error) {
					if at := appends.Add(1); at >= n {
						once.Do(func() {
							err = fault.New(fault.Unavailable, "test", "", "append %d", at)
							go s.nodes.Move(1)
						})
					}
					return err
				}
				for i := range 2 {
					if m := s.nodes.Store.Memory(i); lose {
						m.LoseAppend = hook
					} else {
						m.FailAppend = hook
					}
				}
				s.set(1, "a", "1")
				s.set(1, "a", "2")
				require.Equal(t, []uint64{2, 2}, s.applied(0, 2))
				s.until("all webhooks are sent", func() bool {
					s.ahead.Add(int64(time.Second)) // timers
					st, err := s.all[0].State(t.Context())
					return err == nil && len(st.Hooks) == 0
				})
				st, err := s.all[0].State(t.Context())
				require.NoError(t, err)
				require.Len(t, st.Revisions, 2)
				ids := map[string]int{}
				for _, d := range s.posted() {
					ids[d.ID]++
				}
				require.Len(t, ids, 2)
				require.GreaterOrEqual(t, len(s.posted()), 3, "one failed")
			})
		}
	}
}
