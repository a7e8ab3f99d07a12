package tablerun

import (
	"context"
	"crypto/sha256"
	"io"
	"os"
	"path/filepath"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// uploadSecond stores the second table of a match on the server, which reads it in its own format.
func (j *Job) uploadSecond(ctx context.Context) error {
	if j.Table.Match == nil || j.Table.Match.FileID != "" {
		return nil
	}
	if j.MatchPath == "" {
		return fault.New(fault.Invalid, "table.ask", "--match", "is missing").WithRemedy("name the second table: --match other.csv")
	}
	file, err := os.Open(j.MatchPath)
	if err != nil {
		return fault.New(fault.Invalid, "table.ask", "--match", "cannot be read: %w", err)
	}
	defer file.Close()
	hash := sha256.New()
	size, err := io.Copy(hash, file)
	if err != nil {
		return err
	}
	j.Table.Match.FileID, err = j.uploadOnce(ctx, filepath.Base(j.MatchPath), file, size, hash.Sum(nil))
	return err
}
