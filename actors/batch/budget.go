package batch

import (
	"fmt"
	"slices"

	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/quota"
	"github.com/open-autoglm/autoglm/actors/task"
)

// A budget limits how many lines of a batch are open, which means created and not ended. At the
// budget no more lines are created, so the batch can exceed it only by the lines that were open.
const (
	budgetWindowMax = 1024 // open lines
	budgetGrowth    = 4    // A batch begins with one open line, and gets so many for each that ends.
)

// SetBudget replaces the budget of a batch. The answer is the State.
type SetBudget struct {
	Budget string `json:"budget"` // as quota.ParseBudget reads it
}

// Spending is what a budget needs to know about the ended lines, beside their sums.
type Spending struct {
	Metered   uint64   `json:"metered,omitempty"`    // lines that used tokens
	TokensMax int64    `json:"tokens_max,omitempty"` // of one line
	Priced    []Priced `json:"priced,omitempty"`     // sorted by currency
}

// Priced is what the lines with one currency cost.
type Priced struct {
	task.Money
	Max   task.Nanos `json:"max,omitempty"`   // of one line
	Lines uint64     `json:"lines,omitempty"` // of Metered, with a price for all their tokens
}

func spendingOf(r taskactor.LineRow) Spending {
	s := Spending{TokensMax: int64(r.PromptTokens + r.OutputTokens)}
	if s.TokensMax == 0 {
		return s
	}
	s.Metered = 1
	if r.Cost > 0 || r.Currency != "" {
		p := Priced{Money: task.Money{Nanos: task.Nanos(r.Cost), Currency: r.Currency}, Max: task.Nanos(r.Cost), Lines: 1}
		if r.Unpriced {
			p.Lines = 0
		}
		s.Priced = []Priced{p}
	}
	return s
}

// plus returns the sum. It does not change s.Priced, which an older State may share.
func (s Spending) plus(o Spending) Spending {
	s.Metered, s.TokensMax, s.Priced = s.Metered+o.Metered, max(s.TokensMax, o.TokensMax), slices.Clone(s.Priced)
	for _, p := range o.Priced {
		i := slices.IndexFunc(s.Priced, func(have Priced) bool { return have.Currency >= p.Currency })
		if i < 0 {
			i = len(s.Priced)
		}
		if i == len(s.Priced) || s.Priced[i].Currency != p.Currency {
			s.Priced = slices.Insert(s.Priced, i, Priced{Money: task.Money{Currency: p.Currency}})
		}
		sum := &s.Priced[i]
		sum.Nanos, sum.Max, sum.Lines = sum.Nanos.Plus(p.Nanos), max(sum.Max, p.Max), sum.Lines+p.Lines
	}
	return s
}

// Currency returns the currency of Spent, or "".
func (t *Tally) Currency() string {
	if len(t.Priced) != 1 || t.Priced[0].Currency == taskactor.SeveralCurrencies {
		return ""
	}
	return t.Priced[0].Currency
}

// against returns what the ended lines have used of a budget, the most that one line used, and how
// many lines used tokens that the budget cannot count.
func (t *Tally) against(b quota.Budget) (used, lineMax int64, uncounted uint64) {
	if b.Currency == "" {
		return t.PromptTokens + t.OutputTokens, t.TokensMax, 0
	}
	for _, p := range t.Priced {
		if p.Currency == b.Currency {
			return int64(p.Nanos), int64(p.Max), t.Metered - p.Lines
		}
	}
	return 0, 0, t.Metered
}

func (s *State) budget() quota.Budget {
	b, _ := quota.ParseBudget("budget", s.Budget) // It was checked before it was journaled.
	return b
}

// setBudget applies a new budget. The user thereby accepts the lines that it cannot count so far.
func (s *State) setBudget(text string) {
	s.Budget = text
	_, _, s.Uncounted = s.against(s.budget())
}

// window returns how many lines may be open when the lines of t have ended. If no line uses more
// than the largest earlier one, the open lines exceed the budget by less than one line.
func (s *State) window(t *Tally, configured int) int {
	b := s.budget()
	if b.Amount == 0 {
		return configured
	}
	used, lineMax, uncounted := t.against(b)
	if used >= b.Amount || uncounted > s.Uncounted {
		return 0
	}
	n := min(int64(configured), budgetWindowMax, 1+budgetGrowth*int64(t.Ended()))
	if lineMax > 0 {
		n = min(n, (b.Amount-used+lineMax-1)/lineMax)
	}
	return int(n)
}

// atBudget tells whether the budget keeps lines from being created.
func (s *State) atBudget() bool {
	return s.Phase == InProgress && s.Reach < s.Total && s.window(&s.Tally, 1) == 0
}

// Waiting says why the budget keeps lines from being created, or returns "".
func (s *State) Waiting(id string) string {
	if !s.atBudget() {
		return ""
	}
	b := s.budget()
	used, _, uncounted := s.against(b)
	if used >= b.Amount {
		return fmt.Sprintf("the batch has used %s of its budget of %s; to continue, raise it: autoglm batch budget %s AMOUNT",
			b.Format(used), b, id)
	}
	return fmt.Sprintf("the budget is in %s, but an engine without a price in %[1]s answered %d of the lines; give the engine a price "+
		"and set the budget again, or use a budget in tokens: autoglm batch budget %s AMOUNT", b.Currency, uncounted, id)
}

// budgetText checks a budget and returns it as it is journaled: "" for none.
func budgetText(text string) (string, error) {
	b, err := quota.ParseBudget("budget", text)
	if err != nil || b.Amount == 0 {
		return "", err
	}
	return b.String(), nil
}

// changeBudget handles SetBudget. It journals a Prioritized, which earlier versions can read.
func changeBudget(c *entity.Context[State, Fact], m SetBudget) {
	text, err := budgetText(m.Budget)
	if err != nil {
		c.Refuse(err)
		return
	}
	commit(c, Fact{Event: Prioritized, Priority: c.State().Priority, Budget: &text}, "given another budget")
}
