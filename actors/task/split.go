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
func (s *Split) Of(text string) ([]string, error) { return textsOfParts(s.upTo(text, PartsMax)) }

// dataPart is a part of the data. It shares its memory with the other parts, which may overlap.
type dataPart struct {
	head  string
	units []string
}

func (p dataPart) text() string { return p.head + strings.Join(p.units, "") }

func (p dataPart) blank() bool {
	return !slices.ContainsFunc(p.units, func(unit string) bool { return strings.TrimSpace(unit) != "" })
}

func textsOfParts(parts []dataPart, err error) (texts []string, _ error) {
	for _, p := range parts {
		texts = append(texts, p.text())
	}
	return texts, err
}

// upTo splits text into at most limit parts.
func (s *Split) upTo(text string, limit int) ([]dataPart, error) {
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
	return slices.DeleteFunc(parts, dataPart.blank), err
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
func (s *Split) join(head string, units []string, limit int) (parts []dataPart, err error) {
	total := 0
	for from := 0; from < len(units); from += s.Size - s.Overlap {
		to := min(from+s.Size, len(units))
		if parts = append(parts, dataPart{head, units[from:to]}); len(parts) > limit {
			return nil, tooManyParts(limit)
		}
		if total += to - from; total > unitsMax {
			return nil, errTooManyUnits
		}
		if to == len(units) {
			break
		}
	}
	return parts, nil
}

// bytes cuts between runes: a part may have up to three bytes less than Size, an overlap up to three more.
func (s *Split) bytes(text string, limit int) ([]dataPart, error) {
	var parts []dataPart
	for from := 0; ; {
		to := runeStart(text, min(from+s.Size, len(text)))
		if to <= from && from < len(text) { // one rune is longer than Size
			_, n := utf8.DecodeRuneInString(text[from:])
			to = from + n
		}
		if to > from {
			parts = append(parts, dataPart{units: []string{text[from:to]}})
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

// unitsMax bounds the lines or rows of all parts together, including those that overlap.
const unitsMax = 1 << 28

var errTooManyUnits = fault.New(fault.TooLarge, "task.split", "map.split", "creates parts with more than %d lines in total", unitsMax).
	WithRemedy("reduce split.overlap, or split the data into several tasks")
