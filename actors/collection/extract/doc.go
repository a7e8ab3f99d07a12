// Package extract turns a file into the passages of a collection.
//
//	document (text, Markdown, HTML, PDF, DOCX) ─► pages ─┐
//	                                                     ├─► split ─► collection.Part
//	table (CSV, JSON Lines, XLSX, Parquet) ─► rows ──────┘
//
// The decision: a passage never spans two pages or two rows, so it has one page and one title.
//
// Left to others: the formats (actors/format), and storage (collectionactor).
package extract
