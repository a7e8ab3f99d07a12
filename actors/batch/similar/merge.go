package similar

import (
	"cmp"
	"context"
	"slices"
)

const (
	roundsMax    = 16
	detourMax    = 0.1 // how much worse a candidate may be that is taken because a better one is busy
	searchPasses = 2   // The second pass searches among the centres, whose own variants filled their lists in the first.
)

// roundScores are the lowest scores in the first rounds, so that likely pairs get questions first.
var roundScores = []float64{0.8, 0.7, scoreMin}

// Member is the outcome of Merge for a value.
type Member struct {
	Group    int // from 1, in the order of the first rows
	Spelling int // position of the value that stands for the group
	By       Decider
}

// Merge puts the values into groups, with fewer than two questions for each value.
//
// Each group has a centre. A value joins a group only if the model accepts it together with that
// centre, never through another member. A group joins another one only if the model accepts both
// its centre and its least similar member. So one wrong answer moves at most one item.
func Merge(ctx context.Context, v *Values, m Model) ([]Member, Counts, error) {
	c, tables := newCorpus(v)
	g := newGrouping(c, tables[0])
	if err := c.embed(m, g.table); err != nil {
		return nil, g.counts, err
	}
	searched := 0
	for pass := range searchPasses {
		centres := g.centres()
		if len(centres) == searched {
			break
		}
		searched = len(centres)
		found, err := c.candidates(ctx, centres, centres)
		if err != nil {
			return nil, g.counts, err
		}
		if g.addCandidates(found); pass == 0 {
			g.rankItems()
		}
		if err := g.askRounds(m); err != nil {
			return nil, g.counts, err
		}
	}
	g.counts.Unasked = len(g.propose(scoreMin))
	return g.result(), g.counts, nil
}

// grouping is the state of Merge. A group is named by the item that is its centre.
type grouping struct {
	*corpus
	table  *table
	counts Counts

	candidates []candidate // sorted byScore
	verdicts   map[itemPair]Verdict

	centre   []int32   // of each item
	members  [][]int32 // of each centre, without the centre
	rank     []int     // of each item; a lower one is a better centre
	refusals []int     // of each centre
	by       []Decider // of each item, while it is alone
}

// itemPair is two items in ascending order.
type itemPair [2]int32

func pairOf(a, b int32) itemPair { return itemPair{min(a, b), max(a, b)} }

func newGrouping(c *corpus, t *table) *grouping {
	n := len(c.items)
	g := &grouping{corpus: c, table: t, counts: Counts{Values: t.Len(), Long: t.longValues(c)}, verdicts: map[itemPair]Verdict{},
		centre: make([]int32, n), members: make([][]int32, n), rank: make([]int, n), refusals: make([]int, n),
		by: slices.Repeat([]Decider{ByText}, n)}
	for at := range g.centre {
		g.centre[at] = int32(at)
	}
	return g
}

func (g *grouping) centres() []int32 {
	return slices.DeleteFunc(slices.Clone(g.table.items), func(at int32) bool { return g.centre[at] != at })
}

func (g *grouping) addCandidates(found []candidate) {
	for i, c := range found {
		found[i].from, found[i].to = min(c.from, c.to), max(c.from, c.to)
	}
	g.candidates = append(found, g.candidates...)
	slices.SortFunc(g.candidates, byScore)
	g.candidates = slices.Compact(g.candidates)
}

// rankItems prefers frequent items as centres, and then those that are similar to many others.
func (g *grouping) rankItems() {
	closeness := make([]float64, len(g.items))
	for _, c := range g.candidates {
		closeness[c.from] += c.score - scoreMin
		closeness[c.to] += c.score - scoreMin
	}
	order := slices.SortedStableFunc(slices.Values(g.table.items), func(a, b int32) int {
		return cmp.Or(g.table.weight[b]-g.table.weight[a], cmp.Compare(closeness[b], closeness[a]))
	})
	for rank, at := range order {
		g.rank[at] = rank
	}
}

// compareGroups puts the group first that keeps its centre if the two are joined.
func (g *grouping) compareGroups(a, b int32) int {
	return cmp.Or(min(len(g.members[b]), 1)-min(len(g.members[a]), 1), g.rank[a]-g.rank[b])
}

// askRounds asks until no proposal, no question or no round is left.
func (g *grouping) askRounds(m Model) error {
	for step := 0; g.counts.Rounds < roundsMax; step++ {
		least := roundScores[min(step, len(roundScores)-1)]
		proposals := g.propose(least)
		slices.SortFunc(proposals, byScore)
		proposals = proposals[:min(len(proposals), 2*g.counts.Values-1-g.counts.Questions)]
		if len(proposals) == 0 && least == scoreMin {
			break
		}
		if err := g.askRound(m, proposals); err != nil {
			return err
		}
	}
	return nil
}

// propose chooses at most one group for each group to join. A proposal has the two centres.
func (g *grouping) propose(least float64) (proposals []candidate) {
	refused := map[itemPair]bool{}
	for pair, verdict := range g.verdicts {
		if verdict != Same {
			refused[pairOf(g.centre[pair[0]], g.centre[pair[1]])] = true
		}
	}
	options := make([][]candidate, len(g.items))
	for _, c := range g.candidates {
		from, to := g.centre[c.from], g.centre[c.to]
		if g.compareGroups(from, to) < 0 {
			from, to = to, from
		}
		if from != to && c.score >= least && g.refusals[from] < refusalsMax && !refused[pairOf(from, to)] {
			options[from] = append(options[from], candidate{from, to, c.score})
		}
	}
	busy := make([]bool, len(g.items)) // The group will probably join another one in this round.
	for _, from := range slices.SortedFunc(slices.Values(g.centres()), g.compareGroups) {
		bestBusy := 0.0
		for _, option := range options[from] {
			pair := pairOf(from, option.to)
			if option.score < bestBusy-detourMax {
				break
			}
			if refused[pair] || !g.mayJoin(from, option.to) {
				refused[pair] = true
			} else if busy[option.to] {
				bestBusy = max(bestBusy, option.score)
			} else {
				proposals, busy[from] = append(proposals, option), g.refusals[from] == 0
				break
			}
		}
	}
	return proposals
}

// mayJoin reports whether the joined group would have no conflict of numbers, and only members that
// are related to its centre. This limits a group even if the model accepts every pair.
func (g *grouping) mayJoin(from, to int32) bool {
	if _, score := g.leastSimilar(from, to); min(score, g.score(from, to)) < relatedMin {
		return false
	}
	staying := g.numbersIn(to)
	return !slices.ContainsFunc(g.numbersIn(from), func(a string) bool {
		return slices.ContainsFunc(staying, func(b string) bool { return numbersConflict(a, b) })
	})
}

// numbersIn returns the distinct numbers of the items in a group.
func (g *grouping) numbersIn(centre int32) []string {
	all := []string{g.items[centre].numbers}
	for _, at := range g.members[centre] {
		if !slices.Contains(all, g.items[at].numbers) {
			all = append(all, g.items[at].numbers)
		}
	}
	return all
}

// leastSimilar returns the member of a group with the lowest score against an item. For a group
// without members, it returns the centre and 1.
func (g *grouping) leastSimilar(centre, other int32) (member int32, score float64) {
	member, score = centre, 1
	for _, at := range g.members[centre] {
		if s := g.score(at, other); s < score || member == centre {
			member, score = at, s
		}
	}
	return member, score
}

// unconfirmed returns the next item of a group that the model must accept together with the centre
// of another group, or -1 if it has accepted all that are needed.
func (g *grouping) unconfirmed(from, to int32) int32 {
	if g.verdicts[pairOf(from, to)] != Same {
		return from
	}
	if member, _ := g.leastSimilar(from, to); g.verdicts[pairOf(member, to)] != Same {
		return member
	}
	return -1
}

// askRound asks the next question of each proposal, and joins the groups that need no further one.
func (g *grouping) askRound(m Model, proposals []candidate) error {
	var asked []candidate
	var pairs []Pair
	for _, p := range proposals {
		if at := g.unconfirmed(p.from, p.to); at >= 0 {
			asked, pairs = append(asked, candidate{from: at, to: p.to}), append(pairs, Pair{g.table.text(at), g.table.text(p.to)})
		}
	}
	if len(pairs) > 0 {
		verdicts, err := g.counts.ask(m, pairs)
		if err != nil {
			return err
		}
		for i, p := range asked {
			if g.verdicts[pairOf(p.from, p.to)] = verdicts[i]; verdicts[i] != Same {
				g.refusals[g.centre[p.from]]++
				g.by[p.from], g.by[p.to] = g.by[p.from].after(verdicts[i]), g.by[p.to].after(verdicts[i])
			}
		}
	}
	// A group gets its new members before its own proposal is checked.
	slices.SortFunc(proposals, func(a, b candidate) int { return g.compareGroups(b.from, a.from) })
	for _, p := range proposals {
		if g.unconfirmed(p.from, p.to) < 0 && g.mayJoin(p.from, p.to) {
			g.join(p.from, p.to)
		}
	}
	return nil
}

func (g *grouping) join(from, to int32) {
	for _, at := range append(g.members[from], from) {
		g.centre[at], g.members[to] = to, append(g.members[to], at)
	}
	g.members[from] = nil
}

// spellingOf returns the item of a group that has the most rows, or else the best spelling.
func (g *grouping) spellingOf(centre int32) int32 {
	t := g.table
	return slices.MaxFunc(append([]int32{centre}, g.members[centre]...), func(a, b int32) int {
		return cmp.Or(t.weight[a]-t.weight[b], t.compareSpellings(int(t.best[a]), int(t.best[b])))
	})
}

func (g *grouping) result() []Member {
	groups := map[int32]Member{}
	all := make([]Member, g.table.Len())
	for value, at := range g.table.itemOf {
		centre := g.centre[at]
		member, known := groups[centre]
		if !known {
			member = Member{Group: len(groups) + 1, Spelling: int(g.table.best[g.spellingOf(centre)])}
			groups[centre] = member
		}
		switch {
		case len(g.members[centre]) == 0:
			member.By = g.by[at]
		case g.table.itemOf[member.Spelling] == at:
			member.By = ByText
		default:
			member.By = ByModel
		}
		all[value] = member
	}
	return all
}
