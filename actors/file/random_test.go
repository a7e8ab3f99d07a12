package file_test

import (
	"bytes"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/file/blob"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// TestRandom reads a file of some chunks here and there.
func TestRandom(t *testing.T) {
	d := newDesk(t)
	text := make([]byte, 3*blob.ChunkBytes+100)
	for i := range text {
		text[i] = byte(rand.N(256))
	}
	in, err := d.Put(t.Context(), batch, bytes.NewReader(text))
	require.NoError(t, err)
	r, _, err := d.OpenRandom(t.Context(), in.ID)
	require.NoError(t, err)
	defer r.Close()
	for _, at := range []int{0, blob.ChunkBytes - 5, 2*blob.ChunkBytes - 1, blob.ChunkBytes, len(text) - 10} {
		b := make([]byte, 10)
		n, err := r.ReadAt(b, int64(at))
		require.NoError(t, err)
		require.Equal(t, text[at:at+10], b[:n])
		_, err = r.Seek(int64(at), io.SeekStart)
		require.NoError(t, err)
		_, err = io.ReadFull(r, b)
		require.NoError(t, err)
		require.Equal(t, text[at:at+10], b)
	}
	n, err := r.ReadAt(make([]byte, 20), int64(len(text)-10))
	require.Equal(t, 10, n)
	require.ErrorIs(t, err, io.EOF)
	size, err := r.Seek(0, io.SeekEnd)
	require.NoError(t, err)
	require.EqualValues(t, len(text), size)
	require.NoError(t, r.Err())
	require.NoError(t, d.Delete(t.Context(), in.ID))
	_, err = r.Seek(0, io.SeekStart)
	require.NoError(t, err)
	_, err = r.Read(make([]byte, 1))
	require.Equal(t, fault.NotFound, fault.KindOf(err))
	require.Equal(t, err, r.Err(), "what a reader of a format may hide")
}
