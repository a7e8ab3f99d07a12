package batch_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/actors/batch/answercache"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const failing = "\"#echo fail=always kind=invalid\nx\"" // a cell that the engine refuses

// recipe is a table that reuses answers. Each question is written as COLUMN=QUESTION.
func recipe(questions ...string) *batch.Table {
	t := &batch.Table{Reuse: true}
	for _, q := range questions {
		column, question, _ := strings.Cut(q, "=")
		t.Questions = append(t.Questions, batch.Question{Column: column, Question: question})
	}
	return t
}

func (p *plant) startJob(table string, t *batch.Table) string {
	return p.create(table, func(h *batch.Header) { h.Table = t })
}

// runJob runs a job to its end, and returns what the engine was asked since the last call, sorted.
func (p *plant) runJob(table string, t *batch.Table) (id string, asked []string) {
	p.t.Helper()
	id = p.startJob(table, t)
	return id, p.askedBy(id)
}

func (p *plant) askedBy(id string) (asked []string) {
	p.t.Helper()
	s := p.final(id)
	require.Equal(p.t, batch.Completed, s.Phase, "%+v", s.Errors)
	p.echo.mu.Lock()
	defer p.echo.mu.Unlock()
	asked, p.echo.asked = p.echo.asked, nil
	slices.Sort(asked)
	return asked
}

func (p *plant) rows(id string, q batch.RowQuery) *batch.RowPage {
	p.t.Helper()
	return again(p, func(ctx context.Context) (*batch.RowPage, error) { return p.batches.Rows(ctx, id, q) })
}

func (p *plant) correct(id string, cells ...batch.Correction) (asked []string) {
	p.t.Helper()
	run, err := p.batches.Correct(p.t.Context(), id, cells, true)
	require.NoError(p.t, err)
	return p.askedBy(run.ID)
}

func numbered(rows int, cell func(i int) string) string {
	var b strings.Builder
	b.WriteString("a\n")
	for i := range rows {
		b.WriteString(cell(i) + "\n")
	}
	return b.String()
}

func TestDependentColumnsAskEachQuestionOnce(t *testing.T) {
	p := newPlant(t, 100)
	p.letGo()
	// Rows 1 and 2 differ, but have the same answer, so their second questions are equal.
	table := "a,n\nx,1\n\"#echo latency=1ms\nx\",2\ny,3\n,4\n" + failing + ",5\nx,6\n"
	chain := recipe("d=D {c}", "b={a}", "c=C {b}")
	id, asked := p.runJob(table, chain)
	require.Equal(t, []string{"#echo fail=always kind=invalid\nx", "#echo latency=1ms\nx", "C x", "C y", "D C x", "D C y", "x", "y"}, asked)
	page := p.rows(id, batch.RowQuery{Limit: 10, Counts: true})
	require.Equal(t, batch.RowCounts{Answered: 5, Failed: 1}, *page.Counts)
	for i, want := range []string{"D C x", "D C x", "D C y"} {
		require.Equal(t, []string{want}, page.Rows[i].Answers[0].Values)
	}
	require.Equal(t, []batch.RowCell{{State: "skipped"}, {State: "skipped"}, {State: "skipped"}}, page.Rows[3].Answers)
	require.Equal(t, `not asked, because the column "b" has no answer`, page.Rows[4].Answers[2].Error)
	require.Equal(t, `not asked, because the column "c" has no answer`, page.Rows[4].Answers[0].Error)
	content, _, _ := strings.Cut(p.content(id, "csv"), "engine echo") // The error names its task.
	require.Contains(t, content, "a,n,d,b,c,errors\nx,1,D C x,x,C x,\n")

	second, asked := p.runJob(table, chain)
	require.Equal(t, []string{"#echo fail=always kind=invalid\nx"}, asked, "only a failure is asked again")
	require.Contains(t, p.content(second, "csv"), content)

	_, asked = p.runJob("a\nz\n\"#echo latency=2ms\ny\"\n", chain)
	require.Equal(t, []string{"#echo latency=2ms\ny", "C z", "D C z", "z"}, asked, "a new row costs only its new questions")
}

func TestACellStartsWhenItsOwnInputsExist(t *testing.T) {
	p := newPlant(t, 100)
	p.letGo()
	id := p.startJob("a\n\"#echo hang\nx\"\ny\n", recipe("b={a}", "c=C {b}"))
	p.until(id, func(s batch.State) bool { return s.Completed == 2 })
	page := p.rows(id, batch.RowQuery{Limit: 2, Counts: true})
	require.Equal(t, batch.RowCounts{Answered: 1, Pending: 1}, *page.Counts)
	require.Equal(t, []string{"C y"}, page.Rows[1].Answers[1].Values)

	_, err := p.batches.Correct(t.Context(), id, []batch.Correction{{Row: 1, Column: "c", Value: new("x")}}, true)
	require.ErrorContains(t, err, "still pending")
	asked := p.correct(id, batch.Correction{Row: 1, Column: "b", Value: new("by hand")})
	require.Equal(t, []string{"C by hand", "C y", "y"}, slices.DeleteFunc(asked, func(q string) bool { return q == "#echo hang\nx" }))
	require.Equal(t, batch.Cancelled, p.final(id).Phase, "the next run ends the one that runs")
	require.Equal(t, []string{"C by hand"}, p.rows(id, batch.RowQuery{Limit: 1}).Rows[0].Answers[1].Values)
}

func TestWhatTheCacheIsUsedFor(t *testing.T) {
	p := newPlant(t, 100)
	p.letGo()
	_, asked := p.runJob("a\nx\n", recipe("b=B {a}"))
	require.Len(t, asked, 1)
	for _, c := range []struct {
		name   string
		change func(*batch.Table)
		asks   int
	}{
		{"the same", func(*batch.Table) {}, 0},
		{"another column", func(t *batch.Table) { t.Questions[0].Column = "other" }, 0},
		{"no reuse", func(t *batch.Table) { t.Reuse = false }, 1},
		{"fresh", func(t *batch.Table) { t.Fresh = true }, 1},
		{"after fresh", func(*batch.Table) {}, 0},
		{"another cache", func(t *batch.Table) { t.Cache = "mine" }, 1},
		{"another model", func(t *batch.Table) { t.Model = "m" }, 1},
		{"that model in the question", func(t *batch.Table) { t.Questions[0].Model = "m" }, 0},
		{"a system message", func(t *batch.Table) { t.System = "s" }, 1},
		{"a parameter", func(t *batch.Table) { t.Questions[0].Temperature = new(0.5) }, 1},
		{"a step", func(t *batch.Table) { t.Questions[0].Steps = task.Texts("then") }, 2},
		{"the step again", func(t *batch.Table) { t.Questions[0].Steps = task.Texts("then") }, 0},
		{"a swapped model", func(*batch.Table) { p.swapped.Store(true) }, 1},
	} {
		table := recipe("b=B {a}")
		c.change(table)
		_, asked := p.runJob("a\nx\n", table)
		require.Len(t, asked, c.asks, c.name)
	}
}

func TestCutOffAnswersAreNotCached(t *testing.T) {
	p := newPlant(t, 100)
	p.letGo()
	table := recipe("b={a}", "c=C {b}")
	table.Questions[0].MaxTokens = 1
	for range 2 {
		id, asked := p.runJob("a\none two three four five six\n", table)
		require.Equal(t, []string{"one two three four five six"}, asked)
		cells := p.rows(id, batch.RowQuery{Limit: 1}).Rows[0].Answers
		require.Contains(t, cells[0].Error, "cut off")
		require.Contains(t, cells[1].Error, "not asked")
	}
}

func TestCachedAnswersExpireAndCorrectionsStay(t *testing.T) {
	p := newPlant(t, 100)
	p.letGo()
	table := "a\nx\ny\n" + strings.Repeat("long ", 5000) + "\n"
	id, _ := p.runJob(table, recipe("b=B {a}"))
	p.correct(id, batch.Correction{Row: 1, Column: "b", Value: new("mine")})
	expire := func(before time.Time) (n int) {
		for shard := range shards {
			erased, err := answercache.Expire(t.Context(), p.sys.Router, tenant.Default, shard, before)
			require.NoError(t, err)
			n += erased
		}
		return n
	}
	require.Zero(t, expire(p.now().Add(-time.Hour)))
	require.Equal(t, 3, expire(p.now().Add(time.Hour)))
	require.Zero(t, expire(p.now().Add(time.Hour)))
	_, asked := p.runJob(table, recipe("b=B {a}"))
	require.Len(t, asked, 2)
	for corrections, want := range []int{2, 3} {
		_, err := p.batches.ClearAnswers(t.Context(), corrections == 1)
		require.NoError(t, err)
		_, asked = p.runJob(table, recipe("b=B {a}"))
		require.Len(t, asked, want)
	}
}

func TestCorrections(t *testing.T) {
	p := newPlant(t, 100)
	p.letGo()
	const table = "a\nx\ny\nx\n"
	id, _ := p.runJob(table, recipe("b=B {a}", "c=C {b}"))
	require.Equal(t, []string{"C right"}, p.correct(id, batch.Correction{Row: 1, Column: "b", Value: new("right")}))
	const corrected = "a,b,c\nx,right,C right\ny,B y,C B y\nx,right,C right\n"
	require.Equal(t, corrected, p.content(id, "csv"), "the first id shows the newest run")
	require.Equal(t, "corrected", p.rows(id, batch.RowQuery{Limit: 1}).Rows[0].Answers[0].State)

	other := recipe("b=B {a}", "c=C {b}")
	other.Fresh, other.Model = true, "m"
	later, asked := p.runJob(table, other)
	require.Equal(t, []string{"B y", "C B y", "C right"}, asked)
	require.Equal(t, corrected, p.content(later, "csv"), "a correction outlives fresh and the model")

	require.Equal(t, []string{"B y"}, p.correct(id, batch.Correction{Row: 1, Column: "b", Value: new("right"), Example: true}))
	require.Len(t, p.echo.last.Messages, 3)
	require.Equal(t, "right", p.echo.last.Messages[1].Content)

	require.Equal(t, []string{"C B y"}, p.correct(id, batch.Correction{Row: 2, Column: "c", AskAgain: true}))
	p.correct(id, batch.Correction{Row: 3, Column: "b", AskAgain: true})
	require.Equal(t, "a,b,c\nx,B x,C B x\ny,B y,C B y\nx,B x,C B x\n", p.content(id, "csv"))

	for want, c := range map[string]batch.Correction{
		"no row":          {Row: 4, Column: "b", Value: new("")},
		"possible column": {Row: 1, Column: "a", Value: new("")},
		"either value":    {Row: 1, Column: "b"},
	} {
		_, err := p.batches.Correct(t.Context(), id, []batch.Correction{c}, true)
		require.ErrorContains(t, err, want)
		require.Equal(t, fault.Invalid, fault.KindOf(err))
	}
}

func TestTypedColumnsWithAConditionAndACorrection(t *testing.T) {
	p := newPlant(t, 100)
	p.letGo()
	table := &batch.Table{Questions: []batch.Question{
		{Question: "{a}", Columns: "topic: billing|other; urgency: 1-5"},
		{Question: "Reply to {topic} {urgency}", Column: "reply", When: "{topic} = billing and {urgency} > 2"},
	}}
	id, asked := p.runJob(`{"a":{"topic":"billing","urgency":4}}`+"\n"+`{"a":{"topic":"other","urgency":5}}`+"\n", table)
	require.Len(t, asked, 3)
	require.Equal(t, "skipped", p.rows(id, batch.RowQuery{After: 1, Limit: 1}).Rows[0].Answers[1].State)
	_, err := p.batches.Correct(t.Context(), id, []batch.Correction{{Row: 2, Column: "urgency", Value: new("9")}}, true)
	require.ErrorContains(t, err, `is "9", which the column "urgency" cannot have`)
	require.Equal(t, []string{"Reply to billing 5"}, p.correct(id, batch.Correction{Row: 2, Column: "topic", Value: new("billing")}))
}

func TestAnAnswerWithAFormatFillsOneColumn(t *testing.T) {
	p := newPlant(t, 100)
	p.letGo()
	question := batch.Question{Question: "{a}", Column: "list"}
	question.Format = []byte(`{"type":"json_schema","json_schema":{"name":"list","schema":{"type":"array"}}}`)
	id, _ := p.runJob("a\n[1]\n", &batch.Table{Questions: []batch.Question{question}})
	require.Equal(t, []string{"[1]"}, p.rows(id, batch.RowQuery{Limit: 1}).Rows[0].Answers[0].Values)
	question.Column, question.Columns = "", "b: integer"
	h := batch.Header{InputFile: "file", Table: &batch.Table{Questions: []batch.Question{question}}}
	require.ErrorContains(t, h.Validate(), "is set together with columns or schema")
}

func TestARetryContinuesTheJob(t *testing.T) {
	p := newPlant(t, 100)
	p.letGo()
	table := recipe("b={a}", "c=C {b}")
	table.Fresh = true
	id, _ := p.runJob("a\nx\n"+failing+"\n", table)
	request := batch.NewID()
	for run := 2; run <= 6; run++ {
		next, err := p.batches.Retry(t.Context(), request, id, batch.Again{})
		require.NoError(t, err)
		require.Equal(t, run, next.State.Header.Job.Run)
		require.Len(t, p.askedBy(next.ID), 1, "a fresh job keeps its own answers")
		same, err := p.batches.Retry(t.Context(), request, id, batch.Again{})
		require.NoError(t, err)
		require.Equal(t, next.ID, same.ID)
		require.Equal(t, next.ID, p.rows(id, batch.RowQuery{}).Batch)
		request = batch.NewID()
	}
}

func TestMistakesAreRefusedAtOnce(t *testing.T) {
	p := newPlant(t, 100)
	in := p.put("Name,City\nAnn,Bern\n")
	unknownModel, badCondition := recipe("b={Name}"), recipe("b={Name}")
	unknownModel.Questions[0].Model, badCondition.Questions[0].When = "unknown", "{Ctiy} is empty"
	for want, table := range map[string]*batch.Table{
		"names no column": recipe("b=Greet Name"),
		"write {Name} with single ASCII braces, instead of {{Name}}": recipe("b=Greet {{Name}}"),
		"instead of ｛Name｝":                      recipe("b=问候｛Name｝"),
		"needs its own answer: b -> d -> c -> b": recipe("b={d}", "c={b}", "d={c} {Name}"),
		`names the column "b"`:                   recipe("b={b}"),
		"did you mean {state}?":                  recipe("state={City}", "c={stat}"),
		"nobody serves it":                       unknownModel,
		"table.questions[0].when":                badCondition,
	} {
		h := &batch.Header{InputFile: in, Table: table}
		require.NoError(t, h.Validate())
		_, err := p.batches.Create(t.Context(), batch.NewID(), h)
		require.ErrorContains(t, err, want)
	}
}

func TestANameOfTheInputMeansItsCell(t *testing.T) {
	p := newPlant(t, 100)
	p.letGo()
	id, asked := p.runJob("a,b\nx,old\n", recipe("b=B {a}", "c=C {b}"))
	require.Equal(t, []string{"B x", "C old"}, asked)
	require.Contains(t, p.final(id).Header.TableNotes[0], `replace the column "b"`)
	_, asked = p.runJob(`{"a":"y"}`+"\n"+`{"a":"z","b":"late"}`+"\n", recipe("b=B {a}", "c=C {b}"))
	require.Equal(t, []string{"B y", "B z", "C late"}, asked)
}

func TestAJobPausesWhenItsFirstAnswersFail(t *testing.T) {
	p := newPlant(t, 1000)
	p.letGo()
	id := p.startJob(numbered(400, func(i int) string { return fmt.Sprint(i) }), recipe("b=#echo fail=always kind=invalid\n{a}"))
	s := p.until(id, func(s batch.State) bool { return s.Paused || s.Phase.Final() })
	require.Contains(t, s.PauseReason, "questions have no answer: ")
	require.Contains(t, s.PauseReason, "as the prompt asked")
	require.Less(t, s.Reach, uint64(200))
	_, err := p.batches.Say(t.Context(), id, batch.Pause{})
	require.NoError(t, err)
	require.Len(t, p.askedBy(id), 400)
}

func TestPagesOfRows(t *testing.T) {
	p := newPlant(t, 1000)
	p.letGo()
	const rows = 1500
	table := numbered(rows, func(i int) string {
		if i%100 == 99 {
			return failing
		}
		return fmt.Sprint("W", i%7)
	})
	for _, reuse := range []bool{true, false} {
		r := recipe("b={a}")
		r.Reuse = reuse
		id, _ := p.runJob(table, r)
		all := func(q batch.RowQuery) (numbers []uint64) {
			for more := true; more; {
				page := p.rows(id, q)
				require.LessOrEqual(t, len(page.Rows), q.Limit)
				require.EqualValues(t, rows, page.Total)
				for _, row := range page.Rows {
					numbers = append(numbers, row.Number)
				}
				q.After, more = page.Last, page.HasMore
			}
			return numbers
		}
		want := func(keep func(i int) bool) (numbers []uint64) {
			for i := range rows {
				if keep(i) {
					numbers = append(numbers, uint64(i+1))
				}
			}
			return numbers
		}
		third := want(func(i int) bool { return i%7 == 3 && i%100 != 99 })
		require.Equal(t, want(func(int) bool { return true }), all(batch.RowQuery{Limit: 512}))
		require.Equal(t, want(func(i int) bool { return i >= 1023 }), all(batch.RowQuery{After: 1023, Limit: 300}))
		require.Equal(t, want(func(i int) bool { return i%100 == 99 }), all(batch.RowQuery{Limit: 4, State: "failed"}))
		require.Equal(t, third, all(batch.RowQuery{Limit: 50, Search: "w3"}))
		require.Equal(t, third, all(batch.RowQuery{Limit: 50, Column: "b", Value: new("W3")}))
		require.Equal(t, batch.RowCounts{Answered: rows - 15, Failed: 15}, *p.rows(id, batch.RowQuery{Counts: true}).Counts)
	}
}

func TestASampleIsSpreadAndGivesAnEstimate(t *testing.T) {
	p := newPlant(t, 1000)
	p.letGo()
	table := numbered(2000, func(i int) string { return fmt.Sprint("word", i/10) })
	in, whole := p.put(table), recipe("b=B {a}", "c=C {b}")
	e, err := p.batches.Estimate(t.Context(), in, whole)
	require.NoError(t, err)
	require.Equal(t, batch.PlanCounts{Rows: 2000, Cells: 4000, New: 400, Same: 3600}, e.PlanCounts)
	require.True(t, e.Guessed)
	require.Nil(t, e.Seconds)

	sample := recipe("b=B {a}", "c=C {b}")
	sample.Sample = 20
	id, asked := p.runJob(table, sample)
	require.Len(t, slices.Compact(asked), 40)
	page := p.rows(id, batch.RowQuery{Limit: 100})
	require.Len(t, page.Rows, 20)
	require.Less(t, page.Rows[0].Number, uint64(500))
	require.Greater(t, page.Rows[19].Number, uint64(1500))
	require.Equal(t, 20, strings.Count(p.content(id, "csv"), "C B word"))

	e, err = p.batches.Estimate(t.Context(), in, whole)
	require.NoError(t, err)
	require.Equal(t, batch.PlanCounts{Rows: 2000, Cells: 4000, New: 360, Reused: 400, Same: 3240}, e.PlanCounts)
	require.False(t, e.Guessed)
	require.Equal(t, 9*p.final(id).PromptTokens, e.PromptTokens)
	require.InDelta(t, e.PromptTokens, e.Cost, 0.01)
	require.Positive(t, *e.Seconds)
}

func TestImportedAnswersAreUsedUntilASwap(t *testing.T) {
	p := newPlant(t, 100)
	p.letGo()
	table := recipe("b=B {a}", "c=C {b}")
	var known []batch.KnownAnswer
	require.NoError(t, p.batches.NewPrompts(t.Context(), p.put("a\nx\nx\n"), table, func(a batch.KnownAnswer) error {
		a.Answer = "kept"
		known = append(known, a)
		return nil
	}))
	require.Equal(t, []batch.KnownAnswer{{Prompt: "B x", Answer: "kept"}}, known)
	for _, want := range [][]string{{"C kept"}, {"B x", "C B x"}} {
		require.NoError(t, p.batches.ImportAnswers(t.Context(), table, known))
		_, asked := p.runJob("a\nx\n", table)
		require.Equal(t, want, asked)
		p.swapped.Store(true)
	}
}

// Writes fail or lose their answer, and shards move, while a job with three columns runs.
func TestAJobSurvivesFaults(t *testing.T) {
	for seed := range uint64(4) {
		p := newPlant(t, 20)
		p.letGo()
		const rows = 60
		var want strings.Builder
		want.WriteString("a,b,c,d\n")
		for i := range rows {
			fmt.Fprintf(&want, "w%d,B w%[1]d,C B w%[1]d,D C B w%[1]d w%[1]d\n", i%40)
		}
		chain := recipe("b=B {a}", "c=C {b}", "d=D {c} {a}")
		table := numbered(rows, func(i int) string { return fmt.Sprint("w", i%40) })
		var mu sync.Mutex
		r, faults := rand.New(rand.NewPCG(seed, 1)), 0
		in := p.put(table)
		p.every(seed%2 == 0, func(int64) error {
			mu.Lock()
			defer mu.Unlock()
			if faults < 10 && r.IntN(15) == 0 {
				faults++
				return fault.New(fault.Unavailable, "test", "", "injected")
			}
			return nil
		})
		h, id := &batch.Header{InputFile: in, Table: chain}, batch.NewID()
		require.NoError(t, h.Validate())
		again(p, func(ctx context.Context) (batch.State, error) { return p.batches.Create(ctx, id, h) })
		for _, ended := range []uint64{0, 10, 60} {
			p.until(id, func(s batch.State) bool { return s.Ended() >= ended })
			p.moved()
		}
		p.askedBy(id)
		require.Equal(t, want.String(), p.content(id, "csv"), "seed %d", seed)
		_, asked := p.runJob(table, chain)
		require.Empty(t, asked, "seed %d", seed)
	}
}

func TestANewDriverKnowsTheOpenQuestions(t *testing.T) {
	p := newPlant(t, 100)
	p.letGo()
	// The rows get the answers x, z and x. The last two get them from a new driver, while the next
	// question of the first is open. Each row has two lines.
	id := p.startJob(fmt.Sprintf("a\nx\n\"%sz\"\n\"%[1]sx\"\n", lateMark), recipe("b={a}", "c=#echo hang\n{b}"))
	p.until(id, func(s batch.State) bool { return s.Line == 3 })
	p.moved()
	close(p.echo.late)
	// Once the new driver has created line 3, it has read which questions are open.
	p.until(id, func(s batch.State) bool { return s.Line >= 5 })
	for _, line := range []uint64{1, 3} {
		again(p, func(ctx context.Context) (any, error) {
			return p.sys.Router.Ask(ctx, taskactor.Key(batch.LineID(id, line)), &task.Cancel{})
		})
	}
	require.EqualValues(t, 3, p.final(id).Failed, "the last row shares the outcome, and does not hang with a task of its own")
}
