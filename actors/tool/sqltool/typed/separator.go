package typed

import "strings"

// separatorVotes collects what the numbers of a column say about the decimal separator.
type separatorVotes struct{ point, comma separatorVote }

// separatorVote counts rows for one separator. The examples are for the point.
type separatorVote struct {
	deciding int // are valid only if it is the decimal separator
	grouped  int // deciding rows with several separators, like 1,234.5
	three    int // deciding rows with three decimal places, like 0.125

	open         int  // have it, and are valid in both ways, like 1.234
	trailingZero bool // An open row ends like 1.230.
}

func (v *separatorVotes) add(digits string, point, comma bool, rows int) {
	vote, separator := &v.point, "."
	if comma && (!point || strings.Contains(digits, ",")) {
		vote, separator = &v.comma, ","
	}
	switch {
	case point && comma:
		vote.open, vote.trailingZero = vote.open+rows, vote.trailingZero || strings.HasSuffix(digits, "0")
	case point || comma:
		vote.deciding += rows
		if _, fraction, _ := strings.Cut(digits, separator); strings.Count(digits, ".")+strings.Count(digits, ",") > 1 {
			vote.grouped += rows
		} else if len(fraction) == 3 {
			vote.three += rows
		}
	}
}

// decide returns the decimal separator, or else perhaps a guess.
func (v *separatorVotes) decide() (decimal, guess byte, doubtful bool) {
	winner, loser, decimal, other := v.point, v.comma, byte('.'), byte(',')
	if loser.deciding > winner.deciding {
		winner, loser, decimal, other = loser, winner, other, decimal
	}
	switch {
	case winner.deciding == 0:
		return 0, 0, false
	case winner.grouped > 0 || winner.open+loser.open <= 4*winner.deciding:
		return decimal, 0, loser.deciding > 0
	// A program that removes trailing zeros writes a tenth of its numbers like 12.5, and none like
	// 1.230. In other columns, the few deciding rows are more probably typing errors.
	case winner.three == 0 && winner.open > loser.open && (winner.trailingZero || winner.open >= 50*winner.deciding):
		return 0, other, true
	}
	return decimal, 0, true
}
