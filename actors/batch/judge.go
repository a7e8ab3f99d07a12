package batch

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/actors/format/textio"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const problemsMax = 100 // kept of an input

// judge reads an input line by line and says what is wrong with it. It takes constant memory.
type judge struct {
	h        *Header
	ids      *unique
	rules    func(*task.Spec) error // of this cluster
	model    string                 // of the first good line
	begun    bool                   // there was one
	mixed    bool                   // lines have different models
	total    uint64
	blank    uint64 // the first of blank lines that only more blank ones have followed; 1-based, 0: none
	problems []Problem
	effort   task.Effort
	over     bool // the templates did too much: the lines that follow are not decoded
}

func newJudge(h *Header, dir string, rules func(*task.Spec) error) *judge {
	return &judge{h: h, ids: newUnique(dir, uniqueMax, problemsMax), rules: rules, effort: task.Effort{Left: task.BatchWork}}
}

func (j *judge) found(p Problem) {
	if len(j.problems) < problemsMax {
		j.problems = append(j.problems, p)
	}
}

// line takes the next line, or why it could not be read.
func (j *judge) line(number uint64, b []byte, bad error) error {
	if bad == nil && blank(b) {
		if j.blank == 0 {
			j.blank = number + 1
		}
		return nil
	}
	if j.blank > 0 {
		j.found(Problem{Code: codeJSON, Message: "This line is blank: remove it.", Line: j.blank})
		j.blank = 0
	}
	j.total++
	if j.over {
		return nil
	}
	if bad != nil {
		j.found(Problem{Code: codeTooLarge, Message: fmt.Sprintf("This line has more than %d bytes.", LineMax), Line: number + 1})
		return nil
	}
	l, work, p := decode(b, j.h.Endpoint)
	j.effort.Spend(work, len(b))
	if err := j.effort.Over(); err != nil {
		j.over = true
		j.found(Problem{Code: codeTooLarge, Param: "body.steps", Message: "The templates of the lines up to this one do too much: this line and those after it were not checked.", Line: number + 1})
		return nil
	}
	if p == nil {
		p = l.misspelt()
	}
	if p == nil {
		p = j.judgeModel(l.model)
	}
	if p == nil {
		err := j.rules(l.task)
		if fault.KindOf(err).Retryable() { // nobody could tell
			return err
		}
		p = against(err)
	}
	if p != nil {
		p.Line = number + 1
		j.found(*p)
		return nil
	}
	return j.ids.add(l.CustomID, number)
}

// judgeModel compares a line's model with that of the lines before.
func (j *judge) judgeModel(model string) *Problem {
	if !j.begun {
		j.begun, j.model = true, model
	}
	if model == j.model {
		return nil
	}
	if !j.h.MixedModels {
		return &Problem{Code: codeModel, Param: "body.model", Message: fmt.Sprintf("The model of this request, %.100q, does not match the one of the requests before, "+
			"%.100q. All requests of a batch are for one model, unless the batch has mixed_models.", model, j.model)}
	}
	j.mixed = true
	return nil
}

// against is what a rule of the cluster has against a line; nil where nothing.
func against(err error) *Problem {
	if err == nil {
		return nil
	}
	p := inBody(err)
	if strings.HasSuffix(p.Param, "model") || strings.HasSuffix(p.Param, "module") { // no engine has it
		p.Code = codeNoModel
	}
	return p
}

// verdict is called after the last line.
func (j *judge) verdict() (Fact, error) {
	twice, err := j.ids.repeats()
	if err != nil {
		return Fact{}, err
	}
	for _, r := range twice {
		j.problems = append(j.problems, Problem{Code: codeTwice, Param: "custom_id", Line: r.line + 1,
			Message: fmt.Sprintf("The custom_id of this line is the one of line %d: each must be unique.", r.first+1)})
	}
	slices.SortStableFunc(j.problems, func(a, b Problem) int { return compare(a.Line, b.Line) })
	j.problems = j.problems[:min(len(j.problems), problemsMax)]
	if j.total == 0 && j.h.Table == nil { // a table may have nothing to ask about
		j.problems = []Problem{{Code: codeEmpty, Message: "The input file has no requests."}}
	}
	if len(j.problems) > 0 {
		return Fact{Event: Rejected, Errors: j.problems}, nil
	}
	model := j.model
	if j.mixed {
		model = ""
	}
	return Fact{Event: Accepted, Total: j.total, Model: model}, nil
}

// gone tells whether a file cannot be read, and will never be.
func gone(err error) bool {
	kind := fault.KindOf(err)
	return kind == fault.NotFound || kind == fault.Corrupt
}

func inputGone(err error) []Problem {
	return []Problem{{Code: codeInput, Param: "input_file_id", Message: fmt.Sprintf("The input file cannot be read. %s", fault.Sentence(err))}}
}

// validate judges the input.
func (d *worker) validate(ctx context.Context, s State) error { return d.judged(ctx, s, d.verdict) }

// judged reports what look found in the input, within the batch's time. It is nothing when the batch has changed meanwhile.
func (d *worker) judged(ctx context.Context, s State, look func(context.Context, State) (Fact, error)) error {
	left := s.ExpiresAt.Sub(d.Now())
	if left <= 0 {
		_, err := d.report(ctx, Fact{Event: TimedOut}, nil)
		return err
	}
	within, cancel := context.WithTimeout(ctx, min(left, 24*time.Hour))
	defer cancel()
	f, err := look(within, s)
	switch {
	case gone(err):
		f = Fact{Event: Rejected, Errors: inputGone(err)}
	case err != nil || f.Event == 0:
		return err
	}
	if f.Event == Rejected {
		f.URLs = d.urls(s)
	}
	if s, err = d.report(ctx, f, nil); err == nil && s.Phase == Failed && s.Header.Table != nil {
		err = d.dropTable(ctx, d.ID, s.Expansions)
	}
	return err
}

// changed tells whether the batch is in another phase.
func (d *worker) changed(ctx context.Context, from Phase) (bool, error) {
	select {
	case <-d.Changed():
		now, err := d.get(ctx)
		return now.Phase != from, err
	default:
		return false, nil
	}
}

// verdict reads the whole input. It is nothing when the batch has changed meanwhile.
func (d *worker) verdict(ctx context.Context, s State) (Fact, error) {
	if p := s.Header.plan(); p != nil { // The planner has validated each line.
		return Fact{Event: Accepted, Total: p.New, Model: s.Header.Table.model()}, nil
	}
	r, _, err := d.Files.Open(ctx, s.Header.InputFile, 0)
	if err != nil {
		return Fact{}, err
	}
	defer r.Close()
	j := newJudge(s.Header, d.Dir, d.Rules(tenant.With(ctx, tenant.Of(d.ID))))
	defer j.ids.close()
	in := newLines(r, 0, 0, LineMax)
	for n := uint64(0); ; n++ {
		if ctx.Err() != nil { // a line may take long
			return Fact{}, context.Cause(ctx)
		}
		if news, err := d.changed(ctx, Validating); err != nil || news {
			return Fact{}, err
		}
		b, err := in.next()
		if errors.Is(err, io.EOF) {
			return j.verdict()
		}
		if err != nil && !errors.Is(err, textio.ErrLong) {
			return Fact{}, err
		}
		if err := j.line(n, b, err); err != nil {
			return Fact{}, err
		}
	}
}
