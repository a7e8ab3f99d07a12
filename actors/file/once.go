package file

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"strconv"

	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// livesMax is how many files may be made under one idempotency key, one after the other was deleted.
const livesMax = 100

// onceID is the id of what is made under an idempotency key: always the same. life counts those that were deleted.
func onceID(ctx context.Context, prefix, key string, life int) string {
	sum := sha256.Sum256([]byte(prefix + "\x00" + strconv.Itoa(life) + "\x00" + key))
	return tenant.Own(ctx, prefix+hex.EncodeToString(sum[:16]))
}

// ReceiveOnce is Receive under an idempotency key: whoever sends the same bytes again gets the file that the first made, and other ones are a
// Conflict. The file's id is made of the key, and so are the names of its chunks: a chunk that is there already is not written again. So a client may come
// back in the middle, beside an attempt that has not ended, too. What it does not come back for stays until files.stale_after.
func (l *Library) ReceiveOnce(ctx context.Context, filename, key string) (*Incoming, error) {
	for life := range livesMax {
		id := onceID(ctx, "file-", key, life)
		r, err := l.load(ctx, id)
		if err != nil {
			return nil, err
		}
		if r.Status == Deleted {
			continue
		}
		in := l.incoming(id, filename)
		in.once, in.begun = true, true
		if r.Status == Processed {
			in.there = &r.Info
			return in, nil
		}
		v, err := l.router.Ask(ctx, Key(id), Begin{Info: in.info})
		if fault.KindOf(err) == fault.Conflict { // it has ended meanwhile
			if r, err = l.load(ctx, id); err == nil && r.Status == Processed {
				in.there = &r.Info
				return in, nil
			}
			continue
		}
		if is, ok := v.(Is); ok {
			in.info.CreatedAt, in.room.held = is.Info.CreatedAt, is.Reserved
			_, err = l.router.Ask(ctx, Key(id), Progress{}) // an attempt before it may have been given up almost
		}
		if err != nil {
			return nil, err
		}
		return in, nil
	}
	return nil, fault.New(fault.Conflict, "file.create", "", "%d files were created with this Idempotency-Key and deleted", livesMax).WithRemedy("use another key")
}

// PutInner stores a file that a batch keeps for itself, under a key that no client can send. Again, with the same bytes, it is the same file; other bytes, which a
// program of another version may have made, are in its way once: the error is retryable.
func (l *Library) PutInner(ctx context.Context, key string, r io.Reader) (Info, error) {
	in, err := l.ReceiveOnce(ctx, "inner", innerKey(key))
	if err != nil {
		return Info{}, err
	}
	err = in.Fill(ctx, r)
	var kept Info
	if err == nil {
		kept, err = in.Keep(ctx, PutOptions{Filename: "inner", Purpose: PurposeInner, own: true})
	}
	if fault.KindOf(err) == fault.Conflict {
		if err := l.DeleteInner(ctx, key); err != nil {
			return Info{}, err
		}
		return Info{}, fault.New(fault.Unavailable, "file.create", in.ID(), "another version of the file is being deleted")
	}
	return kept, err
}

// PutFirst stores a file under a key that no client can send. If an earlier call has completed the
// file, PutFirst returns that file and does not read r. DeleteInner deletes it.
func (l *Library) PutFirst(ctx context.Context, key string, o PutOptions, r io.Reader) (kept Info, err error) {
	in, err := l.ReceiveOnce(ctx, o.Filename, innerKey(key))
	if err != nil {
		return Info{}, err
	}
	if in.there != nil {
		return *in.there, nil
	}
	if err = in.Fill(ctx, r); err == nil {
		kept, err = in.Keep(ctx, o)
	}
	if fault.KindOf(err) != fault.Conflict {
		return kept, err
	}
	if kept, err = l.Get(ctx, in.ID()); fault.KindOf(err) != fault.NotFound { // A concurrent call has completed it.
		return kept, err
	}
	if err := l.DeleteInner(ctx, key); err != nil {
		return Info{}, err
	}
	return Info{}, fault.New(fault.Unavailable, "file.create", in.ID(), "a part of another version of the file is being deleted")
}

// innerKey is one that no header can have.
func innerKey(key string) string { return "\x00" + key }

// DeleteInner deletes what PutInner stored, or began to store, under a key. Again it is harmless.
func (l *Library) DeleteInner(ctx context.Context, key string) error {
	for life := range livesMax {
		id := onceID(ctx, "file-", innerKey(key), life)
		r, err := l.load(ctx, id)
		if err != nil || r.Status == None {
			return err
		}
		if r.Status == Deleted {
			continue
		}
		if _, err := l.router.Ask(ctx, Key(id), Delete{}); err != nil {
			return err
		}
	}
	return nil
}

// check reads what is sent for a file that is there.
func (in *Incoming) check(r io.Reader) error {
	if max := in.l.bytesMax.Load(); max > 0 {
		r = io.LimitReader(r, max+1)
	}
	n, err := io.Copy(io.MultiWriter(in.sha, in.md), r)
	if err == nil && n != in.there.Bytes {
		err = otherBody(in.info.ID)
	}
	return err
}

// same tells whether a file that was kept is the one that is sent.
func (in *Incoming) same(was, f *Info) error {
	life := func(i *Info) int64 {
		if i.ExpiresAt.IsZero() {
			return 0
		}
		return int64(i.ExpiresAt.Sub(i.CreatedAt))
	}
	if was.SHA256 != f.SHA256 || was.Purpose != f.Purpose || was.Filename != f.Filename || life(was) != life(f) {
		return otherBody(in.info.ID)
	}
	return nil
}

func otherBody(id string) error {
	return fault.New(fault.Conflict, "file.create", id, "another file was sent with this Idempotency-Key").WithRemedy("use a different Idempotency-Key for each file")
}

// OpenUploadOnce is OpenUpload under an idempotency key: the same upload again, whatever has become of it.
func (l *Library) OpenUploadOnce(ctx context.Context, o UploadOptions, key string) (UploadInfo, error) {
	u, err := l.openUpload(ctx, onceID(ctx, "upload_", key, 0), o)
	if err == nil && (u.Filename != Filename(o.Filename) || u.Purpose != o.Purpose || u.Bytes != o.Bytes || u.Mime != o.Mime || u.ExpiresAfter != o.ExpiresAfter) {
		err = otherBody(u.ID)
	}
	return u, err
}
