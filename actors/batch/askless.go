package batch

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/batch/cascade"
	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	labelBytes         = 256 << 20 // of the different answers to one question
	reportedValueRunes = 100       // A report is part of the state of its batch.
)

var errLabelBytes = fmt.Errorf("the different answers have more than %d MiB", labelBytes>>20)

// Cascade is the report of a question with an accuracy.
type Cascade struct {
	Question    int     `json:"question" doc:"Position in the questions of the table, from 0."`
	Column      string  `json:"column" doc:"The first column of the question."`
	Accuracy    float64 `json:"accuracy"`
	By          string  `json:"by" enum:"classifier,first_model" doc:"Who gives the predicted cells."`
	HelperModel string  `json:"helper_model" doc:"The embedding model of the classifier, or the first model."`
	Saved       float64 `json:"saved" doc:"The share of the cells that are predicted."`
	cascade.Report
}

// cascadeRun connects the decisions of package cascade with the rounds of a job.
type cascadeRun struct {
	*rounds
	column *wholeColumn
	report Cascade

	labels map[string]string // the answer in JSON for each cascade.Answer.Value
	size   int               // of labels
}

// askLess is the procedure of a question with an accuracy. If it predicts nothing, the planner asks
// the model as usual.
func askLess(ctx context.Context, r *rounds, c *wholeColumn) error {
	a := &r.q.Asks[c.ask]
	x := &cascadeRun{rounds: r, column: c, labels: map[string]string{}, report: Cascade{Question: c.ask, Column: a.Columns[0].Name,
		Accuracy: a.Accuracy, By: columns.ByClassifier, HelperModel: cmp.Or(a.FirstModel, a.EmbeddingModel, r.header.Job.EmbeddingModel),
		Report: cascade.Report{Bound: 1, Values: []cascade.ValueReport{}}}}
	if a.FirstModel != "" {
		x.report.By = columns.ByFirstModel
	}
	switch {
	case r.header.Table.asksSomeRows():
		x.report.Reason = "the model answers all rows of a sample, a preview or an evaluation"
	case c.dependent:
		x.report.Reason = "the question needs the answer to another question"
	case c.tooMany:
		x.report.Reason = fmt.Sprintf("the table has more than %d different questions", itemsMax)
	default:
		if err := x.decide(ctx); errors.Is(err, errNoEmbeddings) || errors.Is(err, errLabelBytes) {
			x.report.Reason = err.Error()
		} else if err != nil {
			return err
		}
	}
	r.cascades = append(r.cascades, x.report)
	return nil
}

func (x *cascadeRun) decide(ctx context.Context) (err error) {
	c, a := x.column, &x.q.Asks[x.column.ask]
	seed := promptKey(a.Question) // Another job on the same table chooses the same rows, and finds their answers.
	job := cascade.Job{Accuracy: a.Accuracy, Seed: binary.BigEndian.Uint64(seed[:]), Weights: c.weights, Ask: x.asker(StepModel, x.q)}
	if len(a.Written()) == 1 {
		job.Values = a.Choices(0)
	}
	var result *cascade.Result
	if a.FirstModel != "" {
		result, err = cascade.WithFirstModel(ctx, job, x.asker(StepFirstModel, x.q.WithFirstModel(c.ask)))
	} else {
		result, err = cascade.WithClassifier(ctx, job, x.vectors)
	}
	if err != nil {
		return err
	}
	for i, value := range result.Values {
		if label := x.labels[value]; result.Predicted[i] && label != "" { // The model answers for a value that it never gave.
			c.predict(i, label, x.report.By)
		}
	}
	x.report.Report = result.Report
	for i, v := range x.report.Values {
		x.report.Values[i].Value = cut(v.Value, reportedValueRunes)
	}
	return nil
}

// asker returns the function that asks the model of q. An answer that fills several columns is one
// value, so it agrees with another one only if all columns do.
func (x *cascadeRun) asker(step string, q *columns.Questions) func(context.Context, []int) ([]cascade.Answer, error) {
	a := &q.Asks[x.column.ask]
	return func(ctx context.Context, items []int) ([]cascade.Answer, error) {
		answers := make([]cascade.Answer, len(items))
		return answers, x.askItems(ctx, step, x.column, q, items, func(n int, answer columns.Answer) error {
			label, confidence := a.Label(answer)
			if label == "" {
				answers[n].Failed = true
				return nil
			}
			value := label
			if values, _ := a.Split(answer); len(a.Written()) == 1 && values != nil {
				value = values[0]
			}
			if x.labels[value] == "" {
				x.labels[value], x.size = label, x.size+len(value)+len(label)
			}
			if answers[n] = (cascade.Answer{Value: value, Score: confidence}); x.size > labelBytes {
				return errLabelBytes
			}
			return nil
		})
	}
}

// vectors embeds the cells that the question names. Its own text is the same in each row.
func (x *cascadeRun) vectors(ctx context.Context, items []int) ([][]float32, error) {
	texts := make([]string, len(items))
	for n, i := range items {
		prompt, inputs, err := x.column.item(i)
		if err != nil {
			return nil, err
		}
		texts[n] = embeddedPart(cmp.Or(strings.TrimSpace(strings.Join(inputs, "\n")), prompt))
	}
	round := Round{Column: x.report.Column, Before: embedRequests(items[0]),
		After: embedRequests(len(x.column.weights) - items[0] - len(items))}
	vectors := make([][]float32, len(items))
	return vectors, x.embed(ctx, round, x.report.HelperModel, texts, func(n int, vector []float32) { vectors[n] = vector })
}

// inherit takes the predictions and the report of a question from the previous plan of the job. A
// correction or a retry thus changes no other cell, and the audit remains valid.
func (r *rounds) inherit(ctx context.Context, ask int) (inherited bool, err error) {
	earlier := State{Header: r.header}
	for earlier.Header.plan() == nil {
		if earlier.Header.RetryOf == "" {
			return false, nil
		}
		if earlier, err = r.load(ctx, earlier.Header.RetryOf); fault.KindOf(err) == fault.NotFound {
			return false, nil
		} else if err != nil {
			return false, err
		}
	}
	plan := earlier.Header.plan()
	at := slices.IndexFunc(plan.Cascades, func(c Cascade) bool { return c.Question == ask })
	first := r.q.Asks[ask].Columns[0].Name
	if earlier.Header.Job.Renewed[first] != r.header.Job.Renewed[first] { // The whole column is asked again.
		return false, nil
	}
	if at < 0 || earlier.Header.Table.text() != r.header.Table.text() || !slices.Equal(plan.Examples[ask], r.q.Asks[ask].Examples) ||
		plan.Cascades[at].Reason != "" && earlier.Phase != Completed { // The reason may be gone.
		return false, nil
	}
	if err := r.readPredictions(ctx, earlier.Header, ask); gone(err) { // The run is being deleted.
		r.predictions[ask] = predictions{}
		return false, nil
	} else if err != nil {
		return false, err
	}
	r.cascades = append(r.cascades, plan.Cascades[at])
	return true, nil
}

func (r *rounds) readPredictions(ctx context.Context, h *Header, ask int) error {
	head, err := r.readPlanHead(ctx, h.plan())
	if err != nil {
		return err
	}
	in, err := r.openPlan(ctx, h, &head, 1)
	if err != nil {
		return err
	}
	defer in.file.Close()
	for {
		row, err := in.next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		known := row.answers[ask].known
		if !known.Predicted {
			continue
		}
		var values []columns.Value
		for _, input := range head.Inputs[ask] {
			values = append(values, row.value(r.q, input))
		}
		prompt, _ := r.q.Prompt(ask, values, new(int))
		r.predictions[ask].put(promptKey(prompt), prediction{known.Text, known.By})
	}
}

// askCounts says what the planner has made of the cells of one question.
type askCounts struct{ cells, predicted, lines int }

// reports completes the reports. Corrections and cached answers replace some predictions.
func (r *rounds) reports(planned []askCounts) []Cascade {
	for i := range r.cascades {
		c := &r.cascades[i]
		n := planned[c.Question]
		if c.Cells == 0 { // The procedure has left all cells to the planner.
			c.Cells, c.Questions, c.Asked = n.cells, n.lines, n.lines
		}
		c.PredictedCells, c.Saved = n.predicted, float64(n.predicted)/float64(max(c.Cells, 1))
	}
	return r.cascades
}
