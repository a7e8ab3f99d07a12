package task

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
)

// Nanos is an amount of money in billionths of its currency. Costs are added as Nanos, so that a
// sum does not depend on the order of its terms.
type Nanos int64

const nanosPerUnit = 1_000_000_000

// NanosOf rounds an amount. An amount that is too large gives the largest value.
func NanosOf(amount float64) Nanos {
	switch n := math.Round(amount * nanosPerUnit); {
	case n >= math.MaxInt64:
		return math.MaxInt64
	case n > 0:
		return Nanos(n)
	}
	return 0
}

// Float returns the amount in whole units of its currency.
func (n Nanos) Float() float64 { return float64(n) / nanosPerUnit }

// Plus adds two amounts that are not negative. A sum that is too large gives the largest value.
func (n Nanos) Plus(other Nanos) Nanos { return n + min(other, math.MaxInt64-n) }

// String returns the exact decimal number, with at least two decimal places.
func (n Nanos) String() string {
	fraction := fmt.Sprintf("%09d", n%nanosPerUnit)
	return fmt.Sprintf("%d.%s%s", n/nanosPerUnit, fraction[:2], strings.TrimRight(fraction[2:], "0"))
}

// IsCurrency tells whether a text has the form of a currency code: three capital letters.
func IsCurrency(code string) bool {
	return len(code) == 3 && strings.Trim(code, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") == ""
}

// Money is an amount with its currency. The currency is empty if the price did not name one.
type Money struct {
	Nanos    Nanos  `json:"nanos" doc:"Amount in billionths of the currency."`
	Currency string `json:"currency,omitempty"`
}

// String returns a text such as "1.50 USD".
func (m Money) String() string { return strings.TrimSpace(m.Nanos.String() + " " + m.Currency) }

// Costs has one amount for each currency.
type Costs []Money

// Plus returns the costs with one more amount. It does not change c.
func (c Costs) Plus(m Money) Costs {
	if m == (Money{}) {
		return c
	}
	i := slices.IndexFunc(c, func(have Money) bool { return have.Currency == m.Currency })
	if i < 0 {
		return append(slices.Clip(c), m)
	}
	c = slices.Clone(c)
	c[i].Nanos = c[i].Nanos.Plus(m.Nanos)
	return c
}

// In returns the amount in one currency.
func (c Costs) In(currency string) Nanos {
	for _, m := range c {
		if m.Currency == currency {
			return m.Nanos
		}
	}
	return 0
}

// Single returns the only amount. It is zero if there is none, or if there are several currencies.
func (c Costs) Single() Money {
	if len(c) != 1 {
		return Money{}
	}
	return c[0]
}

// Price is what the tokens of an engine cost. The zero value means that the engine has no price.
type Price struct {
	Input, Output float64 // of a million tokens of prompts, and of answers
	Currency      string  // may be empty
}

// Of returns the cost of an answer, rounded to whole Nanos.
func (p Price) Of(prompt, output int) float64 {
	return NanosOf((p.Input*float64(prompt) + p.Output*float64(output)) / 1e6).Float()
}

// Charge is what one answer of an engine used, whether the task kept the answer or rejected it.
type Charge struct {
	Model string // as the engine named it
	Tokens
	Cost Money
}

// Charge returns what the answer used.
func (a *Answer) Charge() Charge {
	return Charge{a.Model, Tokens{a.PromptTokens, a.OutputTokens}, Money{NanosOf(a.Cost), a.Currency}}
}

// Charge returns what the rejected answer used. It is zero for a failure without an answer.
func (f *Failure) Charge() Charge {
	return Charge{f.Model, Tokens{f.PromptTokens, f.OutputTokens}, Money{NanosOf(f.Cost), f.Currency}}
}

// Rejected returns the error for which an answer is not kept, with what the answer used. The task
// then counts these tokens and their cost. Rejected returns nil if err is nil.
func Rejected(a *Answer, err error) error {
	if err == nil {
		return nil
	}
	broken, ok := errors.AsType[*BrokenForm](err)
	if !ok {
		broken = &BrokenForm{Cut: true, Err: err} // There is nothing that the engine could repair.
		err = broken
	}
	broken.PromptTokens, broken.OutputTokens = a.PromptTokens, a.OutputTokens
	broken.Model, broken.Cost = a.Model, a.Charge().Cost
	return err
}

// Costs returns what all answers cost, including the rejected ones and those of subtasks.
func (r *Record) Costs() Costs {
	all := r.LostCosts
	for i := range r.Answers {
		all = all.Plus(r.Answers[i].Charge().Cost)
	}
	for i := range r.Stages {
		for _, cost := range r.Stages[i].Costs {
			all = all.Plus(cost)
		}
	}
	return all
}

// ResultModel returns the model that the result of the task names.
func (r *Record) ResultModel() string {
	if n := len(r.Answers); n > 0 && r.Answers[n-1].Model != "" {
		return r.Answers[n-1].Model
	}
	if r.Error != nil && r.Error.Model != "" {
		return r.Error.Model
	}
	if r.Spec == nil {
		return r.Model
	}
	return cmp.Or(r.Model, r.Spec.Model)
}
