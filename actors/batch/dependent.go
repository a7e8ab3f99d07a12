package batch

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	dependentBytes = task.PromptMax  // of the known inputs in one line
	heldBytes      = 32 << 20        // of lines that were read and are no tasks yet
	pollEvery      = 5 * time.Second // Inputs are read even if their end was not counted.
)

// dependentCell is the member "cell" of a line whose question needs other answers.
type dependentCell struct {
	Ask     int              `json:"ask"`
	Inputs  []dependentInput `json:"inputs"` // one for each of columns.Graph.Inputs
	TooLong bool             `json:"too_long,omitempty"`
}

// dependentInput is a known value, or a column of the answer to an earlier line.
type dependentInput struct {
	Text   string  `json:"text,omitempty"`
	Failed string  `json:"failed,omitempty"`
	Line   *uint64 `json:"line,omitempty"`
	Ask    int     `json:"ask,omitempty"`
	Column int     `json:"column,omitempty"`
}

// heldLine is a line from its reading until all lines up to it are tasks.
type heldLine struct {
	number uint64
	end    int64 // offset of the next line
	size   int
	submit *task.Submit   // nil: it is a task
	cell   *dependentCell // nil: its task is complete

	prompt string  // once its inputs have ended
	sameAs *uint64 // the line that asks this prompt
}

// awaited returns the lines that must end before this one can be created.
func (l *heldLine) awaited() (lines []uint64) {
	if l.sameAs != nil {
		return []uint64{*l.sameAs}
	}
	for _, in := range l.cell.Inputs {
		if in.Line != nil {
			lines = append(lines, *in.Line)
		}
	}
	return lines
}

// dependentFeeder creates each line as soon as its inputs have ended, so not in their order. Every
// line becomes a task. A line that needs no engine is created with its outcome.
type dependentFeeder struct {
	*worker
	s     *State
	flow  *flow
	cache *jobCache
	asked *seen // the first line of each prompt

	held   []*heldLine // in order
	size   int         // of those that are no tasks yet
	polled time.Time
}

// feedDependent is feed for a job with dependent questions.
func (d *worker) feedDependent(ctx context.Context, s *State, f *flow, in *lines, end uint64) error {
	q, err := s.Header.questions()
	if err != nil {
		return err
	}
	x := &dependentFeeder{worker: d, s: s, flow: f, asked: newSeen(d.Dir, uniqueMax), polled: time.Now()}
	defer x.asked.close()
	if x.cache, err = d.openCache(ctx, tenant.Of(d.ID), s.Header, q); err != nil {
		return err
	}
	ended, err := d.ended(ctx, s.Reach)
	if err != nil {
		return err
	}
	if f.addEnded(ended); s.Phase == InProgress {
		if err := x.recall(ctx); err != nil {
			return err
		}
	}
	for in.number < end || len(x.held) > 0 {
		busy, err := x.round(ctx, in, end)
		if err != nil {
			return err
		}
		if busy {
			continue
		}
		select {
		case <-f.room:
		case <-time.After(pollEvery):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// recall finds the prompts of the lines that an earlier driver has created and that have not ended,
// so that they are not asked a second time.
func (x *dependentFeeder) recall(ctx context.Context) error {
	var open []uint64
	for n := range x.s.Reach {
		if !x.flow.haveEnded([]uint64{n}) {
			open = append(open, n)
		}
	}
	for some := range slices.Chunk(open, contentRows) {
		records, err := x.lineRecords(ctx, x.ID, some)
		for i := 0; i < len(records) && err == nil; i++ {
			if r := &records[i]; r.State != task.None && !r.State.Final() {
				_, _, err = x.first(x.cache.askOf(r), columns.PromptOf(r.Spec), some[i])
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// first returns the line that asks a prompt. If there is none yet, that is the given line.
func (x *dependentFeeder) first(ask int, prompt string, line uint64) (first uint64, other bool, err error) {
	sum := sha256.Sum256([]byte(x.cache.answerID(ask, x.cache.model(ask), prompt)))
	first, _, err = x.asked.number([16]byte(sum[:16]), line)
	return first, first != line, err
}

// round reads the lines that may be created, and creates those that are ready. It reports whether
// it did anything.
func (x *dependentFeeder) round(ctx context.Context, in *lines, end uint64) (busy bool, err error) {
	n, priority, paused := x.flow.take()
	if paused {
		return false, ctx.Err()
	}
	for ; n > 0 && in.number < end && x.size < heldBytes; n-- {
		if err := x.read(in, priority); err != nil {
			return false, err
		}
		busy = true
	}
	resolved, err := x.resolve(ctx)
	if err != nil {
		return false, err
	}
	var chunk []*task.Submit
	for _, l := range x.held {
		if l.submit != nil && l.cell == nil {
			chunk, l.submit, x.size = append(chunk, l.submit), nil, x.size-l.size
		}
	}
	if err := x.create(ctx, chunk); err != nil {
		return false, err
	}
	done := 0
	for done < len(x.held) && x.held[done].submit == nil {
		done++
	}
	if done > 0 {
		x.flow.landed(done, x.held[done-1].end)
		x.held = slices.Delete(x.held, 0, done)
	}
	return busy || resolved || len(chunk) > 0, nil
}

func (x *dependentFeeder) read(in *lines, priority *task.Priority) error {
	number := in.number
	b, err := x.nextLine(in, x.s)
	if err != nil {
		return err
	}
	var line struct{ Cell *dependentCell }
	if err := json.Unmarshal(b, &line); err != nil {
		return fault.New(fault.Corrupt, "bulk.feed", x.s.Header.InputFile, "line %d is damaged: %w", number+1, err)
	}
	l := &heldLine{number: number, end: in.offset, size: len(b), cell: line.Cell}
	if l.submit, err = x.submit(b, number, x.s, priority); err != nil {
		return err
	}
	if l.cell != nil && x.s.Phase != InProgress { // The batch is ending.
		l.cell, l.submit.Outcome = nil, &task.Outcome{}
	}
	x.held, x.size = append(x.held, l), x.size+l.size
	x.flow.sent(1)
	return nil
}

// resolve completes the tasks of lines whose inputs have ended. It reports whether there were any.
func (x *dependentFeeder) resolve(ctx context.Context) (resolved bool, err error) {
	poll := time.Since(x.polled) >= pollEvery
	if poll {
		x.polled, x.cache.engines = time.Now(), x.Engines(ctx)
	}
	waiting := slices.DeleteFunc(slices.Clone(x.held), func(l *heldLine) bool {
		return l.cell == nil || !poll && !x.flow.haveEnded(l.awaited())
	})
	for some := range slices.Chunk(waiting, contentRows) {
		answers, err := x.loadInputs(ctx, some)
		if err != nil {
			return false, err
		}
		byAsk := map[int][]*heldLine{}
		for _, l := range some {
			if slices.ContainsFunc(l.awaited(), func(n uint64) bool { return answers[n] == columns.Answer{} }) {
				continue
			}
			if resolved = true; x.fill(l, answers) {
				byAsk[l.cell.Ask] = append(byAsk[l.cell.Ask], l)
			}
		}
		for ask, lines := range byAsk {
			if err := x.askOnce(ctx, ask, lines); err != nil {
				return false, err
			}
		}
		if x.size >= 2*heldBytes { // The prompts are long. The next round goes on.
			break
		}
	}
	return resolved, nil
}

// loadInputs returns the outcomes of the awaited lines; the zero Answer if one has not ended.
func (x *dependentFeeder) loadInputs(ctx context.Context, lines []*heldLine) (map[uint64]columns.Answer, error) {
	var numbers []uint64
	for _, l := range lines {
		numbers = append(numbers, l.awaited()...)
	}
	slices.Sort(numbers)
	answers := make(map[uint64]columns.Answer, len(numbers))
	numbers = slices.DeleteFunc(slices.Compact(numbers), func(n uint64) (found bool) {
		answers[n], found = x.recent.get(lineKeyOf(x.ID, x.s.CreatedAt, n))
		return found
	})
	records, err := x.lineRecords(ctx, x.ID, numbers)
	for i := range records {
		answers[numbers[i]] = answerOf(&records[i], false)
	}
	return answers, err
}

// fill makes the prompt of a line from its inputs. It reports false if the line has its outcome.
func (x *dependentFeeder) fill(l *heldLine, answers map[uint64]columns.Answer) bool {
	if l.sameAs != nil {
		x.supply(l, answers[*l.sameAs])
		return false
	}
	if l.cell.TooLong {
		x.supply(l, columns.Answer{Failure: fmt.Sprintf("the cells that the question names have more than %d bytes", dependentBytes)})
		return false
	}
	values := make([]columns.Value, len(l.cell.Inputs))
	for i, in := range l.cell.Inputs {
		if values[i] = (columns.Value{Text: in.Text, Failed: in.Failed}); in.Line != nil {
			values[i] = x.cache.q.ValueOf(columns.Input{Ask: in.Ask, Column: in.Column}, answers[*in.Line])
		}
	}
	var instead columns.Answer
	if l.prompt, instead = prompt(x.cache.q, l.cell.Ask, values, new(int)); l.prompt == "" {
		x.supply(l, instead)
	}
	l.size, x.size = l.size+len(l.prompt), x.size+len(l.prompt)
	return l.prompt != ""
}

// askOnce gives each line the cached answer, lets it wait for an equal line, or lets it ask.
func (x *dependentFeeder) askOnce(ctx context.Context, ask int, lines []*heldLine) error {
	prompts := make([]string, len(lines))
	for i, l := range lines {
		prompts[i] = l.prompt
	}
	found, err := x.cache.lookup(ctx, ask, prompts)
	if err != nil {
		return err
	}
	for i, l := range lines {
		if found[i] != nil {
			x.supply(l, cachedAnswer(found[i]))
			continue
		}
		first, other, err := x.first(ask, l.prompt, l.number)
		if err != nil {
			return err
		}
		if other {
			l.sameAs = &first
			continue
		}
		spec, was := x.cache.q.Spec(ask, l.prompt), l.submit.Spec
		spec.ID, spec.Priority, spec.Deadline, spec.Metadata = was.ID, was.Priority, was.Deadline, was.Metadata
		l.submit.Spec, l.submit.Line.Model, l.cell = spec, spec.Model, nil
	}
	return nil
}

// supply gives a line an outcome without an engine.
func (x *dependentFeeder) supply(l *heldLine, a columns.Answer) {
	if l.cell = nil; l.prompt != "" {
		l.submit.Spec.Prompt = columns.QuestionOf(l.prompt)
	}
	answer := &task.Answer{Text: a.Text, Warning: a.Warning, FinishReason: task.FinishReused}
	if a.Sources != "" {
		answer.Details, _ = json.Marshal(a.Sources) // A text has a JSON form.
	}
	switch l.submit.Outcome = (&task.Outcome{Answer: answer}); {
	case a.Failure != "":
		l.submit.Outcome = &task.Outcome{Error: &task.Failure{Kind: fault.Invalid.String(), Message: a.Failure}}
	case a.Skipped:
		answer.FinishReason = task.FinishSkipped
	case a.Corrected:
		answer.FinishReason = task.FinishCorrected
	}
}

// suppliedSources returns the sources that supply has stored with an answer.
func suppliedSources(a *task.Answer) (sources string) {
	_ = json.Unmarshal(a.Details, &sources) // Most answers have none.
	return sources
}
