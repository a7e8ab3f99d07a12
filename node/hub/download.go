package hub

import (
	"context"
	"crypto/sha1" //nolint:gosec // Git's checksum is the only one that Hugging Face has for small files
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// partSuffix marks a file that is incomplete or not verified. Only such files are written to: a
// file without it may be a link into the cache of another program.
const partSuffix = ".part"

// transfer is a file that has to be downloaded.
type transfer struct {
	file
	target string
	have   int64 // bytes from an earlier download
}

// findMissing returns the files that are neither in dir nor could be linked from the shared cache.
func (p *pull) findMissing(ctx context.Context, files []file, dir string) ([]transfer, error) {
	var missing []transfer
	for _, f := range files {
		t := transfer{file: f, target: filepath.Join(dir, f.path)}
		if err := os.MkdirAll(filepath.Dir(t.target), 0o755); err != nil {
			return nil, err
		}
		if hasSize(t.target, f.size) && p.isIntact(ctx, t.target, f) {
			continue
		}
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if err := os.RemoveAll(t.target); err != nil {
			return nil, err
		}
		if cached := sharedCacheOf(p.ref).find(p.listing.commit, f); cached != "" && p.isIntact(ctx, cached, f) &&
			(os.Link(cached, t.target) == nil || os.Symlink(cached, t.target) == nil) {
			_ = os.Remove(t.target + partSuffix) // usually there is none
			continue
		}
		if stat, err := os.Stat(t.target + partSuffix); err == nil && stat.Size() <= f.size && f.checksum != "" {
			t.have = stat.Size()
		}
		missing = append(missing, t)
	}
	return missing, ctx.Err()
}

func (p *pull) isIntact(ctx context.Context, path string, f file) bool {
	in, err := os.Open(path)
	if err != nil {
		return false
	}
	defer in.Close()
	sum := newChecksum(f)
	return p.hashFile(ctx, sum, in, f.size) == nil && matches(sum, f)
}

// hashFile adds the next size bytes of a file to sum.
func (p *pull) hashFile(ctx context.Context, sum hash.Hash, in io.Reader, size int64) error {
	var done int64
	_, err := io.CopyN(sum, readerFunc(func(b []byte) (int, error) {
		if ctx.Err() != nil {
			return 0, ctx.Err()
		}
		n, err := in.Read(b)
		done += int64(n)
		p.report(Verifying, done, size)
		return n, err
	}), size)
	return err
}

func missingBytes(transfers []transfer) (n int64) {
	for _, t := range transfers {
		n += t.size - t.have
	}
	return n
}

func (p *pull) downloadAll(ctx context.Context, transfers []transfer) error {
	total := missingBytes(transfers)
	var done int64
	for _, t := range transfers {
		if p.listing.url == nil { // the listing is that of the shared cache
			return failure(fault.Corrupt, p.ref, "%s in the Hugging Face cache is damaged or cannot be linked", t.path).
				WithRemedy("run the command again with access to the hub")
		}
		if err := p.download(ctx, t, func(n int64) { p.report(Downloading, done+n, total) }); err != nil {
			return err
		}
		done += t.size - t.have
	}
	return nil
}

// download completes and verifies one file. It calls progress with the number of new bytes.
func (p *pull) download(ctx context.Context, t transfer, progress func(int64)) error {
	out, err := os.OpenFile(t.target+partSuffix, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	defer out.Close()
	sum := newChecksum(t.file)
	if err := errors.Join(out.Truncate(t.have), p.hashFile(ctx, sum, out, t.have)); err != nil {
		return err
	}
	offset, furthest := t.have, t.have
	receive := func(status int, header http.Header, body io.Reader) error {
		if status == http.StatusOK { // the server ignores ranges, or none was asked for
			if err := out.Truncate(0); err != nil {
				return err
			}
			offset, sum = 0, newChecksum(t.file)
		} else if !strings.HasPrefix(header.Get("Content-Range"), fmt.Sprintf("bytes %d-", offset)) {
			return p.client.malformed()
		}
		_, err := io.CopyN(writerFunc(func(b []byte) (int, error) {
			n, err := p.options.write(out, b)
			sum.Write(b[:n])
			offset += int64(n)
			furthest = max(furthest, offset)
			progress(furthest - t.have)
			return n, err
		}), body, t.size-offset)
		if errors.Is(err, io.EOF) {
			return p.client.unreachable(io.ErrUnexpectedEOF)
		}
		return err
	}
	err = p.client.retry(ctx, func() (progressed bool, err error) {
		before := furthest
		if offset < t.size {
			err = p.client.get(ctx, p.listing.url(t.file), offset, receive)
		}
		return furthest > before, err
	})
	if err != nil {
		return err
	}
	if !matches(sum, t.file) {
		if err := os.Remove(out.Name()); err != nil {
			return err
		}
		return failure(fault.Corrupt, p.ref, "%s has the checksum %x instead of %s, and was deleted", t.path, sum.Sum(nil), t.checksum).
			WithRemedy("run the command again; if that fails too, check the proxy or use another mirror")
	}
	if err := out.Sync(); err != nil {
		return err
	}
	return os.Rename(out.Name(), t.target)
}

func newChecksum(f file) hash.Hash {
	if len(f.checksum) != hex.EncodedLen(sha1.Size) {
		return sha256.New()
	}
	sum := sha1.New() //nolint:gosec // see the import
	fmt.Fprintf(sum, "blob %d\x00", f.size)
	return sum
}

func matches(sum hash.Hash, f file) bool {
	return f.checksum == "" || hex.EncodeToString(sum.Sum(nil)) == f.checksum
}

func hasSize(path string, size int64) bool {
	stat, err := os.Stat(path)
	return err == nil && stat.Mode().IsRegular() && stat.Size() == size
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }
