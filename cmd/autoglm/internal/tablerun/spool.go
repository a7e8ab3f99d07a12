package tablerun

import (
	"bufio"
	"io"
	"math"
	"os"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

const spoolBuffer = 64 << 10

// spool is a temporary file that is written and then read.
type spool struct {
	*bufio.Writer
	file *os.File
}

func newSpool() (*spool, error) {
	f, err := os.CreateTemp("", "autoglm-table-*")
	if err != nil {
		return nil, fault.New(fault.Unavailable, "table.spool", "", "%w", err).WithRemedy("set TMPDIR to a directory with free space")
	}
	_ = os.Remove(f.Name()) // A command that is killed leaves nothing, if the system allows this.
	return &spool{bufio.NewWriterSize(f, spoolBuffer), f}, nil
}

// reader returns the content from its start.
func (s *spool) reader() (*bufio.Reader, error) {
	return bufio.NewReaderSize(io.NewSectionReader(s.file, 0, math.MaxInt64), spoolBuffer), s.Flush()
}

// reset discards the content.
func (s *spool) reset() error {
	s.Reset(s.file)
	if _, err := s.file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	return s.file.Truncate(0)
}

func (s *spool) close() error {
	err := s.file.Close()
	_ = os.Remove(s.file.Name()) // It is usually gone already.
	return err
}
