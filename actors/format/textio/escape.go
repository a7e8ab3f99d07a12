package textio

import "bytes"

// separatorsOfText are characters that JSON allows in a string as they are, and at which some programs end a line: Python's
// splitlines, JavaScript before 2019, editors.
var separatorsOfText = []struct{ char, escape []byte }{
	{[]byte("\u0085"), []byte(`\u0085`)},
	{[]byte("\u2028"), []byte(`\u2028`)},
	{[]byte("\u2029"), []byte(`\u2029`)},
}

// Escape makes a JSON value one line for every reader. The value stays the same: these characters occur in JSON only within strings.
func Escape(json []byte) []byte {
	for _, s := range separatorsOfText {
		if bytes.Contains(json, s.char) {
			json = bytes.ReplaceAll(json, s.char, s.escape)
		}
	}
	return json
}
