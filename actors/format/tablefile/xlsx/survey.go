package xlsx

import (
	"archive/zip"
	"cmp"
	"slices"
	"strings"
)

// survey is what one pass over a sheet finds.
type survey struct {
	sample   []rowShape
	columns  []columnUse
	styles   []int  // of the cells that are not stored, by column
	merges   []area // sorted by their first row
	arrays   []area
	filter   area
	earlier  earlierSurvey
	shared   map[string]sharedFormula // by group
	formulas struct {
		all, missing int
		firstMissing string // a cell
	}
}

type columnUse struct {
	content int  // the last row with a text or a formula
	formula bool // any cell has one
}

type sharedFormula struct {
	text        string
	row, column int
}

// table is a range that Excel formats and filters as a table.
type table struct {
	part *zip.File
	name string
	area
	hasHeader, hasTotals bool
	external             bool // a query or an XML map defines its columns
	columns              int
	lastID               int
	names                map[string]bool // of its columns, in lower case
}

// readSurvey reads the whole sheet, so it also finds any damage and any row above the limits.
func (s *Sheet) readSurvey() error {
	s.shared = map[string]sharedFormula{}
	p := s.book.parseRows(s.info)
	for p.next() {
		switch {
		case p.atRow() && p.readRow():
			s.surveyRow(p)
		case p.is(3, "col"):
			first, last, style := atoi(p.attr("min")), min(atoi(p.attr("max")), ColumnsMax), atoi(p.attr("style")) // from 1
			for len(s.styles) < last {
				if s.styles = append(s.styles, 0); len(s.styles) >= first {
					s.styles[len(s.styles)-1] = style
				}
			}
		case p.is(2, "autoFilter"):
			s.filter = parseArea(p.attr("ref"))
		case p.is(3, "mergeCell"):
			if m := parseArea(p.attr("ref")); m != (area{}) {
				s.merges = append(s.merges, m)
			}
		}
		if max(len(s.merges), len(s.arrays), len(s.shared)) > listMax {
			return s.book.tooLarge("the sheet has more than %d merged ranges, array formulas or shared formulas", listMax)
		}
	}
	slices.SortFunc(s.merges, func(a, b area) int { return cmp.Compare(a.top, b.top) })
	return s.book.partError(s.info.part, p.err)
}

func (s *Sheet) surveyRow(p *rowParser) {
	s.earlier.add(p)
	if width := p.width(); width > 0 {
		p.count(width, p.rowBytes)
	}
	if len(s.sample) < sampleRows {
		if shape := shapeOf(p.number, p.cells); shape.filled > 0 {
			s.sample = append(s.sample, shape)
		}
	}
	for _, c := range p.cells {
		f := c.formula
		if c.text == "" && f == nil {
			continue
		}
		s.columns = append(s.columns, make([]columnUse, max(c.column+1-len(s.columns), 0))...)
		s.columns[c.column].content = p.number
		if f == nil {
			continue
		}
		s.columns[c.column].formula = true
		s.formulas.all++
		if !f.hasValue {
			if s.formulas.missing++; s.formulas.missing == 1 {
				s.formulas.firstMissing = cellName(p.number, c.column)
			}
		}
		if _, defined := s.shared[f.group]; f.text != "" && !defined {
			s.shared[f.group] = sharedFormula{f.text, p.number, c.column}
		}
		if f.cells.bottom > f.cells.top || f.cells.right > f.cells.left {
			s.arrays = append(s.arrays, f.cells)
		}
	}
}

func (s *Sheet) readTables() error {
	if s.info.part == nil {
		return nil
	}
	relations, err := s.book.relations(s.info.part.Name)
	if err != nil {
		return err
	}
	seen := map[*zip.File]bool{nil: true}
	for _, r := range relations {
		if r.kind != "table" || seen[r.target] {
			continue
		}
		seen[r.target] = true
		t := table{part: r.target, names: map[string]bool{}}
		err := s.book.walk(r.target, func(x *scanner) {
			switch {
			case x.is(1, "table"):
				t.name, t.area = x.attr("displayName"), parseArea(x.attr("ref"))
				t.hasHeader, t.hasTotals = x.attr("headerRowCount") != "0", x.flag("totalsRowCount")
				t.external = cmp.Or(x.attr("tableType"), "worksheet") != "worksheet"
			case x.is(3, "tableColumn") && t.columns < ColumnsMax:
				t.columns, t.lastID = t.columns+1, max(t.lastID, atoi(x.attr("id")))
				t.names[strings.ToLower(string(cellText([]byte(x.attr("name")))))] = true
			}
		})
		if err != nil {
			return err
		}
		s.tables = append(s.tables, t)
	}
	return nil
}
