package persistence

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/cespare/xxhash/v2"
	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/table"
	"github.com/dgraph-io/ristretto/v2/z"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// oneTable makes a closed store whose only table has transaction 7.
func oneTable(t *testing.T, key []byte) (o Options, s *tableSumsWriter) {
	o = Options{Dir: t.TempDir(), MemTableBytes: memTableMin, BlockCache: 1 << 20, EncryptionKey: key, Logger: quietLog()}
	s = &tableSumsWriter{dir: o.Dir, options: badgerOptions(filepath.Join(o.Dir, storeName), o)}
	db, err := badger.OpenManaged(s.options)
	require.NoError(t, err)
	tx := db.NewTransactionAt(0, true)
	for i := range 2000 {
		require.NoError(t, tx.Set(fmt.Append(nil, "key", i), fmt.Append(nil, "value", i)))
	}
	require.NoError(t, tx.CommitAt(7, nil))
	require.NoError(t, db.Close())
	return o, s
}

func TestTableSums(t *testing.T) {
	for name, key := range map[string][]byte{"plain": nil, "encrypted": bytes.Repeat([]byte{1}, 32)} {
		t.Run(name, func(t *testing.T) {
			o, s := oneTable(t, key)
			c, err := openCiphers(s.options.Dir, key)
			require.NoError(t, err)
			defer c.close()
			path := table.NewFilename(1, s.options.Dir)
			b, err := os.ReadFile(path)
			require.NoError(t, err)

			require.NoError(t, s.update(nil))
			require.Empty(t, readTableSums(o.Dir), "the table is new")
			require.NoError(t, os.WriteFile(filepath.Join(o.Dir, tableSumsName), []byte(`{"9":1}`), 0o600))
			require.NoError(t, s.update(nil))
			sums := readTableSums(o.Dir)
			require.Equal(t, tableSums{1: xxhash.Sum64(b)}, sums)
			for _, known := range []tableSums{nil, sums, {1: 5}} {
				newest, err := verifyTables(s.options.Dir, o, c, known)
				require.NoError(t, err)
				require.EqualValues(t, 7, newest)
			}

			b[len(b)/3] ^= 0xff
			require.NoError(t, os.WriteFile(path, b, 0o600))
			_, err = verifyTables(s.options.Dir, o, c, sums)
			require.Equal(t, fault.Corrupt, kind(err))
			_, err = verifyTables(s.options.Dir, o, c, tableSums{1: xxhash.Sum64(b)})
			require.NoError(t, err, "the blocks of a known file are not decoded")

			require.NoError(t, os.WriteFile(filepath.Join(o.Dir, tableSumsName), []byte(`{"1":`), 0o600))
			require.NoError(t, s.update(nil))
			require.Empty(t, readTableSums(o.Dir), "a damaged table gets no sum")
		})
	}
}

// Badger truncates a table before it deletes the file.
func TestTableIsDeletedWhileItIsRead(t *testing.T) {
	_, s := oneTable(t, nil)
	path := table.NewFilename(1, s.options.Dir)
	f, err := z.OpenMmapFile(path, os.O_RDONLY, 0)
	require.NoError(t, err)
	require.NoError(t, os.Truncate(path, 0))
	require.Error(t, guard(path, func() error { xxhash.Sum64(f.Data); return nil }))
	require.NoError(t, f.Close(-1))
}
