// Package typed decides what the cells of a table mean: the type of each column, its missing
// values, and the rows that are totals of other rows. It does no I/O.
//
// The decision: the type and the format of a column follow from all of its cells. Each distinct
// text of a column is stored and parsed once.
//
//	rows of texts ─► Builder.Add ─► distinct texts, and a code for each cell
//	                                   │ Builder.Finish
//	                                   ├─► rows of totals are left out (totals.go)
//	                                   ├─► type and format (column.go, number.go, date.go)
//	                                   └─► Table: values, ColumnInfo, Note
//
// Left to others: file formats (actors/format/tablefile) and SQL (sqltool).
package typed
