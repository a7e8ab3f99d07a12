package isolated

import (
	"bufio"
	"errors"
	"io"
	"slices"

	"github.com/open-autoglm/autoglm/actors/format/child"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
)

const childName = "autoglm-table"

// openFile is a variable so that tests can inject faults into the child.
var openFile = tablefile.OpenFile

// init takes over a process that Open has started, before main. Programs that embed a node and test
// binaries therefore need no code of their own for it.
func init() {
	parent := child.ParentOf(childName)
	if parent == nil {
		return
	}
	c := &server{parent: parent}
	for {
		q := c.receive()
		c.send(c.serve(&q))
	}
}

// server is the state of the child process.
type server struct {
	parent *child.Parent

	source  *tablefile.Source
	columns int // that the parent knows
	rows    frame

	writer    tablefile.Writer
	out       *bufio.Writer
	unwritten []tablefile.Row // that the parent has, and for which it has sent no values yet
	writeErr  error
}

func (c *server) receive() (q request) {
	c.parent.Receive(&q)
	return q
}

func (c *server) send(r *reply) { c.parent.Send(r) }

func (c *server) serve(q *request) *reply {
	r := &reply{Done: true}
	err := c.write(&q.Values)
	switch {
	case err != nil:
	case q.Open != nil:
		r.Table, err = c.open(q.Open)
	case q.Rows:
		r.EOF, err = c.read()
		r.Rows = c.rows
	case q.Check != nil:
		err = c.source.CheckOutput(*q.Check)
	case q.Create != nil:
		c.out = bufio.NewWriterSize(output{c}, dataBytes)
		c.writer, err = tablefile.Create(c.out, q.Create.Format, c.source, q.Create.Columns, q.Create.Added, q.Create.Options)
	case q.Finish:
		if err = c.writer.Close(); err == nil {
			err = c.out.Flush()
		}
	}
	if r.Err = child.FailureOf(err); c.source != nil {
		r.Notes = c.source.Notes
		if columns := c.source.Columns(); len(columns) != c.columns {
			r.Columns, c.columns = columns, len(columns)
		}
	}
	return r
}

func (c *server) open(q *openRequest) (*description, error) {
	c.parent.CountInput(q.Size)
	c.parent.Watch(q.Limits)
	s, err := openFile(parentFile{io.NewSectionReader(&input{server: c, size: q.Size}, 0, q.Size)}, q.Name, q.Options)
	if err != nil {
		return nil, err
	}
	c.source = s
	d := &description{Format: s.Format, Sheet: s.Sheet, Hint: s.Hint, Sheets: s.Sheets, Header: s.Header, Extensions: map[string]string{}}
	d.DiffersFromEarlier, d.HeaderRow, d.Encoding = s.DiffersFromEarlier, s.HeaderRow, s.Encoding
	for _, format := range tablefile.Formats() {
		d.Extensions[format] = s.Extension(format)
	}
	return d, nil
}

// read fills c.rows with the next frame.
func (c *server) read() (eof bool, err error) {
	for c.rows.reset(); !c.rows.full(); {
		row, err := c.source.Next()
		if errors.Is(err, io.EOF) {
			return true, nil
		}
		if err != nil {
			return false, err
		}
		if c.rows.add(row.Cells); c.writer != nil {
			c.unwritten = append(c.unwritten, row)
		}
	}
	return false, nil
}

// write writes one row for each row of values. Its first error is final.
func (c *server) write(values *frame) error {
	c.parent.CountInput(int64(len(values.Text)))
	rows := values.rows()
	for i := 0; i < len(rows) && c.writeErr == nil; i++ {
		c.writeErr = c.writer.Write(c.unwritten[i], rows[i])
	}
	c.unwritten = slices.Delete(c.unwritten, 0, len(rows))
	return c.writeErr
}

// output writes to the io.Writer of the parent.
type output struct{ *server }

// Write implements io.Writer.
func (o output) Write(b []byte) (int, error) {
	for part := range slices.Chunk(b, dataBytes) {
		o.send(&reply{Output: part})
	}
	return len(b), nil
}

type parentFile struct{ *io.SectionReader }

// Close implements io.Closer. The parent closes the file.
func (parentFile) Close() error { return nil }

// Small reads of the file fetch a whole block, because each fetch costs two context switches.
const (
	blockBytes = 128 << 10
	blocksKept = 8
)

// input reads the file of the parent. A SectionReader keeps the reads within size.
type input struct {
	*server
	size   int64
	blocks []block // the newest is the last
}

type block struct {
	offset int64
	data   []byte
}

// ReadAt implements io.ReaderAt, for one goroutine.
func (in *input) ReadAt(b []byte, offset int64) (int, error) {
	for n := 0; n < len(b); {
		n += copy(b[n:], in.from(offset+int64(n), len(b)-n))
	}
	return len(b), nil
}

// from returns at least one byte from an offset on, and fetches up to wanted bytes or one block.
func (in *input) from(offset int64, wanted int) []byte {
	for _, b := range in.blocks {
		if offset >= b.offset && offset < b.offset+int64(len(b.data)) {
			return b.data[offset-b.offset:]
		}
	}
	size := min(int64(max(wanted, blockBytes)), dataBytes, in.size-offset)
	in.send(&reply{Read: &extent{offset, int(size)}})
	data := in.receive().Data
	if len(in.blocks) == blocksKept {
		in.blocks = slices.Delete(in.blocks, 0, 1)
	}
	in.blocks = append(in.blocks, block{offset, data})
	return data
}
