package similar

import (
	"context"
	"slices"
)

// Counterpart is the outcome of Match for a value.
type Counterpart struct {
	Value int // position in the second table; -1: none
	By    Decider
}

// Match finds a value of right for each value of left. An equal value has precedence, then one with
// the same key. Otherwise the model is asked about the best candidates, one in each round, until it
// accepts one. Several values can have the same counterpart.
func Match(ctx context.Context, left, right *Values, m Model) ([]Counterpart, Counts, error) {
	c, tables := newCorpus(left, right)
	from, to := tables[0], tables[1]
	counts := Counts{Values: left.Len(), Long: from.longValues(c) + to.longValues(c)}
	from.items = slices.DeleteFunc(from.items, func(at int32) bool { return to.best[at] >= 0 })
	if len(from.items) > 0 && len(to.items) > 0 {
		if err := c.embed(m, from, to); err != nil {
			return nil, counts, err
		}
	}
	open, err := c.candidates(ctx, from.items, to.items)
	if err != nil {
		return nil, counts, err
	}
	found := make([]Counterpart, len(c.items))
	for at := range found {
		found[at] = Counterpart{int(to.best[at]), ByText}
	}
	for len(open) > 0 && counts.Rounds < refusalsMax {
		var asked, later []candidate
		var pairs []Pair
		for i, next := range open {
			if i > 0 && open[i-1].from == next.from {
				later = append(later, next)
			} else {
				asked, pairs = append(asked, next), append(pairs, Pair{from.text(next.from), to.text(next.to)})
			}
		}
		verdicts, err := counts.ask(m, pairs)
		if err != nil {
			return nil, counts, err
		}
		for i, pair := range asked {
			if f := &found[pair.from]; verdicts[i] == Same {
				*f = Counterpart{int(to.best[pair.to]), ByModel}
			} else {
				f.By = f.By.after(verdicts[i])
			}
		}
		open = slices.DeleteFunc(later, func(next candidate) bool { return found[next.from].Value >= 0 })
	}
	all := make([]Counterpart, left.Len())
	for value, at := range from.itemOf {
		all[value] = found[at]
		if equal, ok := right.index[left.texts[value]]; ok {
			all[value].Value = equal
		}
	}
	return all, counts, nil
}
