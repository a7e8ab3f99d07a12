package parquetfile

import (
	"encoding/binary"
	"math/bits"
)

// columnReader reads the entries of one chunk. An entry has a repetition level and a definition
// level. It has a value if its definition level is that of the leaf.
type columnReader struct {
	pages  pageReader
	memory *pageMemory
	dict   dictionary

	data       []byte // of the current page
	left       int64  // entries of the page whose levels have not been read
	reps, defs runs
	values     decoder

	peeked   bool // rep and def belong to an entry that has not been consumed
	rep, def int  // both are endOfChunk after the last entry
}

const endOfChunk = -1

// peek reads the levels of the next entry, unless it has done so. The previous value of the column
// becomes invalid.
func (c *columnReader) peek() error {
	if c.peeked {
		return nil
	}
	c.peeked, c.rep, c.def = true, endOfChunk, endOfChunk
	for c.left == 0 {
		if c.pages.left == 0 {
			return nil
		}
		if err := c.nextPage(); err != nil {
			return err
		}
	}
	c.left--
	var rep, def uint64
	leaf, hasRep, hasDef := c.pages.leaf, true, true
	if leaf.rep > 0 {
		rep, hasRep = c.reps.number()
	}
	if leaf.def > 0 {
		def, hasDef = c.defs.number()
	}
	if !hasRep || !hasDef || rep > uint64(leaf.rep) || def > uint64(leaf.def) {
		return c.pages.damaged("levels that cannot be decoded")
	}
	c.rep, c.def = int(rep), int(def)
	return nil
}

// consume passes the entry that peek has read, and returns its value if it has one.
func (c *columnReader) consume() ([]byte, error) {
	if c.peeked = false; c.def != c.pages.leaf.def {
		return nil, nil
	}
	v, ok := c.values.next()
	if !ok {
		return nil, c.pages.damaged("values that cannot be decoded")
	}
	return v, nil
}

func (c *columnReader) nextPage() error {
	p, err := c.pages.next()
	switch {
	case err != nil:
		return err
	case p.kind == dictionaryPage:
		return c.loadDictionary(&p)
	case p.values == 0: // It is empty, or it is no data page.
		return nil
	}
	leaf, encoding := c.pages.leaf, p.details.get(headerEncoding).int()
	var repBytes, defBytes int
	if p.kind == dataPageV2 {
		encoding = p.details.get(v2Encoding).int()
		repBytes, defBytes = int(uint32(p.details.get(v2RepetitionBytes).int())), int(uint32(p.details.get(v2DefinitionBytes).int()))
	}
	if c.data, err = c.pages.load(&p, repBytes+defBytes, c.data, c.memory); err != nil {
		return err
	}
	in := input{rest: c.data}
	if p.kind == dataPageV2 {
		c.reps, c.defs = levelRuns(in.take(repBytes), leaf.rep), levelRuns(in.take(defBytes), leaf.def)
	} else {
		c.reps = in.levelsV1(p.details.get(v1RepetitionEncoding).int(), leaf.rep, p.values)
		c.defs = in.levelsV1(p.details.get(v1DefinitionEncoding).int(), leaf.def, p.values)
	}
	if in.failed {
		return c.pages.damaged("levels that cannot be decoded")
	}
	if c.values = newDecoder(encoding, leaf, in.rest, &c.dict); c.values == nil {
		return refused("write it with the default encodings",
			"the column %.100q uses the encoding number %d, which is not supported for its type", leaf.path(), encoding)
	}
	c.left = p.values
	return nil
}

func levelRuns(data []byte, levelMax int) runs {
	return runs{input: input{rest: data}, width: uint(bits.Len(uint(levelMax)))}
}

// levelsV1 reads the levels at the start of a data page of version 1.
func (in *input) levelsV1(encoding int64, levelMax int, count int64) runs {
	r := levelRuns(nil, levelMax)
	switch {
	case levelMax == 0:
	case encoding == encodingRLE:
		r.rest = in.sized()
	case encoding == encodingBitPacked:
		r.packed, r.left, r.reversed = in.take(int((count*int64(r.width)+7)/8)), uint64(count), true
	default:
		in.fail()
	}
	return r
}

func (c *columnReader) loadDictionary(p *page) (err error) {
	d, leaf := &c.dict, c.pages.leaf
	smallest := int64(leaf.width) // bytes of a value
	if smallest == 0 {
		smallest = 4
	}
	size := p.size
	if leaf.physical == typeBoolean {
		size = min(8*size, 2)
	}
	encoding := p.details.get(headerEncoding).int()
	if p.start != c.pages.start || p.values*smallest > int64(size) || encoding != encodingPlain && encoding != encodingPlainDictionary {
		return c.pages.damaged("a dictionary that cannot be decoded")
	}
	if d.data, err = c.pages.load(p, 0, nil, c.memory); err != nil {
		return err
	}
	d.count, d.width = uint64(p.values), leaf.width
	if leaf.physical == typeBoolean && d.count > 0 {
		d.data = []byte{d.data[0] & 1, d.data[0] >> 1 & 1}
	}
	if d.width > 0 {
		return nil
	}
	if d.starts, err = c.memory.resize(nil, 4*int(d.count)); err != nil {
		return err
	}
	in := input{rest: d.data}
	for i := range d.count {
		binary.LittleEndian.PutUint32(d.starts[4*i:], uint32(len(d.data)-len(in.rest)))
		in.sized()
	}
	if in.failed {
		return c.pages.damaged("a dictionary that cannot be decoded")
	}
	return nil
}
