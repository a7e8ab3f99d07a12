package sqltool

import (
	"math"
	"strconv"

	"github.com/open-autoglm/autoglm/actors/tool/sqltool/typed"
)

// rounding removes the errors of binary floating point from results.
type rounding struct {
	decimals  []int   // that the columns of the type Number have
	magnitude float64 // the largest typed.Table.Magnitude
}

func (r *rounding) include(t *typed.Table) {
	r.magnitude = max(r.magnitude, t.Magnitude)
	for _, c := range t.Columns {
		if c.Type == typed.Number {
			r.decimals = append(r.decimals, c.Decimals)
		}
	}
}

// apply returns v with 15 significant digits, or nil if JSON cannot hold it. A difference of large
// amounts has fewer correct digits, so a value that is very close to a possible amount becomes that
// amount.
func (r *rounding) apply(v float64) any {
	if math.IsInf(v, 0) || math.IsNaN(v) {
		return nil
	}
	for _, decimals := range r.decimals {
		scale := math.Pow10(decimals)
		if amount := math.Round(v*scale) / scale; math.Abs(v-amount) <= min(r.magnitude*1e-15, 1e-3/scale) {
			v = amount
			break
		}
	}
	if v == 0 {
		return 0.0 // not -0
	}
	if rounded, err := strconv.ParseFloat(strconv.FormatFloat(v, 'e', 14, 64), 64); err == nil {
		return rounded
	}
	return v
}
