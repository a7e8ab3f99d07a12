package tablerun

import (
	"errors"
	"io"
	"slices"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Rows reads the table again and calls f with each row and its answers, up to the first rows rows that have a question; 0: all.
func (j *Job) Rows(rows int, f func(source *tablefile.Source, row tablefile.Row, answers []columns.Answer) error) error {
	source, err := j.open()
	if err != nil {
		return err
	}
	return errors.Join(j.rows(source, rows, func(row tablefile.Row, answers []columns.Answer) error { return f(source, row, answers) }), source.Close())
}

func (j *Job) rows(source *tablefile.Source, rows int, f func(row tablefile.Row, answers []columns.Answer) error) error {
	return j.Walk(source, rows, func(row tablefile.Row, questions []string) (err error) {
		answers := make([]columns.Answer, len(questions))
		for i, q := range questions {
			if answers[i], err = j.answer(i, q); err != nil {
				return err
			}
		}
		return f(row, answers)
	})
}

// answer returns what a question brought.
func (j *Job) answer(ask int, question string) (a columns.Answer, err error) {
	if question == "" {
		return a, nil
	}
	k, _, err := j.key(j.Spec(ask, question))
	if err != nil {
		return a, err
	}
	failed := false
	if a.Failure, failed, err = j.Store.failure(k); failed || err != nil {
		return a, err
	}
	if j.warned {
		if a.Text, a.Warning, err = j.Store.warned(k); a.Warning != "" || err != nil {
			a.Answered = true
			return a, err
		}
	}
	if a.Text, a.Answered, err = j.Store.answer(k); err == nil && !a.Answered {
		a.Failure = "the batch ended before it was asked"
	}
	return a, err
}

// Write writes the table with the answers.
func (j *Job) Write(w io.Writer, format string, names []string, notes columns.Notes, o tablefile.WriterOptions) error {
	source, err := j.open()
	if err != nil {
		return err
	}
	defer source.Close()
	defer j.tell(source)
	out, err := j.NewWriter(w, format, source, names, notes, o)
	if err != nil {
		return err
	}
	// The user may have edited the table while the questions were asked. An answer would then take
	// the place of a new column, or a new row would have no answer and no reason.
	changed := fault.New(fault.Conflict, "table.write", j.Name, "the table was changed while its questions were asked").
		WithRemedy("run the command again; the answers are kept")
	checked := 0 // columns
	err = j.rows(source, 0, func(row tablefile.Row, answers []columns.Answer) error {
		now := source.Columns()
		if len(now) > len(names) || !slices.Equal(now[checked:], names[checked:len(now)]) ||
			!notes.Errors && slices.ContainsFunc(answers, func(a columns.Answer) bool { return a.Failure != "" }) {
			return changed
		}
		checked = len(now)
		return out.Write(row, answers)
	})
	if err == nil && len(source.Columns()) != len(names) {
		err = changed
	}
	return errors.Join(err, out.Close())
}
