package xlsx

import (
	"archive/zip"
	"bufio"
	"fmt"
	"io"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	schemas       = "http://schemas.openxmlformats.org/"
	mainNamespace = ` xmlns="` + schemas + `spreadsheetml/2006/main"`
	relationTypes = schemas + "officeDocument/2006/relationships"
	relationsTag  = `<Relationships xmlns="` + schemas + `package/2006/relationships">`
	partTypes     = "application/vnd.openxmlformats-officedocument.spreadsheetml."
)

// fixedParts returns the names and contents of all parts of a new workbook but its sheet.
func fixedParts(k kind) [][2]string {
	return [][2]string{
		{contentTypesPart, `<Types xmlns="` + schemas + `package/2006/content-types">` +
			`<Default Extension="rels" ContentType="application/vnd.openxmlformats-package.relationships+xml"/>` +
			`<Default Extension="xml" ContentType="application/xml"/>` +
			`<Override PartName="/xl/workbook.xml" ContentType="` + k.contentType + `"/>` +
			`<Override PartName="/xl/styles.xml" ContentType="` + partTypes + `styles+xml"/>` +
			`<Override PartName="/xl/worksheets/sheet1.xml" ContentType="` + partTypes + `worksheet+xml"/></Types>`},
		{"_rels/.rels", relationsTag +
			`<Relationship Id="rId1" Type="` + relationTypes + `/officeDocument" Target="xl/workbook.xml"/></Relationships>`},
		{"xl/workbook.xml", `<workbook` + mainNamespace + ` xmlns:r="` + relationTypes + `"><bookViews><workbookView/></bookViews>` +
			`<sheets><sheet name="Sheet1" sheetId="1" r:id="rId1"/></sheets></workbook>`},
		{"xl/_rels/workbook.xml.rels", relationsTag +
			`<Relationship Id="rId1" Type="` + relationTypes + `/worksheet" Target="worksheets/sheet1.xml"/>` +
			`<Relationship Id="rId2" Type="` + relationTypes + `/styles" Target="styles.xml"/></Relationships>`},
		{"xl/styles.xml", `<styleSheet` + mainNamespace + `><fonts count="1"><font><sz val="11"/><name val="Calibri"/></font></fonts>` +
			`<fills count="2"><fill><patternFill patternType="none"/></fill><fill><patternFill patternType="gray125"/></fill></fills>` +
			`<borders count="1"><border><left/><right/><top/><bottom/><diagonal/></border></borders>` +
			`<cellStyleXfs count="1"><xf numFmtId="0" fontId="0" fillId="0" borderId="0"/></cellStyleXfs>` +
			`<cellXfs count="2"><xf numFmtId="0" fontId="0" fillId="0" borderId="0" xfId="0"/>` +
			fmt.Sprintf(dateStyleTag, "") + `</cellXfs>` +
			`<cellStyles count="1"><cellStyle name="Normal" xfId="0" builtinId="0"/></cellStyles></styleSheet>`},
	}
}

// Writer writes a new workbook with one sheet, row by row.
type Writer struct {
	cellWriter
	zip   *zip.Writer
	sheet *bufio.Writer
	row   int
	xml   []byte
}

// Create starts a workbook of the kind that fits the extension of a name; the default is .xlsx.
// dateColumns are the ascending positions of the columns with dates.
func Create(w io.Writer, name string, note Notef, dateColumns ...int) (*Writer, error) {
	start := `<worksheet` + mainNamespace + `>`
	if len(dateColumns) > 0 {
		start += "<cols>" + string(appendDateWidths(nil, "", dateColumns)) + "</cols>"
	}
	z := zip.NewWriter(w)
	k, _ := kindOfName(name)
	var part io.Writer
	for _, p := range append(fixedParts(k), [2]string{"xl/worksheets/sheet1.xml", start + `<sheetData>`}) {
		var err error
		if part, err = z.Create(p[0]); err != nil {
			return nil, err
		}
		if _, err := io.WriteString(part, declaration+"\n"+p[1]); err != nil {
			return nil, err
		}
	}
	return &Writer{cellWriter: cellWriter{note: note}, zip: z, sheet: bufio.NewWriter(part)}, nil
}

// CheckSize refuses a table that a sheet cannot hold. The header counts as a row.
func CheckSize(name string, rows, columns int) error {
	if rows <= RowsMax && columns <= ColumnsMax {
		return nil
	}
	return fault.New(fault.TooLarge, opWrite, name, "a sheet has at most %d rows and %d columns", RowsMax, ColumnsMax).
		WithRemedy("write CSV or Parquet")
}

// Write adds a row.
func (w *Writer) Write(values []Value) error {
	w.row++
	if err := CheckSize("", w.row, len(values)); err != nil {
		return err
	}
	w.xml = fmt.Appendf(w.xml[:0], `<row r="%d">`, w.row)
	for column, v := range values {
		style := 0
		if v.Type == Date {
			v, style = dateCell(v, false, 0, newDateStyle)
		}
		if v.Text != "" {
			w.xml = w.appendCell(w.xml, w.row, column, style, v)
		}
	}
	w.xml = append(w.xml, "</row>"...)
	_, err := w.sheet.Write(w.xml)
	return err
}

// Close completes the workbook.
func (w *Writer) Close() error {
	if _, err := w.sheet.WriteString("</sheetData></worksheet>"); err != nil {
		return err
	}
	if err := w.sheet.Flush(); err != nil {
		return err
	}
	return w.zip.Close()
}
