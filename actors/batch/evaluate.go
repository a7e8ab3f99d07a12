package batch

import (
	"context"
	"crypto/sha256"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/batch/score"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Limits of an Evaluation.
const (
	ComparedMax      = 8 // jobs
	WrongRowsDefault = 10
	WrongRowsMax     = 1000 // of one column
	wrongRowsTotal   = 8000 // of all columns and jobs
)

// EvaluationQuery says how jobs are scored.
type EvaluationQuery struct {
	Tolerance score.Tolerance
	WrongRows int
}

// Evaluation says how right the answers of jobs on the same rows are.
type Evaluation struct {
	Rows uint64     `json:"rows" doc:"Rows of the table."`
	Jobs []JobScore `json:"jobs"`
}

// JobScore has the results of one job, and what its newest run took.
type JobScore struct {
	Job     string         `json:"job"`
	Columns []ScoredColumn `json:"columns"`

	Asked        uint64  `json:"asked" doc:"Questions that were not in the cache. Only they count in tokens, cost and time."`
	Reused       uint64  `json:"reused" doc:"Cells with an answer from the cache."`
	PromptTokens int64   `json:"prompt_tokens"`
	OutputTokens int64   `json:"completion_tokens"`
	Cost         float64 `json:"cost"`
	Currency     string  `json:"currency,omitempty" required:"false"`
	Seconds      float64 `json:"seconds" doc:"From the creation of the run to its end."`
}

// ScoredColumn is a column of answers with its results.
type ScoredColumn struct {
	Column string `json:"column"`
	Truth  string `json:"truth,omitempty" required:"false" doc:"Column with the known answers. Missing if they are corrections."`
	score.ColumnScore
	Comparison *score.PairedTest `json:"comparison,omitempty" required:"false" doc:"With the first job."`
}

// scoredJob is a job with what a comparison needs of it.
type scoredJob struct {
	JobScore
	rows    uint64
	scorers map[string]*score.Scorer // by column
	known   map[string]string        // by column: a hash of the rows with their known answers
}

// Evaluate scores jobs that have ended, and compares each with the first one.
func (b *Batches) Evaluate(ctx context.Context, ids []string, query EvaluationQuery) (*Evaluation, error) {
	switch {
	case len(ids) == 0 || len(ids) > ComparedMax:
		return nil, badLabels("compare", "makes %d jobs; the limit is %d", len(ids), ComparedMax)
	case query.WrongRows < 0 || query.WrongRows > WrongRowsMax:
		return nil, badLabels("wrong_rows", "is %d: use 0 to %d", query.WrongRows, WrongRowsMax)
	}
	jobs := make([]*scoredJob, len(ids))
	for i, id := range ids {
		var err error
		if jobs[i], err = b.scoreJob(ctx, id, query, wrongRowsTotal/len(ids)); err != nil {
			return nil, err
		}
		for name, known := range jobs[0].known {
			if jobs[i].known[name] != known {
				return nil, badLabels("compare", "names %s, which has other rows or known answers for %.100q", tenant.Bare(id), name).
					WithRemedy("give all jobs the same table, evaluate and sample")
			}
		}
	}
	e := &Evaluation{Rows: jobs[0].rows}
	for name, first := range jobs[0].scorers {
		var others []*score.Scorer
		for _, job := range jobs[1:] {
			others = append(others, job.scorers[name])
		}
		for i, test := range score.Compare(first, others) {
			all := jobs[i+1].Columns
			all[slices.IndexFunc(all, func(c ScoredColumn) bool { return c.Column == name })].Comparison = &test
		}
	}
	for _, job := range jobs {
		e.Jobs = append(e.Jobs, job.JobScore)
	}
	return e, nil
}

// scoreJob lists at most wrongRows rows in all its columns.
func (b *Batches) scoreJob(ctx context.Context, id string, query EvaluationQuery, wrongRows int) (*scoredJob, error) {
	x, newest, err := b.openAnswered(ctx, id)
	if err != nil {
		return nil, err
	}
	defer x.close() //nolint:errcheck // It was only read.
	switch {
	case x.s.Header.Table.Evaluate == nil:
		return nil, fault.New(fault.Conflict, "bulk.evaluate", id, "the job has no known answers").
			WithRemedy(`create it again with "evaluate" in its table; it reuses the answers`)
	case !newest.State.Phase.Final():
		return nil, fault.New(fault.Conflict, "bulk.evaluate", id, "the job has not ended").WithRemedy("wait for it, or cancel it")
	case x.plan == nil:
		return nil, fault.New(fault.Conflict, "bulk.evaluate", id, "the job ended before the table was read").WithRemedy("retry it")
	}
	l, s, plan := x.plan.Labels, x.s, x.s.Header.plan()
	scorers, hashes := make([]*score.Scorer, len(l.Columns)), make([][sha256.Size]byte, len(l.Columns))
	for i, c := range l.Columns {
		o := scoreOptions(&x.q.Asks[c.Answer.Ask], c.Answer.Column)
		o.Tolerance, o.WrongRows = query.Tolerance, min(query.WrongRows, wrongRows/len(l.Columns))
		scorers[i] = score.New(o)
	}
	err = x.eachAnswered(func(r *plannedRow) error {
		row := rowHash(r.number, r.cells)
		for i, column := range l.Columns {
			c := x.caseOf(r, column.Answer)
			c.Known = l.known(i, r.number, r.cells)
			scorers[i].Add(c)
			hashes[i] = sha256.Sum256(slices.Concat(hashes[i][:], row[:], []byte(c.Known)))
		}
		return nil
	})
	job := &scoredJob{rows: plan.Rows, scorers: map[string]*score.Scorer{}, known: map[string]string{}, JobScore: JobScore{
		Job: s.Header.Job.ID, Asked: s.Ended() - s.Supplied, Reused: plan.Reused, PromptTokens: s.PromptTokens,
		OutputTokens: s.OutputTokens, Cost: s.Spent(), Currency: s.Currency(), Seconds: s.EndedAt.Sub(s.CreatedAt).Seconds()}}
	for i, c := range l.Columns {
		name := x.q.Asks[c.Answer.Ask].Columns[c.Answer.Column].Name
		column := ScoredColumn{Column: name, Truth: c.Truth, ColumnScore: scorers[i].Result()}
		column.Unknown += l.Unlabelled
		job.Columns, job.scorers[name], job.known[name] = append(job.Columns, column), scorers[i], string(hashes[i][:])
	}
	return job, err
}

// scoreOptions chooses the comparison by the type of a column.
func scoreOptions(a *columns.Ask, column int) score.Options {
	switch a.Columns[column].Type {
	case tablefile.Integer, tablefile.Number:
		return score.Options{Kind: score.Number}
	case tablefile.Date:
		return score.Options{Kind: score.Date}
	case tablefile.Boolean:
		return score.Options{Kind: score.Boolean}
	}
	if choices := a.Choices(column); len(choices) > 0 {
		return score.Options{Kind: score.Choice, Choices: choices}
	}
	return score.Options{Kind: score.Text}
}

// caseOf returns a cell of a row of eachAnswered, without its known answer.
func (x *answered) caseOf(r *plannedRow, column columns.Input) score.Case {
	ask, inputs := &x.q.Asks[column.Ask], x.inputsOf(r, column.Ask)
	values, answer := ask.Split(r.answers[column.Ask].known)
	c := score.Case{Row: r.number, Input: strings.Join(slices.Compact(valueTexts(inputs)), " | "), Failure: answer.Failure}
	if values != nil {
		c.Answer = values[column.Column]
	} else if c.Failure == "" {
		c.Failure = "not asked, because its cells are empty or its condition is false"
	}
	if len(ask.Examples) > 0 {
		prompt, _ := x.q.Prompt(column.Ask, inputs, new(int))
		c.Example = slices.ContainsFunc(ask.Examples, func(e columns.Example) bool { return e.Question == columns.QuestionOf(prompt) })
	}
	return c
}

// inputsOf returns the inputs of a question about a row of eachAnswered.
func (x *answered) inputsOf(r *plannedRow, ask int) (values []columns.Value) {
	for _, in := range x.plan.Inputs[ask] {
		values = append(values, r.value(x.q, in))
	}
	return values
}

func valueTexts(values []columns.Value) (texts []string) {
	for _, v := range values {
		texts = append(texts, v.Text)
	}
	return texts
}

// eachAnswered calls f with each planned row of a job. The field known of each cell is its outcome.
func (x *answered) eachAnswered(f func(*plannedRow) error) error {
	var chunk []*plannedRow
	size := 0
	flush := func() error {
		answers, err := x.answersOf(chunk)
		for i := 0; i < len(chunk) && err == nil; i++ {
			for ask, a := range answers[i] {
				chunk[i].answers[ask].known = a
			}
			err = f(chunk[i])
		}
		chunk, size = chunk[:0], 0
		return err
	}
	err := x.eachRow(1, func(r *plannedRow) error {
		if chunk, size = append(chunk, r), size+cellBytes(r.cells); len(chunk) < contentRows && size < contentBytes {
			return context.Cause(x.ctx)
		}
		return flush()
	})
	if err != nil {
		return err
	}
	return flush()
}
