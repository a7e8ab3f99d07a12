package xlsx

import (
	"archive/zip"
	"slices"
	"strconv"
	"strings"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

const sharedTextMax = 1 << 30 // bytes of all shared texts, and of the list that locates them

// SheetInfo is an entry of the list of sheets.
type SheetInfo struct {
	Name   string
	Hidden bool
	Cells  bool // false for a chart, a dialog or a macro sheet

	part *zip.File
}

// Book is what the sheets of a workbook share.
type Book struct {
	Sheets []SheetInfo

	*Archive
	workbook     *zip.File
	calcChain    *zip.File
	styles       *zip.File
	contentType  string // of the workbook part
	macros       bool
	date1904     bool
	uncalculated bool // the workbook asks the spreadsheet program to calculate all formulas

	formats []*numberFormat // by the index of a cell style
	texts   string          // the shared texts, joined
	ends    []uint32        // where each shared text ends
}

// Open reads the list of sheets, the number formats and the shared texts.
func Open(a *Archive) (*Book, error) {
	b := &Book{Archive: a}
	relations, err := a.relations("")
	if err != nil {
		return nil, err
	}
	if b.workbook = a.related(relations, "officeDocument", "xl/workbook.xml"); b.workbook == nil {
		return nil, fault.New(fault.Invalid, opOpen, a.name, "cannot be read as a table: it is a zip archive without a workbook part").
			WithRemedy("save it as an Excel workbook (.xlsx) or as CSV")
	}
	if strings.HasSuffix(partKey(b.workbook.Name), ".bin") {
		return nil, fault.New(fault.Invalid, opOpen, a.name, "cannot be read, because it is a binary Excel workbook (.xlsb)").
			WithRemedy("save it as an Excel workbook (.xlsx) or as CSV")
	}
	if relations, err = a.relations(b.workbook.Name); err != nil {
		return nil, err
	}
	b.calcChain = a.related(relations, "calcChain", "xl/calcChain.xml")
	b.macros = slices.ContainsFunc(relations, func(r relation) bool {
		return r.target != nil && (r.kind == "vbaProject" || strings.HasSuffix(r.kind, "Macrosheet"))
	})
	if err := b.readSheetList(relations); err != nil {
		return nil, err
	}
	if len(b.Sheets) == 0 {
		return nil, a.damaged("it has no sheets")
	}
	if err := a.walk(a.part(contentTypesPart), func(s *scanner) {
		if b.isWorkbookType(s) {
			b.contentType = s.attr("ContentType")
		}
	}); err != nil {
		return nil, err
	}
	b.styles = a.related(relations, "styles", "xl/styles.xml")
	if err := b.readFormats(b.styles); err != nil {
		return nil, err
	}
	return b, b.readSharedTexts(a.related(relations, "sharedStrings", "xl/sharedStrings.xml"))
}

// isWorkbookType reports whether a tag of the list of content types has the type of the workbook.
func (b *Book) isWorkbookType(s *scanner) bool {
	return s.is(2, "Override") && b.part(s.attr("PartName")) == b.workbook ||
		s.is(2, "Default") && strings.HasSuffix(s.attr("ContentType"), ".main+xml")
}

func (b *Book) readSheetList(relations []relation) error {
	byID := make(map[string]relation, len(relations))
	for _, r := range relations {
		byID[r.id] = r
	}
	used := map[*zip.File]bool{}
	return b.walk(b.workbook, func(s *scanner) {
		switch {
		case s.is(2, "workbookPr"):
			b.date1904 = s.flag("date1904")
		case s.is(2, "calcPr"):
			b.uncalculated = s.flag("fullCalcOnLoad")
		case s.is(3, "sheet"):
			r := byID[s.attr(":id")]
			info := SheetInfo{Name: string(cellText([]byte(s.attr("name")))), part: r.target, Cells: r.kind == "worksheet" || r.kind == ""}
			info.Hidden = strings.HasSuffix(strings.ToLower(s.attr("state")), "hidden")
			if r.target != nil && used[r.target] {
				s.err = b.damaged("two sheets are stored in the part %.100s", r.target.Name)
			}
			used[r.target] = true
			if b.Sheets = append(b.Sheets, info); len(b.Sheets) > relationsMax {
				s.err = b.tooLarge("the workbook has more than %d sheets", relationsMax)
			}
		}
	})
}

func (b *Book) readFormats(styles *zip.File) error {
	const codesMax = 1 << 14 // Excel allows about 250
	var ids []int
	formats := map[int]*numberFormat{}
	section, codes := "", 0
	err := b.walk(styles, func(s *scanner) {
		switch {
		case s.depth == 2:
			section = string(s.name)
		case section == "numFmts" && s.is(3, "numFmt"):
			f := parseFormat(s.attr("formatCode"))
			formats[atoi(s.attr("numFmtId"))] = &f
			codes++
		case s.is(4, "Choice"): // Hancom Office writes a style twice, as a choice and as a fallback.
			s.skip()
		case section == "cellXfs" && string(s.name) == "xf":
			ids = append(ids, atoi(s.attr("numFmtId")))
		}
		if codes > codesMax || len(ids) > listMax {
			s.err = b.tooLarge("the workbook has more than %d number formats or %d cell styles", codesMax, listMax)
		}
	})
	for _, id := range ids {
		if formats[id] == nil {
			f := builtinFormat(id)
			formats[id] = &f
		}
		b.formats = append(b.formats, formats[id])
	}
	return err
}

var generalFormat numberFormat

func (b *Book) format(style int) *numberFormat {
	if style < 0 || style >= len(b.formats) {
		return &generalFormat
	}
	return b.formats[style]
}

func (b *Book) readSharedTexts(part *zip.File) error {
	if part == nil {
		return nil
	}
	var all strings.Builder
	var text []byte
	err := b.walk(part, func(s *scanner) {
		if !s.is(2, "si") {
			return
		}
		text = appendRichText(text[:0], s)
		if all.Len()+len(text)+4*len(b.ends) > sharedTextMax {
			s.err = b.tooLarge("the texts of the workbook have more than %d MiB", sharedTextMax>>20)
			return
		}
		if all.Cap() == 0 && b.limits.Unpacked > 0 { // Growing step by step would need twice the memory.
			all.Grow(int(part.UncompressedSize64))
		}
		all.Write(text)
		b.ends = append(b.ends, uint32(all.Len()))
	})
	b.texts = all.String()
	return err
}

func (b *Book) sharedText(index int) (string, bool) {
	switch {
	case index < 0 || index >= len(b.ends):
		return "", false
	case index == 0:
		return b.texts[:b.ends[0]], true
	}
	return b.texts[b.ends[index-1]:b.ends[index]], true
}

// appendRichText appends the runs of a text, without the phonetic guides of Japanese Excel.
func appendRichText(b []byte, s *scanner) []byte {
	for depth := s.depth; s.within(depth); {
		switch {
		case s.is(s.depth, "rPh"):
			s.skip()
		case s.is(s.depth, "t"):
			start := len(b)
			b = s.appendText(b)
			b = append(b[:start], cellText(b[start:])...)
		}
	}
	return b
}

// atoi returns 0 for a missing or invalid number, which is the default of most attributes.
func atoi(text string) int {
	n, _ := strconv.Atoi(text)
	return n
}
