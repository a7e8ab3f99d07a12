package compose

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestReword(t *testing.T) {
	q3, q4 := period{quarter, dateOf(2025, 7, 1)}, period{quarter, dateOf(2025, 10, 1)}
	value, percent := pieceOf(numberPiece, "125.86"), pieceOf(percentPiece, "11.5%")
	trend := func(l language) text {
		return l.say("In {0}, revenue came to {1}, up {2} from {3}.", "{0}销售额为{1}，较{3}增长{2}。", l.period(q4), value, percent, l.period(q3))
	}
	top := english.say("The {0} with the highest revenue was {1}, at {2}, a share of {3}.", "",
		english.term("country"), pieceOf(namePiece, "USA"), value, percent)
	mover := english.say("The {3} with the largest increase in revenue was {0}, up {1} from {2}.", "",
		pieceOf(namePiece, "USA"), value, english.period(q3), english.term("country"))
	total := english.say("Revenue totalled {0} across {1} rows.", "", value, pieceOf(numberPiece, "8"))
	for _, c := range []struct {
		statement      text
		language       language
		correct, wrong []string
	}{
		{trend(english), english, []string{
			"In Q4 2025, revenue came to 125.86, up 11.5% from Q3 2025.",
			"Revenue rose by 11.5% to 125.86 in Q4 2025 compared to Q3 2025",
			"Sales reached 125.86 in Q4 2025, an 11.5% increase over Q3 2025.",
		}, []string{
			"",
			"In Q4 2025, revenue came to 125,860, up 11.5% from Q3 2025.",
			"In Q4 2025, revenue came to $125.86, up 11.5% from Q3 2025.",
			"In Q4 2025, revenue came to 125.86 million, up 11.5% from Q3 2025.",
			"In Q4 2025, revenue came to 125.86k, up 11.5% from Q3 2025.",
			"In Q4 2025, revenue came to 1,125.86, up 11.5% from Q3 2025.",
			"In Q4 2025, revenue came to -125.86, up 11.5% from Q3 2025.",
			"In Q4 2025, revenue came to 125.86, up twelve percent from Q3 2025.",
			"In Q4 2025, revenue doubled to 125.86, up 11.5% from Q3 2025.",
			"In Q4 2025, revenue came to 125.86, down 11.5% from Q3 2025.",
			"In Q4 2025, revenue came to 125.86, not up 11.5% from Q3 2025.",
			"In Q4 2025, revenue came to the highest 125.86, up 11.5% from Q3 2025.",
			"In Q4 2025, profit came to 125.86, up 11.5% from Q3 2025.",
			"In Q4 2025, average revenue came to 125.86, up 11.5% from Q3 2025.",
			"In Q3 2025, revenue came to 125.86, up 11.5% from Q4 2025.",
			"In Q4 2024, revenue came to 125.86, up 11.5% from Q3 2025.",
			"In Q4 2025, revenue rose by 125.86, up 11.5% from Q3 2025.",
			"In Q4 2025, revenue came from 125.86, up 11.5% from Q3 2025.",
			"In Q4 2025, revenue came to 125.86, up to 11.5% from Q3 2025.",
			"In Q4 2025, revenue rose 11.5% from Q3 2025, which was 125.86.",
			"In Q4 2025, revenue came to 125.86, up 11.5% from Q3 2025 because of advertising.",
			"In Q4 2025, revenue growth came to 125.86, up 11.5% from Q3 2025.",
			"Revenue growth in Q4 2025 was 125.86, by 11.5% from Q3 2025.",
			"In Q4 2025, revenue came to 125.86, and 11.5% higher than that was Q3 2025.",
			"The number of sales in Q4 2025 was 125.86, up 11.5% from Q3 2025.",
			"Revenue came to 125.86.",
			"Revenue grew strongly.",
		}},
		{top, english, []string{
			"USA was the top country with revenue of 125.86, a share of 11.5%.",
		}, []string{
			"The country with the highest revenue was Canada, at 125.86, a share of 11.5%.",
			"The country with the lowest revenue was USA, at 125.86, a share of 11.5%.",
			"The city with the highest revenue was USA, at 125.86, a share of 11.5%.",
			"The country with the second highest revenue was USA, at 125.86, a share of 11.5%.",
			"The country with the highest revenue growth was USA, at 125.86, a share of 11.5%.",
			"The country with the highest revenue this year was USA, at 125.86, a share of 11.5%.",
		}},
		{mover, english, []string{"USA was the country with the biggest gain in sales, up 125.86 from Q3 2025."},
			[]string{"The country with the largest revenue was USA, up 125.86 from Q3 2025."}},
		{total, english, []string{"Total revenue was 125.86 in 8 rows."},
			[]string{"Revenue totalled 8 across 125.86 rows.", "The data had 125.86 rows with a revenue of 8."}},
		{trend(chinese), chinese, []string{
			"2025年第4季度的销售额达到125.86，比2025年第3季度上升了11.5%",
		}, []string{
			"2025年第4季度销售额增幅为125.86，较2025年第3季度增长11.5%。",
			"2025年第4季度销售额为125.86，与其相比，2025年第3季度增长11.5%。",
			"2025年第4季度销售额为125.86万，较2025年第3季度增长11.5%。",
			"2025年第4季度销售额为一百二十五，较2025年第3季度增长11.5%。",
			"2025年第4季度销售额为125.86，较2025年第3季度下降11.5%。",
			"2025年第4季度销售额为125.86，较2025年第3季度增长11.5%，翻了一番。",
			"2025年第3季度销售额为125.86，较2025年第4季度增长11.5%。",
			"In 2025年第4季度, revenue came to 125.86, up 11.5% from 2025年第3季度.",
		}},
		{trend("de"), "de", []string{
			"Im Q4 2025 stieg der Umsatz um 11.5% auf 125.86 gegenüber Q3 2025.",
		}, []string{
			"Im Q4 2025 sank der Umsatz um 11.5% auf 125.86 gegenüber Q3 2025.",
			"In Q4 2025, revenue came to 125.86, up 11.5% from Q3 2025.",
		}},
	} {
		for _, sentence := range c.correct {
			got, ok := reword(c.statement, c.language, sentence)
			assert.True(t, ok, sentence)
			assert.Contains(t, got.String(), sentence)
		}
		for _, sentence := range c.wrong {
			_, ok := reword(c.statement, c.language, sentence)
			assert.False(t, ok, sentence)
		}
	}
}
