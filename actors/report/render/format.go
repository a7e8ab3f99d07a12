package render

import (
	"bytes"
	"encoding/json"

	"github.com/open-autoglm/autoglm/actors/report"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Formats returns the names of all formats. Each is also the extension of its files.
func Formats() []string { return []string{"html", "md", "docx", "json"} }

// Stored converts the JSON of a report.Document into one of Formats.
func Stored(details []byte, format string) (content []byte, mediaType string, err error) {
	const op = "report.render"
	var doc report.Document
	decoder := json.NewDecoder(bytes.NewReader(details))
	decoder.UseNumber() // Integers above 2^53 keep their digits.
	if err := decoder.Decode(&doc); err != nil {
		return nil, "", fault.New(fault.Corrupt, op, "", "the stored report cannot be read: %w", err)
	}
	switch format {
	case "html":
		return []byte(HTML(&doc)), "text/html; charset=utf-8", nil
	case "md":
		return []byte(Markdown(&doc)), "text/markdown; charset=utf-8", nil
	case "docx":
		content, err = DOCX(&doc)
		return content, wordType + ".document", err
	case "json": // It keeps the fields that a later version has added.
		var out bytes.Buffer
		err = json.Indent(&out, details, "", "  ")
		return append(out.Bytes(), '\n'), "application/json", err
	}
	return nil, "", fault.New(fault.Invalid, op, "format", "is %.20q", format).WithRemedy("use html, md, docx or json")
}
