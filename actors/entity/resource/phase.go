package resource

import (
	"fmt"
	"slices"
)

// Phase is the stage of a resource in its lifecycle.
type Phase uint8

// The phases.
const (
	None    Phase = iota // The resource was never created.
	Running              // A driver works for the resource.
	Paused               // The resource keeps its position, but does no work.
	Deleted              // The name can be used again.
	numPhases
)

var phaseNames = [numPhases]string{"none", "running", "paused", "deleted"}

// Exists reports whether the resource was created and not deleted.
func (p Phase) Exists() bool { return p == Running || p == Paused }

// String returns the lower-case name used in the journal.
func (p Phase) String() string {
	if p >= numPhases {
		return fmt.Sprintf("phase(%d)", uint8(p))
	}
	return phaseNames[p]
}

// MarshalText makes a Phase a string in JSON.
func (p Phase) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

// UnmarshalText accepts the names of String.
func (p *Phase) UnmarshalText(b []byte) error {
	i := slices.Index(phaseNames[:], string(b))
	if i < 0 {
		return fmt.Errorf("unknown phase %q", b)
	}
	*p = Phase(i)
	return nil
}
