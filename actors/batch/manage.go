package batch

import (
	"context"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	nameMax    = 200              // characters
	cancelWait = 20 * time.Second // of a deletion, for the runs that it has cancelled
)

// Rename gives a batch another name. The answer is the State.
type Rename struct {
	Name string `json:"name"`
}

func checkName(name string) error {
	if utf8.RuneCountInString(name) > nameMax || strings.ContainsFunc(name, unicode.IsControl) {
		return fault.New(fault.Invalid, "bulk.name", "name", "is %.40q: use one line with at most %d characters", name, nameMax)
	}
	return nil
}

// admitEdit refuses a change of a job while not all nodes know it.
func (o *Options) admitEdit(what string) error {
	if o.Edits == nil {
		return nil
	}
	return o.Edits(what)
}

// Rename names the newest run of a job, or another batch. Later runs inherit the name.
func (b *Batches) Rename(ctx context.Context, id, name string) (Item, error) {
	if err := checkName(name); err != nil {
		return Item{}, err
	}
	newest, err := b.Newest(ctx, id)
	if err == nil {
		err = b.o.admitEdit("renaming a batch")
	}
	if err == nil {
		newest.State, err = b.Say(ctx, newest.ID, Rename{name})
	}
	return newest, err
}

// ListLatest is List without the runs of a job that have a successor.
func (b *Batches) ListLatest(ctx context.Context, after string, limit int) (page []Item, more bool, err error) {
	later := map[string]int{} // by job: the highest run that was seen
	for size := limit; ; size = ListMax {
		items, more, err := b.List(ctx, after, size)
		if err != nil {
			return nil, false, err
		}
		for _, item := range items {
			after = item.ID
			if job := item.State.Header.Job; job != nil {
				if later[job.ID] > job.Run {
					continue
				}
				later[job.ID] = job.Run
				if _, err := b.Get(ctx, job.runID(item.ID, job.Run+1)); err == nil {
					continue
				} else if fault.KindOf(err) != fault.NotFound {
					return nil, false, err
				}
			}
			if len(page) == limit {
				return page, true, nil
			}
			page = append(page, item)
		}
		if !more {
			return page, false, nil
		}
	}
}

// Delete cancels a batch and deletes it, with all other runs of its job. mayDelete can refuse a run
// that has ended; then none is deleted. After an error, the same call continues.
func (b *Batches) Delete(ctx context.Context, id string, mayDelete func(context.Context, string, *State) error) error {
	runs, err := b.runs(ctx, id)
	if err != nil {
		return err
	}
	before := b.o.Now().Add(WindowMax) // Any time of its end will do.
	for i := range runs {
		run := &runs[i]
		if run.State, err = b.end(ctx, *run); err == nil {
			err = b.MayForget(&run.State, run.ID, before)
		}
		if err == nil {
			err = mayDelete(ctx, run.ID, &run.State)
		}
		if fault.KindOf(err) == fault.Conflict {
			return fault.New(fault.Conflict, "bulk.delete", id, "the batch cannot be deleted yet: %s", fault.Plain(err)).
				WithRemedy("try again later")
		}
		if err != nil {
			return err
		}
	}
	defer b.indexes.Drop(runs[0].State.Header.jobID(id))
	// The runs that are left have no gaps, and the one with this id is deleted last.
	at := slices.IndexFunc(runs, func(run Item) bool { return run.ID == id })
	slices.Reverse(runs[max(at, 0):])
	for _, run := range runs {
		if err := b.Forget(ctx, run.ID, before); err != nil && fault.KindOf(err) != fault.NotFound {
			return err
		}
	}
	return nil
}

// runs returns the runs of the job of a batch that still exist, the oldest first.
func (b *Batches) runs(ctx context.Context, id string) ([]Item, error) {
	newest, err := b.Newest(ctx, id)
	if err != nil {
		return nil, err
	}
	runs, job := []Item{newest}, newest.State.Header.Job
	for n := 1; job != nil && n < job.Run; n++ {
		earlier := job.runID(id, n)
		if s, err := b.Get(ctx, earlier); err == nil {
			runs = slices.Insert(runs, len(runs)-1, Item{earlier, s})
		} else if fault.KindOf(err) != fault.NotFound {
			return nil, err
		}
	}
	return runs, nil
}

// end cancels a batch that has not ended. It waits up to cancelWait for the end and its webhooks.
func (b *Batches) end(ctx context.Context, run Item) (State, error) {
	if run.State.Phase.Final() {
		return run.State, nil
	}
	changed, stop := b.Watch(run.ID)
	defer stop()
	if _, err := b.Say(ctx, run.ID, Cancel{}); err != nil && fault.KindOf(err) != fault.Conflict { // A batch that is ending refuses.
		return State{}, err
	}
	for began := time.Now(); ; {
		s, err := b.Get(ctx, run.ID)
		if err != nil || s.wake().IsZero() || time.Since(began) > cancelWait {
			return s, err
		}
		select {
		case <-changed:
		case <-time.After(time.Second):
		}
	}
}

// Filename returns the name of the uploaded file of a batch, or "" if it cannot be read.
func (b *Batches) Filename(ctx context.Context, s *State) string {
	in, _ := b.o.Files.Get(ctx, s.Header.Input()) // The file may be deleted.
	return in.Filename
}
