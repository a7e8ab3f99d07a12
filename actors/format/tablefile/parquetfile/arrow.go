package parquetfile

import (
	"encoding/base64"
	"encoding/binary"
	"maps"
	"slices"
	"time"
	_ "time/tzdata" // A question must not depend on the zones that a machine has installed.

	flatbuffers "github.com/google/flatbuffers/go"
)

// arrowKey names the Arrow schema in the metadata of a file: a FlatBuffers message, in Base64. It
// has what Parquet's types lack, such as time zones, and a second copy of the other metadata.
const arrowKey = "ARROW:schema"

// arrowContinuation precedes the length of a message.
const arrowContinuation = 0xffffffff

// Slots of the tables in Arrow's Message.fbs and Schema.fbs.
const (
	messageVersion    = 0
	messageHeaderType = 1
	messageHeader     = 2

	schemaFields   = 1
	schemaMetadata = 2
	schemaFeatures = 3

	fieldName       = 0
	fieldNullable   = 1
	fieldTypeKind   = 2
	fieldType       = 3
	fieldDictionary = 4
	fieldChildren   = 5
	fieldMetadata   = 6

	arrowPairKey   = 0
	arrowPairValue = 1

	dictionaryIndexType = 1

	durationUnit   = 0
	timestampZone  = 1
	integerBits    = 0
	integerSigned  = 1
	floatPrecision = 0
	dateUnit       = 0
)

// Members of Arrow's unions MessageHeader and Type.
const (
	arrowSchemaHeader = 1

	arrowInteger   = 2
	arrowFloat     = 3
	arrowText      = 5
	arrowBoolean   = 6
	arrowDate      = 8
	arrowTime      = 9
	arrowTimestamp = 10
	arrowDuration  = 18
)

// arrowTable is a table in a FlatBuffers message. The library does not verify messages, so its
// methods panic on a damaged one. Callers run in withArrowSchema.
type arrowTable struct{ flatbuffers.Table }

func (t arrowTable) slot(n int) flatbuffers.UOffsetT {
	if offset := t.Offset(flatbuffers.VOffsetT(4 + 2*n)); offset != 0 {
		return t.Pos + flatbuffers.UOffsetT(offset)
	}
	return 0
}

func (t arrowTable) follow(at flatbuffers.UOffsetT) arrowTable {
	return arrowTable{flatbuffers.Table{Bytes: t.Bytes, Pos: t.Indirect(at)}}
}

func (t arrowTable) number(slot int, absent byte) byte {
	if at := t.slot(slot); at != 0 {
		return t.GetByte(at)
	}
	return absent
}

func (t arrowTable) text(slot int) []byte {
	if at := t.slot(slot); at != 0 {
		return t.ByteVector(at)
	}
	return nil
}

// tables returns a vector of tables. It panics if the vector has more than limit items.
func (t arrowTable) tables(slot, limit int) (all []arrowTable) {
	at := t.slot(slot)
	if at == 0 {
		return nil
	}
	vector := t.Indirect(at)
	for i := range t.GetUOffsetT(vector) {
		if len(all) >= limit {
			panic("a vector of the Arrow schema is too long")
		}
		all = append(all, t.follow(vector+4+4*i))
	}
	return all
}

// withArrowSchema calls f with a stored message and its schema. ok is false if they are damaged.
func withArrowSchema(stored []byte, f func(message, schema arrowTable)) (ok bool) {
	b, err := base64.StdEncoding.AppendDecode(nil, stored)
	if err != nil || len(b) < 16 {
		return false
	}
	if binary.LittleEndian.Uint32(b) == arrowContinuation {
		b = b[4:]
	}
	defer func() { ok = recover() == nil && ok }()
	message := arrowTable{flatbuffers.Table{Bytes: slices.Clip(b[4:])}}.follow(0)
	if message.number(messageHeaderType, 0) != arrowSchemaHeader {
		return false
	}
	f(message, message.follow(message.slot(messageHeader)))
	return true
}

// applyArrowTypes adds what only the Arrow schema knows to the converters of the leaves.
func applyArrowTypes(stored []byte, converters []converter) {
	changed, zones := slices.Clone(converters), map[string]*time.Location{}
	leaves, budget := 0, len(converters)*nodesPerColumn+depthMax
	var visit func(fields []arrowTable)
	visit = func(fields []arrowTable) {
		budget -= len(fields) // Fields may share their children, or contain themselves.
		for _, f := range fields {
			if children := f.tables(fieldChildren, budget); len(children) > 0 {
				visit(children)
				continue
			}
			changed[leaves].applyArrowType(f, zones)
			leaves++
		}
	}
	if withArrowSchema(stored, func(_, schema arrowTable) { visit(schema.tables(schemaFields, budget)) }) && leaves == len(converters) {
		copy(converters, changed)
	}
}

func (c *converter) applyArrowType(f arrowTable, zones map[string]*time.Location) {
	c.categorical = f.slot(fieldDictionary) != 0
	switch kind := f.number(fieldTypeKind, 0); {
	case kind == arrowDuration && c.kind == logicalNone && c.physical == typeInt64:
		units := []time.Duration{time.Second, time.Millisecond, time.Microsecond, time.Nanosecond}
		c.kind, c.unit = logicalDuration, units[f.follow(f.slot(fieldType)).number(durationUnit, 1)]
	case kind == arrowInteger && c.physical == typeInt64 && string(f.extension("name")) == "pandas.period":
		c.kind, c.frequency = logicalPeriod, stringMember(f.extension("metadata"), "freq")
	case kind == arrowInteger && c.physical == typeFixed && c.kind == logicalNone: // Polars has integers of 128 bits.
		c.kind, c.unsigned = logicalInt128, f.follow(f.slot(fieldType)).number(integerSigned, 0) == 0
	case kind == arrowTime: // Arrow's times have no zone, although some versions mark them as UTC.
		c.utc = false
	case kind == arrowTimestamp && (c.utc || c.physical == typeInt96):
		stored := f.follow(f.slot(fieldType)).text(timestampZone)
		name := string(stored[:min(len(stored), nameMax)])
		if _, ok := zones[name]; !ok {
			zones[name] = zoneNamed(name)
		}
		c.zone, c.utc = zones[name], name != ""
	}
}

// Bounds for what is read of a field. Many fields may share one long text or vector.
const (
	nameMax       = 64   // bytes; no zone, extension type or key of jsonEditors has more
	fieldPairsMax = 1000 // items of its metadata
)

// extension returns the start of the name or of the metadata of a field's extension type.
func (t arrowTable) extension(part string) []byte {
	for _, pair := range t.tables(fieldMetadata, fieldPairsMax) {
		if v := pair.text(arrowPairValue); string(pair.text(arrowPairKey)) == "ARROW:extension:"+part {
			return v[:min(len(v), nameMax)]
		}
	}
	return nil
}

// zoneNamed returns the zone with a name like "Europe/Rome" or "+05:30", or nil.
func zoneNamed(name string) *time.Location {
	if t, err := time.Parse("-07:00", name); err == nil {
		_, offset := t.Zone()
		return time.FixedZone(name, offset)
	}
	if zone, err := time.LoadLocation(name); err == nil && name != "" && name != "Local" {
		return zone
	}
	return nil
}

// editArrowSchema returns the stored schema with the changed columns, or nil if it does not
// describe the table. The new message contains the old one, and refers to the fields in it that
// stay. Thus these fields keep everything, also types that this package does not know.
func editArrowSchema(stored []byte, e *edit) (result []byte) {
	withArrowSchema(stored, func(message, schema arrowTable) {
		old := schema.tables(schemaFields, e.fields)
		if len(old) != e.fields {
			return
		}
		if e.merged {
			widenCategories(old)
		}
		b := flatbuffers.NewBuilder(len(message.Bytes))
		b.Prep(8, len(message.Bytes))
		oldStart := b.CreateByteVector(message.Bytes) - flatbuffers.SizeUOffsetT // Offsets count from the end.
		refer := func(t arrowTable) flatbuffers.UOffsetT { return oldStart - t.Pos }
		var fields, pairs []flatbuffers.UOffsetT
		for _, f := range old {
			fields = append(fields, refer(f))
		}
		for _, c := range e.changes {
			fields = setAt(fields, c.position, buildArrowField(b, c))
		}
		pending := maps.Clone(jsonEditors) // Pairs may share a value, so each key is edited once.
		for _, pair := range schema.tables(schemaMetadata, len(message.Bytes)/16) {
			key := pair.text(arrowPairKey)
			editor := pending[string(key[:min(len(key), nameMax)])]
			if editor == nil {
				pairs = append(pairs, refer(pair))
				continue
			}
			delete(pending, string(key))
			if edited := editor(e, pair.text(arrowPairValue)); edited != nil {
				k, v := b.CreateByteString(key), b.CreateByteString(edited)
				b.StartObject(arrowPairValue + 1)
				b.PrependUOffsetTSlot(arrowPairKey, k, 0)
				b.PrependUOffsetTSlot(arrowPairValue, v, 0)
				pairs = append(pairs, b.EndObject())
			}
		}
		fieldVector, pairVector := b.CreateVectorOfTables(fields), b.CreateVectorOfTables(pairs)
		b.StartObject(schemaFeatures + 1)
		b.PrependUOffsetTSlot(schemaFields, fieldVector, 0)
		b.PrependUOffsetTSlot(schemaMetadata, pairVector, 0)
		if at := schema.slot(schemaFeatures); at != 0 {
			b.PrependUOffsetTSlot(schemaFeatures, refer(schema.follow(at)), 0)
		}
		result = finishArrowMessage(b, b.EndObject(), message.number(messageVersion, 0))
	})
	return result
}

// widenCategories gives the codes of categorical fields at least 32 bits. pandas takes the fewest
// bits for the categories of one part, and pyarrow fails if all parts together have more. Polars,
// whose codes are unsigned, does not choose them by part.
func widenCategories(fields []arrowTable) {
	for _, f := range fields {
		if f.slot(fieldDictionary) == 0 {
			continue
		}
		if dictionary := f.follow(f.slot(fieldDictionary)); dictionary.slot(dictionaryIndexType) != 0 {
			codes := dictionary.follow(dictionary.slot(dictionaryIndexType))
			if codes.number(integerSigned, 0) != 0 && codes.number(integerBits, 32) < 32 {
				codes.MutateInt32(codes.slot(integerBits), 32)
			}
		}
	}
}

func buildArrowField(b *flatbuffers.Builder, c change) flatbuffers.UOffsetT {
	name, children, kind := b.CreateString(c.name), b.CreateVectorOfTables(nil), byte(arrowText)
	b.StartObject(integerSigned + 1)
	const double, days, milliseconds = 2, 0, 1
	switch c.typ {
	case Number:
		kind = arrowFloat
		b.PrependInt16Slot(floatPrecision, double, 0)
	case Boolean:
		kind = arrowBoolean
	case Date:
		kind = arrowDate
		b.PrependInt16Slot(dateUnit, days, milliseconds)
	case Integer, partitionInteger:
		kind = arrowInteger
		b.PrependInt32Slot(integerBits, 64, 0)
		b.PrependBoolSlot(integerSigned, true, false)
	}
	details := b.EndObject()
	b.StartObject(fieldChildren + 1)
	b.PrependUOffsetTSlot(fieldName, name, 0)
	b.PrependUOffsetTSlot(fieldType, details, 0)
	b.PrependUOffsetTSlot(fieldChildren, children, 0)
	b.PrependBoolSlot(fieldNullable, true, false)
	b.PrependByteSlot(fieldTypeKind, kind, 0)
	return b.EndObject()
}

// finishArrowMessage returns a schema in the form in which it is stored.
func finishArrowMessage(b *flatbuffers.Builder, schema flatbuffers.UOffsetT, version byte) []byte {
	b.StartObject(messageHeader + 1)
	b.PrependUOffsetTSlot(messageHeader, schema, 0)
	b.PrependInt16Slot(messageVersion, int16(version), 0)
	b.PrependByteSlot(messageHeaderType, arrowSchemaHeader, 0)
	b.Finish(b.EndObject())
	head := binary.LittleEndian.AppendUint32(nil, arrowContinuation)
	head = binary.LittleEndian.AppendUint32(head, uint32(len(b.FinishedBytes())))
	return base64.StdEncoding.AppendEncode(nil, append(head, b.FinishedBytes()...))
}

// setAt replaces an item, or appends one if the position is beyond the end.
func setAt[T any](all []T, position int, item T) []T {
	if position < 0 || position >= len(all) {
		return append(all, item)
	}
	all[position] = item
	return all
}
