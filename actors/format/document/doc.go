// Package document turns a file into pages of text. It hides the formats: callers get the same
// Document for text, Markdown, HTML, DOCX, PDF and images.
//
//	file ──► format, by content and name
//	            ├─ text, Markdown ─► character set ──────────► one page, as written
//	            ├─ HTML, DOCX ─────► stream of tags ─────────► one page of Markdown
//	            ├─ PDF ────────────► PDFium in WebAssembly ──► numbered pages
//	            │                       └─ scanned page ─┐
//	            └─ image ────────────────────────────────┴───► Page.Unread, Options.Scan
//
// Files are not trusted. HTML and DOCX are read as streams, without a tree and without recursion.
// PDFium has no access to files or the network, and each document gets a new instance with limited
// memory. All formats have the limits in limits.go.
//
// Left to others: recognizing the text in images, and cutting pages into passages.
package document
