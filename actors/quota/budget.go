package quota

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// tokensMax is the largest cap or budget in tokens.
const tokensMax = 1 << 53

// NoBudget is the text of the zero Budget.
const NoBudget = "none"

// Budget is a number of tokens or an amount of money. The zero value is no limit.
type Budget struct {
	Amount   int64  // tokens, or task.Nanos if there is a currency
	Currency string // empty for tokens
}

// budgetForm matches a number, an optional multiplier, and "tokens" or a currency.
var budgetForm = regexp.MustCompile(`^(?i)([0-9]{1,19})(?:\.([0-9]{1,9}))?\s*(?:([kmb]?)\s*tokens?|([a-z]{3}))$`)

// ParseBudget reads a text such as "2M tokens", "12.50 USD" or "none". The error names the field.
func ParseBudget(field, text string) (Budget, error) {
	if text = strings.TrimSpace(text); text == "" || text == NoBudget {
		return Budget{}, nil
	}
	bad := func(remedy string) (Budget, error) {
		return Budget{}, fault.New(fault.Invalid, "quota.budget", field, "is %.40q: %s", text, remedy)
	}
	m := budgetForm.FindStringSubmatch(text)
	if m == nil {
		return bad(`use tokens like "2M tokens", money with its currency like "12.50 USD", or none`)
	}
	b := Budget{Currency: strings.ToUpper(m[4])}
	places, largest := map[string]int{"k": 3, "m": 6, "b": 9}[strings.ToLower(m[3])], int64(tokensMax)
	if b.Currency != "" {
		places, largest = 9, math.MaxInt64/2
	}
	fraction := strings.TrimRight(m[2], "0")
	if len(fraction) > places {
		return bad("use a whole number of tokens")
	}
	var err error
	if b.Amount, err = strconv.ParseInt(m[1]+fraction+strings.Repeat("0", places-len(fraction)), 10, 64); err != nil || b.Amount > largest {
		return bad("use at most " + b.Format(largest))
	}
	if b.Amount == 0 {
		return bad("use an amount above 0, or none for no limit")
	}
	return b, nil
}

// Format returns an amount in the unit of the budget, such as "500 tokens" or "1.50 USD".
func (b Budget) Format(amount int64) string {
	if b.Currency == "" {
		return fmt.Sprintf("%d tokens", amount)
	}
	return task.Money{Nanos: task.Nanos(amount), Currency: b.Currency}.String()
}

// String returns a text that ParseBudget reads.
func (b Budget) String() string {
	if b.Amount == 0 {
		return NoBudget
	}
	return b.Format(b.Amount)
}
