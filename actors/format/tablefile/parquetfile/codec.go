package parquetfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"sync"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// Both are safe for concurrent use, and start no goroutines for DecodeAll and EncodeAll.
var (
	zstdDecoder = sync.OnceValues(func() (*zstd.Decoder, error) { return zstd.NewReader(nil, zstd.WithDecodeAllCapLimit(true)) })
	zstdEncoder = sync.OnceValues(func() (*zstd.Encoder, error) {
		return zstd.NewWriter(nil, zstd.WithWindowSize(pageBytesMax), zstd.WithLowerEncoderMem(true))
	})
)

const lz4FrameMagic = "\x04\x22\x4d\x18"

// compress compresses src, into the memory of buffer if that is large enough.
func compress(codec int64, buffer, src []byte) ([]byte, error) {
	stream := func(open func(w io.Writer) io.WriteCloser) ([]byte, error) {
		out := bytes.NewBuffer(buffer[:0])
		w := open(out)
		_, err := w.Write(src)
		err = errors.Join(err, w.Close())
		return out.Bytes(), err
	}
	switch codec {
	case codecSnappy:
		return snappy.Encode(buffer[:cap(buffer)], src), nil
	case codecGzip:
		return stream(func(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) })
	case codecBrotli:
		return stream(func(w io.Writer) io.WriteCloser { return brotli.NewWriterLevel(w, 1) })
	case codecZstd:
		encoder, err := zstdEncoder()
		if err != nil {
			return nil, err
		}
		return encoder.EncodeAll(src, buffer[:0]), nil
	case codecLZ4, codecLZ4Raw:
		block := make([]byte, lz4.CompressBlockBound(len(src)))
		n, err := lz4.CompressBlock(src, block, nil)
		if buffer = buffer[:0]; codec == codecLZ4 {
			buffer = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(buffer, uint32(len(src))), uint32(n))
		}
		return append(buffer, block[:n]...), err
	}
	return append(buffer[:0], src...), nil
}

// decompress reports whether src decompresses to exactly len(dst) bytes. It never makes more.
func decompress(codec int64, dst, src []byte) bool {
	if len(dst) == 0 {
		return true
	}
	switch codec {
	case codecSnappy:
		if n, err := snappy.DecodedLen(src); err != nil || n != len(dst) {
			return false
		}
		_, err := snappy.Decode(dst, src)
		return err == nil
	case codecGzip:
		r, err := gzip.NewReader(bytes.NewReader(src))
		return err == nil && readExactly(dst, r)
	case codecBrotli:
		return readExactly(dst, brotli.NewReader(bytes.NewReader(src)))
	case codecZstd:
		decoder, err := zstdDecoder()
		if err != nil {
			return false
		}
		out, err := decoder.DecodeAll(src, dst[:0:len(dst)])
		return err == nil && len(out) == len(dst) && (&out[0] == &dst[0] || copy(dst, out) > 0)
	case codecLZ4: // Writers have used three framings under this number.
		return lz4Hadoop(dst, src) || lz4Block(dst, src) ||
			bytes.HasPrefix(src, []byte(lz4FrameMagic)) && readExactly(dst, lz4.NewReader(bytes.NewReader(src)))
	case codecLZ4Raw:
		return lz4Block(dst, src)
	}
	return false
}

// readExactly also reads the end of the stream, where its checksum is verified.
func readExactly(dst []byte, r io.Reader) bool {
	if _, err := io.ReadFull(r, dst); err != nil {
		return false
	}
	_, err := io.ReadFull(r, make([]byte, 1))
	return errors.Is(err, io.EOF)
}

func lz4Block(dst, src []byte) bool {
	n, err := lz4.UncompressBlock(src, dst)
	return err == nil && n == len(dst)
}

// lz4Hadoop decodes frames that have their decompressed size, and then blocks with their sizes.
func lz4Hadoop(dst, src []byte) bool {
	in := input{rest: src}
	size := func() int {
		if b := in.take(4); b != nil {
			return int(binary.BigEndian.Uint32(b))
		}
		return -1
	}
	for len(in.rest) > 0 {
		frame := size()
		if frame < 0 || frame > len(dst) {
			return false
		}
		for frame > 0 {
			n, err := lz4.UncompressBlock(in.take(size()), dst[:frame])
			if err != nil || n <= 0 {
				return false
			}
			dst, frame = dst[n:], frame-n
		}
	}
	return len(dst) == 0
}
