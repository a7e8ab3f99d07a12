package tablefile

import (
	"fmt"
	"slices"
	"strings"
)

// Limits of the notes of a Source.
const (
	notesMax        = 30
	similarNotesMax = 3   // notes with the same format string
	noteBytesMax    = 500 // of one note
)

// Note adds a sentence for the user to s.Notes: a guess, or something that a format cannot hold.
// Readers and writers may call it for each cell. Only the first notes with the same format string
// are kept, and the last of them says that there are more.
func (s *Source) Note(format string, args ...any) {
	kept := s.noted[format]
	if len(kept) > similarNotesMax || len(s.Notes) >= notesMax {
		return
	}
	note := fmt.Sprintf(format, args...)
	if len(note) > noteBytesMax {
		note = strings.ToValidUTF8(note[:noteBytesMax], "") + "…"
	}
	if slices.Contains(kept, note) {
		return
	}
	if s.noted == nil {
		s.noted = map[string][]string{}
	}
	s.noted[format] = append(kept, note)
	if len(kept) == similarNotesMax {
		note += " (further notes of this kind are omitted)"
	}
	s.Notes = append(s.Notes, note)
}
