package tablefile

import (
	"bytes"
	"encoding/json"
	"strings"

	"github.com/open-autoglm/autoglm/actors/format/textio"
)

// DecimalPoints tells for each cell whether the file stores it as a number, and its text has a
// decimal point. In other cells, 1.234 can also mean 1234. The row must be the last one of Next.
// The result is nil for a delimited text, and for a Remote.
func (s *Source) DecimalPoints(row Row) []bool {
	var isNumber func(column int) bool
	switch r := s.Reader.(type) {
	case *workbook:
		isNumber = r.sheet.IsNumeric
	case *parquetReader:
		isNumber = func(column int) bool { return !r.rows.IsText(column) }
	default:
		object, ok := row.raw.(json.RawMessage)
		if !ok {
			return nil
		}
		var isString map[string]bool // by key; it is needed for few rows
		isNumber = func(column int) bool {
			cell := row.Cells[column]
			if !strings.ContainsAny(cell[:1], "-0123456789") || !json.Valid([]byte(cell)) {
				return false
			}
			if isString == nil && bytes.Contains(object, []byte(`"`+cell+`"`)) {
				isString = map[string]bool{}
				for key, value := range textio.Members(object) {
					isString[key] = value[0] == '"'
				}
			}
			return !isString[s.Columns()[column]]
		}
	}
	points := make([]bool, len(row.Cells))
	for i, cell := range row.Cells {
		points[i] = strings.Contains(cell, ".") && isNumber(i)
	}
	return points
}
