package batch

import (
	"context"
	"errors"
	"maps"
	"strconv"
	"time"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Job makes a table batch a run of a table job. A job uses the answer cache. A retry or a
// correction starts another run, which finds all other answers there.
type Job struct {
	ID      string `json:"id"`                // of the first run, without the tenant
	Run     int    `json:"run"`               // from 1
	Request string `json:"request,omitempty"` // identifies the retry that started this run
	Plan    *Plan  `json:"plan,omitempty"`    // nil until the table is expanded

	EmbeddingModel string `json:"embedding_model,omitempty"` // of a table with rounds, chosen at its creation

	// Renewed has, by the first column of a question, the run that last asked all of it again.
	Renewed map[string]int `json:"renewed,omitempty"`

	edited bool // The run is being created with other questions.
}

// Plan is what the expansion of a run has found.
type Plan struct {
	PlanCounts
	Index     string              `json:"index"`               // file with the planHead of Header.Cells
	Dependent bool                `json:"dependent,omitempty"` // Lines wait for other lines.
	Examples  [][]columns.Example `json:"examples,omitempty"`  // of each question
	Versions  []string            `json:"versions,omitempty"`  // of each question; see jobCache
	Cascades  []Cascade           `json:"cascades,omitempty"`  // of each question with an accuracy
	Matchings []Matching          `json:"matchings,omitempty"` // of each merge, and of the match
}

// PlanCounts says what became of the cells of a table before any question was asked.
type PlanCounts struct {
	Rows    uint64 `json:"rows" doc:"Rows of the table."`
	Cells   uint64 `json:"cells" doc:"Cells that need an answer. One answer for several columns counts once."`
	New     uint64 `json:"new" doc:"Different questions without an answer. Those that wait for another answer may turn out to need none."`
	Reused  uint64 `json:"reused" doc:"Cells with an answer from the cache, or with a correction."`
	Same    uint64 `json:"same" doc:"Cells with the new question of another cell."`
	Refused uint64 `json:"refused" doc:"Cells that cannot be asked, for example because they are too long."`

	Predicted       uint64 `json:"predicted,omitempty" required:"false" doc:"Cells that were filled without a question to the model."`
	Auxiliary       uint64 `json:"auxiliary,omitempty" required:"false" doc:"Of new: requests for embeddings, to a first model or about pairs."`
	AuxiliaryFailed uint64 `json:"auxiliary_failed,omitempty" required:"false" doc:"Of auxiliary. No cell has failed with them."`
}

// plan returns the Plan of a job that has one, or nil.
func (h *Header) plan() *Plan {
	if h.Job == nil {
		return nil
	}
	return h.Job.Plan
}

// questions returns what the batch asks, with the examples of its plan.
func (h *Header) questions() (*columns.Questions, error) {
	q, err := h.Table.questions()
	if p := h.plan(); p != nil && err == nil {
		for i, examples := range p.Examples {
			q.Asks[i].Examples = examples
		}
	}
	return q, err
}

// renewal is added to the request of a column that was asked again, so that no earlier answer has
// the same request.
func (j *Job) renewal(column string) string {
	if run := j.Renewed[column]; run > 0 {
		return " " + j.ID + " " + strconv.Itoa(run)
	}
	return ""
}

// runID returns the id of a run of the job that the batch belongs to.
func (j *Job) runID(batch string, run int) string {
	if run == 1 {
		return tenant.Beside(batch, j.ID)
	}
	return tenant.Beside(batch, idPrefix+derived("run", j.ID+" "+strconv.Itoa(run)))
}

// Newest returns the newest run of the job that a batch belongs to, or else the batch.
func (b *Batches) Newest(ctx context.Context, id string) (Item, error) {
	s, err := b.Get(ctx, id)
	if err != nil || s.Header.Job == nil {
		return Item{id, s}, err
	}
	newest := Item{id, s}
	for step := 1; step > 0; { // Runs are numbered without gaps.
		job := newest.State.Header.Job
		next := job.runID(id, job.Run+step)
		switch s, err := b.Get(ctx, next); {
		case err == nil:
			newest, step = Item{next, s}, 2*step
		case fault.KindOf(err) == fault.NotFound:
			step /= 2
		default:
			return Item{}, err
		}
	}
	return newest, nil
}

// shown returns the run whose cells are shown for a batch: the newest one that has a plan.
func (b *Batches) shown(ctx context.Context, id string) (shown, newest Item, err error) {
	if newest, err = b.Newest(ctx, id); err != nil {
		return shown, newest, err
	}
	for shown = newest; ; {
		job := shown.State.Header.Job
		if job == nil || job.Plan != nil || job.Run == 1 {
			return shown, newest, nil
		}
		earlier := job.runID(id, job.Run-1)
		s, err := b.Get(ctx, earlier)
		if fault.KindOf(err) == fault.NotFound {
			return shown, newest, nil
		}
		if err != nil {
			return shown, newest, err
		}
		shown = Item{earlier, s}
	}
}

// retryJob starts another run, unless the newest one is that of this request. Only other questions
// replace a run that has not ended.
func (b *Batches) retryJob(ctx context.Context, request, of string, again Again) (Item, error) {
	newest, err := b.Newest(ctx, of)
	if err != nil {
		return newest, err
	}
	s := newest.State
	switch {
	case s.Header.Job.Request == request:
		return newest, nil
	case again.Table != nil: // The next run cancels this one.
	case !s.Phase.Final() && newest.ID != of:
		return newest, nil
	case !s.Phase.Final():
		return Item{}, notEnded(of, s)
	}
	return b.nextRun(ctx, newest, request, again)
}

// nextRun starts the run after last. If another request has just started it, it returns that one.
func (b *Batches) nextRun(ctx context.Context, last Item, request string, again Again) (Item, error) {
	h := *last.State.Header
	h.InputFile, h.TableFile, h.Cells, h.TableNotes = h.Input(), "", "", nil
	h.RetryOf, h.Job = last.ID, &Job{ID: h.Job.ID, Run: h.Job.Run + 1, Request: request, EmbeddingModel: h.Job.EmbeddingModel}
	h.Priority, h.Budget, h.Name = last.State.Priority, last.State.Budget, last.State.Name
	h.Job.Renewed, h.Job.edited = map[string]int{}, again.Table != nil
	maps.Copy(h.Job.Renewed, last.State.Header.Job.Renewed)
	for _, column := range again.renew {
		h.Job.Renewed[column] = h.Job.Run
	}
	if err := again.apply(&h); err != nil {
		return Item{}, err
	}
	id := h.Job.runID(last.ID, h.Job.Run)
	s, err := b.Create(ctx, id, &h)
	if fault.KindOf(err) == fault.Conflict {
		if there, missing := b.Get(ctx, id); missing == nil {
			s, err = there, nil
		}
	}
	if err == nil && (again.Table != nil && s.Header.Job.Request != request && s.Header.Table.text() != h.Table.text() ||
		len(again.renew) > 0 && !maps.Equal(s.Header.Job.Renewed, h.Job.Renewed)) { // That run lacks this change.
		return b.nextRun(ctx, Item{id, s}, request, again)
	}
	return Item{id, s}, err
}

// earlierRunWait is how long a run keeps its driver while it waits for an earlier run, which may
// need that driver to end. The timer of the batch starts the next wait.
const earlierRunWait = 3 * time.Second

// awaitEarlierRuns reports whether the earlier runs of a job have ended, so that their answers are
// in the cache.
func (d *worker) awaitEarlierRuns(ctx context.Context, h *Header) (ended bool, err error) {
	for began := time.Now(); ; d.Wait(ctx, lookMin) {
		if ended, err = d.cancelEarlierRuns(ctx, h); ended || err != nil || time.Since(began) >= earlierRunWait {
			return ended, err
		}
		if ctx.Err() != nil {
			return false, context.Cause(ctx)
		}
	}
}

// cancelEarlierRuns reports whether all of them had ended already. A run that has a plan has waited
// for those before it.
func (d *worker) cancelEarlierRuns(ctx context.Context, h *Header) (ended bool, err error) {
	for ended = true; h.RetryOf != "" && h.plan() == nil; {
		s, err := d.load(ctx, h.RetryOf)
		if fault.KindOf(err) == fault.NotFound {
			break
		}
		if err == nil && !s.Phase.Final() && s.Phase != Cancelling {
			_, err = d.Router.Ask(ctx, Key(h.RetryOf), Cancel{})
		}
		if err != nil && fault.KindOf(err) != fault.Conflict || s.Header == nil { // A batch that is ending refuses.
			return false, err
		}
		ended, h = ended && s.Phase.Final(), s.Header
	}
	return ended, nil
}

// planKeys returns the keys of the files of an expansion. Each expansion of a job has its own,
// because the cache may have changed since the previous one.
func planKeys(batch string, expansion int) (lines, rows, index string) {
	name := batch + " " + strconv.Itoa(expansion)
	return linesKey(name), "rows of " + name, "index of " + name
}

// dropPlans deletes the files of the first n expansions of a job.
func (o *Options) dropPlans(ctx context.Context, batch string, n int) (err error) {
	ctx = tenant.With(ctx, tenant.Of(batch))
	for ; n > 0 && err == nil; n-- {
		lines, rows, index := planKeys(batch, n)
		err = errors.Join(o.Files.DeleteInner(ctx, lines), o.Files.DeleteInner(ctx, rows), o.Files.DeleteInner(ctx, index))
	}
	return err
}
