package xlsx

import (
	"archive/zip"
	"bufio"
	"cmp"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// rewriter returns the output for the current token of a part. It may consume further tokens.
type rewriter func(s *scanner) []byte

// copyParts copies parts other than the sheet. Most are copied without being unpacked.
func (p *Plan) copyParts(z *zip.Writer, parts []*zip.File) error {
	for _, part := range parts {
		var err error
		switch rewrite := p.rewriterFor(part); {
		case p.dropsCalcChain && part == p.sheet.book.calcChain:
			// Excel rejects a list of formula cells with a cell that has no formula, and rebuilds
			// a missing list.
		case p.sheet.book.part(part.Name) != part: // A later part with the same name replaces it.
		case strings.HasSuffix(part.Name, "/"):
			_, err = createLike(z, part)
		case rewrite == nil:
			err = copyPacked(z, part)
		default:
			err = p.rewritePart(z, part, rewrite)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// copyPacked is z.Copy without the extra fields. A Zip64 field would contradict the new headers,
// and has the offset of the part in the old archive.
func copyPacked(z *zip.Writer, part *zip.File) error {
	const deflateVersion = 20 // of the zip format; Zip64 has 45
	plain := *part
	plain.Extra, plain.ReaderVersion = nil, deflateVersion
	return z.Copy(&plain)
}

func createLike(z *zip.Writer, part *zip.File) (io.Writer, error) {
	return z.CreateHeader(&zip.FileHeader{Name: part.Name, Method: zip.Deflate, Modified: part.Modified})
}

func (p *Plan) rewritePart(z *zip.Writer, part *zip.File, rewrite rewriter) error {
	w, err := createLike(z, part)
	if err != nil {
		return err
	}
	out, s := bufio.NewWriter(w), p.sheet.book.scan(part)
	for s.next() {
		if _, err := out.Write(rewrite(s)); err != nil {
			return err
		}
	}
	return cmp.Or(p.sheet.book.partError(part, s.err), out.Flush())
}

// rewriterFor returns nil for a part that does not change.
func (p *Plan) rewriterFor(part *zip.File) rewriter {
	b := p.sheet.book
	dropsCalcChain := p.dropsCalcChain && b.calcChain != nil
	switch {
	case p.table != nil && part == p.table.part:
		return p.tableToken
	case part == b.styles && p.dateStyle() > 0:
		return p.stylesToken
	case part == b.workbook && (p.filter || p.replaces):
		return p.workbookRewriter()
	case part == b.part(contentTypesPart) && (dropsCalcChain || p.contentType != b.contentType):
		return p.contentTypesToken
	case dropsCalcChain && part == b.relationsPart(b.workbook.Name):
		return func(s *scanner) []byte {
			if s.is(2, "Relationship") && path.Base(s.attr("Type")) == "calcChain" {
				s.skip()
				return nil
			}
			return s.raw
		}
	}
	return nil
}

func (p *Plan) contentTypesToken(s *scanner) []byte {
	b := p.sheet.book
	switch {
	case p.contentType != b.contentType && b.isWorkbookType(s):
		return withAttribute(s.raw, "ContentType", p.contentType)
	case p.dropsCalcChain && b.calcChain != nil && s.is(2, "Override") && b.part(s.attr("PartName")) == b.calcChain:
		s.skip()
		return nil
	}
	return s.raw
}

func (p *Plan) tableToken(s *scanner) []byte {
	switch {
	case s.is(1, "table"), s.is(2, "autoFilter"), s.is(2, "sortState"), s.is(3, "sortState"):
		return p.widened(s)
	case s.is(2, "tableColumns"):
		return withAttribute(s.raw, "count", strconv.Itoa(p.table.columns+p.added.right-p.added.left+1))
	case s.kind == endTag && s.depth == 2 && string(s.name) == "tableColumns":
		var tags []byte
		id := p.table.lastID
		for _, c := range p.columns {
			if c.Replaces < 0 {
				id++
				tags = fmt.Appendf(tags, `<%stableColumn id="%d" name="%s"/>`, s.prefix, id, attributeEscaper.Replace(escape(c.Name)))
			}
		}
		return append(tags, s.raw...)
	}
	return s.raw
}

var (
	lastColumn = regexp.MustCompile(`:\$[A-Z]{1,3}(\$\d+)?$`)
	// afterCalcPr has the elements of a workbook that must follow calcPr.
	afterCalcPr = strings.Fields(`oleSize customWorkbookViews pivotCaches smartTagPr smartTagTypes webPublishing fileRecoveryPr
		webPublishObjects extLst`)
)

// workbookRewriter widens the name under which Excel keeps the range of the filter. After a column
// was replaced, it also asks the spreadsheet program to calculate the formulas again.
func (p *Plan) workbookRewriter() rewriter {
	index := strconv.Itoa(slices.Index(p.sheet.book.Sheets, p.sheet.info))
	recalculate, inFilterName := p.replaces, false
	return func(s *scanner) []byte {
		switch {
		case p.filter && s.is(3, "definedName"):
			inFilterName = s.attr("name") == "_xlnm._FilterDatabase" && s.attr("localSheetId") == index
		case inFilterName:
			inFilterName = false
			return lastColumn.ReplaceAll(s.raw, []byte(":$$"+ColumnName(p.added.right)+"${1}"))
		case recalculate && s.is(2, "calcPr"):
			recalculate = false
			return withAttribute(s.raw, "fullCalcOnLoad", "1")
		case recalculate && s.kind == endTag && s.depth == 1,
			recalculate && s.kind == startTag && s.depth == 2 && slices.Contains(afterCalcPr, string(s.name)):
			recalculate = false
			return fmt.Appendf(nil, `<%scalcPr fullCalcOnLoad="1"/>%s`, s.prefix, s.raw)
		}
		return s.raw
	}
}
