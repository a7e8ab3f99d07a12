package parquetfile

import "math"

// rowBuilder joins the entries of the leaves to the text of one row. A nested value becomes JSON.
// In its methods, rep is the repetition level that the first entry of each leaf must have.
type rowBuilder struct {
	columns    []columnReader // of the current row group, for each leaf
	converters []converter    // for each leaf
	bytesMax   int

	number      int64 // of the row, from 1
	out         []byte
	entries     int    // that the row has consumed
	variantKeys []byte // the dictionary of the current variant
	err         error  // the first one; after it, all loops end
}

func (b *rowBuilder) fail(err error) {
	if b.err == nil {
		b.err = err
	}
}

// fits reports whether the row is free of errors, and stays within its limit with more bytes. Nulls
// inside a null struct have no text, so entries count too.
func (b *rowBuilder) fits(more int) bool {
	if b.err == nil && max(len(b.out)+more, b.entries) > b.bytesMax {
		b.err = tooLarge("shorten or remove its longest cells",
			"row %d has more than %d MiB of text, which is the limit", b.number, b.bytesMax>>20)
	}
	return b.err == nil
}

// cell appends the text of a top-level field. A null has no text.
func (b *rowBuilder) cell(n *node) (isNull bool) {
	switch {
	case n.repetition == optional && !b.isDefined(n):
		b.skip(n, 0)
		return true
	case n.shape != shapeLeaf || n.repetition == repeated:
		b.field(n, 0)
	default:
		if v := b.value(n, 0); b.err == nil {
			b.out, _ = b.converters[n.firstLeaf].appendText(b.out, v)
		}
	}
	return false
}

// field appends a node that may be null or repeated.
func (b *rowBuilder) field(n *node, rep int) {
	if n.repetition != repeated {
		if n.repetition == required || b.isDefined(n) {
			b.content(n, rep)
			return
		}
		b.skip(n, rep)
		b.out = append(b.out, "null"...)
		return
	}
	brackets := "[]"
	if n.shape == shapePair {
		brackets = "{}"
	}
	b.out = append(b.out, brackets[0])
	if b.isDefined(n) {
		b.content(n, rep)
		for b.fits(0) && b.peek(n.firstLeaf).rep == n.rep {
			b.out = append(b.out, ',')
			b.content(n, n.rep)
		}
	} else {
		b.skip(n, rep)
	}
	b.out = append(b.out, brackets[1])
}

// content appends one occurrence of a node that is defined.
func (b *rowBuilder) content(n *node, rep int) {
	switch n.shape {
	case shapeLeaf:
		if v := b.value(n, rep); b.err == nil {
			b.out = b.converters[n.firstLeaf].appendJSON(b.out, v)
		}
	case shapeWrapper:
		b.field(n.children[0], rep)
	case shapePair:
		start := len(b.out)
		if b.field(n.children[0], rep); b.fits(0) && b.out[start] != '"' {
			b.out = quoteFrom(b.out, start)
		}
		b.out = append(b.out, ':')
		b.field(n.children[1], rep)
	case shapeVariant:
		b.variant(n, rep)
	case shapeStruct:
		b.object(n, rep)
	}
}

func (b *rowBuilder) object(n *node, rep int) {
	b.out = append(b.out, '{')
	for _, child := range n.children {
		if !b.fits(len(child.name)) {
			return
		}
		if start := len(b.out); child.logical.kind != logicalVariant && b.isMissing(child) {
			b.field(child, rep)
			b.out = b.out[:start]
			continue
		}
		b.out = append(appendQuoted(separate(b.out), child.name), ':')
		b.field(child, rep)
	}
	b.out = append(b.out, '}')
}

func (b *rowBuilder) peek(leaf int) *columnReader {
	c := &b.columns[leaf]
	if !c.peeked && b.err == nil {
		b.err = c.peek()
	}
	return c
}

// isDefined reports whether the next occurrence of a node is neither null nor an empty list.
func (b *rowBuilder) isDefined(n *node) bool { return b.peek(n.firstLeaf).def >= n.def }

// consume passes one entry of a leaf, which must have the given levels.
func (b *rowBuilder) consume(leaf, rep, def int) (v []byte) {
	c := b.peek(leaf)
	switch b.entries++; {
	case b.err != nil:
	case c.rep != rep || c.def != def:
		b.err = c.pages.damaged("values that do not fit the rows of the other columns")
	default:
		v, b.err = c.consume()
	}
	return v
}

// skip passes a node that is null or an empty list, which has one entry in each of its leaves.
func (b *rowBuilder) skip(n *node, rep int) {
	for leaf := n.firstLeaf; leaf < n.endLeaf; leaf++ {
		b.consume(leaf, rep, n.def-1)
	}
}

// decimalBytesMax is the size of a decimal with digitsMax digits.
var decimalBytesMax = int(digitsMax*math.Log2(10)/8) + 1

// value returns the next value of a leaf, if the row has the capacity for it.
func (b *rowBuilder) value(n *node, rep int) []byte {
	v := b.consume(n.firstLeaf, rep, n.def)
	if n.logical.kind == logicalDecimal && len(v) > decimalBytesMax {
		b.fail(tooLarge("store it as text",
			"the column %.100q has a decimal with more than %d digits, which is the limit", n.path(), digitsMax))
	}
	if !b.fits(len(v)) {
		return nil
	}
	return v
}
