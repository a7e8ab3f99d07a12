package engine

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"syscall"
	"time"

	"github.com/open-autoglm/autoglm/cmd/glm-worker/sample"
)

// failuresMax is how many rounds in a row may fail before the engine reports itself broken.
const failuresMax = 3

// loop is the state of the engine's goroutine; nothing else touches it.
type loop struct {
	slots    []slot
	admitted uint64 // requests given a slot so far
	failures int    // rounds failed in a row
	scratch  sample.Scratch
	batch    []Token
	rows     []row

	embedding  []*job // started embedding jobs, oldest first
	stepTokens int    // limit of the next step; stepTokensMin <= stepTokens <= Config.Batch
}

// slot holds one answer, or what is left in the cache of the last one.
type slot struct {
	job      *job    // nil: free
	order    uint64  // of admission
	tokens   []int32 // prompt, then what was picked
	fed      int     // tokens[:fed] are in the model's cache; fed <= len(tokens)
	parked   bool
	waits    bool // for an older slot that computes the same tokens
	sampler  *sample.Sampler
	thought  thought
	text     text // of the answer
	answered bool // the answer has begun; set only for Request.Unspaced

	matching time.Duration // spent in the job's Matcher; <= matchingMax and what one call takes
}

// decodeNice is how far decoding steps back when the machine is full: the node, which accepts tasks and records answers,
// needs little and must not wait for its own workers.
const decodeNice = 5

// row says whose next token the scores of a batch's row are for.
type row struct{ slot, at int }

func (e *Engine) run() {
	// llama.cpp's memory stays with one core's caches, and thread-locals with one thread. The thread ends with this
	// goroutine, because it is not unlocked: nothing else should run at its priority.
	runtime.LockOSThread()
	_ = syscall.Setpriority(syscall.PRIO_PROCESS, 0, decodeNice) // of this thread, on Linux; without it only latency suffers
	defer close(e.stopped)
	e.watchdog.watchThisThread()
	for {
		idle, draining := e.admit()
		switch {
		case e.cut.Load():
			e.cutAll()
			return
		case !idle:
			e.embedStep()
			e.round()
		case draining:
			return
		default:
			<-e.wake
		}
	}
}

// admit moves waiting jobs into free slots. It ends jobs whose caller is gone.
func (e *Engine) admit() (idle, draining bool) {
	for i := range e.loop.slots {
		if s := &e.loop.slots[i]; s.job != nil && s.job.ctx.Err() != nil {
			e.release(i, context.Cause(s.job.ctx))
		}
	}
	e.endEmbeddings(func(j *job) (bool, error) { return j.ctx.Err() != nil, context.Cause(j.ctx) })
	for e.counts.running.Load() < int64(len(e.loop.slots)) {
		j := e.take(func(j *job) bool { return j.embed == nil })
		if j == nil {
			break
		}
		e.place(j)
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.counts.running.Load() == 0 && len(e.loop.embedding) == 0 && len(e.waiting) == 0, e.draining
}

// take removes the oldest waiting job that is wanted.
func (e *Engine) take(want func(*job) bool) *job {
	e.mu.Lock()
	defer e.mu.Unlock()
	i := slices.IndexFunc(e.waiting, want)
	if i < 0 {
		return nil
	}
	j := e.waiting[i]
	e.waiting = slices.Delete(e.waiting, i, i+1)
	return j
}

// place gives a job the free slot whose cache begins most like its prompt, and of equal ones the longest unused.
func (e *Engine) place(j *job) {
	best, same := -1, -1
	for i := range e.loop.slots {
		s := &e.loop.slots[i]
		if s.job != nil {
			continue
		}
		n := min(shared(s.tokens[:s.fed], j.Prompt), len(j.Prompt)-1) // the last token's scores are needed anew
		if n > same || (n == same && s.order < e.loop.slots[best].order) {
			best, same = i, n
		}
	}
	s := &e.loop.slots[best]
	if s.fed > same {
		same = e.backend.Drop(best, same)
	}
	e.loop.admitted++
	*s = slot{
		job: j, order: e.loop.admitted, fed: same,
		tokens:  append(make([]int32, 0, len(j.Prompt)+min(j.TokensMax, 256)), j.Prompt...),
		sampler: sample.New(j.Params, &e.loop.scratch), thought: newThought(j.Thinking), text: text{stops: j.Stops},
	}
	e.counts.running.Add(1)
	e.counts.cached.Add(int64(same))
	j.stream.cached(same)
	e.deliver(best, e.force(s))
}

// sharePrefixes lets each prompt take what another slot has computed of it, or wait for that.
func (e *Engine) sharePrefixes() {
	if !e.backend.Shares() {
		return
	}
	for i := range e.loop.slots {
		s := &e.loop.slots[i]
		if s.waits = false; s.job == nil || s.parked {
			continue
		}
		var from, n int
		if from, n, s.waits = findPrefix(e.loop.slots, i); n > 0 {
			e.backend.Share(from, i, n)
			e.counts.cached.Add(int64(n - s.fed))
			s.job.stream.cached(n - s.fed)
			s.fed = n
		}
	}
}

// release frees a slot; its tokens stay in the cache for a prompt that begins the same.
func (e *Engine) release(i int, err error) {
	s := &e.loop.slots[i]
	if err == nil {
		e.counts.finished.Add(1)
	} else {
		e.counts.failed.Add(1)
	}
	s.job.end(err)
	*s = slot{order: s.order, tokens: s.tokens[:s.fed], fed: s.fed}
	e.counts.running.Add(-1)
	for k := range e.loop.slots { // there is room again
		e.loop.slots[k].parked = false
	}
}

func (e *Engine) cutAll() {
	for i := range e.loop.slots {
		if e.loop.slots[i].job != nil {
			e.release(i, ErrDraining)
		}
	}
	e.endEmbeddings(func(*job) (bool, error) { return true, ErrDraining })
	for j := e.take(func(*job) bool { return true }); j != nil; j = e.take(func(*job) bool { return true }) {
		e.counts.failed.Add(1)
		j.end(ErrDraining)
	}
}

// round computes one batch and picks the tokens it yields. A batch for which there is no room is tried smaller; when
// not even one token fits, the youngest answer makes room and is computed again later.
func (e *Engine) round() {
	limit := e.loop.stepTokens
	for {
		e.sharePrefixes()
		parts := plan(e.sequences(), limit)
		if len(parts) == 0 {
			return // all that ran was parked or failed
		}
		e.fill(parts)
		err := e.compute(len(e.loop.batch), func() error { return e.backend.Decode(e.loop.batch) })
		switch {
		case err == nil:
			e.loop.failures = 0
			e.advance(parts)
			return
		case !errors.Is(err, ErrNoRoom):
			e.fail(parts, err)
			return
		case e.forgetFree():
		case len(e.loop.batch) > 1:
			limit = len(e.loop.batch) / 2
		default:
			e.park(parts[0].slot)
		}
	}
}

// compute runs one step of the backend with the current number of threads, and sizes the next step
// by the time that this one took.
func (e *Engine) compute(tokens int, step func() error) error {
	if e.config.Threads != nil {
		if n := e.config.Threads(); e.counts.threads.Swap(int64(n)) != int64(n) {
			e.backend.SetThreads(n)
		}
	}
	began := e.config.Clock()
	err := step()
	switch {
	case err == nil:
		e.loop.stepTokens = nextStepTokens(e.config, e.loop.stepTokens, tokens, e.config.Clock().Sub(began))
	case e.cut.Load():
		return ErrDraining // Close has aborted the step
	}
	return err
}

func (e *Engine) sequences() []sequence {
	var all []sequence
	for i := range e.loop.slots {
		if s := &e.loop.slots[i]; s.job != nil {
			all = append(all, sequence{slot: i, order: s.order, todo: len(s.tokens) - s.fed, parked: s.parked, waits: s.waits})
		}
	}
	return all
}

// fill writes the batch of a plan and notes which rows yield a token.
func (e *Engine) fill(parts []part) {
	l := &e.loop
	l.batch, l.rows = l.batch[:0], l.rows[:0]
	// With a cache for each slot, llama.cpp reads the weights once for each run of adjacent slots.
	slices.SortFunc(parts, func(a, b part) int { return a.slot - b.slot })
	for _, p := range parts {
		s := &l.slots[p.slot]
		for k := range p.n {
			at := s.fed + k
			l.batch = append(l.batch, Token{ID: s.tokens[at], Pos: int32(at), Slot: int32(p.slot)})
		}
		if p.last {
			l.batch[len(l.batch)-1].Logits = true
			l.rows = append(l.rows, row{slot: p.slot, at: len(l.batch) - 1})
		}
	}
}

func (e *Engine) advance(parts []part) {
	e.counts.rounds.Add(1)
	for _, p := range parts {
		s := &e.loop.slots[p.slot]
		e.counts.prompt.Add(int64(max(0, min(s.fed+p.n, len(s.job.Prompt))-s.fed)))
		s.fed += p.n
	}
	for _, r := range e.loop.rows {
		if more, err := e.step(&e.loop.slots[r.slot], r.at); err != nil {
			e.release(r.slot, err)
		} else {
			e.deliver(r.slot, more)
		}
	}
}

// deliver gives more of an answer to its reader.
func (e *Engine) deliver(slot int, more []Answer) {
	stream := e.loop.slots[slot].job.stream
	if len(more) > 0 && more[len(more)-1].Finish != "" {
		e.release(slot, nil) // first, so that whoever has an answer finds its slot free
	}
	for _, a := range more {
		stream.add(a)
	}
}

// forgetFree gives up what free slots still hold, and says whether that was anything.
func (e *Engine) forgetFree() (any bool) {
	for i := range e.loop.slots {
		if s := &e.loop.slots[i]; s.job == nil && s.fed > 0 {
			e.backend.Drop(i, 0)
			s.tokens, s.fed, any = nil, 0, true
		}
	}
	return any
}

// park makes the youngest answer give up its room. If there is none but the one that needs it, that one cannot be.
func (e *Engine) park(alone int) {
	i := victim(e.sequences())
	if i < 0 {
		e.backend.Drop(alone, 0)
		s := &e.loop.slots[alone]
		n := len(s.tokens)
		s.fed = 0
		e.release(alone, fmt.Errorf("engine.round: the model's cache has no room for %d tokens alone: lower --ctx or --slots", n))
		return
	}
	e.backend.Drop(i, 0)
	s := &e.loop.slots[i]
	s.fed, s.parked = 0, true
	e.counts.parked.Add(1)
}

// fail gives up the answers of a batch that the model could not compute; their caches are in an unknown state.
func (e *Engine) fail(parts []part, err error) {
	for _, p := range parts {
		e.backend.Drop(p.slot, 0)
		e.loop.slots[p.slot].fed = 0
		e.release(p.slot, fmt.Errorf("engine.round: %w", err))
	}
	e.countFailure(err)
}

// countFailure reports the engine as broken when too many steps in a row have failed.
func (e *Engine) countFailure(err error) {
	if e.loop.failures++; e.loop.failures == failuresMax {
		select {
		case e.broken <- fmt.Errorf("engine.round: %d rounds failed in a row, the last with: %w", failuresMax, err):
		default:
		}
	}
}
