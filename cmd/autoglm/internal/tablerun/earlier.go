package tablerun

import (
	"context"
	"crypto/sha256"
	"encoding/gob"
	"encoding/json"
	"errors"
	"io"

	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// A request that adds answers to the cache ends at the first of these limits.
const (
	importAnswersMax = 1000
	importBytesMax   = 256 << 10
)

// importAnswers gives the server those answers of earlier versions that this table needs.
func (j *Job) importAnswers(ctx context.Context, table client.Table) error {
	if has, err := j.Store.hasAnswers(); !has || err != nil || table.Fresh {
		return err
	}
	graph, err := j.Questions.Bind(j.cells.names, "")
	if err != nil {
		return err
	}
	found, err := newSpool()
	if err != nil {
		return err
	}
	defer found.close() //nolint:errcheck // Its content is no longer needed.
	table.Sample = 0
	for range table.Questions { // A dependent prompt is listed once its inputs have answers.
		n, err := j.findAnswers(ctx, &table, found)
		if kind := fault.KindOf(err); kind == fault.Invalid || kind == fault.NotFound {
			return nil // The creation of the job reports what is wrong.
		}
		if err == nil {
			err = j.sendAnswers(ctx, &table, found)
		}
		if err != nil || n == 0 || !graph.AnyDependent() {
			return err
		}
	}
	return nil
}

// findAnswers writes the prompts that the server lacks and the Store has, and counts them.
func (j *Job) findAnswers(ctx context.Context, table *client.Table, found *spool) (n int, err error) {
	if err := found.reset(); err != nil {
		return 0, err
	}
	out := gob.NewEncoder(found)
	err = j.Client.NewPrompts(ctx, j.file, table, func(p client.Prompt) error {
		spec, err := json.Marshal(j.Questions.Spec(p.Question, p.Prompt))
		if err != nil {
			return err
		}
		key := sha256.Sum256([]byte(j.Server + "\x00" + string(spec)))
		if p.Answer, err = j.Store.answer(key[:16]); p.Answer == "" {
			return err
		}
		n++
		return out.Encode(p)
	})
	return n, err
}

func (j *Job) sendAnswers(ctx context.Context, table *client.Table, found *spool) error {
	r, err := found.reader()
	if err != nil {
		return err
	}
	for in := gob.NewDecoder(r); ; {
		var answers []client.Prompt
		for size := 0; len(answers) < importAnswersMax && size < importBytesMax; {
			var p client.Prompt
			if err := in.Decode(&p); errors.Is(err, io.EOF) {
				break
			} else if err != nil {
				return err
			}
			answers, size = append(answers, p), size+len(p.Prompt)+len(p.Answer)
		}
		if len(answers) == 0 {
			return nil
		}
		if err := j.Client.AddAnswers(ctx, table, answers); err != nil {
			return err
		}
	}
}
