package batch

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"math/bits"
	"os"

	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// cellsHead begins the file that says which line answers which cell. For each row and question a number follows: 0 is nothing to ask, 1 a question that
// cannot be a task, and others are lines; see cellsWriter.line.
type cellsHead struct {
	Columns []string `json:"columns"`           // of the table
	Wide    bool     `json:"wide,omitempty"`    // the table has characters beyond ASCII
	Refused uint64   `json:"refused,omitempty"` // questions
	Rows    uint64   `json:"rows"`
	Batches []string `json:"batches,omitempty"` // that the lines belong to, if not only to this one
	Counted bool     `json:"counted,omitempty"` // The tallies count incomplete answers. Earlier versions did not.
	Rules   int      `json:"rules,omitempty"`   // for sheets, headers and rows; 0: tablefile.Options.EarlierRules

	guarded bool // Earlier versions would read other rows, so the file begins with cellsGuard.
}

// currentRules must be increased when a change to a reader gives other rows for the same file.
const currentRules = 1

// cellsGuard is not JSON. An earlier version therefore fails to download or retry the batch,
// instead of writing its answers beside the wrong rows.
const cellsGuard = "#"

const (
	cellNone    = 0
	cellRefused = 1
	cellLine    = 2 // and all above
)

// cellsWriter collects the numbers in a temporary file, as the head is known last.
type cellsWriter struct {
	f       *os.File
	w       *bufio.Writer
	batches uint64
	last    []int64 // line, for each batch
	err     error
}

func newCellsWriter(dir string, batches int) (*cellsWriter, error) {
	f, err := os.CreateTemp(dir, "cells-*")
	if err != nil {
		return nil, noSpace(dir, err)
	}
	return &cellsWriter{f: f, w: bufio.NewWriter(f), batches: uint64(batches), last: make([]int64, batches)}, nil
}

func noSpace(dir string, err error) error {
	return fault.New(fault.Unavailable, "bulk.expand", dir, "%w", err).WithRemedy("free space in the data directory")
}

func (c *cellsWriter) put(n uint64) {
	var b [binary.MaxVarintLen64]byte
	if _, err := c.w.Write(b[:binary.PutUvarint(b[:], n)]); err != nil && c.err == nil {
		c.err = noSpace(c.f.Name(), err)
	}
}

func (c *cellsWriter) none()    { c.put(cellNone) }
func (c *cellsWriter) refused() { c.put(cellRefused) }

// line writes which line of which batch answers a cell. Most follow the one before, and take a byte.
func (c *cellsWriter) line(batch int, n uint64) {
	step := int64(n) - c.last[batch]
	c.last[batch] = int64(n)
	c.put(cellLine + uint64(step<<1^step>>63)*c.batches + uint64(batch))
}

// reader gives the whole file.
func (c *cellsWriter) reader(head cellsHead) (io.Reader, error) {
	if err := c.w.Flush(); err != nil && c.err == nil {
		c.err = noSpace(c.f.Name(), err)
	}
	if _, err := c.f.Seek(0, io.SeekStart); err != nil && c.err == nil {
		c.err = noSpace(c.f.Name(), err)
	}
	b, err := json.Marshal(head)
	if head.guarded {
		b = append([]byte(cellsGuard), b...)
	}
	return io.MultiReader(bytes.NewReader(append(b, '\n')), c.f), cmp.Or(c.err, err)
}

func (c *cellsWriter) close() {
	_ = c.f.Close()
	_ = os.Remove(c.f.Name())
}

// cell is which line answers a cell.
type cell struct {
	batch   int   // 0: of this batch, else of one that it retries
	line    int64 // -1: nothing is asked
	refused bool
}

// cellsReader reads what a cellsWriter wrote.
type cellsReader struct {
	file io.Closer
	in   *bufio.Reader
	last []int64
}

// openCells opens the cells of a batch.
func (b *Batches) openCells(ctx context.Context, id string) (*cellsReader, cellsHead, error) {
	var head cellsHead
	r, _, err := b.o.Files.Open(ctx, id, 0)
	if err != nil {
		return nil, head, err
	}
	in := bufio.NewReaderSize(r, 64<<10)
	line, err := in.ReadBytes('\n')
	if err == nil {
		line, head.guarded = bytes.CutPrefix(line, []byte(cellsGuard))
		err = json.Unmarshal(line, &head)
	}
	if err != nil {
		return nil, head, errors.Join(err, r.Close())
	}
	return &cellsReader{file: r, in: in, last: make([]int64, 1+len(head.Batches))}, head, nil
}

// next returns the next cell; io.EOF after the last.
func (c *cellsReader) next() (cell, error) {
	n, err := binary.ReadUvarint(c.in)
	if err != nil {
		return cell{}, err
	}
	switch n {
	case cellNone:
		return cell{line: -1}, nil
	case cellRefused:
		return cell{line: -1, refused: true}, nil
	}
	n -= cellLine
	batches := uint64(len(c.last))
	batch, step := n%batches, n/batches
	c.last[batch] += int64(step>>1) ^ -int64(step&1)
	return cell{batch: int(batch), line: c.last[batch]}, nil
}

// retryTable stores the input of a batch that retries another one with a table: the lines that failed, and cells that have their answers from them, or from
// the batches before.
func (b *Batches) retryTable(ctx context.Context, id, of string, old *State, lines io.Reader, failed *ranks) (linesFile, cellsFile string, err error) {
	ctx = tenant.With(ctx, tenant.Of(id))
	stored, err := b.o.Files.PutInner(ctx, linesKey(id), lines)
	if err != nil {
		return "", "", err
	}
	in, head, err := b.openCells(ctx, old.Header.Cells)
	if err != nil {
		return "", "", err
	}
	defer in.file.Close()
	head.Batches = append([]string{tenant.Bare(of)}, head.Batches...)
	out, err := newCellsWriter(b.o.Dir, 1+len(head.Batches))
	if err != nil {
		return "", "", err
	}
	defer out.close()
	failed.count()
	for {
		c, err := in.next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return "", "", err
		}
		switch {
		case c.refused:
			out.refused()
		case c.line < 0:
			out.none()
		case c.batch == 0 && failed.has(uint64(c.line)):
			out.line(0, failed.rank(uint64(c.line)))
		default:
			out.line(c.batch+1, uint64(c.line))
		}
	}
	body, err := out.reader(head)
	if err != nil {
		return "", "", err
	}
	cells, err := b.o.Files.PutInner(ctx, cellsKey(id), body)
	return stored.ID, cells.ID, err
}

// ranks is a set of lines that knows how many of them come before each: 3 bytes for 16 lines.
type ranks struct {
	words  []uint64
	before []uint32 // in earlier words
}

func newRanks(lines uint64) *ranks { return &ranks{words: make([]uint64, lines/64+1)} }

func (r *ranks) add(n uint64)      { r.words[n/64] |= 1 << (n % 64) }
func (r *ranks) has(n uint64) bool { return r.words[n/64]&(1<<(n%64)) != 0 }

// count is called after the last add, and before rank.
func (r *ranks) count() {
	r.before = make([]uint32, len(r.words))
	for i := 1; i < len(r.words); i++ {
		r.before[i] = r.before[i-1] + uint32(bits.OnesCount64(r.words[i-1]))
	}
}

func (r *ranks) rank(n uint64) uint64 {
	return uint64(r.before[n/64]) + uint64(bits.OnesCount64(r.words[n/64]&(1<<(n%64)-1)))
}
