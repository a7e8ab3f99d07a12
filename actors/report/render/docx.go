package render

import (
	"archive/zip"
	"bytes"
	"cmp"
	_ "embed" // for the styles
	"encoding/xml"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/actors/report"
)

// Names from ECMA-376, which defines DOCX.
const (
	schemas      = "http://schemas.openxmlformats.org/"
	relationship = schemas + "officeDocument/2006/relationships"
	wordType     = "application/vnd.openxmlformats-officedocument.wordprocessingml"
	namespaces   = ` xmlns:w="` + schemas + `wordprocessingml/2006/main" xmlns:r="` + relationship + `"` +
		` xmlns:wp="` + schemas + `drawingml/2006/wordprocessingDrawing" xmlns:a="` + schemas + `drawingml/2006/main"` +
		` xmlns:c="` + schemas + `drawingml/2006/chart"`
)

//go:embed styles.xml
var wordStyles string

// part is a file in the archive.
type part struct {
	name, mediaType string
	relation        string // type of the relationship that leads to the part
	content         string
}

// DOCX returns the report as a Word document with native headings, tables and charts. Each number
// links to its query.
func DOCX(doc *report.Document) ([]byte, error) {
	w := &word{page: layout(doc)}
	w.WriteString(`<w:document` + namespaces + `><w:body>`)
	for _, b := range w.blocks {
		w.block(b)
	}
	w.f(`<w:p/><w:sectPr><w:footerReference w:type="default" r:id="footer"/><w:pgSz w:w="11906" w:h="16838"/>` +
		`<w:pgMar w:top="1247" w:right="1247" w:bottom="1247" w:left="1247" w:header="624" w:footer="624" w:gutter="0"/>` +
		`</w:sectPr></w:body></w:document>`)

	var properties, styles markup
	properties.f(`<cp:coreProperties xmlns:cp="%spackage/2006/metadata/core-properties" xmlns:dc="http://purl.org/dc/elements/1.1/">`+
		`<dc:title>%s</dc:title></cp:coreProperties>`, schemas, shorten(w.title, 200))
	styles.f(wordStyles, cmp.Or(inline(doc.Language), w.tag))
	top := []part{
		{"word/document.xml", wordType + ".document.main+xml", relationship + "/officeDocument", w.String()},
		{"docProps/core.xml", "application/vnd.openxmlformats-package.core-properties+xml",
			schemas + "package/2006/relationships/metadata/core-properties", properties.String()},
	}
	inner := append(w.charts, wordPart("styles", styles.String()),
		wordPart("settings", `<w:settings`+namespaces+`><w:compat><w:compatSetting w:name="compatibilityMode" `+
			`w:uri="http://schemas.microsoft.com/office/word" w:val="15"/></w:compat></w:settings>`),
		wordPart("numbering", `<w:numbering`+namespaces+`><w:abstractNum w:abstractNumId="0"><w:lvl w:ilvl="0"><w:start w:val="1"/>`+
			`<w:numFmt w:val="bullet"/><w:lvlText w:val="•"/><w:pPr><w:ind w:left="340" w:hanging="260"/></w:pPr></w:lvl>`+
			`</w:abstractNum><w:num w:numId="1"><w:abstractNumId w:val="0"/></w:num></w:numbering>`),
		wordPart("footer", `<w:ftr`+namespaces+`><w:p><w:pPr><w:pStyle w:val="Remark"/><w:jc w:val="center"/></w:pPr>`+
			`<w:fldSimple w:instr="PAGE"><w:r><w:t>1</w:t></w:r></w:fldSimple></w:p></w:ftr>`))
	return pack(top, inner)
}

func wordPart(kind, content string) part {
	return part{"word/" + kind + ".xml", wordType + "." + kind + "+xml", relationship + "/" + kind, content}
}

// pack writes the archive. The package refers to the parts top, and the document to those of inner.
func pack(top, inner []part) ([]byte, error) {
	all := slices.Concat(top, inner)
	var types markup
	types.f(`<Types xmlns="%spackage/2006/content-types"><Default Extension="xml" ContentType="application/xml"/>`+
		`<Default Extension="rels" ContentType="application/vnd.openxmlformats-package.relationships+xml"/>`, schemas)
	for _, p := range all {
		types.f(`<Override PartName="/%s" ContentType="%s"/>`, p.name, p.mediaType)
	}
	types.f(`</Types>`)
	index := []part{{name: "[Content_Types].xml", content: types.String()}, {name: "_rels/.rels", content: relations("", top)},
		{name: "word/_rels/document.xml.rels", content: relations("word/", inner)}}

	var out bytes.Buffer
	archive := zip.NewWriter(&out)
	for _, p := range slices.Concat(index, all) {
		// With a fixed time, each download of a report has the same bytes.
		file, err := archive.CreateHeader(&zip.FileHeader{Name: p.name, Method: zip.Deflate, Modified: time.Unix(946684800, 0).UTC()})
		if err == nil {
			_, err = io.WriteString(file, xml.Header+p.content)
		}
		if err != nil {
			return nil, fmt.Errorf("write %s: %w", p.name, err)
		}
	}
	err := archive.Close()
	return out.Bytes(), err
}

// relations lists parts relative to a folder. The id of each is its file name without extension.
func relations(folder string, parts []part) string {
	var w markup
	w.f(`<Relationships xmlns="%spackage/2006/relationships">`, schemas)
	for _, p := range parts {
		id := strings.TrimSuffix(path.Base(p.name), ".xml")
		w.f(`<Relationship Id="%s" Type="%s" Target="%s"/>`, id, p.relation, strings.TrimPrefix(p.name, folder))
	}
	w.f(`</Relationships>`)
	return w.String()
}
