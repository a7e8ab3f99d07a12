package quota

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestParseBudget(t *testing.T) {
	for text, want := range map[string]string{
		"": "none", "none": "none", "500 tokens": "500 tokens", "1 token": "1 tokens", "2.5M tokens": "2500000 tokens",
		"3ktokens": "3000 tokens", "12.5 usd": "12.50 USD", "7KRW": "7.00 KRW", "0.000000001 EUR": "0.000000001 EUR",
	} {
		b, err := ParseBudget("budget", text)
		require.NoError(t, err, text)
		require.Equal(t, want, b.String())
		again, err := ParseBudget("budget", want)
		require.NoError(t, err)
		require.Equal(t, b, again)
	}
	for text, want := range map[string]string{
		"5": "with its currency", "$5": "with its currency", "-1 USD": "with its currency", "1,5 EUR": "with its currency",
		"0 USD": "above 0", "1.5 tokens": "whole number", "9999999999 USD": "at most", "9999999999B tokens": "at most",
	} {
		_, err := ParseBudget("budget", text)
		require.ErrorContains(t, err, want, text)
	}
}

func TestCaps(t *testing.T) {
	for limits, want := range map[Limits]string{
		{TokensPerDay: -1}:                            "hard.tokens_per_day",
		{CostPerDay: "5"}:                             "with its currency",
		{CostPerMonth: "5 tokens"}:                    "with its currency",
		{CostPerDay: "5 USD", CostPerMonth: "50 EUR"}: "use one currency",
	} {
		require.ErrorContains(t, (&Terms{Tenant: "acme", Hard: limits}).Check(), want)
	}
	terms := Terms{Tenant: "acme", Hard: Limits{TokensPerDay: 9, CostPerDay: "0", CostPerMonth: "5 usd"}}
	require.NoError(t, terms.Check())
	require.Equal(t, "9 tokens per day, 5.00 USD per month", terms.String())

	now := time.Date(2026, 12, 16, 1, 0, 0, 0, time.FixedZone("east", 8*3600)) // 15 December in UTC
	caps := terms.Hard.Caps()
	require.Equal(t, time.Date(2026, 12, 16, 0, 0, 0, 0, time.UTC), caps[0].End(now))
	require.Equal(t, time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC), caps[1].End(now))
}
