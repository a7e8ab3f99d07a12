package parquetfile

import (
	"encoding/binary"
	"math"
)

// decoder returns the values of a page one at a time, in the plain encoding and without a length.
// A value is valid until the next call. ok is false if the page has no more values or is damaged.
type decoder interface {
	next() (v []byte, ok bool)
}

// newDecoder returns nil if the encoding is unknown or impossible for the leaf. A fault in data
// shows when a value is asked for, because a page of nulls may have no data at all.
func newDecoder(encoding int64, leaf *node, data []byte, dict *dictionary) decoder {
	in := input{rest: data}
	isBytes := leaf.physical >= typeByteArray
	switch {
	case encoding == encodingPlain && leaf.physical == typeBoolean:
		return &booleans{runs{packed: data, width: 1, left: 8 * uint64(len(data))}}
	case encoding == encodingPlain:
		return &plain{in, leaf.width}
	case encoding == encodingRLE && leaf.physical == typeBoolean:
		return &booleans{runs{input: input{rest: in.sized()}, width: 1}}
	case encoding == encodingPlainDictionary || encoding == encodingRLEDictionary:
		width := uint(in.unsigned(1))
		if width > 32 {
			in.fail()
		}
		return &indexed{indexes: runs{input: in, width: width}, dict: dict}
	case encoding == encodingDelta && (leaf.physical == typeInt32 || leaf.physical == typeInt64):
		return &deltaIntegers{deltas: newDeltas(in), width: leaf.width}
	case encoding == encodingDeltaLength && isBytes:
		return newDeltaLengths(in, leaf.width)
	case encoding == encodingDeltaBytes && isBytes:
		prefixes := newDeltas(in)
		return &deltaBytes{prefixes: prefixes, suffixes: newDeltaLengths(prefixes.end(), 0), width: leaf.width}
	case encoding == encodingStreamSplit && leaf.width > 0:
		return &streamSplit{data: data, width: leaf.width}
	}
	return nil
}

// unpack returns width bits of b from a bit offset on, the lowest bit first.
func unpack(b []byte, offset uint64, width uint) (v uint64, ok bool) {
	if offset+uint64(width) > 8*uint64(len(b)) {
		return 0, false
	}
	b, shift := b[offset/8:], uint(offset%8)
	v = littleEndian(b[:min(8, len(b))]) >> shift
	if shift+width > 64 {
		v |= uint64(b[8]) << (64 - shift)
	}
	return v & (1<<width - 1), true
}

// runs decodes the hybrid of run-length encoding and bit packing, which levels and the indexes of
// dictionaries use.
type runs struct {
	input
	width    uint   // bits of a number
	left     uint64 // numbers in the current run
	repeated uint64 // the number of the current run, if packed is nil
	packed   []byte
	offset   uint64 // bits of packed that have been read
	reversed bool   // packed has the highest bit first, as in the deprecated BIT_PACKED
}

func (r *runs) number() (n uint64, ok bool) {
	for r.left == 0 {
		head := r.uvarint()
		if r.failed || head > math.MaxUint32 {
			return 0, false
		}
		r.left, r.packed, r.offset, r.repeated = head>>1, nil, 0, 0
		if head&1 == 0 {
			r.repeated = r.unsigned(int(r.width+7) / 8)
			continue
		}
		if r.width > 0 { // Some writers omit the padding of the last run.
			r.packed = r.take(int(min(r.left*uint64(r.width), uint64(len(r.rest)))))
		}
		r.left *= 8
	}
	r.left--
	if r.packed == nil {
		return r.repeated, !r.failed
	}
	r.offset += uint64(r.width)
	if !r.reversed {
		return unpack(r.packed, r.offset-uint64(r.width), r.width)
	}
	for bit := r.offset - uint64(r.width); bit < r.offset; bit++ {
		n = n<<1 | uint64(r.packed[bit/8]>>(7-bit%8)&1)
	}
	return n, true
}

type plain struct {
	input
	width int
}

func (p *plain) next() (v []byte, ok bool) {
	if p.width == 0 {
		v = p.sized()
	} else {
		v = p.take(p.width)
	}
	return v, !p.failed
}

type booleans struct{ runs }

var booleanBytes = []byte{0, 1}

func (b *booleans) next() ([]byte, bool) {
	n, ok := b.number()
	return booleanBytes[n&1:][:1], ok
}

// dictionary has the values of a dictionary page, in the plain encoding.
type dictionary struct {
	data   []byte
	count  uint64
	width  int
	starts []byte // for byte arrays: the offset of each value in data, in 4 bytes
}

type indexed struct {
	indexes runs
	dict    *dictionary
	last    uint64 // the index of the previous value
}

func (x *indexed) next() ([]byte, bool) {
	i, ok := x.indexes.number()
	if !ok || i >= x.dict.count {
		return nil, false
	}
	if x.last = i; x.dict.width > 0 {
		return x.dict.data[int(i)*x.dict.width:][:x.dict.width], true
	}
	in := input{rest: x.dict.data[binary.LittleEndian.Uint32(x.dict.starts[4*i:]):]}
	return in.sized(), true
}

// deltas decodes DELTA_BINARY_PACKED: blocks with a minimum delta, whose miniblocks are bit-packed.
type deltas struct {
	input
	miniblocks   int    // in a block
	perMiniblock uint64 // numbers
	left         uint64 // numbers in the page
	started      bool   // the first number, which is in the header, has been returned
	last, least  int64  // the previous number; the minimum delta of the block
	widths       []byte // of the miniblocks of the block that have not begun
	packed       []byte
	width        uint
	used         uint64 // numbers of the current miniblock
}

func newDeltas(in input) deltas {
	perBlock, miniblocks := in.uvarint(), in.uvarint()
	d := deltas{left: in.uvarint(), last: in.varint()}
	if d.input = in; miniblocks == 0 || perBlock > math.MaxInt32 || miniblocks > perBlock || perBlock%(8*miniblocks) != 0 {
		d.fail()
		return d
	}
	d.miniblocks, d.perMiniblock = int(miniblocks), perBlock/miniblocks
	d.used = d.perMiniblock
	return d
}

func (d *deltas) nextMiniblock() {
	if len(d.widths) == 0 {
		d.least, d.widths = d.varint(), d.take(d.miniblocks)
	}
	if d.failed || d.widths[0] > 64 {
		d.fail()
		return
	}
	d.width, d.widths, d.used = uint(d.widths[0]), d.widths[1:], 0
	d.packed = d.take(int(min(d.perMiniblock/8*uint64(d.width), uint64(len(d.rest)))))
}

func (d *deltas) number() (n int64, ok bool) {
	if d.left == 0 || d.failed {
		return 0, false
	}
	if d.left--; !d.started {
		d.started = true
		return d.last, true
	}
	if d.used == d.perMiniblock {
		d.nextMiniblock()
	}
	delta, ok := unpack(d.packed, d.used*uint64(d.width), d.width)
	d.used++
	d.last += d.least + int64(delta)
	return d.last, ok && !d.failed
}

// end returns what follows the numbers of a decoder that has not started.
func (d *deltas) end() input {
	ahead := *d
	for left := max(d.left, 1) - 1; left > 0 && !ahead.failed; left -= min(left, d.perMiniblock) {
		ahead.nextMiniblock()
	}
	return ahead.input
}

type deltaIntegers struct {
	deltas
	width  int
	buffer [8]byte
}

func (d *deltaIntegers) next() ([]byte, bool) {
	n, ok := d.number()
	binary.LittleEndian.PutUint64(d.buffer[:], uint64(n))
	return d.buffer[:d.width], ok
}

// deltaLengths decodes DELTA_LENGTH_BYTE_ARRAY: all lengths, and then all bytes.
type deltaLengths struct {
	lengths deltas
	data    input
	width   int // that each value must have; 0: any
}

func newDeltaLengths(in input, width int) *deltaLengths {
	lengths := newDeltas(in)
	return &deltaLengths{lengths, lengths.end(), width}
}

func (d *deltaLengths) next() ([]byte, bool) {
	n, ok := d.lengths.number()
	v := d.data.take(int(int32(n)))
	return v, ok && !d.data.failed && (d.width == 0 || len(v) == d.width)
}

// deltaBytes decodes DELTA_BYTE_ARRAY: each value is a prefix of the previous one and a suffix.
type deltaBytes struct {
	prefixes deltas
	suffixes *deltaLengths
	width    int
	last     []byte // is never longer than the page
}

func (d *deltaBytes) next() ([]byte, bool) {
	prefix, hasPrefix := d.prefixes.number()
	suffix, hasSuffix := d.suffixes.next()
	if !hasPrefix || !hasSuffix || uint64(uint32(prefix)) > uint64(len(d.last)) {
		return nil, false
	}
	d.last = append(d.last[:uint32(prefix)], suffix...)
	return d.last, d.width == 0 || len(d.last) == d.width
}

// streamSplit decodes BYTE_STREAM_SPLIT: the first bytes of all values, then the second bytes.
type streamSplit struct {
	data      []byte
	width, at int
	buffer    []byte
}

func (s *streamSplit) next() ([]byte, bool) {
	count := len(s.data) / s.width
	if s.at >= count || len(s.data)%s.width != 0 {
		return nil, false
	}
	s.buffer = s.buffer[:0]
	for i := s.at; i < len(s.data); i += count {
		s.buffer = append(s.buffer, s.data[i])
	}
	s.at++
	return s.buffer, true
}
