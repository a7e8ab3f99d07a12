package parquetfile

import (
	"cmp"
	"encoding/binary"
	"iter"
	"slices"
)

// Types of Thrift's compact protocol, in which footers and page headers are encoded.
const (
	kindTrue = iota + 1
	kindFalse
	kindByte
	kindI16
	kindI32
	kindI64
	kindDouble
	kindBinary
	kindList
	kindSet
	kindMap
	kindStruct
	kindUUID
)

// Limits of a Thrift struct. Those of Parquet have fewer than 20 fields and 10 levels.
const (
	thriftFieldsMax = 64
	thriftDepthMax  = 32

	editedFieldsMax = thriftFieldsMax / 2 // of a struct to which a Writer may add fields
)

// value is a Thrift value that stays encoded until a method asks for it. The zero value is a field
// that is absent. A method returns its zero value if the value has another type.
type value struct {
	kind byte
	raw  []byte
}

type field struct {
	id int
	value
}

// record is a Thrift struct.
type record []field

// list is a Thrift list, or the items of one that are not read yet.
type list struct {
	kind byte
	size int
	raw  []byte
}

// value reads a value, and checks that all of it is well formed.
func (in *input) value(kind byte, depth int) value {
	start := in.rest
	if depth > thriftDepthMax {
		in.fail()
	}
	switch kind {
	case kindTrue, kindFalse:
	case kindByte:
		in.take(1)
	case kindI16, kindI32, kindI64:
		in.uvarint()
	case kindDouble:
		in.take(8)
	case kindUUID:
		in.take(16)
	case kindBinary:
		in.take(int(in.uvarint()))
	case kindList, kindSet:
		item, size := in.listHeader()
		for ; size > 0 && !in.failed; size-- {
			in.item(item, depth+1)
		}
	case kindMap:
		size := in.uvarint()
		for kinds := byte(in.unsigned(int(min(size, 1)))); size > 0 && !in.failed; size-- {
			in.item(kinds>>4, depth+1)
			in.item(kinds&15, depth+1)
		}
	case kindStruct:
		in.fields(depth+1, nil)
	default:
		in.fail()
	}
	if in.failed {
		return value{}
	}
	return value{kind, start[:len(start)-len(in.rest)]}
}

// item reads an item of a collection, where a boolean takes one byte.
func (in *input) item(kind byte, depth int) value {
	if kind == kindTrue || kind == kindFalse {
		kind = kindByte
	}
	return in.value(kind, depth)
}

func (in *input) listHeader() (kind byte, size int) {
	head := in.unsigned(1)
	n := head >> 4
	if n == 15 {
		n = in.uvarint()
	}
	if n > uint64(len(in.rest)) {
		in.fail()
		return 0, 0
	}
	return byte(head & 15), int(n)
}

// fields reads a struct, and appends its fields to a record that is not nil.
func (in *input) fields(depth int, to record) record {
	id := 0
	for range thriftFieldsMax {
		head := byte(in.unsigned(1))
		if head == 0 {
			return to
		}
		if id += int(head >> 4); head>>4 == 0 {
			id = int(in.varint())
		}
		if v := in.value(head&15, depth); to != nil {
			to = append(to, field{id, v})
		}
	}
	in.fail()
	return nil
}

func (in *input) record() record { return in.fields(0, make(record, 0, 8)) }

func (v value) present() bool { return v.kind != 0 }

func (v value) int() int64 {
	if v.kind < kindI16 || v.kind > kindI64 {
		return 0
	}
	return (&input{rest: v.raw}).varint()
}

func (v value) bytes() []byte {
	if v.kind != kindBinary {
		return nil
	}
	in := input{rest: v.raw}
	return in.take(int(in.uvarint()))
}

func (v value) record() record {
	if v.kind != kindStruct {
		return nil
	}
	return (&input{rest: v.raw}).record()
}

// member returns the field that a union has.
func (v value) member() field {
	if r := v.record(); len(r) > 0 {
		return r[0]
	}
	return field{}
}

func (v value) list() list {
	if v.kind != kindList {
		return list{}
	}
	in := input{rest: v.raw}
	kind, size := in.listHeader()
	return list{kind, size, in.rest}
}

// pop removes the first item and returns it.
func (l *list) pop() value {
	in := input{rest: l.raw}
	v := in.item(l.kind, 0)
	l.size, l.raw = max(l.size-1, 0), in.rest
	return v
}

func (l *list) push(v value) { l.kind, l.size, l.raw = v.kind, l.size+1, append(l.raw, v.raw...) }

func (v value) items() iter.Seq[value] {
	return func(yield func(value) bool) {
		for l := v.list(); l.size > 0; {
			if !yield(l.pop()) {
				return
			}
		}
	}
}

func (r record) get(id int) value {
	for _, f := range r {
		if f.id == id {
			return f.value
		}
	}
	return value{}
}

// with returns a copy in which the given fields replace those with the same ids. A field without a
// value is removed.
func (r record) with(changes ...field) record {
	all := slices.DeleteFunc(slices.Clone(r), func(f field) bool {
		return slices.ContainsFunc(changes, func(c field) bool { return c.id == f.id })
	})
	all = append(all, changes...)
	slices.SortStableFunc(all, func(a, b field) int { return cmp.Compare(a.id, b.id) })
	return all
}

func i32[T int | int64](n T) value { return value{kindI32, binary.AppendVarint(nil, int64(n))} }

func i64(n int64) value { return value{kindI64, binary.AppendVarint(nil, n)} }

func text(s string) value {
	return value{kindBinary, append(binary.AppendUvarint(nil, uint64(len(s))), s...)}
}

func listOf(items ...value) value {
	var l list
	for _, item := range items {
		l.push(item)
	}
	return l.encode()
}

func (l *list) encode() value {
	head := []byte{byte(min(l.size, 15))<<4 | cmp.Or(l.kind, kindStruct)}
	if l.size >= 15 {
		head = binary.AppendUvarint(head, uint64(l.size))
	}
	return value{kindList, append(head, l.raw...)}
}

func (r record) encode() value {
	var b []byte
	last := 0
	for _, f := range r {
		if !f.present() {
			continue
		}
		if delta := f.id - last; delta > 0 && delta <= 15 {
			b = append(b, byte(delta)<<4|f.kind)
		} else {
			b = binary.AppendVarint(append(b, f.kind), int64(f.id))
		}
		b, last = append(b, f.raw...), f.id
	}
	return value{kindStruct, append(b, 0)}
}
