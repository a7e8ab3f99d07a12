package tablerun

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"path/filepath"
	"time"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Job is a local table and its questions. Call Run, then Write or Sample, then Close.
type Job struct {
	Table     *batch.Table
	Questions *columns.Questions // of Table
	Path      string
	MatchPath string            // of the second table, if Table.Match has no file
	Name      string            // of the file, for people
	Output    *tablefile.Output // Name and Format, to be checked before any question; nil for a sample
	Server    string            // under whose address earlier versions kept their answers
	Window    string
	Priority  *task.Priority
	Budget    string // "": a job that is continued keeps its budget

	Client   *client.Client
	Store    *Store
	Every    time.Duration        // the longest time between two looks at the batch
	Progress func(Count)          // is called while the job has questions
	Warn     func(warning string) // is called for each cell with a warning
	Note     func(note string)    // is called once for each note
	Waiting  func(*client.Batch)  // is called at each look, to show why the batch waits

	documents *documentTable // nil if the rows are those of a table file

	cells   *cells // the table as it is uploaded
	file    string // id of the upload
	answers *spool // an answeredRow for each row that the server has planned
	noted   map[string]bool
}

// Count is how far a run is.
type Count struct {
	Job         string // id on the server
	PauseReason string // why the job was stopped early

	Lines     int // of the batch; a dependent line may turn out to need no question
	Ended     int // of Lines
	Questions int // that this run asks
	Answered  int // of Questions
	Failed    int // of Questions

	Rows        int // of the table
	FailedRows  int // with a failed cell
	Cells       int // that need an answer; one answer for several columns counts once
	FailedCells int // without an answer
	Warned      int // cells with a warning
	Reused      int // cells with an answer of an earlier run
	Same        int // cells with the question of another cell
	Predicted   int // cells that were filled without a question to the model

	Round    *client.Round    // what the job asks before it has planned its cells, or nil
	Cascades []client.Cascade // one for each question with an accuracy

	client.BatchUsage

	Documents DocumentCount // zero if the rows are those of a table file

	Matchings []client.Matching

	Format string // of the table
	Wide   bool   // The table or an answer has characters beyond ASCII.

	planned bool // The server has read the table.
}

// Run uploads the table, waits for the end of its job, and downloads the answers.
func (j *Job) Run(ctx context.Context) (c Count, err error) {
	if err = j.readCells(); err != nil {
		return c, err
	}
	if j.answers, err = newSpool(); err != nil {
		return c, err
	}
	if j.cells.rows > 0 {
		c, err = j.ask(ctx)
	}
	c.Rows, c.Format, c.Wide = j.cells.rows, j.cells.format, c.Wide || j.cells.wide
	if d := j.documents; d != nil {
		c.Rows, c.FailedRows, c.Documents, c.Wide = d.rows, c.FailedRows+d.count.FailedRows, d.count, c.Wide || d.wide
	}
	return c, err
}

// Close deletes the temporary files.
func (j *Job) Close() (err error) {
	if j.cells != nil {
		err = j.cells.close()
	}
	if j.documents != nil {
		err = errors.Join(err, j.documents.close())
	}
	if j.answers != nil {
		err = errors.Join(err, j.answers.close())
	}
	return err
}

func (j *Job) ask(ctx context.Context) (c Count, err error) {
	if err := j.uploadSecond(ctx); err != nil {
		return c, err
	}
	table, err := j.request()
	if err != nil {
		return c, err
	}
	if err := j.upload(ctx); err != nil {
		return c, err
	}
	if err := j.importAnswers(ctx, *table); err != nil {
		return c, err
	}
	id := j.id(table)
	b, err := j.start(ctx, id, table)
	if err != nil {
		return c, err
	}
	for newest := b.ID; newest != ""; { // A correction through the API starts another run.
		if edited, err := j.edited(ctx, b.ID, newest); edited || err != nil {
			return c, cmp.Or[error](err, fault.New(fault.Conflict, "table.ask", newest, "somebody has changed the questions of the job").
				WithRemedy("run the command again"))
		}
		if c, err = j.watch(ctx, newest); err == nil {
			newest, err = j.download(ctx, newest, &c)
		}
		if err != nil {
			return c, err
		}
	}
	for _, m := range c.Matchings {
		j.note(m.Notes...)
	}
	if c.PauseReason != "" { // The same command continues this job, and then it does not pause.
		return c, nil
	}
	return c, j.Store.end(id)
}

// request returns the table object for the uploaded cells.
func (j *Job) request() (*client.Table, error) {
	t := *j.Table
	if len(t.RowNumbers) > 0 {
		return nil, fault.New(fault.Invalid, "table.ask", "row_numbers", "works only in the API").WithRemedy("remove it, or use --sample")
	}
	t.Sheet, t.HeaderRow, t.NoHeader, t.Encoding, t.Reuse = "", 0, false, "", true
	b, err := json.Marshal(t)
	if err != nil {
		return nil, err
	}
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields() // A field that the client lacks must not be lost silently.
	table := &client.Table{}
	return table, d.Decode(table)
}

// upload stores the cells on the server. The same table is stored once.
func (j *Job) upload(ctx context.Context) (err error) {
	j.file, err = j.uploadOnce(ctx, filepath.Base(j.Name), j.cells.file, j.cells.size, j.cells.hash)
	return err
}

func (j *Job) uploadOnce(ctx context.Context, name string, content io.ReaderAt, size int64, hash []byte) (string, error) {
	id, err := j.Client.UploadFileOnce(ctx, name, content, size, "table-"+digest([]any{name, hash}))
	if fault.KindOf(err) == fault.Conflict { // The file of this key was deleted too often.
		return j.Client.UploadFileOnce(ctx, name, content, size, randomName())
	}
	return id, err
}

// Estimate returns what the rest of the table would take after a sample.
func (j *Job) Estimate(ctx context.Context) (*client.Estimate, error) {
	table, err := j.request()
	if err != nil || j.file == "" {
		return &client.Estimate{}, err
	}
	table.Sample = 0
	return j.Client.EstimateTable(ctx, j.file, table)
}

// note passes on a note that is new. The table is read more than once.
func (j *Job) note(notes ...string) {
	if j.noted == nil {
		j.noted = map[string]bool{}
	}
	for _, note := range notes {
		if !j.noted[note] {
			j.Note(note)
		}
		j.noted[note] = true
	}
}

// countOf counts the questions of a batch. Its cells are counted by download.
func countOf(b *client.Batch) Count {
	c := Count{Job: b.ID, BatchUsage: b.Usage}
	if b.Job == nil {
		return c
	}
	job, plan := b.Job, b.Job.Plan
	if c.Round = job.Round; plan == nil {
		return c
	}
	c.Predicted, c.Cascades = int(plan.Predicted), job.Cascades
	c.Matchings = job.Matchings
	c.Job, c.Reused, c.planned = job.ID, int(plan.Reused), true
	c.Lines, c.Ended = int(plan.New-plan.Auxiliary), int(b.Counts.Completed+b.Counts.Failed-plan.Auxiliary)
	c.Questions = int(plan.New + plan.Refused - job.Supplied - plan.Auxiliary)
	c.Answered = int(b.Counts.Completed - job.Supplied - job.Incomplete - (plan.Auxiliary - plan.AuxiliaryFailed))
	if c.Failed = int(b.Counts.Failed + job.Incomplete + plan.Refused - plan.AuxiliaryFailed); b.Final() {
		c.Failed = c.Questions - c.Answered
	}
	return c
}
