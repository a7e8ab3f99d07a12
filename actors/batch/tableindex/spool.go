package tableindex

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"os"
	"strings"
	"sync"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	pageSize    = 8 << 10
	pagesKept   = 512 // by one reader
	bufferBytes = 256 << 10
)

// spool is a temporary file of records that only grows. It is encrypted with AES-CTR and a random
// key. No byte is written twice, so no part of the key stream is used twice. It is safe for many
// goroutines.
type spool struct {
	file  *os.File
	block cipher.Block

	mu      sync.Mutex
	written int64
	buffer  []byte // plain text that follows the written bytes
	err     error  // of the first write that failed
}

func newSpool(dir string) (*spool, error) {
	key := make([]byte, 32)
	_, _ = rand.Read(key) // It never fails.
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	file, err := os.CreateTemp(dir, "index-*")
	if err != nil {
		return nil, diskError(err)
	}
	return &spool{file: file, block: block}, nil
}

func diskError(err error) error {
	return fault.New(fault.Unavailable, "table.index", "", "the index of the table cannot be stored: %w", err).
		WithRemedy("free space in the data directory")
}

// append adds a record and returns its offset.
func (s *spool) append(record []byte) (int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	offset := s.written + int64(len(s.buffer))
	s.buffer = append(binary.LittleEndian.AppendUint32(s.buffer, uint32(len(record))), record...)
	if len(s.buffer) >= bufferBytes {
		s.flush()
	}
	return offset, s.err
}

// flush writes the buffer. The caller holds mu.
func (s *spool) flush() {
	if s.err == nil && len(s.buffer) > 0 {
		s.crypt(s.buffer, s.written)
		if _, err := s.file.WriteAt(s.buffer, s.written); err != nil {
			s.err = diskError(err)
		}
	}
	s.written, s.buffer = s.written+int64(len(s.buffer)), nil
}

// crypt encrypts or decrypts the bytes at an offset of the file.
func (s *spool) crypt(b []byte, offset int64) {
	var counter, skipped [aes.BlockSize]byte
	binary.BigEndian.PutUint64(counter[8:], uint64(offset/aes.BlockSize))
	stream := cipher.NewCTR(s.block, counter[:])
	stream.XORKeyStream(skipped[:], skipped[:offset%aes.BlockSize])
	stream.XORKeyStream(b, b)
}

func (s *spool) close() {
	_ = s.file.Close() // Nothing in it is needed any more.
	_ = os.Remove(s.file.Name())
}

// spoolReader reads the records that its spool had when the reader was made. After an error it
// returns empty records.
type spoolReader struct {
	spool *spool
	size  int64
	err   error
	pages [pagesKept]struct {
		start int64
		data  []byte
	}
}

func (s *spool) reader() *spoolReader {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.flush()
	return &spoolReader{spool: s, size: s.written, err: s.err}
}

// record returns the record at an offset.
func (r *spoolReader) record(offset uint32) string {
	var length [4]byte
	at := int64(offset)
	for n := 0; n < len(length) && r.err == nil; {
		n += copy(length[n:], r.from(at+int64(n)))
	}
	size := int(binary.LittleEndian.Uint32(length[:]))
	var record strings.Builder
	record.Grow(int(min(int64(size), r.size)))
	for record.Len() < size && r.err == nil {
		b := r.from(at + int64(len(length)+record.Len()))
		record.Write(b[:min(len(b), size-record.Len())])
	}
	if r.err != nil {
		return ""
	}
	return record.String()
}

// from returns the bytes from an offset to the end of its page.
func (r *spoolReader) from(offset int64) []byte {
	if offset >= r.size {
		r.err = fault.New(fault.Corrupt, "table.index", "", "the index of the table is damaged")
		return nil
	}
	start, page := offset-offset%pageSize, &r.pages[offset/pageSize%pagesKept]
	if page.data == nil || page.start != start {
		if page.data == nil {
			page.data = make([]byte, pageSize)
		}
		page.start, page.data = start, page.data[:min(pageSize, r.size-start)]
		if _, err := r.spool.file.ReadAt(page.data, start); err != nil {
			r.err = diskError(err)
			return nil
		}
		r.spool.crypt(page.data, start)
	}
	return page.data[offset-start:]
}
