package tablerun

import (
	"bytes"
	"cmp"
	"context"
	"encoding/gob"
	"errors"
	"io"
	"slices"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// answeredRow is what is kept of a row of the server.
type answeredRow struct {
	Number  int // from 1
	Answers []columns.Answer
}

// download stores the answers of a batch that has ended, and counts its cells. If the job has a
// newer run, it returns the id of that run instead.
func (j *Job) download(ctx context.Context, id string, c *Count) (newer string, err error) {
	if err := j.answers.reset(); err != nil {
		return "", err
	}
	out := gob.NewEncoder(j.answers)
	for page := (&client.RowPage{HasMore: true}); page.HasMore; {
		if page, err = j.Client.Rows(ctx, id, page.Last, batch.RowsMax); err != nil {
			return "", err
		}
		if page.Batch != id {
			return page.Batch, nil
		}
		if !c.planned {
			return "", unplannedError(id, c)
		}
		for _, row := range page.Rows {
			if err := out.Encode(answeredRow{int(row.Number), j.count(row, c)}); err != nil {
				return "", err
			}
		}
	}
	c.Same = max(0, c.Cells-c.Questions-c.Reused-c.Predicted)
	return "", nil
}

// unplannedError is the error of a job that has ended without any cell.
func unplannedError(id string, c *Count) error {
	switch {
	case c.PauseReason != "":
		return fault.New(fault.Conflict, "table.ask", id, "the job was stopped, because %s", c.PauseReason).
			WithRemedy("remove the cause; if you run the same command again, it continues without stopping")
	case c.Round != nil:
		return fault.New(fault.Conflict, "table.ask", id, "the job ended in round %d, before it had filled any cell", c.Round.Number).
			WithRemedy("run the command again; the answers are kept")
	}
	return fault.New(fault.Conflict, "table.ask", id, "the job ended before the server had read the table").
		WithRemedy("run the command again")
}

// count adds the cells of a row to c, and returns their answers.
func (j *Job) count(row client.Row, c *Count) []columns.Answer {
	answers, failedBefore := make([]columns.Answer, len(row.Answers)), c.FailedCells
	for i, cell := range row.Answers {
		switch {
		case cell.State == batch.StateSkipped:
			continue
		case len(cell.Values) == 0:
			answers[i].Failure = cmp.Or(cell.Error, "the batch ended before it was asked")
			c.FailedCells++
		default:
			answers[i] = columns.Answer{Text: cmp.Or(cell.Text, cell.Values[0]), Answered: true, Warning: cell.Warning,
				Sources: cell.Sources, By: cell.By}
			c.Wide = c.Wide || slices.ContainsFunc(cell.Values, columns.Wide)
			fromModel := cell.State != batch.StateCorrected && cell.State != batch.StatePredicted
			if note := j.Questions.Asks[i].ConfidenceNote(cell.Values); note != "" && fromModel {
				j.note(note)
			}
		}
		if c.Cells++; answers[i].Warning != "" {
			c.Warned++
			j.Warn(cell.Warning)
		}
	}
	if c.FailedCells > failedBefore {
		c.FailedRows++
	}
	return answers
}

// Write writes the table with the answers.
func (j *Job) Write(w io.Writer, format string, notes columns.Notes, o tablefile.WriterOptions) error {
	source, err := j.open()
	if err != nil {
		return err
	}
	defer source.Close()
	defer func() { j.note(source.Notes...) }()
	out, err := j.Questions.NewWriter(w, format, source, j.cells.names, notes, o)
	if err != nil {
		return err
	}
	unasked := make([]columns.Answer, len(j.Questions.Asks))
	err = j.join(source, func(number int, row tablefile.Row, answers []columns.Answer) error {
		if answers == nil {
			answers = unasked
		}
		if j.documents != nil && format == tablefile.XLSX {
			row = j.cutForWorkbook(row)
		}
		return out.WriteWithNotes(row, answers, j.documents.notesOf(number))
	})
	return errors.Join(err, out.Close())
}

// Sample calls f with each row that was asked about.
func (j *Job) Sample(f func(number int, row tablefile.Row, answers []columns.Answer)) error {
	source, err := j.open()
	if err != nil {
		return err
	}
	defer source.Close()
	return j.join(source, func(number int, row tablefile.Row, answers []columns.Answer) error {
		if answers != nil {
			f(number, row, answers)
		}
		return nil
	})
}

// Columns returns the names of the columns of the table.
func (j *Job) Columns() []string { return j.cells.names }

// join calls f with each row and its answers, which are nil if the job has left the row out. The
// user may have edited the table meanwhile, so each row must equal the one that was uploaded.
func (j *Job) join(source *tablefile.Source, f func(number int, row tablefile.Row, answers []columns.Answer) error) error {
	uploaded, errCells := j.cells.reader()
	stored, errAnswers := j.answers.reader()
	if err := errors.Join(errCells, errAnswers); err != nil {
		return err
	}
	changed := fault.New(fault.Conflict, "table.write", j.Name, "the table was changed while its questions were asked").
		WithRemedy("run the command again; the answers are kept")
	var encoder rowEncoder
	var next answeredRow
	omitted := 0 // rows so far that were not uploaded; the server does not count them
	for number, in := 1, gob.NewDecoder(stored); ; number++ {
		row, err := source.Next()
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		if j.documents.notesOf(number).Error != "" {
			if err := f(number, row, nil); err != nil {
				return err
			}
			omitted++
			continue
		}
		line, errLine := uploaded.ReadBytes('\n')
		switch {
		case errLine != nil && !errors.Is(errLine, io.EOF):
			return errLine
		case err != nil && len(line) == 0 && slices.Equal(source.Columns(), j.cells.names):
			return nil
		case err != nil || !bytes.Equal(line, encoder.encode(source.Columns(), row.Cells)):
			return changed
		}
		if next.Number < number-omitted {
			next = answeredRow{}
			if err := in.Decode(&next); errors.Is(err, io.EOF) {
				next.Number = j.cells.rows + 1
			} else if err != nil {
				return err
			}
		}
		var answers []columns.Answer
		if next.Number == number-omitted {
			answers = next.Answers
		}
		if err := f(number, row, answers); err != nil {
			return err
		}
	}
}
