package cascade

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
)

const (
	itemsMin    = 150 // A smaller table leaves almost nothing after a first round and an audit.
	randomShare = 8   // At least one in so many questions of a round is about a random item.
	growth      = 7   // A round adds one question for so many earlier ones.

	// A value is an index into run.names, or one of these.
	open   int32 = -1 // The model has not been asked.
	failed int32 = -2
)

// proposal is the answer of the classifier or of the first model. Its doubt is from 0 to 1.
type proposal struct {
	value int32
	doubt float32
}

// run is the state of a job.
type run struct {
	Job
	random *rand.Rand
	cells  int
	budget int // It is the number of cells that may differ from the model's answers.

	names    []string // The first of these values are the declared ones.
	declared int
	indexes  map[string]int32

	answers       []int32
	asked, rounds int
	openCells     int
	reason        string // It explains the result if no item stays open.

	proposals   []proposal
	calibration calibration
	audit       *audit
	// bound is audit.wrongAtMost. A test replaces it to show that a bad audit would be noticed.
	bound func(a *audit, openCells int) int
}

func newRun(job Job) (*run, error) {
	if err := job.validate(); err != nil {
		return nil, err
	}
	r := &run{
		Job: job, random: rand.New(rand.NewPCG(job.Seed, 0x63617363616465)), indexes: map[string]int32{},
		answers: slices.Repeat([]int32{open}, len(job.Weights)), proposals: make([]proposal, len(job.Weights)),
		bound: (*audit).wrongAtMost,
	}
	for _, weight := range job.Weights {
		r.cells += weight
	}
	r.openCells = r.cells
	r.budget = int(float64(float64(r.cells)*(1-job.Accuracy)) + 1e-6)
	if r.budget > 0 && float64(r.cells-r.budget)/float64(r.cells) < job.Accuracy {
		r.budget--
	}
	for _, value := range job.Values {
		r.index(Answer{Value: value})
	}
	r.declared = len(r.names)
	return r, nil
}

// finish calls predict unless the table is too small, and returns the result.
func (r *run) finish(ctx context.Context, predict func() error) (*Result, error) {
	if len(r.Weights) < itemsMin || r.budget == 0 {
		r.reason = "the table has too few distinct rows to prove this accuracy from a sample"
		predict = func() error { return r.ask(ctx, r.openItems()) }
	}
	if err := predict(); err != nil {
		return nil, err
	}
	return r.result(), nil
}

// compare reports whether the proposal for an asked item was wrong, and tells the calibration.
func (r *run) compare(item int) (wrong bool) {
	wrong = r.proposals[item].value != r.answers[item]
	r.calibration.add(r.proposals[item].doubt, wrong)
	return wrong
}

// ask asks the model one round.
func (r *run) ask(ctx context.Context, items []int) error {
	if err := ctx.Err(); err != nil || len(items) == 0 {
		return err
	}
	items = slices.Sorted(slices.Values(items))
	answers, err := r.Ask(ctx, slices.Clone(items))
	if err != nil {
		return err
	}
	if len(answers) != len(items) {
		return fmt.Errorf("cascade: got %d answers for %d items", len(answers), len(items))
	}
	for i, item := range items {
		r.answers[item] = r.index(answers[i])
		r.openCells -= r.Weights[item]
	}
	r.asked += len(items)
	r.rounds++
	return nil
}

// roundMin is large enough to keep an engine busy. A large table can afford larger rounds.
func (r *run) roundMin() int {
	n := len(r.Weights)
	return max(32, min(n/16, 64), min(n/500, 1024))
}

// roundMax grows with the questions so far, so the number of rounds is logarithmic.
func (r *run) roundMax() int { return max(r.roundMin(), r.asked/growth) }

// outlooks estimates the state of the open items now, and after more and more of the candidates
// have been asked in their order. The candidates are all open items, or a uniform sample of them.
func (r *run) outlooks(candidates []int) []outlook {
	// A larger table gets a more cautious estimate, because a premature audit is longer there.
	rates := r.calibration.errorRates(min(1, 0.4+float64(len(r.Weights))/15_000))
	var outlooks []outlook
	var rest outlook
	next := len(candidates) - 1
	for i, item := range slices.Backward(candidates) {
		weight := float64(r.Weights[item])
		rest.items++
		rest.cells += weight
		rest.wrong += float64(weight * rates[level(r.proposals[item].doubt)])
		if i == next {
			outlooks = append(outlooks, rest)
			next = max(0, i-1-min(i/8, len(candidates)/50))
		}
	}
	slices.Reverse(outlooks)
	openItems, perCell := float64(len(r.answers)-r.asked), float64(r.openCells)/rest.cells
	for i, o := range outlooks {
		outlooks[i] = outlook{o.items * openItems / rest.items, o.cells * perCell, o.wrong * perCell}
	}
	return outlooks
}

// sortByPriority puts the items first whose answers probably correct the most cells. Items of equal
// priority keep their order.
func (r *run) sortByPriority(items []int) {
	type entry struct {
		priority       float32
		position, item int
	}
	entries := make([]entry, len(items))
	for i, item := range items {
		entries[i] = entry{(r.proposals[item].doubt + 0.02) * float32(r.Weights[item]), i, item}
	}
	slices.SortFunc(entries, func(a, b entry) int { return cmp.Or(cmp.Compare(b.priority, a.priority), a.position-b.position) })
	for i, e := range entries {
		items[i] = e.item
	}
}

// shuffle moves a uniform sample of up to n items to the front, in random order, and returns it.
func (r *run) shuffle(items []int, n int) []int {
	n = min(n, len(items))
	for i := range n {
		j := i + r.random.IntN(len(items)-i)
		items[i], items[j] = items[j], items[i]
	}
	return items[:n]
}

func (r *run) openItems() []int {
	items := make([]int, 0, len(r.answers)-r.asked)
	for item, value := range r.answers {
		if value == open {
			items = append(items, item)
		}
	}
	return items
}

// index returns the number of an answer's value.
func (r *run) index(a Answer) int32 {
	if a.Failed {
		return failed
	}
	i, known := r.indexes[a.Value]
	if !known {
		i = int32(len(r.names))
		r.indexes[a.Value], r.names = i, append(r.names, a.Value)
	}
	return i
}
