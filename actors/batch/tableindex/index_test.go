package tableindex

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

func newCache(t *testing.T) *Cache {
	c := NewCache(t.TempDir())
	t.Cleanup(c.Close)
	return c
}

// oneColumn builds a table with one column.
func oneColumn(cells ...string) func(context.Context, *Index) error {
	return func(_ context.Context, x *Index) error {
		for i, cell := range cells {
			if err := x.Add(&Row{Number: uint64(i + 1), Cells: []string{cell}}); err != nil {
				return err
			}
		}
		return nil
	}
}

func open(t *testing.T, c *Cache, table string, build func(context.Context, *Index) error) (*Index, func()) {
	x, release, err := c.Open(Key{Table: table}, build)
	require.NoError(t, err)
	return x, release
}

func cellsOf(t *testing.T, x *Index, q Query) (cells []string) {
	v, err := x.View(t.Context(), q)
	require.NoError(t, err)
	require.NoError(t, x.Rows(v, func(r *Row) error {
		cells = append(cells, r.Cells[0])
		return nil
	}))
	return cells
}

var first = Column{Slot: -1}

func TestSortOrder(t *testing.T) {
	c := newCache(t)
	for name, sorted := range map[string][]string{
		"numbers":         {"-3", "2", "$9.50", "10", "1,200.5", "1e4", "n/a", ""},
		"decimal commas":  {"1,5", "2,25", "10,75 €", "1.000,5"},
		"long integers":   {"9007199254740992", "9007199254740993"},
		"days first":      {"31/12/2023", "2/1/2024", "1/2/2024", "13/2/2024"},
		"months first":    {"12/31/2023", "1/2/2024", "2/1/2024", "2/13/2024"},
		"times":           {"2024-01-02", "2024-01-02 9:05", "2024-01-02T10:00:00Z", "2024-1-10"},
		"names of months": {"Dec 1, 2023", "Feb 1, 2024", "Apr 1, 2024"},
		"Chinese dates":   {"2024年2月1日", "2024年10月1日"},
		"texts":           {"10", "apple", "Banana", "cherry", " "},
	} {
		var mixed []string
		for i := range sorted {
			mixed = append(mixed, sorted[len(sorted)-1-i])
		}
		x, _ := open(t, c, name, oneColumn(mixed...))
		require.Equal(t, sorted, cellsOf(t, x, Query{Sorted: true, Sort: first}), name)
	}
	x, _ := open(t, c, "descending", oneColumn("", "2", "?", "10", "2.0"))
	require.Equal(t, []string{"10", "2", "2.0", "?", ""}, cellsOf(t, x, Query{Sorted: true, Sort: first, Descending: true}))
}

func TestAColumnThatIsMostlyEmptyHasAType(t *testing.T) {
	cells := make([]string, 10*sampleRows)
	cells[1], cells[2] = "10", "9"
	x, _ := open(t, newCache(t), "t", oneColumn(cells...))
	require.Equal(t, []string{"9", "10"}, cellsOf(t, x, Query{Sorted: true, Sort: first})[:2])
}

func TestAnswersThatComeLater(t *testing.T) {
	x, _ := open(t, newCache(t), "t", func(_ context.Context, x *Index) error {
		known := Slot{Line: -1, Answer: Answer{Status{Doubtful: true, Corrected: true}, []string{"Known"}}}
		return errors.Join(x.Add(&Row{1, []string{"a"}, []Slot{{Line: 0}}}), x.Add(&Row{2, []string{"b"}, []Slot{{Line: 1}}}),
			x.Add(&Row{3, []string{"c"}, []Slot{{Line: 0}}}), x.Add(&Row{4, []string{"d"}, []Slot{known}}))
	})
	counts, err := x.Counts(t.Context())
	require.NoError(t, err)
	require.Equal(t, Counts{[4]uint64{Answered: 1, Pending: 3}, 1}, counts)
	require.Equal(t, []string{"d"}, cellsOf(t, x, Query{Search: "N"}))

	require.NoError(t, x.Update(t.Context(), true, func(u Updater) error {
		return errors.Join(u.Set(0, Answer{Values: []string{"New"}}), u.Set(1, Answer{Status: Status{State: Failed}}))
	}))
	counts, err = x.Counts(t.Context())
	require.NoError(t, err)
	require.Equal(t, Counts{[4]uint64{Answered: 3, Failed: 1}, 1}, counts)
	require.Equal(t, []string{"a", "c", "d"}, cellsOf(t, x, Query{Search: "N"}))
	require.Equal(t, []string{"d"}, cellsOf(t, x, Query{Doubtful: true}))
	require.Equal(t, []string{"b"}, cellsOf(t, x, Query{InColumn: true, ByValue: true}))
	require.Equal(t, []string{"d", "a", "c", "b"}, cellsOf(t, x, Query{Sorted: true}))
	summary, err := x.Summary(t.Context(), []Column{{}})
	require.NoError(t, err)
	require.Equal(t, Distribution{Type: "text", Empty: 1, Distinct: 2, Values: []ValueCount{{"New", 2}, {"Known", 1}}}, summary.Columns[0])
	require.Len(t, summary.Corrected, 1)
}

func TestOnlyAnExpensiveResultOfARunningJobIsStale(t *testing.T) {
	now := time.Now()
	slow, quick := &memo{version: 1, took: time.Second, at: now}, &memo{version: 1, took: time.Millisecond, at: now}
	require.True(t, quick.usable(1, true, now.Add(time.Hour)))
	require.False(t, quick.usable(2, false, now))
	require.True(t, slow.usable(2, false, now.Add(9*time.Second)))
	require.False(t, slow.usable(2, false, now.Add(11*time.Second)))
	require.False(t, slow.usable(2, true, now))
}

func TestRowsAreReadWhileTheTableIsBuilt(t *testing.T) {
	goOn := make(chan struct{})
	broken := fault.New(fault.Invalid, "test", "", "row 3 is broken")
	c := newCache(t)
	x, release := open(t, c, "t", func(ctx context.Context, x *Index) error {
		err := oneColumn("a", "b")(ctx, x)
		<-goOn
		return errors.Join(broken, err)
	})
	v, complete, err := x.Start(t.Context(), 1, 0)
	close(goOn)
	require.NoError(t, err)
	require.False(t, complete)
	require.Len(t, v, 2)
	require.ErrorIs(t, x.Wait(t.Context()), broken)
	release()
	x, _ = open(t, c, "t", oneColumn())
	require.ErrorIs(t, x.Wait(t.Context()), broken, "a client that polls gets the error")

	x, _ = open(t, c, "away", func(context.Context, *Index) error { return fault.New(fault.Unavailable, "test", "", "away") })
	require.Error(t, x.Wait(t.Context()))
	x, _ = open(t, c, "away", oneColumn("a"))
	require.NoError(t, x.Wait(t.Context()), "an error that may pass is not kept")
}

func TestFilesAreEncryptedAndBounded(t *testing.T) {
	c := newCache(t)
	c.diskMax = 3 * bufferBytes
	var cells []string
	for i := range 20 {
		cells = append(cells, strings.Repeat(fmt.Sprint("secret", i%10), bufferBytes/70))
	}
	one, release := open(t, c, "one", oneColumn(cells...))
	require.Equal(t, cells, cellsOf(t, one, Query{}))
	data, err := os.ReadFile(one.spool.file.Name())
	require.NoError(t, err)
	require.Greater(t, len(data), bufferBytes)
	require.NotContains(t, string(data), "secret")

	two, releaseTwo := open(t, c, "two", oneColumn(cells...))
	require.Equal(t, fault.Overloaded, fault.KindOf(two.Wait(t.Context())), "an index in use is not dropped")
	releaseTwo()
	release()
	two, _ = open(t, c, "two", oneColumn(cells...))
	require.Equal(t, cells, cellsOf(t, two, Query{}))
	again, _ := open(t, c, "one", oneColumn())
	require.NotSame(t, one, again)

	c.Close()
	files, err := filepath.Glob(filepath.Join(c.dir, "*"))
	require.NoError(t, err)
	require.Empty(t, files)
}
