package parquetfile

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"io"
	"os"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Sizes in bytes that bound the memory of a Writer.
const (
	pageBytesMax   = 1 << 20  // of a page before compression; its last row may go beyond
	pageBytesTotal = 16 << 20 // of the open pages of all columns
	spoolBytesMax  = 32 << 20 // of finished pages in memory; more go to a temporary file
)

// pageEntriesMax ends a page of nulls, which take almost no bytes.
const pageEntriesMax = 1 << 20

// chunkWriter encodes the entries of one leaf in one row group, as plain pages or as pages of
// indexes into a dictionary that the caller writes.
type chunkWriter struct {
	leaf      *node
	codec     int64
	spool     *spool
	pageBytes int

	reps, defs levelWriter // of the open page
	values     []byte
	entries    int
	booleans   int
	indexed    bool // values has indexes of 4 bytes

	extents      []extent // of the finished pages in the spool
	total, nulls int64    // entries
	size, stored int64    // bytes before and after compression
}

// levelWriter encodes levels as runs. No level needs more than one byte.
type levelWriter struct {
	out          []byte
	level, count int
}

func (w *levelWriter) add(level int) {
	if level != w.level {
		w.endRun()
	}
	w.level, w.count = level, w.count+1
}

func (w *levelWriter) endRun() {
	if w.count > 0 {
		w.out, w.count = append(binary.AppendUvarint(w.out, uint64(w.count)<<1), byte(w.level)), 0
	}
}

// moveTo appends the levels to a page, unless the leaf has no such levels.
func (w *levelWriter) moveTo(page []byte, levelMax int) []byte {
	if w.endRun(); levelMax > 0 {
		page = append(binary.LittleEndian.AppendUint32(page, uint32(len(w.out))), w.out...)
	}
	w.out = w.out[:0]
	return page
}

// add adds an entry. v is used only if def is the definition level of the leaf.
func (w *chunkWriter) add(rep, def int, v []byte) error {
	if rep == 0 && (len(w.values)+len(w.reps.out)+len(w.defs.out) >= w.pageBytes || w.entries >= pageEntriesMax) {
		if err := w.endPage(); err != nil {
			return err
		}
	}
	w.reps.add(rep)
	w.defs.add(def)
	switch w.entries++; {
	case def != w.leaf.def:
		w.nulls++
	case w.indexed:
		w.values = append(w.values, v...)
	case w.leaf.physical == typeBoolean:
		if w.booleans%8 == 0 {
			w.values = append(w.values, 0)
		}
		w.values[len(w.values)-1] |= v[0] << (w.booleans % 8)
		w.booleans++
	case w.leaf.physical == typeByteArray:
		w.values = append(binary.LittleEndian.AppendUint32(w.values, uint32(len(v))), v...)
	default:
		w.values = append(w.values, v...)
	}
	return nil
}

// setIndexed says whether the next values are indexes. A page has only one kind of values.
func (w *chunkWriter) setIndexed(indexed bool) (err error) {
	if indexed != w.indexed && w.entries > 0 {
		err = w.endPage()
	}
	w.indexed = indexed
	return err
}

func (w *chunkWriter) endPage() (err error) {
	s := w.spool
	s.page = w.defs.moveTo(w.reps.moveTo(s.page[:0], w.leaf.rep), w.leaf.def)
	encoding := encodingPlain
	if w.indexed { // The indexes are one bit-packed run, in groups of 8 numbers of 32 bits.
		const bits, groupSize = 32, 32
		w.values = append(w.values, make([]byte, -len(w.values)&(groupSize-1))...)
		encoding, s.page = encodingRLEDictionary, binary.AppendUvarint(append(s.page, bits), uint64(len(w.values)/groupSize)<<1|1)
	}
	s.page = append(s.page, w.values...)
	if s.compressed, err = compress(w.codec, s.compressed, s.page); err != nil {
		return err
	}
	details := record{
		{headerValues, i32(w.entries)}, {headerEncoding, i32(encoding)},
		{v1DefinitionEncoding, i32(encodingRLE)}, {v1RepetitionEncoding, i32(encodingRLE)},
	}
	header := record{
		{pageType, i32(dataPageV1)}, {pageBytes, i32(len(s.page))},
		{pageCompressedBytes, i32(len(s.compressed))}, {pageV1, details.encode()},
	}.encode().raw
	at, err := s.add(header, s.compressed)
	w.extents = append(w.extents, at)
	w.total, w.size, w.stored = w.total+int64(w.entries), w.size+int64(len(header)+len(s.page)), w.stored+at.size
	if w.values, w.entries, w.booleans = w.values[:0], 0, 0; cap(w.values) > 2*w.pageBytes {
		w.values = nil // One long value must not keep its memory in each column.
	}
	return err
}

// finish writes the chunk and returns its ColumnMetaData. The writer is then empty again.
func (w *chunkWriter) finish(out *output) (record, error) {
	if w.entries > 0 || len(w.extents) == 0 {
		if err := w.endPage(); err != nil {
			return nil, err
		}
	}
	metadata := record{
		{columnType, i32(w.leaf.physical)}, {columnEncodings, listOf(i32(encodingPlain), i32(encodingRLE))},
		{columnPath, pathOf(w.leaf)}, {columnCodec, i32(w.codec)}, {columnValues, i64(w.total)},
		{columnBytes, i64(w.size)}, {columnCompressedBytes, i64(w.stored)}, {columnDataOffset, i64(out.offset)},
		{columnStatistics, record{{statisticsNulls, i64(w.nulls)}}.encode()},
	}
	for _, at := range w.extents {
		if err := out.copyFrom(w.spool.read, at); err != nil {
			return nil, err
		}
	}
	w.reset()
	return metadata, nil
}

func (w *chunkWriter) reset() {
	*w = chunkWriter{leaf: w.leaf, codec: w.codec, spool: w.spool, pageBytes: w.pageBytes, values: w.values}
}

// chunkOf returns the ColumnChunk for a ColumnMetaData.
func chunkOf(metadata record) value {
	return record{{chunkOffset, i64(0)}, {chunkMetadata, metadata.encode()}}.encode()
}

func pathOf(leaf *node) value {
	var path list
	for _, name := range leaf.names() {
		path.push(text(name))
	}
	return path.encode()
}

// extent is a range of bytes.
type extent struct{ offset, size int64 }

// spool holds the pages of the new columns until their row group is complete. The row groups of
// the source decide how long that takes, so the pages may not fit into memory.
type spool struct {
	dir       string
	memoryMax int
	file      *os.File     // has no name, so it is gone when the process is killed
	key       cipher.Block // of the file, because a node may have to keep answers encrypted on disk
	spilled   int64        // bytes in the file
	recent    []byte       // the bytes after those

	page, compressed []byte // buffers that the chunk writers share
}

func (s *spool) add(header, data []byte) (at extent, err error) {
	at = extent{s.spilled + int64(len(s.recent)), int64(len(header) + len(data))}
	if s.recent = append(append(s.recent, header...), data...); len(s.recent) <= s.memoryMax {
		return at, nil
	}
	if s.file == nil {
		if s.file, err = os.CreateTemp(s.dir, "autoglm-parquet-*"); err == nil {
			err = os.Remove(s.file.Name())
		}
	}
	if err == nil && s.spilled == 0 { // Each row group overwrites the file, so it needs its own key.
		key := make([]byte, 32)
		_, _ = rand.Read(key) // It never fails.
		s.key, err = aes.NewCipher(key)
	}
	if err == nil {
		s.crypt(s.recent, s.spilled)
		_, err = s.file.WriteAt(s.recent, s.spilled)
	}
	if err != nil {
		return at, fault.New(fault.NoSpace, opWrite, "", "cannot write a temporary file: %w", err).WithRemedy("free space in its folder")
	}
	s.spilled, s.recent = s.spilled+int64(len(s.recent)), s.recent[:0]
	return at, nil
}

// read fills b with a part of one extent.
func (s *spool) read(b []byte, offset int64) error {
	if offset >= s.spilled {
		copy(b, s.recent[offset-s.spilled:])
		return nil
	}
	_, err := s.file.ReadAt(b, offset)
	s.crypt(b, offset)
	return err
}

// crypt encrypts or decrypts the bytes at an offset of the file, in place.
func (s *spool) crypt(b []byte, offset int64) {
	var counter, skipped [aes.BlockSize]byte
	binary.BigEndian.PutUint64(counter[8:], uint64(offset/aes.BlockSize))
	stream := cipher.NewCTR(s.key, counter[:])
	stream.XORKeyStream(skipped[:], skipped[:offset%aes.BlockSize])
	stream.XORKeyStream(b, b)
}

func (s *spool) reset() { s.spilled, s.recent = 0, s.recent[:0] }

func (s *spool) close() error {
	if s.file == nil {
		return nil
	}
	return s.file.Close()
}

// output counts the bytes that are written to a file.
type output struct {
	w      io.Writer
	offset int64
	buffer []byte
}

const copyBytes = 256 << 10

func (o *output) write(b []byte) error {
	n, err := o.w.Write(b)
	o.offset += int64(n)
	return err
}

func (o *output) copyFrom(read func(b []byte, offset int64) error, at extent) error {
	if o.buffer == nil {
		o.buffer = make([]byte, copyBytes)
	}
	for end := at.offset + at.size; at.offset < end; at.offset += copyBytes {
		b := o.buffer[:min(copyBytes, end-at.offset)]
		if err := read(b, at.offset); err != nil {
			return err
		}
		if err := o.write(b); err != nil {
			return err
		}
	}
	return nil
}
