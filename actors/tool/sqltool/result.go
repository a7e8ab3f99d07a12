package sqltool

import "github.com/open-autoglm/autoglm/actors/tool/sqltool/typed"

// Result is the output of a step. A value in Rows is null, a number or a text. Numbers have at most
// 15 significant digits, so sums of money show no rounding errors.
type Result struct {
	Columns   []string    `json:"columns"`
	Rows      [][]any     `json:"rows"`
	Truncated bool        `json:"truncated,omitempty"` // More rows exist than rows_max or the size of an output allows.
	Tables    []TableInfo `json:"tables"`
}

// TableInfo describes a table. The result of a query has no Columns in it.
type TableInfo struct {
	Name   string `json:"name"`           // in SQL
	File   string `json:"file,omitempty"` // the name of its file
	Sheet  string `json:"sheet,omitempty"`
	SHA256 string `json:"sha256"` // for task.Table.SHA256
	Rows   int    `json:"rows"`   // without the rows of totals

	// RowNumber names the column with the position of each row below the header, from 1. Like the
	// columns of Periods, it is not in Columns.
	RowNumber string       `json:"row_number,omitempty"`
	Columns   []ColumnInfo `json:"columns,omitempty"`
	Notes     []Note       `json:"notes,omitempty"`
}

// The parts of a TableInfo. Package typed has the constants for their fields.
type (
	ColumnInfo = typed.ColumnInfo
	Note       = typed.Note
)
