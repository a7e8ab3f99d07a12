package xlsx

import (
	"regexp"
	"strconv"
	"strings"
)

// Limits of the file format.
const (
	RowsMax    = 1 << 20 // rows of a sheet
	ColumnsMax = 1 << 14 // columns of a sheet
	TextMax    = 32767   // UTF-16 code units in a cell
)

// area is a range of cells that includes its edges. In this package rows count from 1 and columns
// from 0. The zero value is no range.
type area struct{ top, left, bottom, right int }

// ColumnName returns the letters of a column: "A" for 0.
func ColumnName(column int) string { return string(appendColumn(nil, column)) }

func appendColumn(b []byte, column int) []byte {
	if column >= 26 {
		b = appendColumn(b, column/26-1)
	}
	return append(b, byte('A'+column%26))
}

func cellName(row, column int) string { return ColumnName(column) + strconv.Itoa(row) }

// parseCell parses "B3". The row of "B" is 0, and the column of "3" is -1.
func parseCell[T string | []byte](name T) (row, column int, ok bool) {
	for i := range len(name) {
		switch c := name[i]; {
		case c == '$':
		case c >= '0' && c <= '9':
			row = row*10 + int(c-'0')
		case c|0x20 >= 'a' && c|0x20 <= 'z' && row == 0:
			column = column*26 + int(c|0x20-'a') + 1
		default:
			return 0, 0, false
		}
		if row > RowsMax || column > ColumnsMax {
			return 0, 0, false
		}
	}
	return row, column - 1, row > 0 || column > 0
}

// parseArea parses "A1:B3", "A1", "A:B" or "1:3". It returns the zero value for anything else.
func parseArea(ref string) area {
	first, last, found := strings.Cut(ref, ":")
	if !found {
		last = first
	}
	top, left, firstOK := parseCell(first)
	bottom, right, lastOK := parseCell(last)
	if !firstOK || !lastOK {
		return area{}
	}
	if top == 0 || bottom == 0 {
		top, bottom = 1, RowsMax
	}
	if left < 0 || right < 0 {
		left, right = 0, ColumnsMax-1
	}
	return area{min(top, bottom), min(left, right), max(top, bottom), max(left, right)}
}

func (a area) String() string { return cellName(a.top, a.left) + ":" + cellName(a.bottom, a.right) }

func (a area) overlaps(b area) bool {
	return a.top <= b.bottom && b.top <= a.bottom && a.left <= b.right && b.left <= a.right
}

// formulaToken matches a quoted text, a quoted sheet name, a part in brackets, a range of whole
// columns or rows, or a word. A word includes a following "(" or "!", so that it is no reference.
var formulaToken = regexp.MustCompile(`"[^"]*"|'[^']*'|\[(?:'.|[^\[\]'])*\]|[\pL\pN_.]+:[\pL\pN_.]+!` +
	`|\$?[A-Za-z]{1,3}:\$?[A-Za-z]{1,3}\b(?:\$\d+)?|\$?\d+:\$?\d+|[\pL\pN_.$\\]+[(!\[]?`)

var reference = regexp.MustCompile(`^(?:(\$?)([A-Za-z]{1,3}))?(?:(\$?)(\d+))?$`)

// shiftFormula returns the formula that results from copying a formula by some rows and columns.
func shiftFormula(formula string, rows, columns int) string {
	var out strings.Builder
	for {
		at := formulaToken.FindStringIndex(formula)
		if at == nil {
			return out.String() + formula
		}
		token := formula[at[0]:at[1]]
		if len(token) > 1 && strings.HasSuffix(token, "[") { // the name of a table
			at[1]--
			out.WriteString(formula[:at[1]])
		} else {
			out.WriteString(formula[:at[0]] + shiftReference(token, rows, columns))
		}
		formula = formula[at[1]:]
	}
}

// shiftReference moves the relative parts of a reference. Any other token is returned unchanged.
func shiftReference(token string, rows, columns int) string {
	ends := strings.Split(token, ":")
	for i, end := range ends {
		m := reference.FindStringSubmatch(end)
		row, column, ok := parseCell(end)
		if m == nil || !ok || len(ends) == 1 && (row == 0 || column < 0) {
			return token
		}
		ends[i] = ""
		if m[2] != "" {
			if m[1] == "" {
				column = (column + columns + ColumnsMax) % ColumnsMax
			}
			ends[i] = m[1] + ColumnName(column)
		}
		if m[4] != "" {
			if m[3] == "" {
				row = (row-1+rows+RowsMax)%RowsMax + 1
			}
			ends[i] += m[3] + strconv.Itoa(row)
		}
	}
	return strings.Join(ends, ":")
}
