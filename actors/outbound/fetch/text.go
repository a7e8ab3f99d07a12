package fetch

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"

	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/actors/format/textio"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// byExtension names the type where the server did not, or only said "some bytes".
var byExtension = map[string]string{
	".csv": "text/csv", ".tsv": "text/tab-separated-values", ".json": "application/json",
	".jsonl": "application/x-ndjson", ".ndjson": "application/x-ndjson", ".txt": "text/plain", ".md": "text/markdown",
	".xml": "application/xml", ".html": "text/html", ".yaml": "application/yaml", ".yml": "application/yaml", ".log": "text/plain",
}

// textual are the types beside text/*, *+json and *+xml that hold text.
var textual = map[string]bool{"application/json": true, "application/x-ndjson": true, "application/ndjson": true,
	"application/jsonl": true, "application/x-jsonlines": true, "application/csv": true, "application/xml": true,
	"application/yaml": true, "application/x-yaml": true, "application/x-csv": true}

// unsaid are the types that stores give to what they know nothing about, and that make browsers save a file; the bytes decide. Windows
// names Excel for CSV.
var unsaid = map[string]bool{"": true, "application/octet-stream": true, "binary/octet-stream": true, "application/vnd.ms-excel": true,
	"application/force-download": true, "application/x-force-download": true, "application/download": true, "application/x-download": true}

// acceptable tells whether a declared type may hold text.
func acceptable(mt string) error {
	if unsaid[mt] || textual[mt] || strings.HasPrefix(mt, "text/") || strings.HasSuffix(mt, "+json") || strings.HasSuffix(mt, "+xml") {
		return nil
	}
	return fmt.Errorf("content type %q is not text", mt)
}

// textOf turns bytes into UTF-8 text and names their type. Everything that is not surely text is
// an error: a model would answer something about garbage, too.
func textOf(b body, name string) (text, mediaType string, err error) {
	mt := b.mediaType
	if unsaid[mt] {
		if mt = byExtension[strings.ToLower(path.Ext(name))]; mt == "" {
			mt = "text/plain"
		}
	}
	if p := textio.PackedAs(b.bytes); p.Name != "" {
		return "", "", packedError(p)
	}
	raw, err := textio.Decode(b.bytes, b.charset)
	if err != nil {
		return "", "", err
	}
	if i := bytes.IndexByte(raw, 0); i >= 0 {
		return "", "", &unreadable{fmt.Sprintf("the data is binary: a zero byte at %d", i), "use a text file; to remove the zero bytes: tr -d '\\000' < FILE"}
	}
	if len(bytes.TrimSpace(raw)) == 0 && path.Ext(name) != "" {
		return "", "", errEmpty
	}
	if ext := strings.ToLower(path.Ext(name)); notHTML[ext] {
		if isHTML(raw) {
			return "", "", fmt.Errorf("%w in place of %s", errPage, path.Base(name))
		}
		if mt == "text/html" { // a server's default
			mt = byExtension[ext]
		}
	}
	if bytes.IndexByte(raw, '\n') < 0 {
		raw = bytes.ReplaceAll(raw, []byte("\r"), []byte("\n")) // lines that end as those of old Macs
	}
	switch {
	case mt == "application/json" || strings.HasSuffix(mt, "+json"):
		if err := checkJSON(raw); err != nil {
			n, broken := checkLines(raw)
			if broken != nil && n > 0 { // JSON Lines, too
				err = broken
			}
			if broken != nil || n < 2 {
				return "", "", err
			}
			mt = "application/x-ndjson"
		}
	case strings.Contains(mt, "ndjson") || strings.Contains(mt, "jsonl"):
		if _, err := checkLines(raw); err != nil {
			if !json.Valid(raw) {
				return "", "", err
			}
			mt = "application/json"
		}
	}
	return string(raw), mt, nil
}

// errEmpty is the error of an empty file. What has no name of a file may be empty: a query without results.
var errEmpty = errors.New("the file is empty")

// errPage is the error of a page for people, as servers give it to those who are not signed in.
var errPage = errors.New("the data is an HTML page")

// notHTML are the endings of files that are no pages, whatever a server says.
var notHTML = map[string]bool{".csv": true, ".tsv": true, ".json": true, ".jsonl": true, ".ndjson": true, ".txt": true, ".log": true, ".yaml": true, ".yml": true}

func isHTML(b []byte) bool {
	b = bytes.TrimSpace(b[:min(len(b), 1<<10)])
	for _, begin := range []string{"<!doctype html", "<html"} {
		if len(b) >= len(begin) && strings.EqualFold(string(b[:len(begin)]), begin) {
			return true
		}
	}
	return false
}

// unreadable is the error of data that has a remedy of its own.
type unreadable struct{ text, remedy string }

func (e *unreadable) Error() string { return e.text }

func packedError(p textio.Packed) error {
	e := &unreadable{"the data is not text, but " + p.Name, "use the text in it"}
	switch {
	case p.Unpack != "":
		e.remedy = "unpack it: " + p.Unpack + " FILE"
	case p.Sheet:
		e.remedy = "save the sheet as \"CSV UTF-8\" in Excel"
	}
	return e
}

// noJSON says in a user's words why b, which encoding/json refused with err, is no JSON.
func noJSON(what string, b []byte, err error) error {
	if broken := parse.Broken(b, err); broken != nil {
		return &unreadable{what + " is not valid JSON: " + strings.TrimPrefix(fault.Plain(broken), "invalid JSON "), fault.RemedyOf(broken)}
	}
	return fmt.Errorf("%s is not valid JSON: %w", what, err)
}

// remedy says what to do about data that is no text.
func remedy(err error) string {
	if own, ok := errors.AsType[*unreadable](err); ok && own.remedy != "" {
		return own.remedy
	}
	switch {
	case errors.Is(err, textio.ErrCharset):
		return fmt.Sprintf("add the character set to the URL, like #charset=%s (others are gb18030, windows-1250, windows-1251, shift_jis, euc-kr, utf-16le), or convert the data: %s", cmp.Or(textio.Suggested(err), "windows-1252"), parse.Convert(err, "FILE"))
	case errors.Is(err, errPage):
		return "use a URL that returns the file without a login"
	case errors.Is(err, errEmpty):
		return "check that the program that writes the file has finished, and retry the task: autoglm dead retry"
	}
	return "use a data_url with text, CSV or JSON in UTF-8, or specify its character set"
}

// checkLines counts JSON Lines, and names the first line that is no JSON.
func checkLines(b []byte) (n int, err error) {
	for lines := textio.NewLines(bytes.NewReader(b), len(b)); ; {
		line, err := lines.Next()
		if errors.Is(err, io.EOF) {
			return n, nil
		}
		if err != nil {
			return n, err
		}
		if line = bytes.TrimSpace(line); len(line) == 0 {
			continue
		}
		if err := json.Unmarshal(line, new(json.RawMessage)); err != nil {
			return n, noJSON(fmt.Sprintf("line %d", lines.Number()), line, err)
		}
		n++
	}
}

// checkJSON names the line of the first error.
func checkJSON(b []byte) error {
	if err := json.Unmarshal(b, new(json.RawMessage)); err != nil {
		return noJSON("the data", b, err)
	}
	return nil
}

// labels are the fence's info string by type; models know these.
var labels = map[string]string{"text/csv": "csv", "application/csv": "csv", "application/x-csv": "csv", "text/tab-separated-values": "tsv",
	"text/markdown": "markdown", "text/html": "html", "text/plain": "text"}

// Compose puts the data after the prompt, in a fence that nothing in the data can close: it is
// longer than any run of backticks there. The data stays as it is, but for newlines at its end.
func Compose(prompt string, d Data) string {
	label := labels[d.MediaType]
	switch {
	case label != "":
	case strings.Contains(d.MediaType, "json"):
		label = "json"
	case strings.Contains(d.MediaType, "xml"):
		label = "xml"
	case strings.Contains(d.MediaType, "yaml"):
		label = "yaml"
	default:
		label = "text"
	}
	fence := strings.Repeat("`", max(3, longestRun(d.Text, '`')+1))
	var s strings.Builder
	s.Grow(len(prompt) + len(d.Text) + 2*len(fence) + 16)
	if prompt != "" {
		s.WriteString(prompt + "\n\n")
	}
	s.WriteString(fence + label + "\n")
	s.WriteString(strings.TrimRight(d.Text, "\r\n"))
	s.WriteString("\n" + fence)
	return s.String()
}

func longestRun(s string, c byte) int {
	longest, run := 0, 0
	for i := range len(s) {
		if s[i] != c {
			run = 0
			continue
		}
		run++
		longest = max(longest, run)
	}
	return longest
}
