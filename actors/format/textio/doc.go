// Package textio decides how the text of a CSV, TSV or JSON Lines file becomes rows, however the file was saved.
//
//	bytes ──► Text: UTF-8, or UTF-16 and other charsets converted, without byte order marks
//	             │
//	             ├──► Reader ──► the first 64 KiB ──► layout: separator, lines above the header
//	             │                                       │
//	             │             row of names ◄────────────┴──► Row, Row, Row … with their numbers
//	             ├──► Lines ──► one line after the other, each of a bounded length
//	             └──► Values ──► one JSON value after the other, over any number of lines
//
// Table is a Reader for callers that write the file again: it takes a header row, and keeps quotes,
// titles and empty rows. EscapeFormula is the rule for formulas in every CSV output.
//
// PackedAs names the format of a file that is no text.
//
// charset.go, layout.go, packed.go and record.go are pure. Reader and Lines need the memory of one row, however many there are.
//
// The package does not use encoding/csv. That joins rows at a quote that does not enclose its cell ("Great" product), and it
// knows neither CR line endings nor blanks before a quoted cell.
//
// Left to others: what a row with more or fewer cells than there are columns means, and types of values.
package textio
