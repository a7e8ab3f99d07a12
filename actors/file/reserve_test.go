package file_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/file"
	"github.com/open-autoglm/autoglm/actors/file/blob"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// limit lets the default tenant keep so many bytes, as a quota does.
func (d *desk) limit(most int64) {
	var coming atomic.Int64 // admitted, and not counted yet
	d.Admits(func(_ context.Context, _ string, bytes int64) (func(bool), error) {
		switch {
		case bytes > most:
			return nil, fault.New(fault.TooLarge, "test", "", "more than %d", most)
		case d.counted()+coming.Load()+bytes > most:
			return nil, fault.New(fault.Overloaded, "test", "", "no room for %d more of %d", bytes, most)
		}
		coming.Add(bytes)
		return func(bool) { coming.Add(-bytes) }, nil
	})
}

// endless gives so many bytes, and then calls then for each read.
func endless(bytes int64, then func() error) io.Reader {
	return io.MultiReader(io.LimitReader(readerFunc(func(b []byte) (int, error) { return len(b), nil }), bytes), readerFunc(func([]byte) (int, error) { return 0, then() }))
}

// TestBytesAreReservedAsTheyCome: a file or part that is not whole takes room from its tenant's quota, however its end is, and none stays behind.
func TestBytesAreReservedAsTheyCome(t *testing.T) {
	const come = 20 * blob.ChunkBytes
	gone := errors.New("gone")
	for _, end := range []string{"its client is gone", "its node died", "cancelled"} {
		t.Run(end, func(t *testing.T) {
			d := newDesk(t)
			var held int64
			r := endless(come, func() error { held = d.counted(); return gone })
			in, err := d.Receive(t.Context(), "a")
			require.NoError(t, err)
			require.ErrorIs(t, in.Fill(t.Context(), r), gone)
			require.GreaterOrEqual(t, held, int64(come))
			require.Less(t, held, int64(come+come/4))
			u, err := d.OpenUpload(t.Context(), file.UploadOptions{PutOptions: batch, Bytes: 3 * come})
			require.NoError(t, err)
			if end != "its client is gone" {
				_, err = d.AddPart(t.Context(), u.ID, io.LimitReader(endless(come, nil), come))
				require.NoError(t, err)
			}
			before := d.counted()
			_, err = d.AddPart(t.Context(), u.ID, endless(come, func() error { held = d.counted(); return gone }))
			require.ErrorIs(t, err, gone)
			require.GreaterOrEqual(t, held-before, int64(come))
			require.Equal(t, before, d.counted(), "a part that failed is gone")
			switch end {
			case "its client is gone":
				in.Drop()
			case "its node died":
				d.moved()
				d.pass(2 * time.Hour)
				d.swept(in.ID())
				until(d, file.UploadKey(u.ID), file.FoldUpload, func(u file.Upload) bool { return u.Status == file.Expired })
			case "cancelled":
				in.Drop()
				_, err = d.CancelUpload(t.Context(), u.ID)
				require.NoError(t, err)
			}
			require.Zero(t, d.counted())
		})
	}
}

// TestAFullQuotaEndsAnUpload: before more is stored than the tenant may keep, and what fits to the byte is taken.
func TestAFullQuotaEndsAnUpload(t *testing.T) {
	const most = 10*blob.ChunkBytes + 7
	d := newDesk(t)
	d.limit(most)
	read := int64(0)
	_, err := d.Put(t.Context(), batch, readerFunc(func(b []byte) (int, error) { read += int64(len(b)); return len(b), nil }))
	require.Equal(t, fault.TooLarge, fault.KindOf(err), "%v", err)
	require.LessOrEqual(t, read, int64(most+blob.ChunkBytes))
	require.Zero(t, d.counted())

	u, err := d.OpenUpload(t.Context(), file.UploadOptions{PutOptions: batch, Bytes: most})
	require.NoError(t, err)
	part := func(bytes int) (string, error) {
		p, err := d.AddPart(t.Context(), u.ID, strings.NewReader(strings.Repeat("x", bytes)))
		return p.ID, err
	}
	first, err := part(9 * blob.ChunkBytes)
	require.NoError(t, err)
	_, err = part(blob.ChunkBytes + 8)
	require.Equal(t, fault.Overloaded, fault.KindOf(err), "%v", err)
	second, err := part(blob.ChunkBytes + 7)
	require.NoError(t, err)
	require.EqualValues(t, most, d.counted())
	_, err = part(1)
	require.Equal(t, fault.Overloaded, fault.KindOf(err), "%v", err)
	done, err := d.CompleteUpload(t.Context(), u.ID, []string{first, second}, "")
	require.NoError(t, err, "it is reserved already")
	require.EqualValues(t, most, d.counted())
	require.NoError(t, d.Delete(t.Context(), done.File.ID))

	in, err := d.Put(t.Context(), batch, strings.NewReader(strings.Repeat("x", most)))
	require.NoError(t, err)
	require.NoError(t, d.Delete(t.Context(), in.ID))
	for _, key := range []string{"a", "b"} { // an attempt under an idempotency key is not given up, and the next one goes on with its room
		for try := range 3 {
			_, err = d.once(key, "a", batch, io.MultiReader(strings.NewReader(strings.Repeat("x", most-1)), map[bool]io.Reader{true: strings.NewReader("x"), false: iotest.ErrReader(io.ErrUnexpectedEOF)}[try == 2]))
			require.Equal(t, try == 2, err == nil, "%v", err)
		}
		require.EqualValues(t, most, d.counted())
		for _, f := range d.all() {
			require.NoError(t, d.Delete(t.Context(), f.ID))
		}
	}
}

// TestPartsOfAnOlderNode are not reserved: the upload is let in when it is whole, as they do it.
func TestPartsOfAnOlderNode(t *testing.T) {
	for _, fits := range []bool{true, false} {
		t.Run(fmt.Sprint(fits), func(t *testing.T) {
			d := newDesk(t)
			older := true
			d.Reserves(func() bool { return !older })
			d.limit(map[bool]int64{true: 6, false: 5}[fits])
			u, err := d.OpenUpload(t.Context(), file.UploadOptions{PutOptions: batch, Bytes: 6})
			require.NoError(t, err)
			first, err := d.AddPart(t.Context(), u.ID, strings.NewReader("123"))
			require.NoError(t, err)
			require.Zero(t, d.counted())
			older = false
			second, err := d.AddPart(t.Context(), u.ID, strings.NewReader("456"))
			require.NoError(t, err)
			require.EqualValues(t, 3, d.counted())
			_, err = d.CompleteUpload(t.Context(), u.ID, []string{first.ID, second.ID}, "")
			require.Equal(t, fits, err == nil, "%v", err)
		})
	}
}
