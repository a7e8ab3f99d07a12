// Package xlsx reads a sheet of an Office Open XML workbook row by row, and writes workbooks.
//
//	archive ──► Open ──► Book ──► Book.Sheet ──► Sheet.Next ──► texts of a row
//	                                 │
//	                                 └─► Sheet.Plan ──► Plan.Edit ──► the workbook with new cells
//	texts of rows ──► Create ──► a new workbook
//
// The package hides one decision: a workbook is never loaded as a model and saved again. An edit
// copies the XML of the sheet token by token, and copies the other parts of the archive without
// unpacking them. So everything that the package does not understand stays as it is.
//
// Book.Sheet reads the whole sheet once before the first row is returned. That pass finds merged
// ranges, which are stored after the rows, and every reason to refuse the sheet. Memory holds the
// shared texts, the ranges and one row.
//
// Left to others: the names of columns, the new values, and the calculation of formulas.
package xlsx
