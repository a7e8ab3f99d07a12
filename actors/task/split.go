package task

import (
	"errors"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/open-autoglm/autoglm/actors/format/textio"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Split says how a text becomes parts.
type Split struct {
	By      string `json:"by" enum:"lines,bytes,rows" doc:"Unit for splitting. rows are those of CSV, TSV, JSON Lines or a JSON list. For CSV and TSV, each part starts with the header."`
	Size    int    `json:"size" doc:"Number of lines, bytes or rows in each part." minimum:"1"`
	Overlap int    `json:"overlap,omitempty" doc:"Number of units from the previous part to repeat." minimum:"0"`
}

func (s *Split) validate(field string) error {
	bad := func(sub, format string, args ...any) error {
		return fault.New(fault.Invalid, "task.validate", field+sub, format, args...)
	}
	switch {
	case s.By != "lines" && s.By != "bytes" && s.By != "rows":
		return bad(".by", "is %q: use lines, bytes or rows", s.By)
	case s.Size < 1:
		return bad(".size", "is %d: use 1 or more", s.Size)
	case s.By == "bytes" && s.Size > PromptMax/2:
		return bad(".size", "is %d: use at most %d bytes", s.Size, PromptMax/2)
	case s.Overlap < 0 || s.Overlap >= s.Size:
		return bad(".overlap", "is %d: use 0 to less than size", s.Overlap)
	}
	return nil
}

// Of returns the parts of text, the same ones each time. Lines end with LF in them.
func (s *Split) Of(text string) ([]string, error) { return s.upTo(text, PartsMax) }

// upTo is Of with a limit for the number of parts.
func (s *Split) upTo(text string, limit int) ([]string, error) {
	switch s.By {
	case "bytes":
		return s.bytes(text, limit)
	case "rows":
		head, rows, err := rowsOf(text)
		if err != nil {
			return nil, fault.New(fault.Invalid, "task.split", "map.split", "%w", err).WithRemedy("check that data_url returns the correct table")
		}
		return s.join(head, rows, limit)
	}
	parts, err := s.join("", textio.SplitLines(text), limit)
	return slices.DeleteFunc(parts, func(p string) bool { return strings.TrimSpace(p) == "" }), err // of blank lines there is nothing to ask
}

// rowsOf reads the rows of a table as they are written.
func rowsOf(text string) (head string, rows []string, err error) {
	t, err := textio.NewReader(strings.NewReader(text))
	if err != nil {
		return "", nil, err
	}
	for {
		if _, err = t.Next(); errors.Is(err, io.EOF) {
			return t.Header(), rows, nil
		}
		if err != nil {
			return "", nil, err
		}
		rows = append(rows, t.Text())
	}
}

// join makes parts of lines or rows.
func (s *Split) join(head string, units []string, limit int) (parts []string, err error) {
	size := 0
	for from := 0; from < len(units); from += s.Size - s.Overlap {
		to := min(from+s.Size, len(units))
		if parts = append(parts, head+strings.Join(units[from:to], "")); len(parts) > limit {
			return nil, tooManyParts(limit)
		}
		if size += len(parts[len(parts)-1]); size > partsBytesMax {
			return nil, errPartsTooLarge
		}
		if to == len(units) {
			break
		}
	}
	return parts, nil
}

// bytes cuts between runes: a part may have up to three bytes less than Size, an overlap up to three more.
func (s *Split) bytes(text string, limit int) ([]string, error) {
	var parts []string
	for from := 0; ; {
		to := runeStart(text, min(from+s.Size, len(text)))
		if to <= from && from < len(text) { // one rune is longer than Size
			_, n := utf8.DecodeRuneInString(text[from:])
			to = from + n
		}
		if to > from {
			parts = append(parts, text[from:to])
		}
		switch next := runeStart(text, to-s.Overlap); {
		case len(parts) > limit:
			return nil, tooManyParts(limit)
		case to >= len(text):
			return parts, nil
		case next > from:
			from = next
		default: // the overlap is all of it
			from = to
		}
	}
}

// runeStart is where the rune at i begins.
func runeStart(text string, i int) int {
	for i > 0 && i < len(text) && !utf8.RuneStart(text[i]) {
		i--
	}
	return max(i, 0)
}

func tooManyParts(limit int) error {
	return fault.New(fault.TooLarge, "task.split", "map.split", "creates more than %d parts", limit).
		WithRemedy("increase split.size, or split the data into several tasks")
}

// partsBytesMax bounds all parts of lines or rows together. They repeat the header and the overlap.
const partsBytesMax = 512 << 20

var errPartsTooLarge = fault.New(fault.TooLarge, "task.split", "map.split", "creates parts of more than %d bytes in total", partsBytesMax).
	WithRemedy("reduce split.overlap, or split the data into several tasks")
