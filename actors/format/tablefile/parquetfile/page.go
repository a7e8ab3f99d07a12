package parquetfile

import (
	"hash/crc32"
	"math"
	"slices"
)

// Sizes of the reads of a pageReader, in bytes.
const (
	readAheadMax   = 64 << 10 // for one column
	readAheadTotal = 16 << 20 // for all columns
	headerGuess    = 256      // of a page header; more is read if the header is longer
)

// pageReader reads the pages of one chunk in order.
type pageReader struct {
	chunk
	file *file
	leaf *node
	at   int64 // the offset of the next page
	left int64 // values in the pages from there on

	window   []byte // a part of the file, so that small pages need few reads
	windowAt int64
}

// page is the header of a page.
type page struct {
	header      record
	details     record // the header for its type
	kind        int64
	start, body int64 // the offsets of the header and of the data
	stored      int   // bytes in the file
	size        int   // bytes after decompression
	values      int64
}

func newPageReader(f *file, c chunk, leaf *node) pageReader {
	return pageReader{chunk: c, file: f, leaf: leaf, at: c.start, left: c.values}
}

func (r *pageReader) damaged(what string) error {
	return damaged("the column %.100q has %s", r.leaf.path(), what)
}

// peek returns n bytes from an offset on, or fewer at the end of the chunk.
func (r *pageReader) peek(at int64, n int) ([]byte, error) {
	n = int(min(int64(n), r.end-at))
	if at < r.windowAt || at+int64(n) > r.windowAt+int64(len(r.window)) {
		size := int(min(int64(max(n, r.readAhead())), r.end-at))
		if cap(r.window) < size {
			r.window = make([]byte, size)
		}
		r.window, r.windowAt = r.window[:size], at
		if err := r.file.read(r.window, at); err != nil {
			r.window = nil
			return nil, err
		}
	}
	return r.window[at-r.windowAt:][:n], nil
}

func (r *pageReader) readAhead() int {
	return min(readAheadMax, readAheadTotal/len(r.file.schema.leaves))
}

// next reads the next page header. Callers use it while left is above 0.
func (r *pageReader) next() (p page, err error) {
	p.start = r.at
	for size := headerGuess; ; size *= 4 {
		b, err := r.peek(r.at, size)
		if err != nil {
			return p, err
		}
		in := input{rest: b}
		if header := in.value(kindStruct, 0); !in.failed {
			header.raw = slices.Clone(header.raw) // Reading the data of the page reuses the window.
			p.header, p.body = header.record(), r.at+int64(len(header.raw))
			if size > r.readAhead() { // A window for a long header is not kept.
				r.window = nil
			}
			break
		}
		if len(b) < size || size >= pageHeaderMax {
			return p, r.damaged("a page header that cannot be decoded")
		}
	}
	stored, size := p.header.get(pageCompressedBytes).int(), p.header.get(pageBytes).int()
	switch p.kind = p.header.get(pageType).int(); p.kind {
	case dataPageV1:
		p.details = p.header.get(pageV1).record()
	case dataPageV2:
		p.details = p.header.get(pageV2).record()
	case dictionaryPage:
		p.details = p.header.get(pageDictionary).record()
	}
	p.values = p.details.get(headerValues).int()
	if p.kind != dictionaryPage {
		r.left -= p.values
	}
	if stored < 0 || stored > r.end-p.body || size < 0 || max(stored, size, p.values) > math.MaxInt32 || p.values < 0 || r.left < 0 ||
		!p.header.get(pageType).present() {
		return p, r.damaged("a page with an impossible size")
	}
	p.stored, p.size, r.at = int(stored), int(size), p.body+stored
	return p, nil
}

// load returns the decompressed data of a page, in buffer if that is large enough. The first
// levelBytes bytes are stored without compression.
func (r *pageReader) load(p *page, levelBytes int, buffer []byte, memory *pageMemory) (data []byte, err error) {
	if limit := min(pageMax, memory.limit); int64(max(p.size, p.stored)) > limit {
		return nil, tooLarge(smallerPages, "the column %.100q has a page of %d MiB; the limit is %d MiB",
			r.leaf.path(), max(p.size, p.stored)>>20, limit>>20)
	}
	codec := r.metadata.get(columnCodec).int()
	// Older versions of Arrow marked compressed pages as uncompressed. The sizes show that.
	compressed := codec != codecNone && (p.kind != dataPageV2 || p.details.get(v2Compressed).kind != kindFalse || p.size != p.stored)
	if levelBytes > min(p.size, p.stored) || !compressed && p.size != p.stored {
		return nil, r.damaged("a page with an impossible size")
	}
	if data, err = memory.resize(buffer, p.size); err != nil {
		return nil, err
	}
	stored := data
	if compressed {
		if memory.compressed, err = memory.resize(memory.compressed, p.stored); err != nil {
			return nil, err
		}
		stored = memory.compressed
	}
	if err := r.fill(stored, p.body); err != nil {
		return nil, err
	}
	if sum := p.header.get(pageChecksum); sum.present() && uint32(sum.int()) != crc32.ChecksumIEEE(stored) {
		return nil, r.damaged("a page with a wrong checksum")
	}
	if compressed && !decompress(codec, data[copy(data, stored[:levelBytes]):], stored[levelBytes:]) {
		return nil, r.damaged("a page that cannot be decompressed")
	}
	return data, nil
}

func (r *pageReader) fill(b []byte, at int64) error {
	if len(b) > r.readAhead() {
		return r.file.read(b, at)
	}
	window, err := r.peek(at, len(b))
	copy(b, window)
	return err
}

const smallerPages = "write it with smaller row groups, or " + fewerColumns

// pageMemory counts the buffers of the columns of one row group.
type pageMemory struct {
	used, limit int64
	compressed  []byte // is shared, because one page is decompressed at a time
}

// resize returns a buffer of n bytes that takes the place of b.
func (m *pageMemory) resize(b []byte, n int) ([]byte, error) {
	if n <= cap(b) {
		return b[:n], nil
	}
	if m.used += int64(n - cap(b)); m.used > m.limit {
		return nil, tooLarge(smallerPages, "the pages of all columns need more than %d MiB at once, which is the limit", m.limit>>20)
	}
	return make([]byte, n), nil
}
