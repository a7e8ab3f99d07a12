package isolated

import (
	"encoding/binary"
	"errors"

	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	frameBytes = 512 << 10 // of rows or values; a frame ends with the row that reaches it
	dataBytes  = 1 << 20   // of the file or of the output in one message, at most
	cellBytes  = 16        // that a cell takes in memory beside its text

	// replyMax bounds what the caller's process takes from a child at once. It is enough for a
	// frame that ends with the largest row, and for the largest header, which is sent twice.
	replyMax = 3 * tablefile.RowBytesMax
)

// request is a message to the child, in gob. The child writes Values first. At most one of the
// other fields is set.
type request struct {
	Values frame // of the added columns, for the oldest rows that are not written yet

	Open   *openRequest
	Rows   bool
	Check  *tablefile.Output
	Create *createRequest
	Finish bool // Close the Writer.

	Data []byte // answers reply.Read
}

type openRequest struct {
	Name    string
	Size    int64
	Options tablefile.Options
	Limits  Limits
}

type createRequest struct {
	Format  string
	Columns []string
	Added   []tablefile.Added
	Options tablefile.WriterOptions
}

// reply is a message from the child. Any number with Read or Output precede the one with Done.
type reply struct {
	Read   *extent
	Output []byte

	Done    bool
	Err     *failure // With Rows, it follows them.
	Table   *description
	Columns []string // if they have changed
	Notes   []string
	Rows    frame
	EOF     bool // No rows follow these.
}

type extent struct {
	Offset int64
	Size   int
}

// description has the fields of a tablefile.Source that do not change.
type description struct {
	Format, Sheet, Hint string
	Sheets, Header      []string
	Extensions          map[string]string // by format
	DiffersFromEarlier  bool
}

// frame holds rows of texts.
type frame struct {
	Sizes []byte // varints: for each row the number of cells, and then the length of each
	Text  []byte
	Cells int
}

func (f *frame) add(cells []string) {
	f.Sizes = binary.AppendUvarint(f.Sizes, uint64(len(cells)))
	for _, cell := range cells {
		f.Sizes, f.Text = binary.AppendUvarint(f.Sizes, uint64(len(cell))), append(f.Text, cell...)
	}
	f.Cells += len(cells)
}

func (f *frame) full() bool { return len(f.Sizes)+len(f.Text)+cellBytes*f.Cells >= frameBytes }

func (f *frame) reset() { *f = frame{Sizes: f.Sizes[:0], Text: f.Text[:0]} }

// rows decodes the frame. All cells share one string.
func (f *frame) rows() (rows [][]string) {
	sizes, text, cells := f.Sizes, string(f.Text), make([]string, f.Cells)
	next := func() int {
		v, n := binary.Uvarint(sizes)
		sizes = sizes[n:]
		return int(v)
	}
	for len(sizes) > 0 {
		width := next()
		for i := range width {
			size := next()
			cells[i], text = text[:size], text[size:]
		}
		rows, cells = append(rows, cells[:width:width]), cells[width:]
	}
	return rows
}

// failure is an error with its chain of causes, from which the functions of fault get the same
// texts as from the original.
type failure struct {
	Fault *fault.Error // without Err; nil for an error of another type
	Text  string
	Cause *failure
}

func failureOf(err error) *failure {
	if err == nil {
		return nil
	}
	f, cause := &failure{Text: err.Error()}, errors.Unwrap(err)
	switch e, ok := errors.AsType[*fault.Error](err); {
	case ok && any(e) == any(err):
		f.Fault = &fault.Error{Op: e.Op, Key: e.Key, Kind: e.Kind, Remedy: e.Remedy}
	case ok && cause == nil: // The errors were joined.
		cause = e
	}
	f.Cause = failureOf(cause)
	return f
}

func (f *failure) err() error {
	switch {
	case f == nil:
		return nil
	case f.Fault == nil:
		return &childError{f.Text, f.Cause.err()}
	}
	e := *f.Fault
	e.Err = f.Cause.err()
	return &e
}

type childError struct {
	text  string
	cause error
}

func (e *childError) Error() string { return e.text }
func (e *childError) Unwrap() error { return e.cause }
