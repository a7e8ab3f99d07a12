package resource

import (
	"bytes"
	"encoding/json"
	"regexp"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

var nameForm = regexp.MustCompile(`^[a-z0-9][a-z0-9_-]{0,62}$`)

// IsName reports whether name is a valid name for a resource.
func IsName(name string) bool { return nameForm.MatchString(name) }

// InvalidName returns the error of the operation op for a name that IsName rejects.
func InvalidName(op, name string) error {
	return fault.New(fault.Invalid, op, "name", "is %.80q: use 1 to 63 of a-z, 0-9, - and _; start with a letter or digit", name)
}

// SameJSON reports whether two definitions have the same JSON, and so the same form in a journal.
func SameJSON[D any](a, b *D) bool {
	x, errA := json.Marshal(a)
	y, errB := json.Marshal(b)
	return errA == nil && errB == nil && bytes.Equal(x, y)
}
