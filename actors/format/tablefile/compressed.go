package tablefile

import (
	"bufio"
	"compress/bzip2"
	"compress/gzip"
	"errors"
	"io"
	"regexp"
	"strings"

	"github.com/klauspost/compress/zstd"

	"github.com/open-autoglm/autoglm/actors/format/textio"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// A compressed text may unpack to unpackedBase bytes plus unpackedRatio times its size. Real tables
// reach a ratio of 5 to 50.
const (
	unpackedBase  = 32 << 20
	unpackedRatio = 200
	zstdWindowMax = 32 << 20 // bytes; level 19 needs 8 MiB
)

// compression is a format of compressed text files.
type compression struct {
	magic  func(head []byte) bool
	unpack string // a command
	open   func(r io.Reader) (io.ReadCloser, error)
}

func hasMagic(magic string) func([]byte) bool {
	return func(head []byte) bool { return strings.HasPrefix(string(head), magic) }
}

var compressions = []compression{
	{hasMagic("\x1f\x8b"), "gunzip", func(r io.Reader) (io.ReadCloser, error) { return gzip.NewReader(r) }},
	{regexp.MustCompile(`^BZh[1-9]1AY&SY`).Match, "bunzip2", func(r io.Reader) (io.ReadCloser, error) {
		return io.NopCloser(bzip2.NewReader(r)), nil
	}},
	{hasMagic("\x28\xb5\x2f\xfd"), "zstd -d", func(r io.Reader) (io.ReadCloser, error) {
		d, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(zstdWindowMax))
		if err != nil {
			return nil, err
		}
		return d.IOReadCloser(), nil
	}},
}

// compressionOf returns the compression of a file with this start, or nil.
func compressionOf(head []byte) *compression {
	for i := range compressions {
		if compressions[i].magic(head) {
			return &compressions[i]
		}
	}
	return nil
}

// openText returns the bytes of a text from its start, unpacked. Close leaves the file open.
func (s *Source) openText() (io.ReadCloser, error) {
	size, err := s.file.Seek(0, io.SeekEnd)
	if err == nil {
		_, err = s.file.Seek(0, io.SeekStart)
	}
	if err != nil || s.compression == nil {
		return io.NopCloser(s.file), err
	}
	u := &unpacker{compression: s.compression, left: unpackedBase + unpackedRatio*size}
	if u.ReadCloser, err = u.open(s.file); err != nil {
		return nil, u.damaged(err)
	}
	u.in = bufio.NewReader(u.ReadCloser)
	head, err := u.in.Peek(512)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, errors.Join(u.damaged(err), u.Close())
	}
	inner := textio.PackedAs(head).Name
	if len(head) == 512 && strings.HasPrefix(string(head[257:]), "ustar") {
		inner = "a tar archive"
	}
	if inner != "" {
		err := fault.New(fault.Invalid, "sheet.open", "", "the content of the compressed file is not a text, but %s", inner).
			WithRemedy("unpack it first: %s", u.unpack)
		return nil, errors.Join(err, u.Close())
	}
	return u, nil
}

// unpacker reads a compressed text up to its limit.
type unpacker struct {
	io.ReadCloser
	*compression
	in   *bufio.Reader
	left int64 // bytes
}

// Read implements io.Reader.
func (u *unpacker) Read(p []byte) (int, error) {
	n, err := u.in.Read(p)
	if u.left -= int64(n); u.left < 0 {
		return 0, fault.New(fault.TooLarge, "sheet.read", "", "the file unpacks to more than %d times its size, which is the limit",
			unpackedRatio).WithRemedy("unpack it first: %s", u.unpack)
	}
	if err != nil && !errors.Is(err, io.EOF) {
		err = u.damaged(err)
	}
	return n, err
}

func (u *unpacker) damaged(err error) error {
	if _, ok := errors.AsType[*fault.Error](err); ok {
		return err
	}
	// The cause is not wrapped, because readers take io.ErrUnexpectedEOF for the end of the text.
	return fault.New(fault.Invalid, "sheet.read", "", "the compressed file cannot be unpacked: %s", err.Error()).
		WithRemedy("copy it again if it is incomplete, or unpack it first: %s", u.unpack)
}
