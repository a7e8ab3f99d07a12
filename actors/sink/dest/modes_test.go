package dest

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/sink"
	"github.com/open-autoglm/autoglm/actors/sink/sinkactor"
)

// TestNewFilesAreForTheNodesUser, and for its group where the operator says so.
func TestNewFilesAreForTheNodesUser(t *testing.T) {
	for group, others := range map[bool]fs.FileMode{false: 0o077, true: 0o027} {
		base := t.TempDir()
		p := Policy{AllowedDirs: []string{base}, GroupRead: group}
		for _, url := range []string{"file://" + base + "/new/deep", "sqlite://" + base + "/r.db"} {
			d := sink.Definition{Name: "s", URL: url}
			require.NoError(t, d.Validate())
			out, err := p.Open(t.Context(), &d, "1")
			require.NoError(t, err)
			require.NoError(t, out.Write(t.Context(), "s-1-1", []sinkactor.Item{{}}))
			t.Cleanup(func() { require.NoError(t, out.Close()) })
		}
		n := 0
		require.NoError(t, filepath.WalkDir(base, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || path == base {
				return err
			}
			st, err := os.Stat(path)
			require.NoError(t, err)
			require.Zero(t, st.Mode().Perm()&others, "%s: %v", path, st.Mode())
			if !group {
				require.Zero(t, st.Mode().Perm()&0o077)
			}
			n++
			return nil
		}))
		require.GreaterOrEqual(t, n, 4)
	}
}
