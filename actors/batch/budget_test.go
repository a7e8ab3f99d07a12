package batch

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
)

func TestTheWindowOfABudget(t *testing.T) {
	usd := taskactor.LineRow{PromptTokens: 6, OutputTokens: 4, Cost: 1e7, Currency: "USD"}
	eur := taskactor.LineRow{PromptTokens: 10, Cost: 1e7, Currency: "EUR"}
	partly := taskactor.LineRow{PromptTokens: 10, Cost: 1e7, Currency: "USD", Unpriced: true}
	for _, c := range []struct {
		budget  string
		line    taskactor.LineRow
		ended   int
		window  int
		waiting string
	}{
		{"", usd, 0, 5000, ""},
		{"1000 tokens", usd, 0, 1, ""},
		{"1000 tokens", usd, 2, 9, ""},
		{"1000 tokens", usd, 90, 10, ""},
		{"1001 tokens", usd, 100, 1, ""},
		{"1000 tokens", usd, 100, 0, "has used 1000 tokens of its budget of 1000 tokens"},
		{"1B tokens", usd, 1000, budgetWindowMax, ""},
		{"1 USD", usd, 97, 3, ""},
		{"1 USD", usd, 101, 0, "has used 1.01 USD of its budget of 1.00 USD"},
		{"1 USD", taskactor.LineRow{Failed: true}, 2, 9, ""},
		{"1 USD", taskactor.LineRow{PromptTokens: 10, Currency: "USD"}, 2, 9, ""},
		{"1 USD", taskactor.LineRow{PromptTokens: 10}, 1, 0, "without a price in USD answered 1 of"},
		{"1 USD", eur, 1, 0, "without a price in USD"},
		{"1 USD", partly, 1, 0, "without a price in USD"},
	} {
		s := State{Phase: InProgress, Total: 10_000, Budget: c.budget}
		row, ok := taskactor.ParseLineRow(c.line.Encode())
		require.True(t, ok)
		for range c.ended {
			s.one(row)
		}
		s.Reach = s.Ended()
		require.Equal(t, c.window, s.window(&s.Tally, 5000), "%+v", c)
		require.Contains(t, s.Waiting("b"), c.waiting, "%+v", c)
		require.Equal(t, c.waiting == "", s.Waiting("b") == "", "%+v", c)
		require.Equal(t, c.waiting == "", s.busy(), "a waiting batch needs no driver: %+v", c)

		s, err := s.Apply(Fact{Event: Prioritized, Budget: new("900 USD")})
		require.NoError(t, err)
		require.True(t, s.busy(), "a new budget lets it continue: %+v", c)
	}
}

func TestABatchDoesNotAddCurrencies(t *testing.T) {
	var usd, eur Tally
	usd.one(taskactor.LineRow{PromptTokens: 1, Cost: 2e9, Currency: "USD"})
	eur.one(taskactor.LineRow{PromptTokens: 1, Cost: 3e9, Currency: "EUR"})
	both := usd
	both.add(eur)
	require.Equal(t, []any{2.0, "USD"}, []any{usd.Spent(), usd.Currency()})
	require.Equal(t, []any{0.0, ""}, []any{both.Spent(), both.Currency()})
}
