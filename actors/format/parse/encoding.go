package parse

import (
	"bytes"
	"cmp"
	"errors"
	"strings"

	"github.com/open-autoglm/autoglm/actors/format/textio"
)

// fromTable makes tasks of a table, also as Excel saves it: with a byte order mark, and in some countries with semicolons.
const fromTable = "a table with a column named prompt: " +
	`python3 -c 'import csv,json,sys; f=open(sys.argv[1],encoding="utf-8-sig",newline=""); d=";" if ";" in f.readline() else ","; f.seek(0); [print(json.dumps(r)) for r in csv.DictReader(f,delimiter=d)]' FILE`

// Unpacked says how tasks are made of a file that is no text. file is its name, and what stands after it in a command.
func Unpacked(p textio.Packed, file string) (remedy string) {
	switch {
	case p.Unpack != "":
		return "unpack it first: " + p.Unpack + " " + file
	case p.Sheet:
		return "save it as \"CSV UTF-8\" in Excel, and convert that, " + fromTable
	}
	return "convert it to text with one JSON object per line"
}

// Text returns a text in UTF-8 without its byte order marks, also one that was saved in UTF-16, as PowerShell does. What is no text stays as it is.
func Text(b []byte) []byte {
	if text, err := textio.Decode(b, ""); err == nil {
		return text
	}
	return b
}

// errNotUTF8 names what the text seems to be instead.
func errNotUTF8(b []byte) *NoJSON {
	if p := textio.PackedAs(b); p.Name != "" {
		return noJSON("this is not text, but %s", p.Name).withRemedy(Unpacked(p, "FILE"))
	}
	if bytes.ContainsFunc(b, func(r rune) bool { return r < ' ' && !strings.ContainsRune("\t\r\n\f\v", r) }) {
		return noJSON("this is not text")
	}
	_, err := textio.Decode(b, "")
	if !errors.Is(err, textio.ErrCharset) {
		return noJSON("the text is UTF-8 except for some bytes").withRemedy("save it as UTF-8 again, or remove these bytes: iconv -c -f utf-8 -t utf-8 FILE")
	}
	return noJSON("the text is not UTF-8").withRemedy("convert the file from its character set, like windows-1252 in Western Europe or gb18030 in China: " + Convert(err, "FILE"))
}

// Convert is a command that writes a text as UTF-8, which textio.Decode refused with err. file is its name, and what stands after it in a command.
func Convert(err error, file string) string {
	return "iconv -f " + cmp.Or(textio.Suggested(err), "CHARSET") + " -t utf-8 " + file
}
