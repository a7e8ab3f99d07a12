package isolated

import (
	"cmp"
	"context"
	"errors"
	"io"

	"github.com/open-autoglm/autoglm/actors/format/child"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
)

// Open is tablefile.OpenFile in a child process. The child ends with ctx, or when the Source is
// closed. The Source can have one Writer, which must be created before the first row is read, and
// must get the rows in order.
func Open(ctx context.Context, f tablefile.File, name string, o tablefile.Options, limits Limits) (*tablefile.Source, error) {
	if !child.Possible() {
		return tablefile.OpenFile(f, name, o)
	}
	size, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	p, err := start(ctx, limits)
	if err != nil {
		_ = f.Close() // It was not read.
		return nil, err
	}
	r := &remote{process: p, file: f}
	r.source = &tablefile.Source{Reader: r}
	opened, err := r.call(request{Open: &openRequest{name, size, o, limits}})
	if err = cmp.Or(err, opened.Err.Err()); err != nil {
		_ = r.Close() // The file was only read.
		return nil, err
	}
	s, d := r.source, opened.Table
	s.Format, s.Sheet, s.Sheets, s.Header, s.Hint, r.extensions = d.Format, d.Sheet, d.Sheets, d.Header, d.Hint, d.Extensions
	s.HeaderRow, s.Encoding = d.HeaderRow, d.Encoding
	s.DiffersFromEarlier = d.DiffersFromEarlier
	return s, nil
}

// remote implements tablefile.Remote. It is for one goroutine.
type remote struct {
	process    *process
	source     *tablefile.Source
	file       tablefile.File
	extensions map[string]string
	columns    []string
	data       []byte // buffer for reads of the file
	failed     error  // why the child takes no more requests

	rows  [][]string // that are received and not returned yet
	after error      // follows rows; nil if the child has more
	begun bool       // Rows were requested.

	out    io.Writer // nil without a Writer
	values frame     // that are not sent yet
}

// call sends a request, and serves the child until its reply. An error ends the child.
func (r *remote) call(q request) (answer reply, err error) {
	if r.failed != nil {
		return reply{}, r.failed
	}
	q.Values = r.values
	err = r.process.send(&q)
	r.values.reset()
	for err == nil && !answer.Done {
		switch answer, err = r.process.receive(); {
		case err != nil:
		case answer.Read != nil:
			err = r.sendData(*answer.Read)
		case answer.Output != nil:
			_, err = r.out.Write(answer.Output)
		}
	}
	if err != nil {
		r.failed = err
		r.process.Stop()
		return reply{}, err
	}
	if r.source.Notes = answer.Notes; answer.Columns != nil {
		r.columns = answer.Columns
	}
	return answer, nil
}

func (r *remote) sendData(at extent) error {
	if len(r.data) < at.Size {
		r.data = make([]byte, at.Size)
	}
	// The child reads only within the size of the file, so a short read is a failure.
	switch n, err := r.file.ReadAt(r.data[:at.Size], at.Offset); {
	case n == at.Size:
		return r.process.send(&request{Data: r.data[:n]})
	case errors.Is(err, io.EOF):
		return io.ErrUnexpectedEOF
	default:
		return err
	}
}

// do is call for a request whose only result is an error.
func (r *remote) do(q request) error {
	answer, err := r.call(q)
	return cmp.Or(err, answer.Err.Err())
}

// Columns implements tablefile.Reader. It includes the columns that rows which are read ahead add.
func (r *remote) Columns() []string { return r.columns }

// Next implements tablefile.Reader.
func (r *remote) Next() (tablefile.Row, error) {
	for len(r.rows) == 0 {
		if r.after != nil {
			return tablefile.Row{}, r.after
		}
		answer, err := r.call(request{Rows: true})
		r.begun, r.rows, r.after = true, answer.Rows.rows(), cmp.Or(err, answer.Err.Err())
		if answer.EOF {
			r.after = io.EOF
		}
	}
	cells := r.rows[0]
	r.rows = r.rows[1:]
	return tablefile.Row{Cells: cells}, nil
}

// Close implements tablefile.Reader. It returns when the child has ended.
func (r *remote) Close() error {
	r.process.Stop()
	return r.file.Close()
}

// Extension implements tablefile.Remote.
func (r *remote) Extension(format string) string { return cmp.Or(r.extensions[format], format) }

// CheckOutput implements tablefile.Remote.
func (r *remote) CheckOutput(o tablefile.Output) error { return r.do(request{Check: &o}) }

// Create implements tablefile.Remote.
func (r *remote) Create(
	w io.Writer, format string, columns []string, added []tablefile.Added, o tablefile.WriterOptions,
) (tablefile.Writer, error) {
	if r.begun || r.out != nil {
		return nil, errors.New("isolated: a table has one writer, which is created before the first row is read")
	}
	r.out = w
	if err := r.do(request{Create: &createRequest{format, columns, added, o}}); err != nil {
		return nil, err
	}
	return writer{r}, nil
}

// writer sends only the values, because the child keeps each row until it is written. A later call
// of Write, Close or Next can therefore return the error of a row.
type writer struct{ r *remote }

// Write implements tablefile.Writer.
func (w writer) Write(_ tablefile.Row, values []string) error {
	if w.r.failed != nil {
		return w.r.failed
	}
	if w.r.values.add(values); !w.r.values.full() {
		return nil
	}
	return w.r.do(request{})
}

// Close implements tablefile.Writer.
func (w writer) Close() error { return w.r.do(request{Finish: true}) }
