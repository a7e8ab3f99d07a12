// Package render decides how a report looks. It computes nothing, and adds only fixed labels.
//
//	report.Document ── layout ──► blocks ─┬─► Markdown
//	                                      ├─► HTML, with charts in SVG
//	                                      └─► DOCX, with native charts
//
// The layout is the same for all formats. Every text of a document is untrusted: the layout removes
// control characters, and each format escapes its own markup.
package render
