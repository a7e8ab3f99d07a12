package render

import (
	"fmt"
	"slices"

	"github.com/open-autoglm/autoglm/actors/report"
)

const (
	emuPerPoint  = 12700 // DrawingML measures in English Metric Units.
	chartColumns = 95    // columns of text that fit into the width of a chart

	// showValue ends the properties of data labels. Its argument is 1 or 0.
	showValue = `<c:showLegendKey val="0"/><c:showVal val="%d"/><c:showCatName val="0"/><c:showSerName val="0"/>` +
		`<c:showPercent val="0"/><c:showBubbleSize val="0"/>`
	small = `<c:txPr><a:bodyPr wrap="none"/><a:p><a:pPr><a:defRPr sz="850"/></a:pPr></a:p></c:txPr>`
	fill  = `<a:solidFill><a:srgbClr val="%s"/></a:solidFill>`
)

// chart adds a chart as a part of its own, and a paragraph that shows it.
func (w *word) chart(c chart) {
	number := len(w.charts) + 1
	id := fmt.Sprint("chart", number)
	w.charts = append(w.charts, part{"word/charts/" + id + ".xml", "application/vnd.openxmlformats-officedocument.drawingml.chart+xml",
		relationship + "/chart", chartSpace(c)})
	height := 170 // in points
	if c.Kind == report.Bars {
		height = min(20+20*len(c.Points), 620)
	}
	w.open("Cell", keepNext)
	w.f(`<w:r><w:drawing><wp:inline><wp:extent cx="%d" cy="%d"/><wp:docPr id="%d" name="%s" descr="%s"/>`,
		textWidth*emuPerPoint/20, height*emuPerPoint, number, id, c.Title)
	w.f(`<a:graphic><a:graphicData uri="%sdrawingml/2006/chart"><c:chart r:id="%s"/></a:graphicData></a:graphic>`, schemas, id)
	w.f(`</wp:inline></w:drawing></w:r></w:p>`)
}

// chartSpace returns a chart in DrawingML. It contains its values, so it needs no workbook.
func chartSpace(c chart) string {
	w := &markup{}
	w.WriteString(`<c:chartSpace` + namespaces + `><c:roundedCorners val="0"/><c:chart><c:autoTitleDeleted val="1"/><c:plotArea>`)
	direction, order, categories, values := "col", "minMax", "b", "l"
	if c.Kind == report.Bars {
		direction, order, categories, values = "bar", "maxMin", "l", "t"
	}
	if c.isLine() {
		w.f(`<c:lineChart><c:grouping val="standard"/><c:varyColors val="0"/>`)
		w.series(c)
		w.f(`<c:marker val="1"/><c:axId val="1"/><c:axId val="2"/></c:lineChart>`)
	} else {
		w.f(`<c:barChart><c:barDir val="%s"/><c:grouping val="clustered"/><c:varyColors val="0"/>`, direction)
		w.series(c)
		gap := 50 // between two bars, in percent of their width
		if direction == "col" {
			gap = min(max(gap, 900/len(c.Points)-100), 500)
		}
		w.f(`<c:gapWidth val="%d"/><c:axId val="1"/><c:axId val="2"/></c:barChart>`, gap)
	}
	angle := 0 // in 60,000ths of a degree
	if direction == "col" && slices.ContainsFunc(c.Points, func(p report.Point) bool { return !c.fits(p.Label, chartColumns) }) {
		angle = -45 * 60000
	}
	w.f(`<c:catAx><c:axId val="1"/><c:scaling><c:orientation val="%s"/></c:scaling><c:delete val="0"/><c:axPos val="%s"/>`+
		`<c:majorTickMark val="none"/><c:minorTickMark val="none"/><c:tickLblPos val="low"/><c:spPr><a:ln>`+fill+`</a:ln></c:spPr>`+
		`<c:txPr><a:bodyPr rot="%d" vert="horz"/><a:p><a:pPr><a:defRPr sz="850">`+fill+`</a:defRPr></a:pPr></a:p></c:txPr>`+
		`<c:crossAx val="2"/><c:crosses val="autoZero"/><c:auto val="0"/></c:catAx>`, order, categories, colourRule, angle, colourMuted)
	w.f(`<c:valAx><c:axId val="2"/><c:scaling><c:orientation val="minMax"/>`)
	low, high := c.limits()
	margin := (high - low) / 6 // for the values at the ends of the bars
	if direction == "bar" {
		margin *= 2
	}
	if low < 0 {
		low -= margin
	}
	if high > 0 {
		high += margin
	}
	w.f(`<c:max val="%g"/><c:min val="%g"/>`, high, low)
	w.f(`</c:scaling><c:delete val="1"/><c:axPos val="%s"/><c:crossAx val="1"/><c:crosses val="autoZero"/><c:crossBetween val="between"/>`+
		`</c:valAx></c:plotArea></c:chart><c:spPr><a:noFill/><a:ln><a:noFill/></a:ln></c:spPr></c:chartSpace>`, values)
	return w.String()
}

func (w *markup) series(c chart) {
	const marker = `<c:marker><c:symbol val="circle"/><c:size val="4"/><c:spPr>` + fill + `<a:ln><a:noFill/></a:ln></c:spPr></c:marker>`
	w.f(`<c:ser><c:idx val="0"/><c:order val="0"/><c:tx><c:v>%s</c:v></c:tx>`, c.Title)
	if c.isLine() {
		w.f(`<c:spPr><a:ln w="19050">`+fill+`</a:ln></c:spPr>`+marker, colourMain, colourMain)
	} else {
		w.f(`<c:spPr>`+fill+`</c:spPr><c:invertIfNegative val="0"/>`, colourMain)
	}
	for i, point := range c.Points {
		switch colour := colourOf(point); {
		case colour == colourMain:
		case c.isLine():
			w.f(`<c:dPt><c:idx val="%d"/>`+marker+`</c:dPt>`, i, colour)
		default:
			w.f(`<c:dPt><c:idx val="%d"/><c:invertIfNegative val="0"/><c:spPr>`+fill+`</c:spPr></c:dPt>`, i, colour)
		}
	}
	w.valueLabels(c)
	w.f(`<c:cat><c:strLit><c:ptCount val="%d"/>`, len(c.Points))
	for i, point := range c.Points {
		w.f(`<c:pt idx="%d"><c:v>%s</c:v></c:pt>`, i, labelOf(point, 36))
	}
	w.f(`</c:strLit></c:cat><c:val><c:numLit><c:formatCode>General</c:formatCode><c:ptCount val="%d"/>`, len(c.Points))
	for i, point := range c.Points {
		w.f(`<c:pt idx="%d"><c:v>%g</c:v></c:pt>`, i, point.Value)
	}
	if w.f(`</c:numLit></c:val>`); c.isLine() {
		w.f(`<c:smooth val="0"/>`)
	}
	w.f(`</c:ser>`)
}

// valueLabels shows the texts of all points if they fit, and otherwise those of the extremes.
func (w *markup) valueLabels(c chart) {
	lowest, highest := c.extremes()
	all := c.Kind == report.Bars || c.valuesFit(chartColumns)
	w.f(`<c:dLbls>`)
	for i, point := range c.Points {
		marked := point.Partial && c.isLine() // LibreOffice ignores the colour of one point of a line.
		if !all && i != lowest && i != highest {
			if !marked {
				continue
			}
			point.Text = ""
		}
		if marked {
			point.Text += "*"
		}
		position := "outEnd"
		if c.isLine() {
			if position = "t"; point.Value < 0 || !all && i == lowest && point.Value > 0 {
				position = "b"
			}
		}
		w.f(`<c:dLbl><c:idx val="%d"/><c:tx><c:rich><a:bodyPr wrap="none"/><a:p><a:r><a:rPr sz="850"/><a:t>%s</a:t></a:r></a:p>`+
			`</c:rich></c:tx>`+small+`<c:dLblPos val="%s"/>`+showValue+`</c:dLbl>`, i, point.Text, position, 1)
	}
	w.f(small+showValue+`</c:dLbls>`, 0)
}
