package parquetfile

import (
	"bytes"
	"encoding/hex"
	"math/big"
	"time"
)

// scalar is a type with a fixed size inside BSON or a variant.
type scalar struct {
	width int
	converter
}

func timestampScalar(unit time.Duration, utc bool) scalar {
	return scalar{8, converter{logicalType: logicalType{kind: logicalTimestamp, unit: unit, utc: utc}}}
}

var bsonScalars = map[uint64]scalar{
	0x01: {8, converter{physical: typeDouble}},
	0x08: {1, converter{physical: typeBoolean}},
	0x09: timestampScalar(time.Millisecond, true),
	0x10: {4, converter{physical: typeInt32}},
	0x11: {8, converter{physical: typeInt64, logicalType: logicalType{unsigned: true}}},
	0x12: {8, converter{physical: typeInt64}},
}

// appendBSON appends a BSON document as JSON. It fails for a document that is damaged, or that has
// a type without a counterpart in JSON, such as code.
func appendBSON(out, v []byte) (result []byte, ok bool) {
	in := input{rest: v}
	out = in.bsonDocument(out, "{}", 0)
	return out, !in.failed && len(in.rest) == 0
}

func (in *input) bsonDocument(out []byte, brackets string, depth int) []byte {
	if in.take(4); depth > depthMax {
		in.fail()
	}
	out = append(out, brackets[0])
	for kind := in.unsigned(1); kind != 0; kind = in.unsigned(1) {
		name := in.take(bytes.IndexByte(in.rest, 0))
		in.take(1)
		if out = separate(out); brackets == "{}" {
			out = append(appendQuoted(out, name), ':')
		}
		out = in.bsonValue(out, kind, depth)
	}
	return append(out, brackets[1])
}

func (in *input) bsonValue(out []byte, kind uint64, depth int) []byte {
	switch kind {
	case 0x02: // a string
		return appendQuoted(out, bytes.TrimSuffix(in.sized(), []byte{0}))
	case 0x03:
		return in.bsonDocument(out, "{}", depth+1)
	case 0x04:
		return in.bsonDocument(out, "[]", depth+1)
	case 0x05: // binary: a length, a subtype and the bytes
		size := int(in.unsigned(4))
		in.take(1)
		return quoteFrom(appendBinary(out, in.take(size)), len(out))
	case 0x06, 0x0a:
		return append(out, "null"...)
	case 0x07: // an ObjectId
		return appendQuoted(out, hex.EncodeToString(in.take(12)))
	case 0x13: // a decimal128: a sign, 14 bits of exponent and 113 bits of digits
		low, high := in.unsigned(8), in.unsigned(8)
		n := new(big.Int).Lsh(new(big.Int).SetUint64(high&(1<<49-1)), 64)
		if n.Or(n, new(big.Int).SetUint64(low)); high>>63 == 1 {
			n.Neg(n)
		}
		if scale := 6176 - int64(high>>49&(1<<14-1)); scale >= -64 && scale <= 64 {
			return appendDecimal(out, n, scale)
		}
	}
	return in.scalar(out, bsonScalars[kind])
}

// scalar reads a value and appends it as JSON. The zero scalar is an unknown type, and fails.
func (in *input) scalar(out []byte, s scalar) []byte {
	v := in.take(s.width)
	if len(v) == 0 {
		in.fail()
		return out
	}
	return s.appendJSON(out, v)
}
