package tablerun

import (
	"errors"
	"io"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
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
func (j *Job) Write(w io.Writer, format string, columns []string, notes columns.Notes, o tablefile.WriterOptions) error {
	source, err := j.open()
	if err != nil {
		return err
	}
	defer source.Close()
	defer j.tell(source)
	out, err := j.NewWriter(w, format, source, columns, notes, o)
	if err != nil {
		return err
	}
	return errors.Join(j.rows(source, 0, out.Write), out.Close())
}
