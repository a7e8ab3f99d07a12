package isolated

import (
	"encoding/binary"

	"github.com/open-autoglm/autoglm/actors/format/child"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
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
	Err     *child.Failure // With Rows, it follows them.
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
	HeaderRow           int
	Encoding            string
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
