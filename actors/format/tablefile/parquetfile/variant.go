package parquetfile

import (
	"slices"
	"time"
)

// The children of a variant. A writer may move any part of the encoded value to typed columns,
// which the format calls shredding.
const (
	variantValue = "value"
	variantTyped = "typed_value"
)

// variantScalars has the primitive types of a variant that have a fixed size.
var variantScalars = map[uint64]scalar{
	3: {1, converter{physical: typeInt32}}, 4: {2, converter{physical: typeInt32}},
	5: {4, converter{physical: typeInt32}}, 6: {8, converter{physical: typeInt64}},
	7: {8, converter{physical: typeDouble}}, 14: {4, converter{physical: typeFloat}},
	11: {4, converter{logicalType: logicalType{kind: logicalDate}}},
	12: timestampScalar(time.Microsecond, true), 13: timestampScalar(time.Microsecond, false),
	17: {8, converter{logicalType: logicalType{kind: logicalTime, unit: time.Microsecond}}},
	18: timestampScalar(time.Nanosecond, true), 19: timestampScalar(time.Nanosecond, false),
	20: {16, converter{logicalType: logicalType{kind: logicalUUID}}},
}

// variantParts returns the groups inside a typed_value: the item of a list, or the fields of an
// object.
func (n *node) variantParts() []*node {
	switch typed := n.child(variantTyped); {
	case typed == nil:
		return nil
	case typed.shape == shapeWrapper:
		return typed.children[0].children
	default:
		return typed.children
	}
}

// isVariant reports whether a group has the layout of a variant, with that many other children.
func (n *node) isVariant(others int) bool {
	children := others
	if n.child(variantValue).isBytes() {
		children++
	} else if n.child(variantValue) != nil {
		return false
	}
	if typed := n.child(variantTyped); typed != nil && typed.repetition != repeated {
		children++
	}
	return children > others && children == len(n.children) &&
		!slices.ContainsFunc(n.variantParts(), func(part *node) bool { return part.repetition == repeated || !part.isVariant(0) })
}

func (n *node) markVariant() {
	n.shape = shapeVariant
	for _, part := range n.variantParts() {
		part.markVariant()
	}
}

// isMissing reports whether a field of a shredded object is absent from the current value.
func (b *rowBuilder) isMissing(n *node) bool {
	return n.shape == shapeVariant && !slices.ContainsFunc(n.children, b.isDefined)
}

// variant appends a variant, or a shredded part of one.
func (b *rowBuilder) variant(n *node, rep int) {
	if metadata := n.child("metadata"); metadata != nil {
		b.variantKeys = b.optionalBytes(metadata, rep)
	}
	encoded := b.optionalBytes(n.child(variantValue), rep)
	typed := n.child(variantTyped)
	hasTyped := typed != nil && b.isDefined(typed)
	if hasTyped {
		b.content(typed, rep)
	} else if typed != nil {
		b.skip(typed, rep)
	}
	joint := len(b.out)
	switch {
	case len(encoded) == 0 && !hasTyped:
		b.out = append(b.out, "null"...)
	case len(encoded) == 0 || b.err != nil:
	case !hasTyped:
		b.encodedVariant(encoded, 0)
	case typed.shape == shapeStruct: // The encoded object has the fields that are not shredded.
		if b.encodedVariant(encoded, 0); b.err != nil || b.out[joint] != '{' {
			b.fail(damagedVariant())
		} else if b.out[joint-2] == '{' || b.out[joint+1] == '}' {
			b.out = slices.Delete(b.out, joint-1, joint+1)
		} else {
			b.out = slices.Replace(b.out, joint-1, joint+1, ',')
		}
	}
}

func damagedVariant() error { return damaged("a value of the type VARIANT cannot be decoded") }

// optionalBytes reads the next value of a leaf. It returns nil for a null, and if n is nil.
func (b *rowBuilder) optionalBytes(n *node, rep int) []byte {
	if n == nil {
		return nil
	}
	if !b.isDefined(n) {
		b.skip(n, rep)
		return nil
	}
	return b.value(n, rep)
}

// encodedVariant appends a value in the binary encoding of variants as JSON.
func (b *rowBuilder) encodedVariant(v []byte, depth int) {
	in := input{rest: v}
	head := in.unsigned(1)
	switch kind, info := head&3, head>>2; {
	case depth > depthMax:
		b.fail(tooLarge("store it as JSON text", "a VARIANT is nested more than %d levels deep, which is the limit", depthMax))
	case kind == 0:
		b.out = in.variantPrimitive(b.out, info)
	case kind == 1:
		b.out = appendQuoted(b.out, in.take(int(info)))
	case kind == 2:
		b.variantItems(&in, "{}", info>>4&1 == 1, int(info>>2&3)+1, int(info&3)+1, depth)
	default:
		b.variantItems(&in, "[]", info>>2&1 == 1, 0, int(info&3)+1, depth)
	}
	if in.failed {
		b.fail(damagedVariant())
	}
}

// variantItems appends an object, or an array if idBytes is 0.
func (b *rowBuilder) variantItems(in *input, brackets string, large bool, idBytes, offsetBytes, depth int) {
	countBytes := 1
	if large {
		countBytes = 4
	}
	count := int(in.unsigned(countBytes))
	ids, offsets := input{rest: in.take(count * idBytes)}, input{rest: in.take((count + 1) * offsetBytes)}
	b.out = append(b.out, brackets[0])
	for ; count > 0 && !in.failed && b.fits(0); count-- {
		if b.out = separate(b.out); idBytes > 0 {
			b.out = append(appendQuoted(b.out, b.variantKey(int(ids.unsigned(idBytes)))), ':')
		}
		item := *in
		item.take(int(offsets.unsigned(offsetBytes)))
		b.encodedVariant(item.rest, depth+1)
	}
	b.out = append(b.out, brackets[1])
}

// variantKey returns a name from the dictionary of the current variant.
func (b *rowBuilder) variantKey(id int) []byte {
	in := input{rest: b.variantKeys}
	width := int(in.unsigned(1)>>6) + 1
	offsets := input{rest: in.take((int(in.unsigned(width)) + 1) * width)}
	offsets.take(id * width)
	start, end := int(offsets.unsigned(width)), int(offsets.unsigned(width))
	in.take(start)
	key := in.take(end - start)
	if in.failed || offsets.failed {
		b.fail(damagedVariant())
	}
	if !b.fits(len(key)) {
		return nil
	}
	return key
}

func (in *input) variantPrimitive(out []byte, kind uint64) []byte {
	switch kind {
	case 0, 1, 2:
		return append(out, [...]string{"null", "true", "false"}[kind]...)
	case 8, 9, 10: // decimals of 4, 8 and 16 bytes
		scale := int64(in.unsigned(1))
		digits := slices.Clone(in.take(4 << (kind - 8)))
		slices.Reverse(digits)
		return appendDecimal(out, bigEndianSigned(digits), scale)
	case 15:
		return quoteFrom(appendBinary(out, in.sized()), len(out))
	case 16:
		return appendQuoted(out, in.sized())
	}
	return in.scalar(out, variantScalars[kind])
}
