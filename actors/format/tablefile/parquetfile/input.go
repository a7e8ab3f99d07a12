package parquetfile

import "encoding/binary"

// input reads from a slice. A read beyond the end sets failed and returns zeros, so that a caller
// can check once after several reads.
type input struct {
	rest   []byte
	failed bool
}

func (in *input) fail() { in.rest, in.failed = nil, true }

// take returns the next n bytes, or nil.
func (in *input) take(n int) []byte {
	if n < 0 || n > len(in.rest) {
		in.fail()
		return nil
	}
	b := in.rest[:n:n]
	in.rest = in.rest[n:]
	return b
}

// unsigned reads a little-endian number of up to 8 bytes.
func (in *input) unsigned(bytes int) uint64 { return littleEndian(in.take(bytes)) }

// sized reads a length of 4 bytes and that many bytes.
func (in *input) sized() []byte {
	n := in.take(4)
	if n == nil {
		return nil
	}
	return in.take(int(binary.LittleEndian.Uint32(n)))
}

func (in *input) uvarint() uint64 {
	v, n := binary.Uvarint(in.rest)
	if n <= 0 {
		in.fail()
		return 0
	}
	in.rest = in.rest[n:]
	return v
}

// varint reads a number in zigzag form.
func (in *input) varint() int64 {
	v := in.uvarint()
	return int64(v>>1) ^ -int64(v&1)
}

// littleEndian returns the unsigned number in up to 8 bytes.
func littleEndian(b []byte) (v uint64) {
	switch len(b) {
	case 8:
		return binary.LittleEndian.Uint64(b)
	case 4:
		return uint64(binary.LittleEndian.Uint32(b))
	}
	for i, c := range b {
		v |= uint64(c) << (8 * i)
	}
	return v
}

// signed returns the two's complement number in 1 to 8 little-endian bytes.
func signed(b []byte) int64 {
	unused := 64 - 8*len(b)
	return int64(littleEndian(b)<<unused) >> unused
}
