package batch_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/batch"
)

const hanging = "\"#echo hang\nx\"" // a cell that the engine never answers

// A line behind one that waits is read again when the job ends, although it is a task already.
func TestAJobWithANamedModelCanBeCancelled(t *testing.T) {
	p := newPlant(t, 100)
	p.letGo()
	table := recipe("b={a}", "c=C {b}")
	table.Model = "m"
	id := p.startJob("a\n"+hanging+"\ny\n", table)
	p.until(id, func(s batch.State) bool { return s.Completed == 2 })
	_, err := p.batches.Say(t.Context(), id, batch.Cancel{})
	require.NoError(t, err)
	require.Equal(t, batch.Cancelled, p.final(id).Phase)
	require.Equal(t, []string{"C y"}, p.rows(id, batch.RowQuery{Limit: 2}).Rows[1].Answers[1].Values)
}

func TestACellThatDoesNotFitIntoALineFails(t *testing.T) {
	p := newPlant(t, 100)
	p.letGo()
	table := "a,n\nx," + strings.Repeat("<", 800_000) + "\ny,1\n" // JSON has six bytes for each.
	id, asked := p.runJob(table, recipe("b=B {n}", "c=C {a}", "d=D {c} {n}", "e=E {b}"))
	require.Equal(t, []string{"B 1", "C x", "C y", "D C y 1", "E B 1"}, asked)
	cells := p.rows(id, batch.RowQuery{Limit: 1}).Rows[0].Answers
	require.Contains(t, cells[0].Error, "bytes as JSON")
	require.Contains(t, cells[2].Error, "bytes as JSON")
	require.Contains(t, cells[3].Error, `the column "b" has no answer`)
}

func TestARunLeavesItsDriverToTheRunThatItAwaits(t *testing.T) {
	p := newPlant(t, 1000)
	p.letGo()
	p.batches.Tune(nil, 1000, 1)
	id := p.startJob(numbered(300, func(i int) string { return fmt.Sprint(i) }), recipe("b=#echo fail=always kind=invalid\n{a}"))
	p.until(id, func(s batch.State) bool { return s.Paused })
	p.correct(id, batch.Correction{Row: 1, Column: "b", Value: new("mine")})
	require.Equal(t, batch.Cancelled, p.final(id).Phase)
}

// The second run is cancelled before it has had a driver, so the third must end the first.
func TestARunEndsAllEarlierRuns(t *testing.T) {
	p := newPlant(t, 100)
	p.letGo()
	p.batches.Tune(nil, 100, 1)
	id := p.startJob("a\n"+hanging+"\n", recipe("b={a}"))
	p.until(id, func(s batch.State) bool { return s.Line == 1 })
	cells := []batch.Correction{{Row: 1, Column: "b", Value: new("mine")}}
	second, err := p.batches.Correct(t.Context(), id, cells, true)
	require.NoError(t, err)
	_, err = p.batches.Say(t.Context(), second.ID, batch.Cancel{})
	require.NoError(t, err)
	p.batches.Tune(nil, 100, 4)
	p.correct(id, cells...)
	require.Equal(t, batch.Cancelled, p.final(id).Phase)
}

func TestAskAgainOfAnExampleAsksItsQuestion(t *testing.T) {
	p := newPlant(t, 100)
	p.letGo()
	id, _ := p.runJob("a\nx\ny\n", recipe("b=B {a}"))
	p.correct(id, batch.Correction{Row: 1, Column: "b", Value: new("right"), Example: true})
	require.Equal(t, []string{"B x"}, p.correct(id, batch.Correction{Row: 1, Column: "b", AskAgain: true}))
}

func TestRowsLimitsQuestionsWhoseInputsAreSkipped(t *testing.T) {
	p := newPlant(t, 100)
	p.letGo()
	table := recipe("b=B {a}", "c=C {b}{a}")
	table.Questions[0].When, table.Rows = "{a} = z", 2
	_, asked := p.runJob("a\nw\nx\ny\nz\n", table)
	require.Equal(t, []string{"C w", "C x"}, asked)
}

func TestLongAnswersEndAPageOfRows(t *testing.T) {
	p := newPlant(t, 100)
	p.letGo()
	const rows = 200
	id, _ := p.runJob(numbered(rows, func(int) string { return "x" }), recipe("b="+strings.Repeat("w", 100_000)+"{a}"))
	q, next := batch.RowQuery{Limit: rows}, uint64(1)
	for more := true; more; {
		page := p.rows(id, q)
		require.Less(t, len(page.Rows), 50)
		for _, row := range page.Rows {
			require.Equal(t, next, row.Number)
			next++
		}
		q.After, more = page.Last, page.HasMore
	}
	require.EqualValues(t, rows+1, next)
}

func TestContentOfATableWhoseColumnComesLate(t *testing.T) {
	p := newPlant(t, 100)
	p.letGo()
	table := recipe("b=B {a}", "c=C {late}")
	table.Reuse, table.Rows = false, 1
	id, _ := p.runJob(`{"a":"x"}`+"\n"+`{"late":"y"}`+"\n", table)
	require.Equal(t, "a,b,c\nx,B x,\n", p.content(id, "csv"))
}
