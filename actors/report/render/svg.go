package render

import (
	"math"

	"github.com/open-autoglm/autoglm/actors/report"
)

// Sizes in a chart, in pixels.
const (
	wideChart   = 680
	narrowChart = 340 // for phones, on which the text of a scaled chart would be too small
	chartHeight = 230
	plotTop     = 22
	letterWidth = 6.8
	lineHeight  = 16
	columnMax   = 64
)

// plot is a chart of periods with its positions.
type plot struct {
	chart
	width, left float64 // The points lie between left and width.
	slot        float64 // width of one point
	y           func(value float64) float64
}

func (p plot) x(i int) float64 { return p.left + (float64(i)+0.5)*p.slot }

// periods draws columns or a line. If the values do not fit beside each other, it shows only the
// highest and the lowest one, at the left edge.
func (w *markup) periods(c chart, class string, width float64) {
	p, scale, bottom := plot{chart: c, width: width}, c.scale(), float64(chartHeight-26)
	lowest, highest := c.extremes()
	labelled := c.valuesFit(int(width / letterWidth))
	switch {
	case !labelled:
		p.left = min(width/3, letterWidth*float64(max(columnsOf(c.Points[lowest].Text), columnsOf(c.Points[highest].Text))+1))
	case c.Points[lowest].Value < 0:
		bottom -= lineHeight
	}
	p.slot = (width - p.left) / float64(len(c.Points))
	p.y = func(value float64) float64 { return bottom - scale(value)*(bottom-plotTop) }

	w.f(`<svg class="%s" viewBox="0 0 %.0f %d" role="img" aria-label="%s">`, class, width, chartHeight, c.Title)
	if !labelled {
		w.guide(p, c.Points[highest])
		if p.y(c.Points[lowest].Value)-p.y(c.Points[highest].Value) >= lineHeight {
			w.guide(p, c.Points[lowest])
		}
	}
	w.f(`<path class="axis" d="M%.1f %.1fH%.0f"/>`, p.left, p.y(0), width)
	for i := range c.Points {
		w.point(p, i, labelled)
	}
	w.periodLabels(p)
	w.f("</svg>\n")
}

func (w *markup) guide(p plot, point report.Point) {
	y := p.y(point.Value)
	w.f(`<path class="guide" d="M%.1f %.1fH%.0f"/><text x="%.1f" y="%.1f" text-anchor="end">%s</text>`,
		p.left, y, p.width, p.left-5, y+4, point.Text)
}

func (w *markup) point(p plot, i int, labelled bool) {
	point := p.Points[i]
	x, y := p.x(i), p.y(point.Value)
	w.f(`<g fill="#%s"><title>%s: %s</title>`, colourOf(point), point.Label, point.Text)
	if p.isLine() {
		if i+1 < len(p.Points) {
			class := "line"
			if point.Partial || p.Points[i+1].Partial {
				class = "line partial"
			}
			w.f(`<path class="%s" d="M%.1f %.1fL%.1f %.1f"/>`, class, x, y, p.x(i+1), p.y(p.Points[i+1].Value))
		}
		w.f(`<circle cx="%.1f" cy="%.1f" r="%.1f"/>`, x, y, min(3.5, p.slot/4))
	} else {
		width := min(0.7*p.slot, columnMax)
		w.f(`<rect x="%.1f" y="%.1f" width="%.1f" height="%.1f"/>`, x-width/2, min(y, p.y(0)), width, math.Abs(y-p.y(0)))
	}
	if labelled {
		if y -= 8; point.Value < 0 {
			y += 8 + lineHeight
		}
		w.f(`<text class="value" x="%.1f" y="%.1f" text-anchor="middle">%s</text>`, x, y, point.Text)
	}
	w.f(`</g>`)
}

// periodLabels writes the label of the last period, and of as many others as fit at equal steps.
func (w *markup) periodLabels(p plot) {
	limit, widest := max(14, int(p.slot/letterWidth)-1), 0
	for _, point := range p.Points {
		widest = max(widest, columnsOf(labelOf(point, limit)))
	}
	half := letterWidth * float64(widest) / 2
	overhang := max(0, half-p.slot/2) // The first and the last label move inwards by up to this.
	step := int(math.Ceil((2*half + overhang + letterWidth) / p.slot))
	for i := len(p.Points) - 1; i >= 0; i -= step {
		x := max(half, min(p.x(i), p.width-half))
		w.f(`<text x="%.1f" y="%d" text-anchor="middle">%s</text>`, x, chartHeight-6, labelOf(p.Points[i], limit))
	}
}

// ranking draws horizontal bars. Their labels are HTML, so that long ones wrap.
func (w *markup) ranking(c chart) {
	scale := c.scale()
	zero := 100 * scale(0)
	w.f(`<div class="ranking">`)
	for _, point := range c.Points {
		end := 100 * scale(point.Value)
		w.f(`<span>%s</span><svg aria-hidden="true"><rect x="%.2f%%" y="4" width="%.2f%%" height="16" fill="#%s"/>`,
			labelOf(point, 80), min(zero, end), math.Abs(end-zero), colourOf(point))
		w.f(`<line class="axis" x1="%.2f%%" x2="%.2f%%" y2="24"/></svg><b>%s</b>`+"\n", zero, zero, point.Text)
	}
	w.f(`</div>`)
}
