package batch_test

import (
	"context"
	"encoding/csv"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/charmap"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/actors/batch/tableindex"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func numbersOf(page *batch.RowPage) (numbers []uint64) {
	for _, row := range page.Rows {
		numbers = append(numbers, row.Number)
	}
	return numbers
}

// listedCounts returns the counts of rows that the list of jobs shows.
func (p *plant) listedCounts(id string) batch.RowCounts {
	for began := time.Now(); time.Since(began) < time.Minute; time.Sleep(5 * time.Millisecond) {
		newest := again(p, func(ctx context.Context) (batch.Item, error) { return p.batches.Newest(ctx, id) })
		if counts := p.batches.CountRows(p.t.Context(), []batch.Item{newest})[0]; counts != nil {
			return *counts
		}
	}
	p.t.Fatal("the rows were not counted")
	return batch.RowCounts{}
}

func TestCountsOfRowsEqualTheDownload(t *testing.T) {
	p := newPlant(t, 100)
	p.letGo()
	table := numbered(60, func(i int) string { return []string{"x", failing, "y", "x", failing, "z"}[i%6] })
	same := func(id string, failed uint64) {
		t.Helper()
		records, err := csv.NewReader(strings.NewReader(p.content(id, "csv"))).ReadAll()
		require.NoError(t, err)
		var want batch.RowCounts
		var failedRows []uint64
		for i, record := range records[1:] {
			if last := len(record) - 1; records[0][last] == "errors" && record[last] != "" {
				want.Failed, failedRows = want.Failed+1, append(failedRows, uint64(i+1))
			} else {
				want.Answered++
			}
		}
		require.Equal(t, batch.RowCounts{Answered: 60 - failed, Failed: failed}, want)
		page := p.rows(id, batch.RowQuery{Limit: 100, Counts: true, State: "failed"})
		require.Equal(t, want, *page.Counts)
		require.Equal(t, failedRows, numbersOf(page))
		require.Equal(t, want, p.listedCounts(id))
	}
	id, _ := p.runJob(table, recipe("b={a}", "c=C {b}"))
	same(id, 20)
	p.correct(id, batch.Correction{Row: 2, Column: "b", Value: new("by hand")})
	same(id, 0)

	cut := recipe("b=B {a}")
	cut.MaxTokens = 1
	id, _ = p.runJob(table, cut)
	same(id, 60)

	noJob := recipe("b={a}")
	noJob.Reuse = false
	id, _ = p.runJob(table, noJob)
	retry, err := p.batches.Retry(t.Context(), batch.NewID(), id, batch.Again{})
	require.NoError(t, err)
	p.final(retry.ID)
	same(retry.ID, 20)
}

func TestTheIndexFollowsARunningJob(t *testing.T) {
	p := newPlant(t, 100)
	p.letGo()
	id := p.startJob("a\n10\n\"#echo hang\nx\"\n\""+lateMark+"8\"\n9\n", recipe("b={a}"))
	sorted := func(completed uint64, want ...uint64) {
		t.Helper()
		p.until(id, func(s batch.State) bool { return s.Completed == completed })
		require.Eventually(t, func() bool { // A slow machine makes a result stale for a while.
			page := p.rows(id, batch.RowQuery{Limit: 10, Sort: "b", Counts: true})
			return fmt.Sprint(numbersOf(page)) == fmt.Sprint(want) && page.Counts.Answered == completed
		}, time.Minute, 10*time.Millisecond)
	}
	sorted(2, 4, 1, 2, 3)
	close(p.echo.late)
	sorted(3, 3, 4, 1, 2)
	_, err := p.batches.Say(t.Context(), id, batch.Cancel{})
	require.NoError(t, err)
	p.final(id)
	require.Equal(t, batch.RowCounts{Answered: 3, Failed: 1}, p.listedCounts(id))

	page := p.rows(id, batch.RowQuery{Offset: 1, Limit: 1, Sort: "b", Descending: true, State: "answered", Prompts: true})
	require.Equal(t, []batch.RowCell{{State: "answered", Values: []string{"9"}, Prompt: "9", Task: id + "-3"}}, page.Rows[0].Answers)
	require.EqualValues(t, 3, page.Matched)
	require.True(t, page.HasMore)
	require.Equal(t, []uint64{3, 4}, numbersOf(p.rows(id, batch.RowQuery{Offset: 2, Limit: 5})))
}

func TestRowsOfAFile(t *testing.T) {
	p := newPlant(t, 100)
	text, err := charmap.Windows1252.NewEncoder().String("Kunden\n\nName;Betrag\nJosé Müller;10,5\nJürgen Köhler;9\nAnna;\nRené;100\n")
	require.NoError(t, err)
	id := p.put(text)
	rows := func(read tablefile.Options, q batch.RowQuery) *batch.RowPage {
		page, err := p.batches.FileRows(t.Context(), id, read, q)
		require.NoError(t, err)
		return page
	}
	page := rows(tablefile.Options{}, batch.RowQuery{Limit: 2, Offset: 1, Sort: "Betrag", Summary: true})
	require.Equal(t, 3, page.File.HeaderRow)
	require.NotEmpty(t, page.File.Encoding)
	require.Equal(t, []uint64{1, 4}, numbersOf(page))
	require.Equal(t, []string{"José Müller", "10,5"}, page.Rows[0].Cells)
	values := []tableindex.ValueCount{{Value: "10,5", Rows: 1}, {Value: "100", Rows: 1}, {Value: "9", Rows: 1}}
	require.Equal(t, tableindex.Distribution{Type: "number", Empty: 1, Distinct: 3, Min: "9", Max: "100", Values: values},
		page.Summary[1].Distribution)
	page = rows(tablefile.Options{}, batch.RowQuery{Limit: 1, Search: "Ü", After: 1})
	require.Equal(t, []any{[]uint64{2}, uint64(4), uint64(2), false}, []any{numbersOf(page), page.Total, page.Matched, page.HasMore})
	require.Empty(t, rows(tablefile.Options{}, batch.RowQuery{Limit: 1, Offset: 9}).Rows)
	require.Equal(t, []string{"Anna", "column_2"}, rows(tablefile.Options{HeaderRow: 6}, batch.RowQuery{Counts: true}).Columns)

	_, err = p.batches.FileRows(t.Context(), id, tablefile.Options{}, batch.RowQuery{Sort: "Betrg"})
	require.Equal(t, "did you mean Betrag?", fault.RemedyOf(err))
	require.NoError(t, p.files.Delete(t.Context(), id))
	_, err = p.batches.FileRows(t.Context(), id, tablefile.Options{HeaderRow: 6}, batch.RowQuery{})
	require.Equal(t, fault.NotFound, fault.KindOf(err))
}

func TestAccuracyOnCorrectedRows(t *testing.T) {
	p := newPlant(t, 100)
	p.letGo()
	id, _ := p.runJob("a\nx\ny\nz\n"+failing+"\n", recipe("b={a}"))
	set := func(row uint64, value string) batch.Correction {
		return batch.Correction{Row: row, Column: "b", Value: &value}
	}
	p.correct(id, set(1, "typo"), set(2, "other"), set(4, "none before"))
	p.correct(id, set(1, "x"))
	b := p.rows(id, batch.RowQuery{Summary: true}).Summary[1]
	require.Equal(t, []any{"b", uint64(2), uint64(1)}, []any{b.Column, b.Corrected, b.Agreed})
}

func TestEditingAJob(t *testing.T) {
	p := newPlant(t, 100)
	p.letGo()
	try := recipe("b=B {a}")
	try.RowNumbers = []uint64{3, 2}
	id, asked := p.runJob("a\nx\ny\nz\n", try)
	require.Equal(t, []string{"B y", "B z"}, asked)
	require.Equal(t, []uint64{3}, numbersOf(p.rows(id, batch.RowQuery{Offset: 1, Limit: 5})))
	_, err := p.batches.Rename(t.Context(), id, "客户")
	require.NoError(t, err)

	edit := func(table *batch.Table) []string {
		run, err := p.batches.Retry(t.Context(), batch.NewID(), id, batch.Again{Table: table})
		require.NoError(t, err)
		return p.askedBy(run.ID)
	}
	require.Equal(t, []string{"B x", "C x", "C y", "C z"}, edit(recipe("b=B {a}", "c=C {a}")))
	require.Equal(t, []string{"C y", "C z"},
		p.correct(id, batch.Correction{Column: "c", AskAgain: true}, batch.Correction{Row: 1, Column: "c", Value: new("by hand")}))
	require.Empty(t, edit(recipe("c=C {a}")), "the column is asked again only once")
	require.Equal(t, []string{"C z"}, p.correct(id, batch.Correction{Row: 3, Column: "c", AskAgain: true}))
	require.Equal(t, "a,c\nx,by hand\ny,C y\nz,C z\n", p.content(id, "csv"))

	running := p.startJob("a\n\"#echo hang\nx\"\n", recipe("b={a}"))
	jobs, more, err := p.batches.ListLatest(t.Context(), "", 1)
	require.NoError(t, err)
	require.True(t, more)
	jobs, more, err = p.batches.ListLatest(t.Context(), jobs[0].ID, 1)
	require.NoError(t, err)
	require.False(t, more)
	require.Equal(t, []any{"客户", 5}, []any{jobs[0].State.Name, jobs[0].State.Header.Job.Run})

	refuse := func(context.Context, string, *batch.State) error {
		return fault.New(fault.Conflict, "test", "", "a sink is behind")
	}
	require.ErrorContains(t, p.batches.Delete(t.Context(), id, refuse), "a sink is behind")
	for _, job := range []string{jobs[0].State.Header.RetryOf, running} {
		require.Eventually(t, func() bool { // A webhook may be on its way.
			return p.batches.Delete(t.Context(), job, func(context.Context, string, *batch.State) error { return nil }) == nil
		}, time.Minute, 10*time.Millisecond)
	}
	all, _, err := p.batches.List(t.Context(), "", 10)
	require.NoError(t, err)
	require.Empty(t, all)
}

// BenchmarkRowsOfAFile reads pages of 500,000 rows. An iteration of "read" builds the whole index.
func BenchmarkRowsOfAFile(b *testing.B) {
	const rows = 500_000
	p := newPlant(b, 100)
	var table strings.Builder
	table.WriteString("id,name,amount,day\n")
	for i := range rows {
		fmt.Fprintf(&table, "%d,Customer number %d,%d.%02d,2024-%02d-%02d\n", i, i*7919%rows, i*31%9973, i%100, 1+i%12, 1+i%28)
	}
	id, read, n := p.put(table.String()), tablefile.Options{}, uint64(0)
	for _, c := range []struct {
		name  string
		query func() batch.RowQuery
	}{
		{"read", func() batch.RowQuery { read.HeaderRow = 1 - read.HeaderRow; return batch.RowQuery{Counts: true} }},
		{"jump", func() batch.RowQuery { return batch.RowQuery{Offset: n * 7919 % rows} }},
		{"search", func() batch.RowQuery { return batch.RowQuery{Search: fmt.Sprint("number ", n)} }},
		{"sort", func() batch.RowQuery {
			return batch.RowQuery{Sort: []string{"id", "name", "amount", "day"}[n%4], Descending: n%8 > 3}
		}},
		{"sorted jump", func() batch.RowQuery { return batch.RowQuery{Sort: "amount", Offset: n * 7919 % rows} }},
	} {
		b.Run(c.name, func(b *testing.B) {
			for b.Loop() {
				q := c.query()
				q.Limit, n = 100, n+1
				_, err := p.batches.FileRows(b.Context(), id, read, q)
				require.NoError(b, err)
			}
		})
	}
}
