// Package report defines the document of a report about tables. The document is the only link
// between the code that computes a report and the code that shows it.
//
//	task ──► compose ── sql subtasks ──► facts ── model subtasks ──► checked text ──► Document
//	Markdown · HTML · DOCX · JSON ◄── render ◄── details of the task's answer ◄─────────┘
//
// Every text of a Document is plain text in the language of the report, and every number in it is
// already formatted. A renderer escapes the texts, and adds only its fixed labels.
package report
