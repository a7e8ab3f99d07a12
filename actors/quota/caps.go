package quota

import (
	"fmt"
	"time"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Cap limits the tokens or the money that a tenant uses in a day or a month, in UTC.
type Cap struct {
	Name    string // of its field in Limits
	Monthly bool
	Budget
}

// CapUse is how much of a cap is used in the current period.
type CapUse struct {
	Name     string    `json:"name" enum:"tokens_per_day,tokens_per_month,cost_per_day,cost_per_month"`
	Limit    int64     `json:"limit" doc:"In tokens, or in billionths of the currency."`
	Used     int64     `json:"used" doc:"In the same unit as limit."`
	Currency string    `json:"currency,omitempty"`
	Until    time.Time `json:"until" doc:"End of the period."`
}

// Caps returns the caps of limits that Terms.Check has accepted.
func (l Limits) Caps() []Cap {
	caps, _ := l.parseCaps() // Check has reported the error.
	return caps
}

func (l Limits) parseCaps() (caps []Cap, err error) {
	bad := func(name, format string, args ...any) error {
		return fault.New(fault.Invalid, "quota.check", "hard."+name, format, args...)
	}
	for _, c := range []Cap{
		{"tokens_per_day", false, Budget{Amount: l.TokensPerDay}},
		{"tokens_per_month", true, Budget{Amount: l.TokensPerMonth}},
	} {
		if c.Amount < 0 || c.Amount > tokensMax {
			return nil, bad(c.Name, "is %d: use 0 (no limit) to %d", c.Amount, tokensMax)
		}
		if c.Amount > 0 {
			caps = append(caps, c)
		}
	}
	currency := ""
	for i, text := range []string{l.CostPerDay, l.CostPerMonth} {
		c := []Cap{{Name: "cost_per_day"}, {Name: "cost_per_month", Monthly: true}}[i]
		if text == "" || text == "0" {
			continue
		}
		if c.Budget, err = ParseBudget("hard."+c.Name, text); err != nil || c.Currency == "" {
			return nil, bad(c.Name, `is %.40q: use an amount above 0 with its currency, like "12.50 USD", or 0 for no limit`, text)
		}
		if currency != "" && c.Currency != currency {
			return nil, bad(c.Name, "is in %s, but cost_per_day is in %s: use one currency", c.Currency, currency)
		}
		caps, currency = append(caps, c), c.Currency
	}
	return caps, nil
}

// End returns the end of the period that contains a time.
func (c Cap) End(now time.Time) time.Time {
	year, month, day := now.UTC().Date()
	if c.Monthly {
		return time.Date(year, month+1, 1, 0, 0, 0, 0, time.UTC)
	}
	return time.Date(year, month, day+1, 0, 0, 0, 0, time.UTC)
}

// String returns a text such as "5.00 USD per day".
func (c Cap) String() string {
	if c.Monthly {
		return c.Budget.String() + " per month"
	}
	return c.Budget.String() + " per day"
}

// Reached tells whether the tenant's tasks wait for the cap.
func (u CapUse) Reached() bool { return u.Used >= u.Limit }

// String returns a text such as "cost_per_day: 1.25 USD of 5.00 USD".
func (u CapUse) String() string {
	b := Budget{u.Limit, u.Currency}
	return fmt.Sprintf("%s: %s of %s", u.Name, b.Format(u.Used), b)
}
