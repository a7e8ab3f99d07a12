package render

import (
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/report"
)

// A chart has no scale with round numbers. It shows the texts of its points instead, so each number
// in it is a value of a fact, in the unit and the notation of the report.

// Colours as RGB in hexadecimal. style.css has the same ones.
const (
	colourMain     = "2F6690"
	colourNegative = "B5533C"
	colourPartial  = "A9C4DA"
	colourMuted    = "5B6672"
	colourRule     = "D5DBE1"
)

func colourOf(point report.Point) string {
	switch {
	case point.Partial:
		return colourPartial
	case point.Value < 0:
		return colourNegative
	}
	return colourMain
}

// labelOf returns the label of a point in at most limit columns. A star marks an incomplete period.
func labelOf(point report.Point, limit int) string {
	if point.Partial {
		return shorten(strings.TrimSuffix(point.Label, "*"), limit-1) + "*"
	}
	return shorten(point.Label, limit)
}

func (c chart) hasPartial() bool {
	return slices.ContainsFunc(c.Points, func(p report.Point) bool { return p.Partial })
}

// isLine tells whether the chart is drawn as a line. One point makes no line.
func (c chart) isLine() bool { return c.Kind == report.Line && len(c.Points) > 1 }

// extremes returns the positions of the lowest and the highest value.
func (c chart) extremes() (lowest, highest int) {
	for i, point := range c.Points {
		if point.Value < c.Points[lowest].Value {
			lowest = i
		}
		if point.Value > c.Points[highest].Value {
			highest = i
		}
	}
	return lowest, highest
}

// limits returns a range that is not empty, and contains zero and all values.
func (c chart) limits() (low, high float64) {
	lowest, highest := c.extremes()
	if low, high = min(0, c.Points[lowest].Value), max(0, c.Points[highest].Value); low == high {
		high = 1
	}
	return low, high
}

// scale returns a function that maps the limits to 0 and 1.
func (c chart) scale() func(float64) float64 {
	low, high := c.limits()
	return func(value float64) float64 { return (value - low) / (high - low) }
}

// valuesFit tells whether all values can stand side by side in this number of columns of text.
func (c chart) valuesFit(columns int) bool {
	return !slices.ContainsFunc(c.Points, func(p report.Point) bool { return !c.fits(p.Text, columns) })
}

// fits tells whether a text fits into one point's share of this number of columns.
func (c chart) fits(text string, columns int) bool {
	return (columnsOf(text)+1)*len(c.Points) <= columns
}

// footnote is the line below a chart or a table.
type footnote struct {
	text   string // It stands before the source.
	source *factRef
}

// footnote leaves out the source if the table that follows the chart names it.
func (p *page) footnote(c chart) (note footnote) {
	if !c.repeated {
		note.source = c.source
	}
	if c.hasPartial() {
		if note.text = "* " + p.partial; note.source != nil {
			note.text += " · "
		}
	}
	return note
}
