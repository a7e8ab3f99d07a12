package tablefile

import (
	"github.com/open-autoglm/autoglm/actors/format/textio"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Limits of a table in any format. A reader checks them before it takes the memory.
const (
	// ColumnsMax is the number of columns of a sheet in Excel.
	ColumnsMax = 16384
	// RowBytesMax bounds the decoded text of all cells of one row.
	RowBytesMax = textio.RowMax
)

// checkColumns refuses a table with more than ColumnsMax columns.
func checkColumns(columns int) error {
	if columns <= ColumnsMax {
		return nil
	}
	return fault.New(fault.TooLarge, "sheet.read", "", "the table has more than %d columns, which is the limit", ColumnsMax).
		WithRemedy("remove the columns that the questions do not need")
}

// checkRowBytes refuses a row whose cells have more than RowBytesMax bytes. Rows count from 1.
func checkRowBytes(row int, bytes int64) error {
	if bytes <= RowBytesMax {
		return nil
	}
	return fault.New(fault.TooLarge, "sheet.read", "", "row %d has more than %d MiB of text, which is the limit", row, RowBytesMax>>20).
		WithRemedy("shorten or remove its longest cells")
}
