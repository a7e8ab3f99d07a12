// Package ocr reads local documents, and has a model of the cluster read their scanned pages. It
// hides that some of the text comes from tasks: the caller gets ordinary documents.
//
//	files ──► document.Read ──► pages with text ─────────────────────────► documents, in order
//	                │                                                          ▲
//	                └─ scanned page ─► id ─► no such task? draw, submit ─► wait ┘
//
// The id of a task follows from the content of the file, the page and the request. A later run
// therefore finds the answers, and does not draw those pages again. Memory does not grow with the
// number of files or of scanned pages.
//
// Left to others: the formats (actors/format/document), and which files are read.
package ocr
