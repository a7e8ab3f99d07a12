package config

import (
	"strconv"

	"github.com/open-autoglm/autoglm/actors/format/parse"
)

// Size is a number of bytes, written as "512MiB", "64KiB", "1GB" or a plain number: see parse.Size.
type Size uint64

// String writes the largest binary unit that divides s.
func (s Size) String() string {
	for i, unit := range []string{"TiB", "GiB", "MiB", "KiB"} {
		if bytes := uint64(1) << (40 - 10*i); s > 0 && uint64(s)%bytes == 0 {
			return strconv.FormatUint(uint64(s)/bytes, 10) + unit
		}
	}
	return strconv.FormatUint(uint64(s), 10)
}

// MarshalText writes String.
func (s Size) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText reads a number with a unit or without one.
func (s *Size) UnmarshalText(b []byte) error {
	n, err := parse.Size(string(b))
	if err != nil {
		return err
	}
	*s = Size(n)
	return nil
}

// Secret is text that is never printed.
type Secret string

// String hides the text; Reveal gives it.
func (s Secret) String() string {
	if s == "" {
		return ""
	}
	return "(set)"
}

// Reveal returns the text itself.
func (s Secret) Reveal() string { return string(s) }
