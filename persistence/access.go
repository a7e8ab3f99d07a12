package persistence

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// Access records whether clients needed an API key for the data of a directory. The node decides
// what follows from it. This package only stores it, and copies it into backups and restores.
type Access string

// The values of Access.
const (
	AccessUnknown Access = ""     // the data is new, or from a version that recorded nothing
	AccessOpen    Access = "open" // no key was ever required
	AccessKeys    Access = "keys" // keys were required at some time
)

const accessName = "access" // the file in the data directory

// ReadAccess returns what is recorded in a data directory. A damaged record counts as AccessKeys.
func ReadAccess(dataDirectory string) (Access, error) {
	path := filepath.Join(dataDirectory, accessName)
	b, err := os.ReadFile(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return AccessUnknown, nil
	case err != nil:
		return AccessUnknown, dirFault(path, err)
	case Access(strings.TrimSpace(string(b))) == AccessOpen:
		return AccessOpen, nil
	}
	return AccessKeys, nil
}

// WriteAccess replaces the record of a data directory. AccessUnknown writes nothing.
func WriteAccess(dataDirectory string, a Access) error {
	if a == AccessUnknown {
		return nil
	}
	path := filepath.Join(dataDirectory, accessName)
	if err := ReplaceFile(path, []byte(a+"\n")); err != nil {
		return dirFault(path, err)
	}
	return nil
}
