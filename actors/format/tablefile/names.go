package tablefile

import (
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// Index finds columns by name. An exact match counts first. Otherwise case and white space are
// ignored, so that "Unit price" finds a header with a line break or a non-breaking space.
type Index struct {
	exact, loose map[string]int
	size         int // columns that were added
}

// Extend adds the columns that follow those of the last call. The zero Index has no columns.
func (x *Index) Extend(columns []string) {
	if x.exact == nil {
		x.exact, x.loose = make(map[string]int, len(columns)), make(map[string]int, len(columns))
	}
	for ; x.size < len(columns); x.size++ {
		name := columns[x.size]
		if _, ok := x.exact[name]; !ok {
			x.exact[name] = x.size
		}
		key := looseName(name)
		if _, ok := x.loose[key]; !ok {
			x.loose[key] = x.size
		}
	}
}

// Find returns the position of a column, or -1.
func (x *Index) Find(name string) int {
	if at, ok := x.exact[name]; ok {
		return at
	}
	if at, ok := x.loose[looseName(name)]; ok {
		return at
	}
	return -1
}

// Find is Index.Find for a single name.
func Find(columns []string, name string) int {
	if at := slices.Index(columns, name); at >= 0 {
		return at
	}
	key := looseName(name)
	return slices.IndexFunc(columns, func(c string) bool { return looseName(c) == key })
}

// looseName returns a name in lower case, without white space and invisible characters.
func looseName(name string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) {
			return -1
		}
		return unicode.ToLower(unicode.ToUpper(r))
	}, name)
}

// nameColumns returns distinct names for the columns of a table, and notes duplicates. header has
// the cells of the header row, and is nil for a table without one. The result has at least width
// names. A column without a name is "column_N", where N is its position from 1. The second
// "Comment" is "Comment_2". A reader that finds a wider row may call it again with a larger width:
// the earlier names stay the same. The time is linear in the number of columns.
func (s *Source) nameColumns(header []string, width int) ([]string, error) {
	width = max(width, len(header))
	if err := checkColumns(width); err != nil {
		return nil, err
	}
	s.Header = header
	taken := make(map[string]bool, width) // by looseName
	for _, name := range header {
		taken[looseName(name)] = true
	}
	suffixes := map[string]int{} // the last suffix that was tried, by looseName
	unused := func(base string) string {
		name, key := base, looseName(base)
		for taken[looseName(name)] {
			suffixes[key] = max(suffixes[key], 1) + 1
			name = base + "_" + strconv.Itoa(suffixes[key])
		}
		taken[looseName(name)] = true
		return name
	}
	names, seen := make([]string, width), make(map[string]bool, len(header))
	for i := range names {
		if i >= len(header) || looseName(header[i]) == "" {
			names[i] = unused("column_" + strconv.Itoa(i+1))
			continue
		}
		names[i] = header[i]
		trimmed := strings.TrimSpace(header[i])
		if seen[header[i]] {
			names[i] = unused(trimmed)
			s.Note("the name %.100q occurs more than once: column %d is called %.110q", trimmed, i+1, names[i])
		}
		seen[header[i]] = true
	}
	return names, nil
}
