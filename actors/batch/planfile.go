package batch

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"slices"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// The plan of a run is two files. The first has the planned rows, each as
//
//	number, count of cells, cells, and for each question a tag with its line or text
//
// Numbers are varints, and a text begins with its length. The second file is the planHead as JSON.

// planMagic begins the rows. An earlier version takes them for cells, and fails at this line.
const planMagic = "#plan 1\n"

// Tags of a planned cell.
const (
	tagSkipped = iota
	tagLine
	tagFailed
	tagReused
	tagCorrected
	tagCited     // like tagReused, followed by the sources
	tagPredicted // the text, followed by who gave it
)

// A planMark follows so many rows, or so many bytes.
const (
	markRows  = 512
	markBytes = 1 << 20
)

// planHead describes the rows of a plan.
type planHead struct {
	Columns []string          `json:"columns"`
	Wide    bool              `json:"wide,omitempty"` // as in cellsHead
	Rules   int               `json:"rules"`          // as in cellsHead
	Inputs  [][]columns.Input `json:"inputs"`         // columns.Graph.Inputs
	Planned uint64            `json:"planned"`        // rows; fewer than the table has for a sample
	Marks   []planMark        `json:"marks"`
	Labels  *labels           `json:"labels,omitempty"` // of an evaluation
}

// planMark says where a row begins, so that a page is read without the rows before it.
type planMark struct {
	Row    uint64 `json:"r"`
	Offset int64  `json:"o"`
}

// planWriter writes planned rows, and collects their marks in head.
type planWriter struct {
	out    *bufio.Writer
	head   planHead
	offset int64
	buf    []byte
}

func newPlanWriter(w io.Writer) *planWriter {
	p := &planWriter{out: bufio.NewWriterSize(w, 64<<10), offset: int64(len(planMagic))}
	_, _ = p.out.WriteString(planMagic) // A later write reports the error.
	return p
}

func (w *planWriter) write(r *plannedRow) error {
	if marks := w.head.Marks; w.head.Planned%markRows == 0 || w.offset-marks[len(marks)-1].Offset >= markBytes {
		w.head.Marks = append(marks, planMark{r.number, w.offset})
	}
	w.head.Planned++
	b := binary.AppendUvarint(binary.AppendUvarint(w.buf[:0], r.number), uint64(len(r.cells)))
	for _, c := range r.cells {
		b = appendText(b, c)
	}
	for _, c := range r.answers {
		switch {
		case c.line >= 0:
			b = binary.AppendUvarint(append(b, tagLine), uint64(c.line))
		case c.known.Predicted:
			b = appendText(appendText(append(b, tagPredicted), c.known.Text), c.known.By)
		case c.known.Corrected:
			b = appendText(append(b, tagCorrected), c.known.Text)
		case c.known.Sources != "":
			b = appendText(appendText(append(b, tagCited), c.known.Text), c.known.Sources)
		case c.known.Answered:
			b = appendText(append(b, tagReused), c.known.Text)
		case c.known.Failure != "":
			b = appendText(append(b, tagFailed), c.known.Failure)
		default:
			b = append(b, tagSkipped)
		}
	}
	w.buf, w.offset = b, w.offset+int64(len(b))
	_, err := w.out.Write(b)
	return err
}

func appendText(b []byte, text string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(text))), text...)
}

func (o *Options) readPlanHead(ctx context.Context, p *Plan) (head planHead, err error) {
	r, _, err := o.Files.Open(ctx, p.Index, 0)
	if err != nil {
		return head, err
	}
	return head, errors.Join(json.NewDecoder(r).Decode(&head), r.Close())
}

// planReader reads what a planWriter wrote.
type planReader struct {
	file io.Closer
	in   *bufio.Reader
	size uint64 // of the file, which bounds each length in it
	asks int
	from uint64 // the first row that is wanted
	err  error
}

// openPlan reads the planned rows from a row number on.
func (o *Options) openPlan(ctx context.Context, h *Header, head *planHead, from uint64) (*planReader, error) {
	offset := int64(len(planMagic))
	if after, _ := slices.BinarySearchFunc(head.Marks, from+1, func(m planMark, n uint64) int { return compare(m.Row, n) }); after > 0 {
		offset = head.Marks[after-1].Offset
	}
	r, info, err := o.Files.Open(ctx, h.Cells, offset)
	if err != nil {
		return nil, err
	}
	return &planReader{file: r, in: bufio.NewReaderSize(r, 64<<10), size: uint64(info.Bytes), asks: h.Table.asks(), from: from}, nil
}

// next returns a row; io.EOF after the last.
func (p *planReader) next() (*plannedRow, error) {
	for {
		if _, err := p.in.Peek(1); err != nil {
			return nil, err
		}
		r := p.row()
		if errors.Is(p.err, io.EOF) || errors.Is(p.err, io.ErrUnexpectedEOF) {
			return nil, fault.New(fault.Corrupt, "bulk.plan", "", "the planned rows of the batch are damaged")
		}
		if p.err != nil || r.number >= p.from {
			return r, p.err
		}
	}
}

func (p *planReader) row() *plannedRow {
	r := &plannedRow{number: p.number(), answers: make([]plannedCell, p.asks)}
	for n := p.length(); n > 0 && p.err == nil; n-- {
		r.cells = append(r.cells, p.text())
	}
	for i := range r.answers {
		c := &r.answers[i]
		c.line = -1
		switch tag := p.number(); tag {
		case tagLine:
			c.line = int64(p.number())
		case tagReused, tagCorrected:
			c.known = columns.Answer{Text: p.text(), Answered: true, Reused: tag == tagReused, Corrected: tag == tagCorrected}
		case tagCited:
			c.known = columns.Answer{Text: p.text(), Answered: true, Reused: true, Sources: p.text()}
		case tagPredicted:
			c.known = columns.Answer{Text: p.text(), Answered: true, Predicted: true, By: p.text()}
		case tagFailed:
			c.known.Failure = p.text()
		default:
			c.known.Skipped = true
		}
	}
	return r
}

func (p *planReader) number() (n uint64) {
	if p.err == nil {
		n, p.err = binary.ReadUvarint(p.in)
	}
	return n
}

func (p *planReader) length() int {
	n := p.number()
	if n > p.size {
		n, p.err = 0, io.ErrUnexpectedEOF
	}
	return int(n)
}

func (p *planReader) text() string {
	b := make([]byte, p.length())
	if p.err == nil {
		_, p.err = io.ReadFull(p.in, b)
	}
	return string(b)
}
