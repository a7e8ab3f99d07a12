package xlsx

import (
	"bytes"
	"slices"
	"strings"
)

// This file has the rules by which earlier versions chose the header and the rows of a sheet. Their
// batches store answers by the position of a row, so these rules must not change.

// earlierHeaderRows is the last row that could be the header.
const earlierHeaderRows = 20

// The sections of a number format, by the values that they display.
const (
	positiveSection = iota
	negativeSection
	_ // zero
	textSection
)

// sectionOf returns the section of a number format that displays a stored number. Earlier
// versions did not use the section for zero.
func sectionOf(number []byte) uint8 {
	if bytes.HasPrefix(number, []byte("-")) && len(bytes.Trim(number, "-0.")) > 0 {
		return negativeSection
	}
	return positiveSection
}

// blankSections reports for each section whether the tokens of a format display nothing in it.
func blankSections(tokens []string) (blank [4]bool) {
	blank[positiveSection] = true
	section := positiveSection
	for _, token := range tokens {
		switch {
		case token == ";" && section < textSection:
			section++
			blank[section] = true
		case token == `""`, token[0] == '[' && !strings.HasPrefix(token, "[$") && !elapsedTime.MatchString(token):
		default:
			blank[section] = false
		}
	}
	if section == positiveSection {
		return [4]bool{}
	}
	return blank
}

// displayed returns the text of a cell, or "" if its format hides the value.
func (p *rowParser) displayed(c cell) string {
	if c.text == "" || p.book.format(c.style).blank[c.section] {
		return ""
	}
	return c.text
}

// isDisplayed reports whether the current row displays any value.
func (p *rowParser) isDisplayed() bool {
	return slices.ContainsFunc(p.cells, func(c cell) bool { return p.displayed(c) != "" })
}

// earlierSurvey is what the earlier rules need to know about a sheet.
type earlierSurvey struct {
	filled    [earlierHeaderRows]int // cells that display more than white space, by row
	lastBlank int                    // the last row that has values and displays none
}

func (e *earlierSurvey) add(p *rowParser) {
	if !p.isDisplayed() && p.width() > 0 {
		e.lastBlank = p.number
	}
	if p.number > earlierHeaderRows {
		return
	}
	for _, c := range p.cells {
		if strings.TrimSpace(p.displayed(c)) != "" {
			e.filled[p.number-1]++
		}
	}
}

// header returns the first row that is more than half as full as the fullest, or 0.
func (e *earlierSurvey) header() int {
	fullest := slices.Max(e.filled[:])
	return 1 + slices.IndexFunc(e.filled[:], func(n int) bool { return 2*n > fullest })
}

// DiffersFromEarlier reports whether EarlierRules can give other rows than Next.
func (s *Sheet) DiffersFromEarlier() bool {
	return s.HeaderRow != s.earlier.header() || s.earlier.lastBlank > s.HeaderRow || s.main != nil && s.main.hasTotals
}
