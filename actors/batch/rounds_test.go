package batch_test

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const topicRows = 240

var topics = []string{"a", "b", "c"}

// topicTable has different rows like "b 7", whose topic is their first letter. Row 1 comes again.
func topicTable() string {
	return numbered(topicRows+1, func(i int) string { i %= topicRows; return fmt.Sprint(topics[i%3], " ", i) })
}

func topicJob() *batch.Table {
	return &batch.Table{Reuse: true, Model: "large", Accuracy: 0.8, Questions: []batch.Question{{Question: "{a}", Columns: "topic: a|b|c"}}}
}

// topicEngine answers and embeds the rows of topicTable.
type topicEngine struct {
	refuse func(model, text string) bool // may be nil; it can also wait

	mu    sync.Mutex
	texts map[string][]string // by model
}

func newTopicPlant(t *testing.T, refuse func(model, text string) bool) (*plant, *topicEngine) {
	p, e := newPlant(t, 1000), &topicEngine{refuse: refuse, texts: map[string][]string{}}
	p.echo.script.Store(new(e.do))
	p.embeds.Store(true)
	return p, e
}

func (e *topicEngine) do(r *engine.Request) (*engine.Response, error) {
	var request struct{ Input []string }
	if r.Endpoint != task.EndpointEmbeddings {
		request.Input = []string{r.Messages[len(r.Messages)-1].Content}
	} else if err := json.Unmarshal(r.Raw, &request); err != nil {
		return nil, err
	}
	e.mu.Lock()
	e.texts[r.Model] = append(e.texts[r.Model], request.Input...)
	e.mu.Unlock()
	var data []any
	for i, text := range request.Input {
		if e.refuse != nil && e.refuse(r.Model, text) {
			return nil, fault.New(fault.Invalid, "test", "", "refused")
		}
		vector := make([]float32, 4)
		vector[1+slices.Index(topics, text[:1])] = 1
		data = append(data, map[string]any{"index": i, "embedding": vector})
	}
	answer := &engine.Response{FinishReason: "stop", PromptTokens: 1}
	switch {
	case r.Endpoint == task.EndpointEmbeddings:
		answer.Raw, _ = json.Marshal(map[string]any{"data": data})
		answer.Status = 200
	case r.Format == nil:
		answer.Text = request.Input[0]
	case r.Model == "wrong":
		answer.Text = `{"topic": "a"}`
	default:
		answer.Text = fmt.Sprintf(`{"topic": %q}`, request.Input[0][:1])
	}
	return answer, nil
}

// take returns what the engine has got since the last call.
func (e *topicEngine) take() map[string][]string {
	e.mu.Lock()
	defer e.mu.Unlock()
	texts := e.texts
	e.texts = map[string][]string{}
	return texts
}

func (p *plant) cascade(id string) batch.Cascade {
	p.t.Helper()
	s := p.final(id)
	require.Equal(p.t, batch.Completed, s.Phase, "%+v", s.Errors)
	require.Len(p.t, s.Header.Job.Plan.Cascades, 1)
	return s.Header.Job.Plan.Cascades[0]
}

// predictedRows returns the numbers of the rows whose first answer is predicted.
func (p *plant) predictedRows(id string) (rows []uint64) {
	for _, row := range p.rows(id, batch.RowQuery{Limit: 1000}).Rows {
		if row.Answers[0].State == batch.StatePredicted {
			rows = append(rows, row.Number)
		}
	}
	return rows
}

func TestAClassifierFillsTheRowsThatAreNotAsked(t *testing.T) {
	t.Parallel()
	p, e := newTopicPlant(t, nil)
	table := topicJob()
	table.Questions = append(table.Questions, batch.Question{Column: "team", Question: "team {topic}", Model: "other"})
	id := p.startJob(topicTable(), table)
	report, got := p.cascade(id), e.take()
	require.Len(t, got["embedder"], topicRows)
	require.Len(t, got["large"], report.Asked)
	require.ElementsMatch(t, []string{"team a", "team b", "team c"}, got["other"], "predicted cells feed the next question")
	require.Equal(t, [2]int{topicRows + 1, topicRows}, [2]int{report.Cells, report.Questions})
	require.GreaterOrEqual(t, report.Bound, 0.8)
	require.Greater(t, report.Saved, 0.3)
	s := p.final(id)
	require.EqualValues(t, 4+report.Asked+3, s.PromptTokens, "the usage includes the rounds")
	require.Contains(t, s.Header.TableNotes[0], `does not apply to the column "team"`)

	content := strings.Split(p.content(id, "csv"), "\n")
	require.Equal(t, "a,topic,team,topic_by", content[0])
	for i, row := range p.rows(id, batch.RowQuery{Limit: 1000}).Rows {
		state, by, topic := batch.StatePredicted, "classifier", row.Cells[0][:1]
		if slices.Contains(got["large"], row.Cells[0]) {
			state, by = batch.StateAnswered, "model"
		}
		require.Equal(t, [2]string{state, by}, [2]string{row.Answers[0].State, row.Answers[0].By})
		require.Equal(t, fmt.Sprintf("%s,%s,team %[2]s,%s", row.Cells[0], topic, by), content[i+1])
	}
	predicted := p.predictedRows(id)
	require.Len(t, predicted, report.PredictedCells)

	require.Equal(t, report, p.cascade(p.startJob(topicTable(), table)))
	require.Empty(t, e.take(), "the same job again finds vectors and answers in the cache")

	own := slices.DeleteFunc(slices.Clone(predicted), func(row uint64) bool { return row%topicRows == 1 })
	p.correct(id, batch.Correction{Row: own[0], Column: "topic", Value: new("c")},
		batch.Correction{Row: own[1], Column: "topic", AskAgain: true})
	rows := p.rows(id, batch.RowQuery{Limit: 1000}).Rows
	require.Equal(t, map[string][]string{"large": rows[own[1]-1].Cells}, e.take())
	require.Equal(t, [2]string{"person", "model"}, [2]string{rows[own[0]-1].Answers[0].By, rows[own[1]-1].Answers[0].By})
	require.Len(t, p.predictedRows(id), len(predicted)-2)
	newest, err := p.batches.Newest(t.Context(), id)
	require.NoError(t, err)
	corrected := p.cascade(newest.ID)
	require.Equal(t, [2]any{report.Bound, report.Audited}, [2]any{corrected.Bound, corrected.Audited})

	table.Accuracy = 0
	estimate, err := p.batches.Estimate(t.Context(), p.put(topicTable()), &batch.Table{Reuse: true, Model: "large",
		Questions: table.Questions[:1]})
	require.NoError(t, err)
	require.EqualValues(t, topicRows-report.Asked-2, estimate.New, "no prediction is in the cache")
}

// The shards lose their owner at the first question and in a later round, so the procedure starts
// three times. Some answers fail, and those are in no cache.
func TestRoundsContinueAfterACrashWithTheSameResult(t *testing.T) {
	t.Parallel()
	fails := func(model, text string) bool { return model == "large" && strings.HasSuffix(text, "37") }
	calm, _ := newTopicPlant(t, fails)
	want := calm.startJob(topicTable(), topicJob())
	report := calm.cascade(want)
	require.Greater(t, report.Rounds, 1)

	var mu sync.Mutex
	asked, reached, goOn := map[string]bool{}, make(chan struct{}), make(chan struct{})
	p, _ := newTopicPlant(t, func(model, text string) bool {
		mu.Lock()
		defer mu.Unlock()
		if model == "large" && !asked[text] {
			if asked[text] = true; len(asked) == 1 || len(asked) == report.Asked {
				reached <- struct{}{}
				<-goOn
			}
		}
		return fails(model, text)
	})
	id := p.startJob(topicTable(), topicJob())
	for range 2 {
		<-reached
		p.moved()
		goOn <- struct{}{}
	}
	require.Equal(t, report, p.cascade(id))
	require.Equal(t, calm.predictedRows(want), p.predictedRows(id))
	require.Equal(t, calm.final(want).Total, p.final(id).Total, "no line is created twice")
}

func TestAFirstModelAnswersWhereItAgrees(t *testing.T) {
	t.Parallel()
	p, e := newTopicPlant(t, func(model, text string) bool {
		return model == "small" && text == "c 5" || model == "large" && text == "b 7"
	})
	table := topicJob()
	table.FirstModel = "small"
	id := p.startJob(topicTable(), table)
	report, got := p.cascade(id), e.take()
	require.Len(t, got["small"], topicRows)
	require.Contains(t, got["large"], "c 5", "the first model has failed")
	require.Greater(t, report.Saved, 0.3)
	require.Contains(t, p.content(id, "csv"), ",first_model")
	plan := p.final(id).Header.Job.Plan
	require.Equal(t, [2]uint64{topicRows, 1}, [2]uint64{plan.Auxiliary, plan.AuxiliaryFailed})

	table.FirstModel, table.Fresh = "wrong", true
	id = p.startJob(topicTable(), table)
	report = p.cascade(id)
	wrong := 0
	for _, row := range p.rows(id, batch.RowQuery{Limit: 1000}).Rows {
		if c := row.Answers[0]; c.Values != nil && c.Values[0] != row.Cells[0][:1] {
			wrong++
		}
	}
	require.LessOrEqual(t, wrong, topicRows/5)
	require.Len(t, e.take()["large"], report.Asked, "a question that has failed in a round is not asked again")
}

func TestTheModelAnswersAllRowsWithAReason(t *testing.T) {
	t.Parallel()
	p, e := newTopicPlant(t, func(model, _ string) bool { return model == "embedder" })
	id := p.startJob(topicTable(), topicJob())
	report := p.cascade(id)
	require.Contains(t, report.Reason, "there are no embeddings")
	require.Equal(t, topicRows, report.Asked)
	require.True(t, strings.HasPrefix(p.content(id, "csv"), "a,topic,topic_by\na 0,a,model\n"), "no cell has failed")
	e.take()

	require.Contains(t, p.cascade(p.startJob("a\na x\nb x\n", topicJob())).Reason, "too few")
	table := topicJob()
	table.Sample, table.Fresh = 3, true
	require.Contains(t, p.cascade(p.startJob(topicTable(), table)).Reason, "sample")
	got := e.take()
	require.Len(t, got["large"], 2+3)
	require.Empty(t, got["embedder"])
}

func TestRoundsObeyTheBudgetAndCanBeCancelledAndDeleted(t *testing.T) {
	t.Parallel()
	p, e := newTopicPlant(t, nil)
	id := p.create(topicTable(), func(h *batch.Header) { h.Table, h.Budget = topicJob(), "20 tokens" })
	s := p.until(id, func(s batch.State) bool { return s.Waiting(id) != "" && s.Ended() == s.Reach })
	round := s.RoundProgress()
	require.Equal(t, [3]any{batch.StepModel, "topic", uint64(16)}, [3]any{round.Step, round.Column, round.Ended})
	_, err := p.batches.Say(t.Context(), id, batch.Cancel{})
	require.NoError(t, err)
	require.Equal(t, batch.Cancelled, p.final(id).Phase)
	require.Len(t, e.take()["large"], 16)

	next, err := p.batches.Retry(t.Context(), batch.NewID(), id, batch.Again{Budget: "1M tokens"})
	require.NoError(t, err)
	report, got := p.cascade(next.ID), e.take()
	require.Len(t, got["large"], report.Asked-16)
	require.Empty(t, got["embedder"])

	require.NoError(t, p.batches.Forget(t.Context(), id, p.now().Add(time.Hour)))
	_, err = p.files.Get(t.Context(), s.Header.InputFile)
	require.Equal(t, fault.NotFound, fault.KindOf(err), "the lines of the round")
	require.Zero(t, p.lineEvents(id, 0), "the first embedding task")
}

func TestRoundsThatFailPauseTheJob(t *testing.T) {
	t.Parallel()
	p, _ := newTopicPlant(t, func(model, _ string) bool { return model == "large" })
	id := p.startJob(topicTable(), topicJob())
	s := p.until(id, func(s batch.State) bool { return s.Paused })
	require.Contains(t, s.PauseReason, "refused")
	require.Less(t, s.Reach, uint64(topicRows))
}

func TestAccuracyIsRefusedWhereItCannotWork(t *testing.T) {
	t.Parallel()
	p, _ := newTopicPlant(t, nil)
	file := p.put(topicTable())
	create := func(table *batch.Table) error {
		h := &batch.Header{InputFile: file, Table: table}
		if err := h.Validate(); err != nil {
			return err
		}
		_, err := p.batches.Create(context.Background(), batch.NewID(), h)
		return err
	}
	for want, change := range map[string]func(*batch.Table, *batch.Question){
		"less than 1":      func(t *batch.Table, _ *batch.Question) { t.Accuracy = 1 },
		"at least 0.5":     func(_ *batch.Table, q *batch.Question) { q.Accuracy = 0.4 },
		"is missing":       func(t *batch.Table, _ *batch.Question) { t.Accuracy, t.FirstModel = 0, "small" },
		"free text":        func(_ *batch.Table, q *batch.Question) { q.Column, q.Columns = "x", "" },
		"fixed set":        func(_ *batch.Table, q *batch.Question) { q.Columns += "; note" },
		"steps":            func(_ *batch.Table, q *batch.Question) { q.Steps = task.Texts("sure?") },
		"checks":           func(_ *batch.Table, q *batch.Question) { q.Checks = []string{"{topic} is not empty"} },
		"saves nothing":    func(t *batch.Table, _ *batch.Question) { t.FirstModel = "large" },
		"use one of them":  func(_ *batch.Table, q *batch.Question) { q.FirstModel, q.EmbeddingModel = "small", "embedder" },
		"nobody serves it": func(t *batch.Table, _ *batch.Question) { t.FirstModel = "unknown" },
		"embedding_model":  func(t *batch.Table, _ *batch.Question) { t.EmbeddingModel = "unknown" },
		"needs the answer": func(t *batch.Table, _ *batch.Question) {
			t.Questions = append(t.Questions, batch.Question{Question: "{topic}", Columns: "ok: boolean", Accuracy: 0.9})
		},
		"checks or confidence": func(t *batch.Table, q *batch.Question) { t.Accuracy, t.Confidence, q.Collection = 0, true, "docs" },
		"combined with checks": func(t *batch.Table, q *batch.Question) {
			t.Accuracy, q.Checks, q.Collection = 0, []string{"{topic} is not empty"}, "docs"
		},
	} {
		table := topicJob()
		change(table, &table.Questions[0])
		err := create(table)
		require.ErrorContains(t, err, want)
		require.Equal(t, fault.Invalid, fault.KindOf(err), want)
	}
	p.embeds.Store(false)
	require.ErrorContains(t, create(topicJob()), "autoglm model load sentence-transformers/all-MiniLM-L6-v2")
}

// lineEvents returns the number of events of the task of a line.
func (p *plant) lineEvents(id string, line uint64) uint64 {
	log, err := p.sys.Router.Read(p.t.Context(), taskactor.Key(batch.LineID(id, line)), 0)
	require.NoError(p.t, err)
	return log.Last
}
