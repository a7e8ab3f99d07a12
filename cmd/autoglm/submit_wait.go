package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

const (
	endedAtOnce  = 16 // tasks that had ended already are read so many at a time
	samplesShown = 64 // tasks of which one may be asked why it waits
)

// waiter collects the results of the tasks of a file. Those that end from now on come from the stream of results; those that had ended before are read one by
// one, so that the cost depends on the file and not on what else the node has stored.
type waiter struct {
	app *cli.App
	c   *client.Client
	out *resultFile
	bar *cli.Progress

	had  []ended // tasks that had ended when they were submitted again
	hads waitSet // their ids

	mu      sync.Mutex
	waits   waitSet
	retries map[string]string // id of a retry by the id that was submitted
	samples []string          // ids of waits, at most samplesShown
	tally   tally

	warnings cli.Warnings
}

// ended is a task that had ended before.
type ended struct {
	id   string
	line int
}

// add takes an accepted line.
func (w *waiter) add(s wire.Submitted) {
	if w.hads.has(s.ID) || w.waits.has(s.ID) { // it is on two lines
		return
	}
	if s.Existed && s.State.Final() {
		w.hads.add(s.ID, s.Line)
		w.had = append(w.had, ended{s.ID, s.Line})
		return
	}
	w.wait(s.ID, s.Line)
}

func (w *waiter) wait(id string, line int) {
	w.waits.add(id, line)
	if len(w.samples) < samplesShown {
		w.samples = append(w.samples, id)
	}
}

func (w *waiter) len() int { return w.waits.len() + len(w.had) }

// collect returns once every task has ended and its result is written. from is a cursor from before the first one was submitted.
func (w *waiter) collect(ctx context.Context, from string) (tally, error) {
	w.bar = w.app.NewProgress("ended", int64(w.len()))
	defer w.warnings.Print(w.app.Err)
	defer w.bar.Done()
	err := w.readEnded(ctx)
	if err == nil && w.waits.len() > 0 {
		telling, stop := context.WithCancel(ctx)
		var told sync.WaitGroup
		told.Go(func() { w.tellWhy(telling, waitTold) })
		_, err = w.c.Results(ctx, client.Query{Cursor: from}, true, w.take)
		stop()
		told.Wait()
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return w.tally, errors.Join(err, w.out.finish())
}

// readEnded writes the results of tasks that had ended before. One that was tried again since has the result of its newest retry.
func (w *waiter) readEnded(ctx context.Context) error {
	all, ctx := errgroup.WithContext(ctx)
	all.SetLimit(endedAtOnce)
	for _, e := range w.had {
		all.Go(func() error {
			t, err := w.c.Get(ctx, e.id)
			for err == nil && t.RetriedAs != "" {
				t, err = w.c.Get(ctx, t.RetriedAs)
			}
			if err != nil {
				return fmt.Errorf("task %s: %w", e.id, err)
			}
			w.mu.Lock()
			defer w.mu.Unlock()
			if !t.State.Final() {
				if w.retries == nil {
					w.retries = map[string]string{}
				}
				w.retries[t.ID] = e.id
				w.wait(t.ID, e.line)
				return nil
			}
			r := wire.ResultFrom(t)
			if r.ID != e.id {
				r.ID, r.RetriedAs = e.id, r.ID
			}
			return w.write(r, e.line)
		})
	}
	return all.Wait()
}

// take is called with each result of the node's.
func (w *waiter) take(r wire.Result) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	line, ours := w.waits.remove(r.ID)
	if !ours {
		return nil
	}
	if first, ok := w.retries[r.ID]; ok {
		r.ID, r.RetriedAs = first, r.ID
	}
	if err := w.write(r, line); err != nil {
		return err
	}
	if w.waits.len() == 0 {
		return io.EOF
	}
	return nil
}

func (w *waiter) write(r wire.Result, line int) error {
	switch r.State {
	case task.Completed:
		w.tally.completed++
	case task.Failed:
		w.tally.failed++
	default:
		w.tally.cancelled++
	}
	w.bar.Add(1)
	w.warnings.Add(r.Warning)
	r.Cursor = "" // of a stream that holds other tasks too
	b, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return w.out.write(append(b, '\n'), line)
}

// tellWhy says why the tasks wait, when none has ended for a while and the reason is another one than before.
func (w *waiter) tellWhy(ctx context.Context, every time.Duration) {
	if w.app.JSON() {
		return
	}
	tick := time.NewTicker(every)
	defer tick.Stop()
	told, before := "", -1
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		id, left := w.sample()
		if left == before && id != "" {
			if x, err := w.c.Explain(ctx, id); err == nil && !x.State.Final() && reason(x.Why) != told { // the stream of results meets what is wrong with the node
				told = reason(x.Why)
				fmt.Fprintf(w.app.Err, "%d tasks have not ended yet. Task %s is %v: %s\n", left, id, x.State, x.Why.Text)
			}
		}
		before = left
	}
}

// sample returns a task that has not ended, where one is known, and how many have not.
func (w *waiter) sample() (id string, left int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for len(w.samples) > 0 && !w.waits.has(w.samples[0]) {
		w.samples = w.samples[1:]
	}
	if len(w.samples) > 0 {
		id = w.samples[0]
	}
	return id, w.waits.len()
}

// openOut opens the file of --out before anything is submitted. It is emptied once there is something to write.
func openOut(path string) (*os.File, error) {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o666)
	if err != nil {
		return nil, cli.Usage("--out: %w", err)
	}
	return file, nil
}
