package task

import (
	"encoding/csv"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// How data was split, as journaled with the answer to each part. A map goes on as it began: otherwise rows would be asked twice or never.
const (
	wayMixed  = -1 // in two ways, by nodes of two versions
	wayFirst  = 0  // as programs without actors/format/textio do it, or alike
	wayTables = 1  // by actors/format/textio, where that makes other parts
)

var errMixed = fault.New(fault.Conflict, "task.step", "map", "nodes of different versions split the data differently").
	WithRemedy("submit the task with a new id after all nodes are upgraded")

// wayOf is how the data was split for parts that are answered.
func wayOf(answers []Answer) int {
	way := wayFirst
	for i := range answers {
		w := wayFirst
		if p := answers[i].Part; p != nil {
			w = p.Way
		}
		if i > 0 && w != way {
			return wayMixed
		}
		way = w
	}
	return way
}

// parts returns the parts of the data for the question at, and how they were made.
func (s *Split) parts(text string, at Part) (parts []string, way int, err error) {
	begun := at.Index > 0
	if at.Way == wayMixed {
		return nil, 0, errMixed
	}
	parts, err = s.Of(text)
	if way = wayTables; !begun || at.Way == wayFirst {
		before, errBefore := s.before(text)
		if err == nil && errBefore == nil && alike(parts, before) {
			way = wayFirst
		} else if begun {
			parts, way, err = before, wayFirst, errBefore
		}
	}
	switch {
	case err != nil:
		return nil, way, err
	case begun && len(parts) != at.Of:
		return nil, way, fault.New(fault.Conflict, "task.step", "map", "the data now has %d parts instead of %d", len(parts), at.Of).
			WithRemedy("submit the task with a new id")
	case at.Index >= len(parts):
		return nil, way, errNoData
	}
	return parts, way, nil
}

// alike tells whether parts differ in nothing but CR.
func alike(a, b []string) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range a {
		if a[i] != b[i] && strings.ReplaceAll(a[i], "\r", "") != strings.ReplaceAll(b[i], "\r", "") {
			return false
		}
	}
	return true
}

// before splits as wayFirst.
func (s *Split) before(text string) ([]string, error) {
	switch s.By {
	case "bytes":
		return textsOfParts(s.bytes(text, PartsMax))
	case "rows":
		ends, err := rowEnds(text)
		if err != nil || len(ends) == 0 {
			return nil, err
		}
		rows := make([]string, 0, len(ends)-1)
		for i, end := range ends[1:] {
			rows = append(rows, text[ends[i]:end])
		}
		head := text[:ends[0]]
		if !strings.HasSuffix(head, "\n") {
			head += "\n"
		}
		return textsOfParts(s.join(head, rows, PartsMax))
	}
	return textsOfParts(s.join("", slices.Collect(strings.Lines(text)), PartsMax))
}

// rowEnds finds where the rows of CSV or TSV end: a quoted field may have newlines in it.
func rowEnds(text string) (ends []int, err error) {
	r := csv.NewReader(strings.NewReader(text))
	r.LazyQuotes, r.FieldsPerRecord, r.ReuseRecord = true, -1, true
	if line, _, _ := strings.Cut(text, "\n"); strings.Contains(line, "\t") && !strings.Contains(line, ",") {
		r.Comma = '\t'
	}
	for {
		_, err := r.Read()
		if errors.Is(err, io.EOF) {
			return ends, nil
		}
		if err != nil {
			return nil, fault.New(fault.Invalid, "task.split", "map.split", "finds no rows in the data: %w", err)
		}
		ends = append(ends, int(r.InputOffset()))
	}
}
