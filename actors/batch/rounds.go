package batch

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/format/textio"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// procedure works on a whole column before the plan of a run is made. It gets embeddings and
// answers from r, and gives its results to c.predict.
//
// A procedure must be deterministic. After a crash or a pause it runs again from its start, and
// gets the same vectors and answers without new tasks. It must return each error of r, apart from
// errNoEmbeddings.
type procedure func(ctx context.Context, r *rounds, c *wholeColumn) error

// HasRounds reports whether the table has a field that nodes before member.LevelRounds do not know.
func (t *Table) HasRounds() bool {
	return t.asks() > len(t.Questions) || t.Accuracy != 0 ||
		slices.ContainsFunc(t.Questions, func(q Question) bool { return q.Accuracy != 0 })
}

// procedureOf returns the procedure that fills the columns of a question, or nil.
func (t *Table) procedureOf(q *columns.Questions, ask int) procedure {
	if q.Asks[ask].Accuracy > 0 {
		return askLess
	}
	if q.Asks[ask].Computed {
		return mergeOrMatch
	}
	return nil
}

// rounds runs the procedures of a table, and keeps their results for the planner.
type rounds struct {
	*worker
	header *Header
	q      *columns.Questions
	cache  *jobCache
	goOn   func() error // as in planner

	state State             // between two rounds
	lines map[string]uint64 // of all rounds so far, by their custom_id

	predictions []predictions // of each question
	cascades    []Cascade
	matchings   []Matching
	notes       []string // for Header.TableNotes
	wide        bool     // as in planner
}

// runRounds runs the procedure of each question that has one. It returns errChanged if the batch
// has left its rounds, or has to wait.
func (d *worker) runRounds(ctx context.Context, s State, goOn func() error) (*rounds, error) {
	q, err := s.Header.questions()
	if err != nil {
		return nil, err
	}
	r := &rounds{worker: d, header: s.Header, q: q, goOn: goOn, state: s, lines: map[string]uint64{},
		predictions: make([]predictions, len(q.Asks))}
	if r.cache, err = d.openCache(ctx, tenant.Of(d.ID), s.Header, q); err != nil {
		return nil, err
	}
	if err := r.recallLines(ctx); err != nil {
		return nil, err
	}
	for ask := range q.Asks {
		if run := s.Header.Table.procedureOf(q, ask); run != nil {
			if err := r.runProcedure(ctx, ask, run); err != nil {
				return nil, err
			}
		}
	}
	return r, nil
}

func (r *rounds) runProcedure(ctx context.Context, ask int, run procedure) error {
	if inherited, err := r.inherit(ctx, ask); inherited || err != nil {
		return err
	}
	c, err := r.readColumn(ctx, ask)
	if err != nil {
		return err
	}
	defer c.close()
	return run(ctx, r, c)
}

// recallLines finds the lines of the rounds that an earlier driver has run.
func (r *rounds) recallLines(ctx context.Context) error {
	for from := uint64(0); from < r.state.Total; from += contentRows {
		ids := make([]string, min(contentRows, r.state.Total-from))
		for i := range ids {
			ids[i] = LineID(r.ID, from+uint64(i))
		}
		names := make([]string, len(ids))
		err := r.eachRecord(ctx, ids, func(i int, record *task.Record) {
			if record.Line != nil {
				names[i] = record.Line.CustomID
			}
		})
		if err != nil {
			return err
		}
		for i, name := range names {
			r.lines[name] = from + uint64(i)
		}
	}
	return nil
}

// roundID is the custom_id of a line in a round. For a question, id is that of its cached answer.
func roundID(step, id string) string { return step + ":" + id }

// cachedUnder returns the id under which the answer to a question of a round is cached, or "".
func cachedUnder(customID string) string {
	step, id, _ := strings.Cut(customID, ":")
	if step == StepModel || step == StepFirstModel || step == StepPairs {
		return id
	}
	return ""
}

// ask returns an answer or a failure for each prompt of a question. It runs one round for those
// that neither this run nor the cache has answered. Corrections are not used. q need not be r.q.
func (r *rounds) ask(ctx context.Context, round Round, q *columns.Questions, ask int, prompts []string) ([]columns.Answer, error) {
	model, request := r.cache.engines.model(cmp.Or(q.Asks[ask].Model, q.Model)), requestOf(q, ask)
	request += r.header.Job.renewal(round.Column)
	ids := make([]string, len(prompts))
	for i, prompt := range prompts {
		ids[i] = r.cache.requestID(model, request, prompt)
	}
	cached, err := r.cache.Get(ctx, ids)
	if err != nil {
		return nil, err
	}
	answers := make([]columns.Answer, len(prompts))
	var lines [][]byte
	var open []int // positions in prompts
	var numbers []uint64
	for i, e := range cached {
		id := roundID(round.Step, ids[i])
		if _, asked := r.lines[id]; !asked {
			if r.cache.mayUse(e, model, "") && !isAskAgain(e) {
				answers[i] = cachedAnswer(e)
				continue
			}
			if lines, err = r.addLine(lines, id, q.Spec(ask, prompts[i])); err != nil {
				answers[i].Failure = fault.Sentence(err)
				continue
			}
		}
		open, numbers = append(open, i), append(numbers, r.lines[id])
	}
	if err := r.runRound(ctx, round, lines); err != nil {
		return nil, err
	}
	return answers, r.eachLine(ctx, numbers, func(n int, record *task.Record) error {
		answers[open[n]] = answerOf(record, true)
		r.wide = r.wide || round.Step == StepModel && columns.Wide(record.Text())
		return nil
	})
}

// addLine appends a task to the lines of the next round, unless the task is invalid.
func (r *rounds) addLine(lines [][]byte, id string, spec *task.Spec) ([][]byte, error) {
	if err := spec.Validate(); err != nil {
		return lines, err
	}
	body, err := json.Marshal(spec)
	if err != nil {
		return lines, err
	}
	if body = textio.Escape(body); len(body) > task.RequestMax {
		return lines, fault.New(fault.TooLarge, "bulk.round", "", "the question has %d bytes as JSON; the limit is %d", len(body),
			task.RequestMax)
	}
	r.lines[id] = r.state.Total + uint64(len(lines))
	return append(lines, fmt.Appendf(nil, `{"custom_id":%q,"method":"POST","url":%q,"body":%s}`+"\n", id, EndpointTasks, body)), nil
}

// runRound adds lines to the batch, and returns when all of them have ended.
func (r *rounds) runRound(ctx context.Context, round Round, lines [][]byte) (err error) {
	if len(lines) == 0 {
		return r.goOn()
	}
	key, _, _ := planKeys(r.ID, r.state.Expansions)
	h, total := *r.header, r.state.Total+uint64(len(lines))
	h.TableFile, round.Number = h.Input(), r.state.nextRound()
	h.InputFile, err = r.putInner(ctx, key, func(w io.Writer) error {
		for _, line := range lines {
			if _, err := w.Write(line); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	s, err := r.report(ctx, Fact{Event: RoundBegan, Header: &h, Round: &round, Total: total}, nil)
	if err != nil {
		return err
	}
	if s.Phase != InProgress {
		return errChanged
	}
	if err := r.work(ctx, s); err != nil { // It must not reject the table. worker.run continues the round.
		r.Log.Debug("a round of a table job was interrupted", "batch", r.ID, "err", err)
		return errChanged
	}
	if r.state, err = r.get(ctx); err != nil {
		return err
	}
	if r.state.Phase != Expanding || r.state.Total != total {
		return errChanged
	}
	return r.Files.DeleteInner(ctx, key)
}

// eachLine calls f with the task of each line, in order.
func (r *rounds) eachLine(ctx context.Context, numbers []uint64, f func(n int, record *task.Record) error) error {
	const together = 64 // A task with embeddings can have megabytes.
	for from := 0; from < len(numbers); from += together {
		records, err := r.lineRecords(ctx, r.ID, numbers[from:min(from+together, len(numbers))])
		for i := 0; i < len(records) && err == nil; i++ {
			err = f(from+i, &records[i])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// lineOf returns the line of a round that has asked the model a prompt. r may be nil.
func (r *rounds) lineOf(ask int, prompt string) (line uint64, ok bool) {
	if r == nil || r.q.Asks[ask].Accuracy == 0 {
		return 0, false
	}
	line, ok = r.lines[roundID(StepModel, r.cache.answerID(ask, r.cache.model(ask), prompt))]
	return line, ok
}

// predicted returns what a procedure has given as the answer to a prompt. r may be nil.
func (r *rounds) predicted(ask int, prompt string) (columns.Answer, bool) {
	if r == nil {
		return columns.Answer{}, false
	}
	return r.predictions[ask].get(promptKey(prompt))
}
