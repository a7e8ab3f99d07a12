package tablerun

import (
	"github.com/open-autoglm/autoglm/actors/metrics"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

// addCost adds the cost of a result. Cost stays 0 once the results have several currencies.
func (c *Count) addCost(u *wire.Usage) {
	sum := metrics.Point{Cost: c.Cost, Currency: c.Currency}
	sum.AddCost(u.Cost, u.Currency)
	if u.Costs != nil {
		sum.AddCost(0, metrics.SeveralCurrencies)
	}
	c.Cost, c.Currency = sum.Cost, sum.Currency
}
