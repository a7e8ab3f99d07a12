package parquetfile

import "time"

// logicalType says what the stored values of a leaf mean.
type logicalType struct {
	kind             int
	scale, precision int64         // of a decimal
	unit             time.Duration // of a time, a timestamp or a duration
	utc              bool          // a time or a timestamp is in UTC, and not a local one
	unsigned         bool
	narrowBits       int // of an integer with fewer bits than its physical type; readers cut values to them
}

// convertedTypes has the meaning of each ConvertedType, the annotation of older writers.
var convertedTypes = map[int64]logicalType{
	0: {kind: logicalString}, 1: {kind: logicalMap}, 2: {kind: logicalMap}, 3: {kind: logicalList}, 4: {kind: logicalEnum},
	5: {kind: logicalDecimal}, 6: {kind: logicalDate},
	7: {kind: logicalTime, unit: time.Millisecond}, 8: {kind: logicalTime, unit: time.Microsecond},
	9: {kind: logicalTimestamp, unit: time.Millisecond, utc: true}, 10: {kind: logicalTimestamp, unit: time.Microsecond, utc: true},
	11: {unsigned: true, narrowBits: 8}, 12: {unsigned: true, narrowBits: 16}, 13: {unsigned: true}, 14: {unsigned: true},
	15: {narrowBits: 8}, 16: {narrowBits: 16},
	19: {kind: logicalJSON}, 20: {kind: logicalBSON}, 21: {kind: logicalInterval},
}

// timeUnits has the members of the union TimeUnit.
var timeUnits = map[int]time.Duration{1: time.Millisecond, 2: time.Microsecond, 3: time.Nanosecond}

// logicalTypeOf reads the annotation of a SchemaElement.
func logicalTypeOf(element record) logicalType {
	member := element.get(elementLogical).member()
	t, arguments := logicalType{kind: member.id}, member.record()
	switch t.kind {
	case logicalNone:
		if converted := element.get(elementConverted); converted.present() {
			t = convertedTypes[converted.int()]
		}
		if t.kind == logicalDecimal {
			t.scale, t.precision = element.get(elementScale).int(), element.get(elementPrecision).int()
		}
	case logicalDecimal:
		t.scale, t.precision = arguments.get(1).int(), arguments.get(2).int()
	case logicalTime, logicalTimestamp:
		t.utc, t.unit = arguments.get(1).kind == kindTrue, timeUnits[arguments.get(2).member().id]
	case logicalInteger:
		t = logicalType{unsigned: arguments.get(2).kind == kindFalse}
		if bits := arguments.get(1); bits.kind == kindByte && bits.raw[0] < 32 {
			t.narrowBits = int(bits.raw[0])
		}
	}
	return t
}

// fits reports whether the logical type is known, and is possible for a physical type.
func (t logicalType) fits(physical, width int) bool {
	integer := physical == typeInt32 || physical == typeInt64
	switch t.kind {
	case logicalNone, logicalNull:
		return true
	case logicalString, logicalEnum, logicalJSON, logicalBSON, logicalGeometry, logicalGeography:
		return physical >= typeByteArray
	case logicalDecimal:
		return (integer || physical >= typeByteArray) && t.scale >= -digitsMax && t.scale <= digitsMax
	case logicalDate:
		return physical == typeInt32
	case logicalTime, logicalTimestamp, logicalDuration:
		return integer && t.unit != 0
	case logicalUUID:
		return physical == typeFixed && width == 16
	case logicalFloat16:
		return physical == typeFixed && width == 2
	case logicalInterval:
		return physical == typeFixed && width == 12
	}
	return false
}
