package parse

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"unicode/utf8"

	"github.com/open-autoglm/autoglm/actors/format/textio"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func noJSON(format string, args ...any) *NoJSON {
	return &NoJSON{Err: fault.New(fault.Invalid, "input.read", "", format, args...)}
}

func (e *NoJSON) withRemedy(text string) *NoJSON { return &NoJSON{Err: e.Err.WithRemedy("%s", text)} }

// check refuses what encoding/json would quietly change or take for an empty value, and what is another kind of file. What is wrong with all
// lines of a file is said of each in the same words.
func (f Form) check(b []byte, t reflect.Type) error {
	if !utf8.Valid(b) {
		if textio.PackedAs(b).Name == "" && hasZeros(b) {
			return errWide(b)
		}
		return errNotUTF8(b)
	}
	trimmed := bytes.TrimLeft(b, " \t\r\n")
	if len(trimmed) == 0 {
		return noJSON("it is empty: %s is JSON like %s", f.Name, f.Like)
	}
	if t.Kind() == reflect.Slice {
		return nil
	}
	switch {
	case trimmed[0] == '{':
		return nil
	case hasZeros(trimmed):
		return errWide(b)
	case trimmed[0] == '[' || trimmed[0] == ']':
		return noJSON("this is part of a list: %s must be a JSON object like %s on its own line", f.Name, f.Like).withRemedy("convert a file with one list: jq -c '.[]' FILE")
	}
	if remedy := foreign(b, 0); remedy != "" {
		return noJSON("this is not JSON: %s must be a JSON object like %s", f.Name, f.Like).withRemedy(remedy)
	}
	return noJSON("this is not JSON: %s must be a JSON object like %s", f.Name, f.Like).
		withRemedy("convert lines of text to prompts: jq -cR '{prompt: .}' FILE; " + fromTable)
}

const lineFeeds = "end each line with a line feed, not only with a carriage return"

// endsInCR tells whether the lines of a text end as those of old Macs.
func endsInCR(b []byte) bool { return bytes.IndexByte(b, '\r') >= 0 && bytes.IndexByte(b, '\n') < 0 }

// errWide is the error of a text in UTF-16 or UTF-32, or of a line of one.
func errWide(b []byte) *NoJSON {
	name := "utf-16"
	if strings.HasPrefix(textio.Wide(b), "utf-32") {
		name = "utf-32"
	}
	return noJSON("the text is %s, not UTF-8", strings.ToUpper(name)).withRemedy("convert the file: iconv -f " + name + " -t utf-8 FILE")
}

// NotUTF8 is the error of a text that is in another encoding; nil where it is not.
func NotUTF8(b []byte) error {
	if utf8.Valid(b) {
		return nil
	}
	return (Form{}).check(b, nil)
}

// hasZeros tells a text in UTF-16 or UTF-32: no JSON has zero bytes.
func hasZeros(b []byte) bool { return bytes.IndexByte(b[:min(len(b), 64)], 0) >= 0 }

// Broken says in words where b, which encoding/json refused with err, ends to be JSON; nil where err is of another kind.
func Broken(b []byte, err error) error {
	wrong, ok := errors.AsType[*json.SyntaxError](err)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || ok && strings.HasPrefix(wrong.Error(), "unexpected end") {
		return noJSON("the JSON ends unexpectedly")
	}
	if !ok {
		return nil
	}
	if whole, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(b, new(json.RawMessage))); ok {
		wrong = whole // a json.Decoder counts only the bytes of values
	}
	at := int(wrong.Offset) - 1
	if at < 0 || at >= len(b) || strings.Contains(wrong.Error(), "max depth") {
		return noJSON("invalid JSON at byte %d: it has too many nested levels", wrong.Offset)
	}
	if b[at] == 0 {
		return errWide(b)
	}
	r, _ := utf8.DecodeRune(b[at:]) // the error has one byte of it
	where := fmt.Sprintf("at byte %d", wrong.Offset)
	if n := textio.LineEnds(b[:at]); n > 0 {
		where = fmt.Sprintf("in line %d", 1+n)
	}
	said := noJSON("invalid JSON %s: unexpected character %q", where, r)
	if remedy := foreign(b, at); remedy != "" {
		return said.withRemedy(remedy)
	}
	before := bytes.TrimRight(b[:at], " \t\r\n")
	switch r {
	case '}', ']':
		if bytes.HasSuffix(before, []byte(",")) {
			return said.withRemedy("remove the comma before it")
		}
	case 'N', 'I':
		return said.withRemedy("omit the field, or use null: JSON has no NaN, Infinity or None")
	case 'T', 'F':
		return said.withRemedy("use true and false in lower case")
	case '{':
		if endsInCR(b[:at]) {
			return said.withRemedy(lineFeeds)
		}
	case '“', '”', '„', '‘', '’', '«', '»':
		return said.withRemedy(`use straight quotes: "`)
	case '\'':
		return said.withRemedy(`use double quotes: "`)
	}
	return said
}

// foreign says what to do about a text around JSON, which begins at a byte that JSON does not allow: a comment, or the fence of Markdown.
func foreign(b []byte, at int) string {
	switch rest := bytes.TrimLeft(b[at:], " \t\r\n"); {
	case bytes.HasPrefix(rest, []byte("```")):
		return "remove the lines with ```"
	case bytes.HasPrefix(rest, []byte("//")), bytes.HasPrefix(rest, []byte("/*")), bytes.HasPrefix(rest, []byte("#")):
		return "remove the comment: JSON has no comments"
	}
	return ""
}
